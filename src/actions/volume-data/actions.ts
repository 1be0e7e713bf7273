import {
  backUpVolume,
  moveNodeData,
  moveVolume,
  restoreVolume,
  takeVolumeStep,
} from '../../api/volume-data.ts';
import { type Action, action, managerAction } from '../action.ts';
import { conduct } from '../data-steps/conduct.ts';
import { withStorage } from '../data-steps/named-storage.ts';
import { repositoryToRestore } from './scheduled-repository.ts';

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
      (await import('./backup.ts')).backUp(
        command,
        name,
        withStorage(context.queries, body, caller.user),
      ),
    ),
  ),
  managerAction(restoreVolume, (context, { name, body }, caller) =>
    conduct(context, caller, async (command) => {
      const wanted = withStorage(context.queries, body, caller.user);
      const repository = repositoryToRestore(context.queries, body.from ?? name, wanted.repository);
      return (await import('./restore.ts')).restore(command, name, { ...wanted, repository });
    }),
  ),
  action(takeVolumeStep, async (context, { body }) =>
    (await import('./on-node.ts')).serveStep(context, body),
  ),
];
