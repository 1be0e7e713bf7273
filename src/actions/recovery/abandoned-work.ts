import { messageOf } from '../../base/app-error.ts';
import { changesCollection } from '../../cluster/state/records.ts';
import { obstacleOf, restoreOf } from '../../manager/data-lock.ts';
import type { Controller, Due } from '../../manager/runner.ts';
import { importRecords } from '../../model/backups/docker-import.ts';
import { restoreRecords } from '../../model/backups/records.ts';
import { endRestore } from '../app-backups/end-restore.ts';
import { noteRestoreFailure } from '../app-backups/restore-record.ts';
import type { ManagerContext } from '../context.ts';
import { type Command, locked, unattended } from '../data-steps/command.ts';
import { importClaim, noteImportFailure, settle } from '../docker-import/settle.ts';

/** The record of a restore or an import that has not ended. */
type Unfinished = Due & {
  readonly hasCommand: () => boolean;
  readonly end: (command: Command) => Promise<unknown>;
  /** Stores the reason for `status`. */
  readonly note: (failure: string) => Promise<void>;
};

/** No commit shows that a command has ended, or that an obstacle on a node is gone. */
const lookEveryMs = 2_000;
const pauses = { firstMs: lookEveryMs, longestMs: lookEveryMs };

/** Ends the restores and imports whose commands are gone, as after a power cut or a change of leader. */
export function abandonedWork(context: ManagerContext): Controller<Unfinished> {
  return {
    name: 'abandoned-work',
    concerns: ({ events }) =>
      changesCollection(events, restoreRecords) || changesCollection(events, importRecords),
    due: () => [...restores(context), ...imports(context)],
    run: async (work, signal) => {
      const command = await unattended(context, signal);
      if (!work.hasCommand()) await work.end(command);
      return lookEveryMs;
    },
    noteFailure: ({ key, note }, { error }) => {
      context.log.warn('data.work-not-ended', { key, error: String(error) });
      return note(messageOf(error));
    },
  };
}

function restores(context: ManagerContext): Unfinished[] {
  return context.queries.records(restoreRecords).map(({ key: project, value: { suffix } }) => ({
    key: `restore of ${project}`,
    pauses,
    hasCommand: () => restoreOf(context, project) !== undefined,
    end: (command) => endRestore(command, project),
    note: (failure) => noteRestoreFailure(context, { project, suffix }, failure),
  }));
}

function imports(context: ManagerContext): Unfinished[] {
  return context.queries
    .records(importRecords)
    .filter(({ value }) => value.phase !== 'moved')
    .map(({ key: id }) => ({
      key: `import ${id}`,
      pauses,
      hasCommand: () => obstacleOf(context, importClaim(id)) !== undefined,
      end: (command) => locked(command, importClaim(id), (own) => settle(own, id)),
      note: (failure) => noteImportFailure(context, id, failure),
    }));
}
