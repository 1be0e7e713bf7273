import type { Clock } from '../../base/clock.ts';
import type { ChangeEvent } from '../../model/progress.ts';

const silenceMs = 30_000;
const mistakeMs = 3_000;

/**
 * Passes the events on. After 30 s without one, it says what the change waits for, and again when that changes.
 * `mistakes`: warnings that are worth telling sooner, once each.
 */
export async function* explainingSilence(
  events: AsyncIterable<ChangeEvent>,
  clock: Pick<Clock, 'after'>,
  obstacles: () => string,
  mistakes?: () => readonly ChangeEvent[],
): AsyncGenerator<ChangeEvent, void, undefined> {
  const source = events[Symbol.asyncIterator]();
  let pending: Promise<IteratorResult<ChangeEvent>> | undefined;
  let said = '';
  const told = new Set<string>();
  const stepMs = mistakes === undefined ? silenceMs : mistakeMs;
  let silentMs = 0;
  try {
    for (;;) {
      const silence = Promise.withResolvers<null>();
      const cancel = clock.after(stepMs, () => silence.resolve(null), true);
      const next = await Promise.race([(pending ??= source.next()), silence.promise]).finally(cancel);
      if (next?.done === true) return;
      if (next !== null) {
        pending = undefined;
        silentMs = 0;
        yield next.value;
        continue;
      }
      for (const one of mistakes?.() ?? []) {
        if (told.has(JSON.stringify(one))) continue;
        told.add(JSON.stringify(one));
        yield one;
      }
      silentMs += stepMs;
      if (silentMs % silenceMs !== 0) continue;
      const reason = obstacles();
      if (reason === '' || reason === said) continue;
      said = reason;
      yield { kind: 'warning', code: 'DAEMON_STILL_WAITING', message: `still waiting: ${reason}` };
    }
  } finally {
    // NOTE: a source that is waiting only returns when its own signal aborts.
    source.return?.().catch(() => undefined);
  }
}
