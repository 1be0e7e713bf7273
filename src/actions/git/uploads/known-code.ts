import type { KnownCode } from '../../../api/uploads.ts';
import { isAppError } from '../../../base/app-error.ts';
import { sha256Hex } from '../../../base/sha256.ts';
import { rollbackTarget } from '../../../cluster/decide/revisions/code-rollback.ts';
import type { Queries } from '../../../manager/queries.ts';
import type { RecordTable } from '../../../manager/records.ts';
import { type CodeOrigin, originAfter, remoteName, unknownOrigin } from '../../../model/code-origin.ts';
import { storedAppOptions } from '../../revisions/app-options.ts';
import {
  found,
  originRecords,
  sourceRecords,
  tableOf,
  uploadRecords,
  includedRecords,
} from '../records.ts';
import { runningChoices } from '../running-choices.ts';

/** What the server remembers about the code of an application. */
export function knownCode(queries: Queries, project: string, withRollback: boolean): KnownCode {
  const table = tableOf(queries);
  const source = table.get(sourceRecords, project) ?? table.get(uploadRecords, project);
  const {
    files = [],
    profiles = [],
    trialMs,
    url,
  } = { ...source?.settings, ...runningChoices(queries, project) };
  const remotes = url === undefined ? [] : [sha256Hex(remoteName(url))];
  return {
    files,
    profiles,
    trialMs,
    included: table.get(includedRecords, project) ?? undefined,
    options: storedAppOptions(queries, project),
    origin: originAfter(storedOrigin(table, project), { remotes, roots: [] }),
    rollbackRevision: withRollback ? rollbackRevisionOf(queries, project) : undefined,
  };
}

/** Errors: DAEMON_GIT_NOT_FOUND if the application has no uploads. */
export function storeOrigin(table: RecordTable, project: string, deployed: CodeOrigin): void {
  const sourceId = found(table.get(uploadRecords, project), project).id;
  table.put(originRecords, project, {
    sourceId,
    origin: originAfter(storedOrigin(table, project), deployed),
  });
}

export function storedOrigin(table: Pick<RecordTable, 'get'>, project: string): CodeOrigin {
  const stored = table.get(originRecords, project);
  // A leader of version 0.6 leaves this record behind when it removes an application.
  return stored !== null && stored.sourceId === table.get(uploadRecords, project)?.id
    ? stored.origin
    : unknownOrigin;
}

/** The revision that a rollback without a number would choose, if there is one. */
export function rollbackRevisionOf(queries: Queries, project: string): number | undefined {
  try {
    return rollbackTarget(queries.view(), project, null).number;
  } catch (error) {
    if (isAppError(error)) return undefined;
    throw error;
  }
}
