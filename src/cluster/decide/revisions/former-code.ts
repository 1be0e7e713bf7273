import type { RevisionObject } from '../../../model/objects.ts';
import type { DeploymentRecord } from '../../../model/revisions/deployment-record.ts';
import { revisionsOfProject, type View } from '../../state/view.ts';
import { hasFailed } from '../revisions.ts';
import { differenceOf } from './code-and-settings.ts';

/** The last revision before this one that has worked, that nothing has undone, and that has other code. */
export function formerCode(view: View, after: RevisionObject): RevisionObject | undefined {
  return notUndone(revisionsOfProject(view, after.projectName)).find(
    (before) =>
      before.number < after.number &&
      hasWorked(before) &&
      differenceOf(view, { before, after }).hasOtherCode,
  );
}

export function hasWorked(revision: RevisionObject): boolean {
  return !hasFailed(revision) && revision.deployment?.result !== 'failed';
}

/** Leaves out the revisions that a rollback or a restore has undone. In and out: the newest first. */
function notUndone(revisions: readonly RevisionObject[]): RevisionObject[] {
  const later: DeploymentRecord[] = [];
  return revisions.filter((revision) => {
    const { number, createdMs, deployment: record } = revision;
    const undoing = later.filter(
      ({ restores = Infinity, savedMs = Infinity }) => restores < number || savedMs < createdMs,
    );
    // A restore stops counting once it is undone. A rollback stops counting once a restore has undone it.
    const isVoid = undoing.some((one) => (one.savedMs ?? record?.savedMs) !== undefined);
    if (record !== undefined && !hasFailed(revision) && !isVoid) later.push(record);
    return undoing.length === 0;
  });
}
