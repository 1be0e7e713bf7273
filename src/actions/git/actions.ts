import * as git from '../../api/git.ts';
import { AppError } from '../../base/app-error.ts';
import { type Action, managerAction } from '../action.ts';
import {
  deliveryRecords,
  found,
  logKey,
  logRecords,
  requestRun,
  runRecords,
  sourceRecords,
} from './records.ts';

/** An older replay only makes the leader look at the branch. */
const deliveriesMax = 1000;

export const gitActions: readonly Action[] = [
  managerAction(git.listGitSources, async ({ queries, daemon }) => {
    const sources = queries.records(sourceRecords);
    const runner = sources.length === 0 ? null : await daemon.git.runner();
    return sources.map(({ key: project, value: { settings, publicKey } }) => {
      const { url = '', branch = '', pollMs = 0, hasWebhook = false } = settings;
      const lastRun = queries.record(runRecords, project)?.value[0] ?? null;
      return {
        project,
        url,
        branch,
        pollMs,
        hasWebhook,
        publicKey,
        problem: runner?.problemOf(project),
        lastRun,
      };
    });
  }),
  managerAction(git.putGitSource, async (context, input, caller) =>
    (await import('./put-source.ts')).putSource(context, input, caller),
  ),
  managerAction(git.removeGitSource, ({ records }, { project }) =>
    records.edit((table) => {
      found(table.get(sourceRecords, project), project);
      for (const run of table.get(runRecords, project) ?? [])
        table.remove(logRecords, logKey(project, run));
      for (const one of [sourceRecords, runRecords, deliveryRecords]) table.remove(one, project);
      return {};
    }),
  ),
  managerAction(git.syncGitSource, ({ records, clock }, { project }) =>
    records.edit((table) => {
      found(table.get(sourceRecords, project), project);
      return { run: requestRun(table, project, { trigger: 'sync', createdMs: clock.nowMs() }) };
    }),
  ),
  managerAction(git.noteGitPush, ({ records, clock }, { project, delivery, commit }) =>
    records.edit((table) => {
      found(table.get(sourceRecords, project), project);
      const seen = table.get(deliveryRecords, project) ?? [];
      if (seen.includes(delivery))
        throw new AppError({
          code: 'DAEMON_WEBHOOK_REPLAYED',
          message: 'this webhook has been delivered before',
          hint: `to deploy again: flotilla git sync ${project}`,
        });
      table.put(deliveryRecords, project, [delivery, ...seen].slice(0, deliveriesMax));
      return { run: requestRun(table, project, { trigger: 'push', commit, createdMs: clock.nowMs() }) };
    }),
  ),
  managerAction(git.listGitRuns, async ({ queries }, { project }) => {
    found(queries.record(sourceRecords, project), project);
    return queries.record(runRecords, project)?.value ?? [];
  }),
  managerAction(git.readGitLog, async function* (context, input, { signal }) {
    found(context.queries.record(sourceRecords, input.project), input.project);
    const runner = await context.daemon.git.runner();
    yield* (await import('./read-log.ts')).readLog(context, runner, { ...input, signal });
  }),
];
