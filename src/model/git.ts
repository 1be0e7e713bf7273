import {
  flag,
  integer,
  listOf,
  named,
  number,
  object,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
} from '../base/shape.ts';
import { firstOf } from '../base/units.ts';
import type { AppOptions } from './app-options.ts';
import { type Collection, collection } from './record.ts';
import { type UploadKind, uploadKinds } from './revisions/upload-kind.ts';
import type { Variables } from './revisions/variables.ts';
import type { BaseImages } from './base-images.ts';
import type { RunInputs } from './run-inputs.ts';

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
  /** Its files come from `flotilla deploy`, and not from a repository. `tree`: their digest. */
  readonly upload?: { readonly id: string; readonly tree: string; readonly of: UploadKind } | undefined;
  /** The release that it has begun. */
  readonly releaseId?: string | undefined;
  readonly createdMs: number;
  readonly startedMs?: number | undefined;
  readonly endedMs?: number | undefined;
  /** It was deployed, and has only failed afterwards. */
  readonly hasFailedTrial?: boolean | undefined;
  /** Why it has failed. */
  readonly message?: string | undefined;
  /** The permits that it has lacked. */
  readonly permits?: readonly string[] | undefined;
  /** The variables that it has lacked. `anyVariable` stands for a missing `.env`. */
  readonly variables?: readonly string[] | undefined;
};

export const anyVariable = '*';

export const gitRun: Shape<GitRun> = named(
  'GitRun',
  'One attempt to deploy the newest commit of a branch, ' +
    '`ref`, or an `upload`. `ending` says more about a finished run than `state`.',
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
    upload: optional(object({ id: text, tree: text, of: oneOf(...uploadKinds) })),
    releaseId: optional(text),
    createdMs: number,
    startedMs: optional(number),
    endedMs: optional(number),
    hasFailedTrial: optional(flag),
    message: optional(text),
    permits: optional(listOf(text)),
    variables: optional(listOf(text)),
  }),
);

/** By project, newest first. */
export const runRecords: Collection<readonly GitRun[]> = collection('git-runs', listOf(gitRun));
/** By project: since when pushes start no runs. */
export const pauseRecords: Collection<number> = collection('git-pauses', number);

export type RunRequest = Pick<
  GitRun,
  'trigger' | 'commit' | 'subject' | 'author' | 'ref' | 'user' | 'follows' | 'upload' | 'createdMs'
>;

export const gitRunsMax = 10;

/** Shortens the subject or the author of a commit for the store. */
export function commitLine(line: string): string {
  return line.trimEnd().replace(/^(.{99}).{2,}$/su, '$1…');
}

export function isOfRepository({ upload }: Pick<GitRun, 'upload'>): boolean {
  return upload === undefined;
}

/** Whether the newest of these runs came from `flotilla deploy`. */
export function isLastUploaded(runs: readonly GitRun[] = []): boolean {
  return runs[0]?.upload !== undefined;
}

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

/**
 * In and out: runs, the newest first. At most one run of the repository waits, because it fetches whatever is newest
 * when it starts. Each upload has a run of its own.
 */
export function withRequest(runs: readonly GitRun[], request: RunRequest): GitRun[] {
  const [last, ...earlier] = runs;
  const isReplaced = (one: GitRun): boolean =>
    one.state === 'waiting' && isOfRepository(one) && isOfRepository(request);
  if (last !== undefined && isReplaced(last) && last.ref === request.ref) {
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
    isReplaced(one) ? { ...one, state: 'superseded', endedMs: request.createdMs } : one,
  );
  const all: GitRun[] = [{ ...request, number: (last?.number ?? 0) + 1, state: 'waiting' }, ...before];
  // However many runs follow, one that waits for a long canary stays, and so does the one that polling compares with.
  const needed = all.filter((one) => !isFinished(one) || one === lastOfBranch(all));
  const others = all
    .filter((one) => !needed.includes(one))
    .slice(0, Math.max(0, gitRunsMax - needed.length));
  return all.filter((one) => needed.includes(one) || others.includes(one));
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

/** The newest run that has dealt with a commit of the branch. A tag or an upload stays until the next push. */
export function lastOfBranch(runs: readonly GitRun[]): GitRun | undefined {
  return runs.filter(isOfRepository).find(
    (one) =>
      // A later run has taken over the release of one that is superseded.
      (isTried(one) || (one.state === 'superseded' && one.releaseId !== undefined)) &&
      one.commit !== undefined &&
      one.ending !== 'unreachable' &&
      (one.ref === undefined || one.state === 'deployed'),
  );
}

/**
 * The run that polling asks for when the branch has this commit; null if there is nothing to do. `rolledBackMs`: the
 * time of the last rollback, which overrules earlier requests.
 */
export function requestAfterPoll(
  runs: readonly GitRun[],
  commit: string,
  rolledBackMs: number = -Infinity,
): Omit<RunRequest, 'createdMs'> | null {
  const newest = runs.find(isOfRepository);
  const known = newest !== undefined && !isFinished(newest) ? newest : lastOfBranch(runs);
  // Only this run knows that somebody has asked for a tag, or for the same commit again.
  const [last] = runs;
  if (last?.ending === 'unreachable' && isForced(last) && last.createdMs > rolledBackMs)
    return { trigger: last.trigger, ref: last.ref };
  const isKnown = known !== undefined && (known.tip ?? known.commit ?? commit) === commit;
  return isKnown ? null : { trigger: 'poll', commit };
}

/** Names the services that are down after a run. A deployed run has this as its message. */
export function downText(services: readonly string[]): string {
  return `${firstOf(services, 10)} ${services.length === 1 ? 'is' : 'are'} down`;
}

/** How a run ends that finds the commit of the last one: a failure stays a failure. null: the commit is new. */
export function repeatedEnd(
  runs: readonly GitRun[],
  commit: string,
): Pick<GitRun, 'state' | 'ending' | 'message' | 'hasFailedTrial'> | null {
  const last = lastOfBranch(runs);
  if (last === undefined || (last.tip ?? last.commit) !== commit) return null;
  const { state, ending, message, hasFailedTrial } = last;
  return state === 'failed' ? { state, ending, message, hasFailedTrial } : { state: 'unchanged' };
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
  const last = runs.find((one) => isOfRepository(one) && one.state !== 'superseded');
  if (hasUploadSinceLastPush(runs))
    return { reason: 'it would replace what `flotilla deploy` has sent' };
  const needsRetry = last === undefined || (last.state === 'failed' && last.releaseId === undefined);
  if (change === 'triggers' || (change === 'credentials' && !needsRetry))
    return { reason: 'these settings do not change what is deployed' };
  if (last?.hasFailedTrial === true) return { reason: 'the last run has failed its trial' };
  if (last !== undefined && isFinished(last) && stateText(last) !== last.state)
    return { reason: `the last run was ${stateText(last).replace('-', ' ')}` };
  const deployed = runs.find((one) => one.state === 'deployed');
  const isPinned =
    deployed?.ref !== undefined &&
    (lastOfBranch(runs)?.tip ?? lastOfBranch(runs)?.commit) === deployed.tip;
  return isPinned ? { ref: deployed.commit } : {};
}

/** Whether an upload is the newest code. A run that has only found the branch's former commit again doesn't count. */
function hasUploadSinceLastPush(runs: readonly GitRun[]): boolean {
  const isRepetition = (run: GitRun, index: number): boolean =>
    isFinished(run) &&
    run.state !== 'deployed' &&
    repeatedEnd(runs.slice(index + 1), run.commit ?? '') !== null;
  const newest = runs.find((one, index) =>
    isOfRepository(one)
      ? !['superseded', 'unchanged'].includes(one.state) && !isRepetition(one, index)
      : one.state !== 'failed',
  );
  return newest?.upload !== undefined;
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
  /** The test of a repository that the application no longer has. It is neither run nor deployed. */
  readonly formerTests?: readonly string[] | undefined;
  /** For a push that follows an upload: the directory of the repository that was sent, with a final slash. */
  readonly uploadedDir?: string | undefined;
  /** undefined: version 0.2.0 has added the repository, and let every test out of its networks. */
  readonly testHasEgress: boolean | undefined;
  readonly pushesImages: boolean;
  /** 0: no trial. */
  readonly trialMs: number;
  readonly buildLimits: BuildLimits;
  /** undefined: the leader builds. */
  readonly buildNode: { readonly id: string; readonly hostname: string } | undefined;
  readonly variables: Variables;
  readonly testVariables: Variables;
  /** The text of the application's override file. */
  readonly override?: string | undefined;
  readonly options?: AppOptions | undefined;
  /** The keys of the options that a person has changed since the upgrade to 0.7.0. */
  readonly changedOptions?: readonly string[] | undefined;
  /** The generated file that the application had at its last `down`, in base64. */
  readonly fileBeforeDown?: string | undefined;
  /** For a preview: the generated file that its application runs from, in base64. */
  readonly parentFile?: string | undefined;
  /** Whether the files come from `flotilla deploy`. */
  readonly isUpload?: boolean | undefined;
  readonly inputs?: RunInputs | undefined;
  /** The variables that belong to the code of the running revision. */
  readonly formerVariables?: Readonly<Record<string, string>> | undefined;
  /** The ignored paths that `flotilla deploy` sends. */
  readonly included?: readonly string[] | undefined;
  /** Relative to `dir`: the mounted paths whose files have not come along, because Git ignores them. */
  readonly ignoredMounts?: readonly string[] | undefined;
  readonly bases?: BaseImages | undefined;
  readonly startedMs: number;
};

export type CommitEvent =
  | { readonly kind: 'line'; readonly text: string }
  | { readonly kind: 'built'; readonly image: string }
  /** The application has new secret variables. */
  | { readonly kind: 'generated' }
  | { readonly kind: 'bases'; readonly bases: BaseImages }
  | { readonly kind: 'deployed' };
