import { recoverApplications } from '../../api/app-backups.ts';
import { putVolumeBack } from '../../api/volume-data.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';
import { type Action, managerAction } from '../action.ts';
import { conduct } from '../data-steps/conduct.ts';

/** `backup recover` and `volume put-back`, which restore both applications and single volumes. */
export const recoveryActions: readonly Action[] = [
  managerAction(recoverApplications, (context, _, caller) =>
    conduct(context, caller, async (command) => (await import('./recover.ts')).recover(command, caller)),
  ),
  managerAction(putVolumeBack, (context, { name }, caller) =>
    conduct(context, caller, async (command) =>
      isPathVolume(name)
        ? (await import('../app-backups/kept-paths.ts')).putBackKept(command, name)
        : (await import('../volume-data/put-back.ts')).putBack(command, name),
    ),
  ),
];
