import { derived } from '../../base/derived.ts';
import type { Queries } from '../../manager/queries.ts';
import type { RecordTable } from '../../manager/records.ts';
import {
  type AppOptions,
  appOptionRecords,
  appOptionsProblem,
  mergedAppOptions,
} from '../../model/app-options.ts';
import { runRecords } from '../../model/git.ts';
import {
  databaseNames,
  type OverrideAddition,
  type OverrideChange,
  overrideRecords,
} from '../../model/revisions/override.ts';

/** What a run has moved from the options into the override file. */
export type Settlement = OverrideChange & {
  readonly additions: readonly OverrideAddition[];
  readonly settled: AppOptions;
};

/** By application, until its run ends. The leader keeps the former text, because a run is not trusted with it. */
export const settlementsOf: (queries: Queries) => Map<string, Settlement> = derived(() => new Map());

/**
 * Moves the additions of a run that has not deployed them back into the options, where a deployer can remove them.
 * false: they stay, because a service, a later edit or another run may rely on them.
 */
export function undoSettlement(
  table: RecordTable,
  queries: Pick<Queries, 'services'>,
  { project, text, replaces, additions, settled }: Settlement & { readonly project: string },
): boolean {
  const isUsed = queries
    .services(project)
    .some(
      ({ name, spec, desired }) =>
        desired !== 'removed' &&
        additions
          .filter((one) => one.kind !== 'following')
          .some((one) =>
            one.kind === 'volume'
              ? name === one.service && spec.volumes?.some(({ target }) => target === one.path)
              : one.clients.includes(name) &&
                databaseNames[one.database].service in (spec.depends_on ?? {}),
          ),
    );
  const running = (table.get(runRecords, project) ?? []).filter((one) => one.state === 'running');
  if (isUsed || running.length !== 1 || table.get(overrideRecords, project)?.text !== text) return false;
  if (replaces === null) table.remove(overrideRecords, project);
  else table.put(overrideRecords, project, { text: replaces });
  const options = mergedAppOptions(settled, table.get(appOptionRecords, project) ?? {});
  // Options that were given meanwhile win a conflict.
  if (appOptionsProblem(options) === null) table.put(appOptionRecords, project, options);
  return true;
}
