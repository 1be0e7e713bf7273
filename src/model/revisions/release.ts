import type { ObjectError } from '../task-object.ts';
import type { Trial } from './trial.ts';

/** A deployment that succeeds or fails as a whole. An application keeps its last one. */
export type Release = {
  readonly id: string;
  /**
   * `overruled`: another command has deployed or stopped its services before it had a result, or after
   * it had failed.
   */
  readonly state: 'open' | 'succeeded' | 'failed' | 'overruled';
  readonly commit?: string;
  readonly startedMs: number;
  /** It fails after this time. Absent: it fails when it makes no progress for too long. */
  readonly timeoutMs?: number;
  /** The IDs of the revision that it deploys, and of the one that it returns to; null if there is none. */
  readonly revisionId: string;
  readonly previousId: string | null;
  /** The numbers of containers that it returns to. A revision doesn't know of `service scale`. */
  readonly previousScale: Readonly<Record<string, number>>;
  /** The services that have to become healthy. */
  readonly services: readonly string[];
  /** The unchanged services that had crashed before a run. They only fail it if nothing else runs. */
  readonly retried?: readonly string[];
  /** It has changed no service. */
  readonly isUnchanged?: boolean;
  /** The store's revision before it, and the services whose earlier update was still in progress then. */
  readonly fromRevision: number;
  readonly updating: readonly string[];
  /** Whether it waits for a container with a long grace period to stop, and when that has last begun or ended. */
  readonly slowStop?: { readonly isUnderWay: boolean; readonly changedMs: number };
  readonly trial?: Trial;
  /** It has changed nothing, and continues the trial of an earlier release, which had these fields. */
  readonly tried?: Pick<
    Release,
    'startedMs' | 'previousId' | 'previousScale' | 'services' | 'fromRevision'
  >;
  readonly failure?: ReleaseFailure;
  /** The failed trial whose return it completes: see `awaitsSettings`. */
  readonly completes?: ReleaseFailure;
};

export type ReleaseFailure = {
  readonly error: ObjectError;
  /** The service whose container has failed, if that is the reason. */
  readonly serviceName?: string;
  /** That service had crashed before, so the previous revision doesn't run either. */
  readonly wasDownBefore?: boolean | undefined;
  /** If it was a rollback: the number of the revision that it was to restore. */
  readonly restores?: number;
  readonly failedMs: number;
  /** The store's revision when the services began to return. */
  readonly fromRevision: number;
  /** The number of the revision that they return to; null if there is none. */
  readonly returnedTo: number | null;
  /** The services that return. Those that the revision doesn't have are removed. */
  readonly returned: readonly string[];
  /** Service → why it stays on the new version. */
  readonly held: Readonly<Record<string, string>>;
  readonly trial?: FailedTrial;
};

export type FailedTrial = {
  readonly revision: number;
  /** Only names and figures. */
  readonly evidence: string;
  /** The services whose problems it explains. */
  readonly services: readonly string[];
  /** The bad version came with new settings, which the previous revision lacks. */
  readonly lacksSettings: boolean;
  /** The one-off that has run with the bad version. No return undoes its work. */
  readonly migration?: string;
};

/** Returns a release as its trial sees it: it has begun when the version on trial was deployed. */
export function asTried(release: Release): Release {
  return { ...release, ...release.tried };
}

/** Whether the services of a failed trial have returned to the former code, but still lack the present settings. */
export function awaitsSettings({ state, failure }: Release): boolean {
  return (
    state === 'failed' &&
    failure?.trial?.lacksSettings === true &&
    Object.keys(failure.held).length === 0
  );
}

/** How long a release may wait without another container becoming ready. */
export const releaseStallMsMax: number = 15 * 60_000;
