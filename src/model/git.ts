import {
  integer,
  listOf,
  named,
  number,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
} from '../base/shape.ts';
import type { AppOptions } from './app-options.ts';
import { type Collection, collection } from './record.ts';
import type { Variables } from './revisions/variables.ts';

/** A run is finished unless it is `waiting` or `running`. */
export type GitRun = {
  /** Starts at 1. */
  readonly number: number;
  readonly trigger: 'add' | 'update' | 'push' | 'poll' | 'sync';
  /** superseded: a newer commit has taken its place. unchanged: its commit had been deployed before. */
  readonly state: 'waiting' | 'running' | 'deployed' | 'failed' | 'superseded' | 'unchanged';
  /**
   * Says more than `state`, which version 0.2.0 has to understand. `cancelled` and `paused` also ask a running run to
   * stop. `overruled`: another command has replaced its release. `rolled-back` is never stored, but derived.
   */
  readonly ending?: 'unreachable' | 'cancelled' | 'paused' | 'overruled' | 'rolled-back' | undefined;
  /** What the branch had when it was fetched; until then, what it is expected to have. */
  readonly commit?: string | undefined;
  readonly subject?: string | undefined;
  readonly author?: string | undefined;
  /** Who has asked for it with `git sync`, or has applied variables. */
  readonly user?: string | undefined;
  /** The tag or commit that it deploys in place of the branch, and what the branch had then. */
  readonly ref?: string | undefined;
  readonly tip?: string | undefined;
  /** The tag that it has fetched, if the repository follows tags. */
  readonly tag?: string | undefined;
  /** For `git sync`: the run of a push that was under way. If both have the same commit, its result counts. */
  readonly follows?: number | undefined;
  /** The release that it has begun. */
  readonly releaseId?: string | undefined;
  readonly createdMs: number;
  readonly startedMs?: number | undefined;
  readonly endedMs?: number | undefined;
  /** Why it has failed. */
  readonly message?: string | undefined;
  /** The permits that it has lacked. */
  readonly permits?: readonly string[] | undefined;
};

export const gitRun: Shape<GitRun> = named(
  'GitRun',
  'One attempt to deploy the newest commit of a branch, or ' +
    '`ref`. `ending` says more about a finished run than `state`.',
  struct<GitRun>({
    number: integer,
    trigger: oneOf('add', 'update', 'push', 'poll', 'sync'),
    state: oneOf('waiting', 'running', 'deployed', 'failed', 'superseded', 'unchanged'),
    ending: optional(oneOf('unreachable', 'cancelled', 'paused', 'overruled', 'rolled-back')),
    commit: optional(text),
    subject: optional(text),
    author: optional(text),
    user: optional(text),
    ref: optional(text),
    tip: optional(text),
    tag: optional(text),
    follows: optional(integer),
    releaseId: optional(text),
    createdMs: number,
    startedMs: optional(number),
    endedMs: optional(number),
    message: optional(text),
    permits: optional(listOf(text)),
  }),
);

/** By project, newest first. */
export const runRecords: Collection<readonly GitRun[]> = collection('git-runs', listOf(gitRun));
/** By project: since when pushes start no runs. */
export const pauseRecords: Collection<number> = collection('git-pauses', number);

export type RunRequest = Pick<GitRun, 'trigger' | 'commit' | 'ref' | 'user' | 'follows' | 'createdMs'>;

export const gitRunsMax = 10;

export function isFinished({ state }: GitRun): boolean {
  return state !== 'waiting' && state !== 'running';
}

/** Its state in one word, for people. */
export function stateText(
  run: GitRun,
): GitRun['state'] | Exclude<GitRun['ending'], 'unreachable' | undefined> {
  const { state, ending } = run;
  return isFinished(run) && ending !== undefined && ending !== 'unreachable' ? ending : state;
}

/** Somebody has asked for it, so it runs even if the commit is the same. */
export function isForced({ trigger }: Pick<GitRun, 'trigger'>): boolean {
  return trigger !== 'push' && trigger !== 'poll';
}

/** In and out: runs, the newest first. At most one waits, because it fetches whatever is newest when it starts. */
export function withRequest(runs: readonly GitRun[], request: RunRequest): GitRun[] {
  const [last, ...earlier] = runs;
  if (last?.state === 'waiting' && last.ref === request.ref) {
    const { trigger, user } = isForced(last) ? last : request;
    // A request that follows no run wants a deployment of its own.
    const { follows: _, ...alone } = last;
    const kept = isForced(request) && request.follows === undefined ? alone : last;
    const follows = isForced(last) ? undefined : request.follows;
    return [
      {
        ...kept,
        ...(follows !== undefined && { follows }),
        trigger,
        ...(user !== undefined && { user }),
        commit: request.commit ?? last.commit,
      },
      ...earlier,
    ];
  }
  const before = runs.map((one): GitRun =>
    one.state === 'waiting' ? { ...one, state: 'superseded', endedMs: request.createdMs } : one,
  );
  const all: GitRun[] = [{ ...request, number: (last?.number ?? 0) + 1, state: 'waiting' }, ...before];
  // A run that waits for a long canary stays, however many runs fail meanwhile.
  const open = all.filter((one) => !isFinished(one));
  const finished = all.filter(isFinished).slice(0, Math.max(0, gitRunsMax - open.length));
  return all.filter((one) => open.includes(one) || finished.includes(one));
}

/** The run that `git sync` follows: that of a push which has begun after the last change of the variables. */
export function runToFollow(runs: readonly GitRun[], changedMs: number): GitRun | undefined {
  const run = runs.find((one) => one.state === 'running');
  return run !== undefined &&
    !isForced(run) &&
    run.ending === undefined &&
    (run.startedMs ?? 0) > changedMs
    ? run
    : undefined;
}

/** Whether a run has to wait for the result of an earlier one with the same commit, instead of taking over. */
export function repeatsOpenRun(run: GitRun, runs: readonly GitRun[]): boolean {
  return runs.some((one) => {
    if (one.number >= run.number || isFinished(one)) return false;
    if (one.number === run.follows) return (run.commit ?? one.commit) === one.commit;
    return !isForced(run) && run.commit !== undefined && one.commit === run.commit;
  });
}

/** Whether a run deploys this commit even if it has been tried. */
export function deploysAgain(run: GitRun, runs: readonly GitRun[], commit: string): boolean {
  const followed = runs.find((one) => one.number === run.follows);
  return (
    isForced(run) &&
    !(
      followed?.commit === commit &&
      isTried(followed) &&
      followed.ending === undefined &&
      followed.state !== 'unchanged'
    )
  );
}

/** The newest run that came to an end by itself. */
export function lastTried(runs: readonly GitRun[]): GitRun | undefined {
  return runs.find(isTried);
}

function isTried({ state }: GitRun): boolean {
  return state === 'deployed' || state === 'failed' || state === 'unchanged';
}

/** The newest run that has dealt with a commit of the branch. A tag that was deployed stays until the next push. */
function lastOfBranch(runs: readonly GitRun[]): GitRun | undefined {
  return runs.find(
    (one) =>
      isTried(one) &&
      one.commit !== undefined &&
      one.ending !== 'unreachable' &&
      (one.ref === undefined || one.state === 'deployed'),
  );
}

/** The run that polling asks for when the branch has this commit; null if there is nothing to do. */
export function requestAfterPoll(
  runs: readonly GitRun[],
  commit: string,
): Omit<RunRequest, 'createdMs'> | null {
  const open = runs.find((one) => !isFinished(one));
  const known = open !== undefined && open === runs[0] ? open : lastOfBranch(runs);
  // Only this run knows that somebody has asked for a tag, or for the same commit again.
  const [last] = runs;
  if (last?.ending === 'unreachable' && isForced(last)) return { trigger: last.trigger, ref: last.ref };
  const isKnown = known !== undefined && (known.tip ?? known.commit ?? commit) === commit;
  return isKnown ? null : { trigger: 'poll', commit };
}

/** How a run ends that finds the commit of the last one: a failure stays a failure. null: the commit is new. */
export function repeatedEnd(
  runs: readonly GitRun[],
  commit: string,
): Pick<GitRun, 'state' | 'ending' | 'message'> | null {
  const last = lastOfBranch(runs);
  if (last === undefined || (last.tip ?? last.commit) !== commit) return null;
  const { state, ending, message } = last;
  return state === 'failed' ? { state, ending, message } : { state: 'unchanged' };
}

/** Marks the last deployed run, and those that have repeated it, if an older revision runs by now. */
export function withRollback(
  runs: readonly GitRun[],
  present: { readonly commit?: string; readonly createdMs: number; readonly originalMs?: number } | null,
): readonly GitRun[] {
  const deployed = runs.find((one) => one.state === 'deployed');
  if (deployed === undefined || present === null || present.commit === deployed.commit) return runs;
  // The restore of a backup makes a new revision of an old commit.
  const isOldCommit =
    present.commit !== undefined &&
    !runs.some((one) => one.number > deployed.number && one.commit === present.commit);
  if (!isOldCommit && (present.originalMs ?? present.createdMs) > (deployed.endedMs ?? 0)) return runs;
  const isUndone = (one: GitRun): boolean =>
    one === deployed || (one.state === 'unchanged' && one.number > deployed.number);
  return runs.map((one) => (isUndone(one) ? { ...one, ending: 'rolled-back' } : one));
}

/** What a change of settings is about. `source`: URL, branch or tags. `content`: files, variables and the test. */
export type SettingsChange = 'source' | 'content' | 'credentials' | 'triggers';

/** The run that a change of settings starts, or why it starts none. In: runs from `withRollback`. */
export function runAfterUpdate(
  runs: readonly GitRun[],
  { change, isPaused }: { readonly change: SettingsChange; readonly isPaused: boolean },
): Pick<GitRun, 'ref'> | { readonly reason: string } {
  if (isPaused) return { reason: 'the repository is paused' };
  if (change === 'source') return {};
  const last = runs.find((one) => one.state !== 'superseded');
  const needsRetry = last === undefined || (last.state === 'failed' && last.releaseId === undefined);
  if (change === 'triggers' || (change === 'credentials' && !needsRetry))
    return { reason: 'these settings do not change what is deployed' };
  if (last !== undefined && isFinished(last) && stateText(last) !== last.state)
    return { reason: `the last run was ${stateText(last).replace('-', ' ')}` };
  const deployed = runs.find((one) => one.state === 'deployed');
  const isPinned =
    deployed?.ref !== undefined &&
    (lastOfBranch(runs)?.tip ?? lastOfBranch(runs)?.commit) === deployed.tip;
  return isPinned ? { ref: deployed.commit } : {};
}

/** For each step of a build. */
export type BuildLimits = Readonly<
  Partial<Record<'memoryBytes' | 'cpuShares' | 'cpuPeriodUs' | 'cpuQuotaUs', number>>
>;

/** What the process of a run is to do with the files in `dir`. */
export type CommitJob = {
  readonly projectName: string;
  readonly dir: string;
  readonly commit: string;
  /** Relative to `dir`; none: the usual names. */
  readonly files: readonly string[];
  readonly skipsOverride: boolean;
  readonly profiles: readonly string[];
  readonly testService: string | null;
  /** undefined: version 0.2.0 has added the repository, and let every test out of its networks. */
  readonly testHasEgress: boolean | undefined;
  readonly pushesImages: boolean;
  readonly buildLimits: BuildLimits;
  /** undefined: the leader builds. */
  readonly buildNode: { readonly id: string; readonly hostname: string } | undefined;
  readonly variables: Variables;
  readonly testVariables: Variables;
  /** The text of the application's override file. */
  readonly override?: string | undefined;
  readonly options?: AppOptions | undefined;
  /** Whether the files come from `flotilla deploy`. */
  readonly isUpload?: boolean | undefined;
};

export type CommitEvent =
  | { readonly kind: 'line'; readonly text: string }
  | { readonly kind: 'built'; readonly image: string }
  /** The application has new secret variables. */
  | { readonly kind: 'generated' }
  | { readonly kind: 'deployed' };
