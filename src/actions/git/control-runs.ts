import * as git from '../../api/git.ts';
import { AppError } from '../../base/app-error.ts';
import { type GitRun, isFinished, isForced, pauseRecords, runRecords } from '../../model/git.ts';
import { type Action, managerAction } from '../action.ts';
import { found, requestRun, gitSourceIn, requireRuns } from './records.ts';
import { rollbackAdvice } from '../../model/revisions/rollback-advice.ts';
import { rollbackRevisionOf } from './uploads/known-code.ts';

const lookEveryMs = 100;

/** `git pause`, `resume` and `cancel`. They only change records: the leader's runner does the rest. */
export const controlActions: readonly Action[] = [
  managerAction(git.pauseGitSource, ({ records, clock }, { project }) =>
    records.edit((table) => {
      found(gitSourceIn(table, project), project);
      const nowMs = clock.nowMs();
      table.put(pauseRecords, project, table.get(pauseRecords, project) ?? nowMs);
      const runs = (table.get(runRecords, project) ?? []).map((one) =>
        isForced(one) || one.releaseId !== undefined ? one : ended(one, 'paused', nowMs),
      );
      table.put(runRecords, project, runs);
      return {
        continuing: runs.filter((one) => !isFinished(one) && !one.ending).map((one) => one.number),
      };
    }),
  ),
  managerAction(git.resumeGitSource, ({ records, clock }, { project }) =>
    records.edit((table) => {
      const source = found(gitSourceIn(table, project), project);
      if (table.get(pauseRecords, project) === null) return { run: null };
      table.remove(pauseRecords, project);
      const { pollMs = 0, hasWebhook = false } = source.settings;
      if (pollMs === 0 && !hasWebhook) return { run: null };
      // It deploys what was pushed meanwhile, and nothing if there was no push.
      return { run: requestRun(table, project, { trigger: 'poll', createdMs: clock.nowMs() }) };
    }),
  ),
  managerAction(
    git.cancelGitRuns,
    async ({ records, queries, clock }, { project, upload }, { signal }) => {
      const isMeant = (one: GitRun): boolean =>
        upload === undefined ? !isFinished(one) : one.upload?.id === upload;
      const numbers = await records.edit((table) => {
        if (upload !== undefined && table.get(runRecords, project) === null) return [];
        requireRuns(table, project);
        const runs = table.get(runRecords, project) ?? [];
        if (upload === undefined && runs.every(isFinished))
          throw new AppError({
            code: 'DAEMON_GIT_NOT_FOUND',
            message: `${project} has no run in progress`,
            hint: `to undo a deployment: ${rollbackAdvice(project, rollbackRevisionOf(queries, project))}`,
          });
        table.put(
          runRecords,
          project,
          runs.map((one) => (isMeant(one) ? ended(one, 'cancelled', clock.nowMs()) : one)),
        );
        return runs.filter(isMeant).map((one) => one.number);
      });
      const cancelled = (): GitRun[] =>
        (queries.record(runRecords, project)?.value ?? []).filter((one) => numbers.includes(one.number));
      while (!cancelled().every(isFinished)) await clock.sleep(lookEveryMs, signal);
      return cancelled();
    },
  ),
];

/** A run that waits ends at once. One that is running is only marked, and ends when it has stopped. */
function ended(run: GitRun, ending: 'paused' | 'cancelled', endedMs: number): GitRun {
  if (isFinished(run) || run.ending === 'cancelled') return run;
  if (run.state === 'running') return { ...run, ending };
  return { ...run, state: ending === 'paused' ? 'superseded' : 'failed', ending, endedMs };
}
