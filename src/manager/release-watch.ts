import { AppError } from '../base/app-error.ts';
import { isDecided } from '../cluster/decide/converge.ts';
import { judgeReturn, releaseError, releaseOf } from '../cluster/decide/releases/release-outcome.ts';
import type { View } from '../cluster/state/view.ts';
import type { ReleaseFailure } from '../model/revisions/release.ts';
import type { RevisionObject } from '../model/objects.ts';
import { reportedError } from '../base/reported-error.ts';

/** Tells a command that waits for a release how the leader has decided. */
export class ReleaseWatch {
  readonly #projectName: string;
  readonly #id: string;
  readonly #storedRevision: number;
  #failure: ReleaseFailure | undefined;

  /** In: a view from after the beginning of the release. */
  constructor(view: View, { projectName, id }: { readonly projectName: string; readonly id: string }) {
    this.#projectName = projectName;
    this.#id = id;
    this.#storedRevision = view.revision;
  }

  /** Errors: the failure of the release, once its services have returned; CLUSTER_OVERRULED. */
  hasSucceeded(view: View): boolean {
    const projectName = this.#projectName;
    const release = releaseOf(view, projectName);
    const own = release?.id === this.#id ? release : undefined;
    if (own === undefined && view.revision < this.#storedRevision) return false;
    if (own?.state === 'open' || own?.state === 'succeeded') return own.state === 'succeeded';
    const failure = (this.#failure ??= own?.failure);
    if (failure === undefined) throw overruled(projectName);
    const isReturning = (): boolean =>
      judgeReturn(view, projectName, failure).kind === 'open' || !isDecided(view, projectName);
    if (own?.state === 'failed' && isReturning()) return false;
    throw reportedError(releaseError(view, projectName, failure));
  }
}

/** The same for a deployment that is not atomic. Errors: the one that it has stored; CLUSTER_OVERRULED. */
export function refuseIfEnded(revision: RevisionObject | undefined): void {
  if (revision?.deployment === undefined) return;
  const { result, error } = revision.deployment;
  if (result === 'running' || result === 'succeeded') return;
  if (error !== undefined) throw reportedError(error);
  if (result === 'interrupted') throw overruled(revision.projectName);
  throw reportedError({
    code: 'CLUSTER_UPDATE_FAILED',
    message: `an update of ${revision.projectName} has failed, and another command has taken over since`,
    hint: `flotilla app history -p ${revision.projectName}`,
  });
}

function overruled(projectName: string): AppError {
  return new AppError({
    code: 'CLUSTER_OVERRULED',
    message: `another command has deployed, rolled back or stopped ${projectName} in the meantime`,
    hint: `flotilla app history -p ${projectName}`,
  });
}
