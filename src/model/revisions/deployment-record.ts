import { unnamed } from '../access/audit.ts';
import type { GitRun } from '../git.ts';
import type { Goal } from '../progress.ts';
import type { ObjectError } from '../task-object.ts';
import { type UploadKind, uploadTexts } from './upload-kind.ts';

/** `interrupted`: another command has deployed or stopped its services before it had a result. */
export const deploymentResults = ['running', 'succeeded', 'failed', 'interrupted'] as const;
export type DeploymentResult = (typeof deploymentResults)[number];

/** Who has asked for a deployment, and what the command waits for. */
export type DeploymentRequest = { readonly user?: string | undefined; readonly goal: Goal };

/** The last deployment of a revision. Read its result with `resultOf`. */
export type DeploymentRecord = {
  readonly result: DeploymentResult;
  readonly user?: string;
  /** The subject and the author of the revision's commit, and the run of the repository that has the log. */
  readonly subject?: string;
  readonly author?: string;
  readonly run?: number;
  /** Set if its code has come from `flotilla deploy`. */
  readonly upload?: UploadKind;
  /** A rollback has restored the revision with this number. */
  readonly restores?: number;
  /** The parts that differ from its files, because a rollback has left them as they were: `services.db`. */
  readonly spared?: readonly string[];
  /** The volumes and paths that its files give to the spared services, which did not get them. */
  readonly declinedPlaces?: readonly string[];
  /** It has only changed these files, which containers mount in a shell's directory. No rollback writes there. */
  readonly editedFiles?: readonly string[];
  /** A restore or an import has deployed it: `snapshot 4f2a9c01 of 2026-03-01T02:30:00Z`, or `Docker`. */
  readonly restoredFrom?: string;
  /** When that backup was made. The restore has undone the revisions since then. */
  readonly savedMs?: number;
  /** See `RevisionSource`. */
  readonly undelivered?: readonly string[];
  /** Nobody has deployed it: the store was behind these nodes, and has adopted what they ran. By hostname. */
  readonly adoptedFrom?: readonly string[];
  /** The services that were crashing or unhealthy before it. */
  readonly failingBefore?: readonly string[];
  readonly failedService?: string;
  /** Why it has failed: a line with the cause, and below it the last output of the containers that have failed. */
  readonly error?: ObjectError;
  /** Set with the result. Before version 0.5, it ends with the error. */
  readonly log?: readonly string[];
  /** Set with the result. Until then, it is the time of the revision's last change. */
  readonly startedMs?: number;
  /** What a running deployment waits for. An atomic one waits for its release instead. */
  readonly awaited?: {
    readonly goal: Goal;
    readonly services: readonly string[];
    readonly fromRevision: number;
  };
};

/** The first line of an error, and the lines below it. */
export function causeAndDetails({ message }: ObjectError): { cause: string; details: string[] } {
  const [cause = '', ...details] = message.split('\n');
  return { cause, details };
}

type Shown = { readonly [Key in keyof DeploymentRecord]?: DeploymentRecord[Key] | undefined };

type News = Shown & {
  readonly hasNewCode?: boolean | undefined;
  readonly newSettings?: readonly string[] | undefined;
};

/** What kind of change a revision is; undefined for the oldest one, and if nothing has changed. */
export function kindOfRevision(
  revision: News,
): 'rollback' | 'restore' | 'code' | 'settings' | 'code and settings' | undefined {
  const { restores, restoredFrom, hasNewCode = false, newSettings = [] } = revision;
  if (restores !== undefined) return 'rollback';
  if (restoredFrom !== undefined) return 'restore';
  if (newSettings.length === 0) return hasNewCode ? 'code' : undefined;
  return hasNewCode ? 'code and settings' : 'settings';
}

/** The same in words, with the names of the settings. `originTexts` describes a rollback and a restore. */
export function newsTexts(revision: News): string[] {
  const { newSettings = [] } = revision;
  return [
    ...(kindOfRevision(revision)?.startsWith('code') === true ? ['new code'] : []),
    ...(newSettings.length === 0 ? [] : [`changed settings: ${newSettings.join(', ')}`]),
  ];
}

/** Where a deployment has come from, in a few words each. */
export function originTexts(
  shown: Shown & {
    readonly dataRestores?: readonly { readonly timeMs: number; readonly from: string }[] | undefined;
  },
): string[] {
  const { user, subject, author, run, upload, restores, restoredFrom, adoptedFrom } = shown;
  const isOfPush = run !== undefined && (user === undefined || user.startsWith('git:'));
  const isOfRoot = user === undefined || user === unnamed.socket;
  // Root is only named where the author of the commit would be taken for the deployer.
  const isNamed = !isOfPush && (!isOfRoot || subject !== undefined);
  return [
    ...(restores === undefined ? [] : [`rollback to revision ${restores}`]),
    ...(restoredFrom === undefined ? [] : [`restored from ${restoredFrom}`]),
    ...(adoptedFrom === undefined ? [] : [`adopted from the containers on ${adoptedFrom.join(', ')}`]),
    ...(subject === undefined
      ? []
      : [`commit${author === undefined ? '' : ` by ${author}`}: ${subject}`]),
    ...(upload === undefined ? [] : [uploadTexts[upload]]),
    ...(run === undefined || upload !== undefined ? [] : [`from run ${run} of the repository`]),
    ...(isNamed ? [`deployed by ${isOfRoot ? 'root' : user}`] : []),
    ...(shown.dataRestores ?? []).map(
      ({ timeMs, from }) =>
        `data restored at ${new Date(timeMs).toISOString().slice(0, 19)}Z from ${from}`,
    ),
  ];
}

/** The last of the `changes` of a revision whose update has failed. */
export const updateFailedText = 'its update failed';

type Listed = Shown & { readonly deployedMs: number; readonly commit?: string | undefined };

/** A push that has failed before it made a revision. */
export type FailedPush = Listed & {
  readonly number: null;
  readonly run: number;
  readonly reason: string;
};

/** All deployments of an application, the newest first. In: its revisions and its runs, both in that order. */
export function withFailedPushes<Revision extends Listed>(
  revisions: readonly Revision[],
  runs: readonly GitRun[],
): (Revision | FailedPush)[] {
  const all: (Revision | FailedPush)[] = [...revisions];
  for (const { number: run, state, releaseId, commit, subject, author, ...rest } of runs) {
    if (state !== 'failed' || releaseId !== undefined) continue;
    if (revisions.some((one) => one.run === run && one.commit === commit)) continue;
    const deployedMs = rest.startedMs ?? rest.createdMs;
    const outcome = rest.ending === 'cancelled' ? 'was cancelled' : 'failed';
    const reason = [
      `${outcome} before it changed anything`,
      ...(rest.message?.split('\n', 1) ?? []),
    ].join(': ');
    const index = all.findLastIndex((one) => one.deployedMs >= deployedMs) + 1;
    all.splice(index, 0, {
      number: null,
      run,
      deployedMs,
      commit,
      subject,
      author,
      user: rest.user,
      upload: rest.upload?.of,
      reason,
    });
  }
  return all;
}
