import { badRequest } from '../../base/bad-request.ts';
import { restoreFrom } from '../app-backups/restore.ts';
import type { Caller } from '../caller.ts';
import type { Command } from '../data-steps/command.ts';
import { emptyVolumeSource, findDatabase } from './deployed-database.ts';

/** `database reset`: sets the files of an unfinished first start aside. Errors: DAEMON_BAD_REQUEST for other files. */
export async function reset(command: Command, project: string, caller: Caller): Promise<void> {
  const database = findDatabase(command, project);
  const requireUnused = async (): Promise<void> => {
    if (findDatabase(command, project).task.status.isFirstStartOpen !== true)
      throw badRequest(
        `volume ${database.volumeName} may have rows: only a new database that has never been healthy can be reset`,
        `to see why it fails: flotilla logs -p ${project} ${database.service.name}`,
      );
  };
  await requireUnused();
  const source = { ...emptyVolumeSource(command, database), text: 'an empty volume', isDataOnly: true };
  // The first start may succeed while the restore waits for its deployment.
  await restoreFrom(command, { ...source, purpose: 'reset', beforeStop: requireUnused }, caller);
}
