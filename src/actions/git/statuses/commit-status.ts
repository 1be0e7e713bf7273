import { type GitRun, isFinished, isOfRepository, stateText } from '../../../model/git.ts';

/** What a git host shows beside a commit. */
export type CommitStatus = {
  readonly commit: string;
  /** The branch or tag, if it is known. */
  readonly ref: string | undefined;
  /** A later status of the same name replaces it. */
  readonly name: string;
  readonly state: 'running' | 'deployed' | 'failed' | 'stopped';
  readonly description: string;
  readonly link: string | undefined;
};

/** For each commit, the run that speaks for it. In and out: the newest first. */
export function reportedRuns(runs: readonly GitRun[]): GitRun[] {
  const byCommit = Map.groupBy(
    runs.filter(isOfRepository).filter(hasReachedCommit),
    (one) => one.commit,
  );
  return [...byCommit.values()].flatMap(
    (same) => same.find((one) => stateOf(one) !== 'stopped') ?? same[0] ?? [],
  );
}

/** Until a run has fetched its commit, it may get another one, and would leave the first one pending for ever. */
function hasReachedCommit({ commit, subject, state, ending }: GitRun): boolean {
  if (commit === undefined || state === 'unchanged') return false;
  return subject !== undefined || (state === 'failed' && ending === undefined);
}

export function stateOf(run: GitRun): CommitStatus['state'] {
  if (!isFinished(run)) return 'running';
  const state = stateText(run);
  return state === 'deployed' || state === 'failed' ? state : 'stopped';
}

/** NOTE: a repository may be public, so this never has the reason of a failure. */
export function descriptionOf(run: GitRun): string {
  const texts = {
    running: 'is deploying this commit',
    deployed: `has deployed this commit${run.message === undefined ? '' : ', but a service is down'}`,
    failed: run.hasFailedTrial === true ? 'was deployed, and has then failed its trial' : 'has failed',
    stopped: `was ${stateText(run)}`,
  };
  return `Run ${run.number} ${texts[stateOf(run)]}`;
}
