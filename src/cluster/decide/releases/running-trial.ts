import type { RevisionObject } from '../../../model/objects.ts';
import { asTried, type Release } from '../../../model/revisions/release.ts';
import type { Trial } from '../../../model/revisions/trial.ts';
import { get, revisionsOfProject, type View } from '../../state/view.ts';
import { presentRevision } from '../revisions.ts';

export type RunningTrial = {
  readonly trial: Trial;
  readonly release: Release;
  readonly revision: RevisionObject;
  readonly previous: RevisionObject;
};

/** The trial of an application's succeeded release; null once its time is over, or anything else has been deployed. */
export function runningTrial(view: View, projectName: string, nowMs: number): RunningTrial | null {
  const stored = get(view, 'project', projectName)?.release;
  const release = stored && asTried(stored);
  const trial = release?.trial;
  if (release?.state !== 'succeeded' || trial === undefined || (trial.endsMs ?? 0) <= nowMs) return null;
  const [revision] = revisionsOfProject(view, projectName);
  const previous = get(view, 'revision', release.previousId ?? '');
  if (revision?.id !== release.revisionId || previous === undefined) return null;
  return presentRevision(view, projectName) === revision ? { trial, release, revision, previous } : null;
}
