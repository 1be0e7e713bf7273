import type { RevisionObject } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { definitionsOfProject, get, revisionsOfProject, type View } from '../../state/view.ts';
import { remove } from '../draft.ts';
import { workingRevision } from '../releases/begin-release.ts';
import { formerCode, hasWorked } from './former-code.ts';
import { forgetSources } from './kept-source.ts';

/** The number of revisions that are kept for each application. */
export const revisionsMax = 10;

/**
 * Removes the revisions that can't be restored any more: old ones, and all of an application that is being
 * removed.
 */
export function forgetRevisions(view: View, projectName: string): Change[] {
  const revisions = revisionsOfProject(view, projectName);
  const project = get(view, 'project', projectName);
  const isLeaving = project === undefined || project.desired === 'removed';
  const kept = isLeaving ? [] : revisionsToKeep(view, revisions);
  const used = new Set(
    kept.flatMap((one) => Object.values(one.services).map(({ definitionId }) => definitionId)),
  );
  return [
    ...revisions.filter((one) => !kept.includes(one)),
    ...definitionsOfProject(view, projectName).filter((one) => !used.has(one.id)),
  ]
    .map(remove)
    .concat(
      forgetSources(
        view,
        projectName,
        kept.map((one) => one.kept),
      ),
    );
}

/** However many deployments fail or only change settings, the revisions that a return or a rollback takes stay. */
function revisionsToKeep(view: View, revisions: readonly RevisionObject[]): readonly RevisionObject[] {
  const [newest] = revisions;
  if (newest === undefined || revisions.length <= revisionsMax) return revisions;
  const needed = [
    newest,
    workingRevision(view, newest.projectName),
    revisions.slice(1).find(hasWorked),
  ].flatMap((one) => (one == null ? [] : [one, formerCode(view, one) ?? one]));
  return [...new Set([...needed, ...revisions])].slice(0, revisionsMax);
}
