import type { readGitLog } from '../../api/git.ts';
import { AppError } from '../../base/app-error.ts';
import type { ValueOf } from '../../base/shape.ts';
import { type GitRun, isFinished, runRecords } from '../../model/git.ts';
import type { ManagerContext } from '../context.ts';
import { logKey, logRecords } from './records.ts';
import type { GitRuns, RunLog } from './run-log.ts';

type Reading = {
  readonly project: string;
  readonly run?: number | undefined;
  readonly follow?: boolean | undefined;
  readonly signal: AbortSignal;
};

const followMs = 100;

/** Errors: DAEMON_GIT_NOT_FOUND; DAEMON_GIT_FAILED if this manager stops leading. */
export async function* readLog(
  { queries, clock, store }: ManagerContext,
  runner: GitRuns,
  { project, run: wanted, follow = false, signal }: Reading,
): AsyncGenerator<ValueOf<typeof readGitLog.response.shape>, void, undefined> {
  const runs = (): readonly GitRun[] => queries.record(runRecords, project)?.value ?? [];
  const number = wanted ?? runs()[0]?.number ?? 1;
  let [live, position]: [RunLog | undefined, number] = [undefined, 0];
  for (;;) {
    const run = runs().find((one) => one.number === number);
    if (run === undefined)
      throw new AppError({
        code: 'DAEMON_GIT_NOT_FOUND',
        message: `${project} has no run ${number}`,
        hint: `flotilla git runs ${project}`,
      });
    live ??= runner.logOf(project, number);
    const stored = queries.record(logRecords, logKey(project, run))?.value.split('\n') ?? [];
    const { lines, next }: ReturnType<RunLog['from']> = live?.from(position) ?? {
      lines: stored,
      next: 0,
    };
    position = next;
    for (const text of lines) yield { kind: 'line', text };
    if (run.hasFailedTrial === true) yield* linesOfTrial(queries, project, run);
    if (!follow || isFinished(run)) return yield { kind: 'run', run };
    if (!store.leadership().isLeader)
      throw new AppError({
        code: 'DAEMON_GIT_FAILED',
        message: `the leader has changed, and the next one starts run ${number} again`,
        hint: `flotilla git logs --follow ${project}`,
      });
    await clock.sleep(followMs, signal);
  }
}

/** What has happened after the end of a run whose version has failed its trial. */
function linesOfTrial(
  queries: ManagerContext['queries'],
  project: string,
  run: GitRun,
): { kind: 'line'; text: string }[] {
  const { error } =
    queries
      .all('revision')
      .find(
        (one) =>
          one.projectName === project && one.commit === run.commit && one.deployment?.run === run.number,
      )?.deployment ?? {};
  return `error: ${error?.message ?? run.message}`.split('\n').map((text) => ({ kind: 'line', text }));
}
