import type { Queries } from '../../manager/queries.ts';
import type { RecordTable } from '../../manager/records.ts';
import { dataRestoreRecords, restoreRecords } from '../../model/backups/records.ts';
import { presentRevisionOf } from '../projects/sources.ts';

export type DataRestore = { readonly revision: number; readonly timeMs: number; readonly from: string };

const restoresMax = 10;

/** Adds a finished restore to the history of an application, unless it has made a revision that says the same. */
export function noteRestore(
  table: RecordTable,
  queries: Queries,
  { project, ...restore }: Omit<DataRestore, 'revision'> & { readonly project: string },
): void {
  for (const { key } of queries.records(dataRestoreRecords))
    if (queries.get('revision', key) === null) table.remove(dataRestoreRecords, key);
  const id = presentRevisionOf(queries, project)?.id;
  if (id === undefined || id !== table.get(restoreRecords, project)?.formerRevisionId) return;
  table.put(
    dataRestoreRecords,
    id,
    [...(table.get(dataRestoreRecords, id) ?? []), restore].slice(-restoresMax),
  );
}

export function dataRestoresOf(queries: Queries, project: string): DataRestore[] {
  return queries.records(dataRestoreRecords).flatMap(({ key, value }) => {
    const revision = queries.get('revision', key);
    return revision?.projectName === project
      ? value.map((one) => ({ ...one, revision: revision.number }))
      : [];
  });
}
