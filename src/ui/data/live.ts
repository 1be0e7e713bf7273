import { watchChanges } from '../../api/web.ts';
import { client } from './client.ts';
import type { Problem } from './problem.ts';
import { refreshQueries } from './query.ts';
import { sleep, Store } from './store.ts';

/** Why the page may be outdated, and since when; null while it is live. */
export const staleness = new Store<{ readonly problem: Problem; readonly sinceMs: number } | null>(null);

/** The time on the daemon's clock, which the browser's may differ from. It advances every two seconds or so. */
export const daemonTime = new Store(Date.now());

/** Three missed heartbeats. */
const silenceMsMax = 7_000;
const lost: Problem = { code: 'WIRE_LOST', message: 'the connection to the daemon is lost' };

/** Refreshes queries as objects change, and connects again by itself. Returns the function that ends it. */
export function followChanges(): () => void {
  let isEnded = false;
  let attempt = new AbortController();
  // Browsers allow six connections to a host for all tabs together.
  const onHidden = (): void => {
    if (document.hidden) attempt.abort('hidden');
  };
  document.addEventListener('visibilitychange', onHidden);
  const run = async (): Promise<void> => {
    for (let isFirst = true; !isEnded; isFirst = false) {
      attempt = new AbortController();
      if (!document.hidden) {
        await follow(attempt, isFirst).catch(() => undefined);
        if (!isEnded && attempt.signal.reason !== 'hidden') noteProblem(lost);
      }
      await sleep(document.hidden ? 200 : 1000);
    }
  };
  void run();
  return () => {
    isEnded = true;
    attempt.abort();
    staleness.set(null);
    document.removeEventListener('visibilitychange', onHidden);
  };
}

async function follow(attempt: AbortController, isFirst: boolean): Promise<void> {
  const watch = (): number => window.setTimeout(() => attempt.abort(), silenceMsMax);
  let timer = watch();
  let isNew = true;
  try {
    for await (const { nowMs, kinds, problem } of client.events(watchChanges, {}, attempt.signal)) {
      clearTimeout(timer);
      timer = watch();
      if (isNew || Math.abs(nowMs - daemonTime.get()) > 1000) daemonTime.set(nowMs);
      const hasRecovered = problem === null && staleness.get() !== null;
      noteProblem(problem);
      // The first queries have raced with this stream.
      const missed = isFirst ? ['task', 'service', 'node', 'revision'] : 'all';
      refreshQueries(hasRecovered ? 'all' : isNew ? missed : kinds);
      isNew = false;
    }
  } finally {
    clearTimeout(timer);
  }
}

function noteProblem(problem: Problem | null): void {
  const known = staleness.get();
  if (known?.problem.message === problem?.message) return;
  staleness.set(problem && { problem, sinceMs: known?.sinceMs ?? Date.now() });
}
