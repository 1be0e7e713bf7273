import type { ChangeEvent } from '../../model/progress.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { EventQueue } from '../event-queue.ts';
import type { Command } from './command.ts';

/** NOTE: the command cleans up by itself, whether or not anybody reads its events. */
export async function* conduct(
  context: ManagerContext,
  caller: Caller,
  run: (command: Command) => Promise<unknown>,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const events = new EventQueue<ChangeEvent>(100);
  const report = (event: ChangeEvent): void => {
    if (!events.isFull || event.kind !== 'progress' || event.currentBytes === undefined)
      void events.push(event);
  };
  const nodeOf: Command['nodeOf'] = (reference) =>
    context.queries.node(reference === 'self' ? caller.nodeId : reference);
  run({ context, holds: await context.holds(), signal: caller.signal, report, nodeOf }).then(
    () => events.end(),
    (error: unknown) => events.end(error),
  );
  yield* events;
  yield { kind: 'done' };
}
