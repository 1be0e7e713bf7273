import { unnamed } from '../access/audit.ts';
import type { Goal } from '../progress.ts';

/** `interrupted`: another command has deployed or stopped its services before it had a result. */
export const deploymentResults = ['running', 'succeeded', 'failed', 'interrupted'] as const;
export type DeploymentResult = (typeof deploymentResults)[number];

/** Who has asked for a deployment, and what the command waits for. */
export type DeploymentRequest = { readonly user?: string | undefined; readonly goal: Goal };

/** The last deployment of a revision. Read its result with `resultOf`. */
export type DeploymentRecord = {
  readonly result: DeploymentResult;
  readonly user?: string;
  /** The subject of the revision's commit, and the run of the repository that has the log. */
  readonly subject?: string;
  readonly run?: number;
  /** A rollback has restored the revision with this number. */
  readonly restores?: number;
  readonly failedService?: string;
  /** Set with the result. Until then, it is the time of the revision's last change. */
  readonly startedMs?: number;
  /** What a running deployment waits for. An atomic one waits for its release instead. */
  readonly awaited?: {
    readonly goal: Goal;
    readonly services: readonly string[];
    readonly fromRevision: number;
  };
};

type Shown = { readonly [Key in keyof DeploymentRecord]?: DeploymentRecord[Key] | undefined };

/** Where a deployment has come from, in a few words each. */
export function originTexts({ user, subject, run, restores }: Shown): string[] {
  return [
    ...(restores === undefined ? [] : [`rollback to revision ${restores}`]),
    ...(subject === undefined ? [] : [`commit: ${subject}`]),
    ...(run === undefined ? [] : [`from run ${run} of the repository`]),
    ...(run !== undefined || user === undefined || user === unnamed.socket ? [] : [`by ${user}`]),
  ];
}

/** The last of the `changes` of a revision whose update has failed. */
export const updateFailedText = 'its update failed';
