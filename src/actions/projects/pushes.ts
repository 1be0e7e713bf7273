import type { Queries } from '../../manager/queries.ts';
import { pauseRecords, runRecords } from '../../model/git.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { logKey, logRecords, sourceRecords } from '../git/records.ts';
import { summarizeRevisions } from '../../cluster/decide/rollback.ts';

/* What the repository of an application means for other commands. */

/** The output of the push that has deployed a revision, with its builds and tests; null if there is none. */
export function logOfPush(queries: Queries, project: string, number: number): string[] | null {
  const revision = summarizeRevisions(queries.view(), project).find((one) => one.number === number);
  // The numbers of runs begin again if a repository is added anew.
  const run = queries
    .record(runRecords, project)
    ?.value.find((one) => one.number === revision?.run && one.commit === revision.commit);
  // What has happened after the run is in the log of the revision.
  if (run?.hasFailedTrial === true) return null;
  return (run && queries.record(logRecords, logKey(project, run))?.value.split('\n')) ?? null;
}

/** The events of `stop` or `down`, with a warning if the next push undoes that. */
export async function* warningOfPushes(
  queries: Queries,
  project: string,
  events: AsyncIterable<ChangeEvent>,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const isFollowed =
    queries.record(sourceRecords, project) !== null && queries.record(pauseRecords, project) === null;
  const message = `the next push starts all services again (to prevent that: flotilla git pause ${project})`;
  for await (const event of events) {
    if (event.kind === 'done' && isFollowed)
      yield { kind: 'warning', code: 'CLUSTER_PUSH_RESTARTS', message };
    yield event;
  }
}
