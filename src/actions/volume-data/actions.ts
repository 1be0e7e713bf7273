import {
  backUpVolume,
  moveNodeData,
  moveVolume,
  putVolumeBack,
  restoreVolume,
  takeVolumeStep,
} from '../../api/volume-data.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { type Action, action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { EventQueue } from '../event-queue.ts';
import { repositoryToRestore } from './scheduled-repository.ts';
import type { Command } from './command.ts';

/** Moves, backups and restores of volumes. Their code is loaded by the first one. */
export const volumeDataActions: readonly Action[] = [
  managerAction(moveVolume, (context, { name, body }, caller) =>
    conduct(context, caller, async (command) =>
      (await import('./move.ts')).moveNamed(command, name, body.node),
    ),
  ),
  managerAction(moveNodeData, (context, { node }, caller) =>
    conduct(context, caller, async (command) => (await import('./move.ts')).moveAll(command, node)),
  ),
  managerAction(backUpVolume, (context, { name, body }, caller) =>
    conduct(context, caller, async (command) =>
      (await import('./backup.ts')).backUp(command, name, body),
    ),
  ),
  managerAction(restoreVolume, (context, { name, body }, caller) =>
    conduct(context, caller, async (command) =>
      (await import('./restore.ts')).restore(command, name, {
        ...body,
        repository: repositoryToRestore(context.queries, body.from ?? name, body.repository),
      }),
    ),
  ),
  managerAction(putVolumeBack, (context, { name }, caller) =>
    conduct(context, caller, async (command) => (await import('./put-back.ts')).putBack(command, name)),
  ),
  action(takeVolumeStep, async (context, { body }) =>
    (await import('./on-node.ts')).serveStep(context, body),
  ),
];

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
