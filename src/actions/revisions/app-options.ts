import { badRequest } from '../../base/bad-request.ts';
import type { Queries } from '../../manager/queries.ts';
import type { RecordTable } from '../../manager/records.ts';
import {
  type AppOptions,
  appOptionRecords,
  appOptionsProblem,
  changedOptionRecords,
  mergedAppOptions,
} from '../../model/app-options.ts';
import { parentOfPreview } from '../../model/git-previews.ts';
import { clusterGap } from '../../model/node-version.ts';

/** The options of an application. A preview has those of its parent. */
export function storedAppOptions(queries: Pick<Queries, 'record'>, project: string): AppOptions {
  return queries.record(appOptionRecords, parentOfPreview(queries, project) ?? project)?.value ?? {};
}

/** Merges a change into the stored options. Errors: DAEMON_BAD_REQUEST. */
export function editAppOptions(
  table: RecordTable,
  queries: Pick<Queries, 'all'>,
  { project, options }: { readonly project: string; readonly options: AppOptions | undefined },
): void {
  if (options === undefined) return;
  const stored = table.get(appOptionRecords, project) ?? {};
  const merged = mergedAppOptions(stored, options);
  const changed = (['dir', 'port', 'startCommand', 'migrateCommand'] as const).filter(
    (key) => stored[key] !== merged[key],
  );
  if (changed.length > 0)
    table.put(changedOptionRecords, project, [
      ...new Set([...(table.get(changedOptionRecords, project) ?? []), ...changed]),
    ]);
  if (Object.keys(merged).length === 0) return table.remove(appOptionRecords, project);
  const problem = appOptionsProblem(merged);
  if (problem !== null) throw badRequest(problem);
  const gap = clusterGap(queries.all('node'), 'appOptions');
  if (gap !== null) throw badRequest(gap.message, gap.hint);
  table.put(appOptionRecords, project, merged);
}
