import { removeKeptPath } from '../../../api/app-backups.ts';
import type { Controller } from '../../../manager/runner.ts';
import { keptPathRecords } from '../../../model/backups/records.ts';
import { hasRecordOf } from '../../../model/record.ts';
import { removalRecords } from '../../../model/removed-applications.ts';
import type { ManagerContext } from '../../context.ts';
import { deleteOwnDir, hasReturned, leftDirRecords } from '../../own-dirs/left-dirs.ts';
import { removeVariables } from '../../revisions/variables.ts';
import { variablesDigestOf, volumesOf } from './belongings.ts';

/**
 * Deletes what `app rm` has kept, after a week. The removed volumes expire by themselves. An application that has a
 * service or a volume again keeps everything.
 */
export function expiredApplications(context: ManagerContext): Controller {
  const { queries, records, clock } = context;
  const isBack = (project: string): boolean =>
    queries.services(project).some((one) => one.desired !== 'removed') ||
    volumesOf(queries, project).length > 0;
  return {
    name: 'removed applications',
    concerns: ({ events }) =>
      events.some(
        ({ object }) =>
          ['service', 'volume'].includes(object.kind) || hasRecordOf([object], removalRecords),
      ),
    due: () =>
      queries.records(removalRecords).flatMap(({ key, value: { untilMs } }) =>
        untilMs === undefined
          ? []
          : {
              key,
              atMs: isBack(key) ? 0 : untilMs,
              pauses: { firstMs: 60_000, longestMs: 3_600_000 },
            },
      ),
    run: async ({ key: project }, signal) => {
      const {
        untilMs = Infinity,
        copies = [],
        variables,
      } = queries.record(removalRecords, project)?.value ?? {};
      const isOver = (): boolean => !isBack(project) && clock.nowMs() >= untilMs;
      if (isOver()) await deleteData(context, { project, copies }, signal);
      await records.edit((table) => {
        if (table.get(removalRecords, project)?.untilMs !== untilMs) return;
        // Whoever has changed the variables since is preparing a new deployment.
        if (isOver() && variables === variablesDigestOf(table, project))
          removeVariables(table, project, ['production']);
        table.remove(removalRecords, project);
      });
    },
  };
}

async function deleteData(
  context: ManagerContext,
  { project, copies }: { readonly project: string; readonly copies: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  const { queries, resources } = context;
  for (const name of copies)
    if (queries.records(keptPathRecords).some(({ value }) => value.name === name))
      await context.leader().call(removeKeptPath, { body: { name } }, signal);
    else if (queries.all('volume').some((one) => one.name === name && one.desired === 'present'))
      await resources.removeVolume({ name, nodeId: '' });
  if (queries.record(leftDirRecords, project) !== null && !hasReturned(queries, project))
    await deleteOwnDir(context, project, signal);
}
