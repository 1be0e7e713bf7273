import type { Diagnostic } from '../../../base/diagnostic.ts';
import type { RevisionObject } from '../../../model/objects.ts';
import { revisionsOfProject, type View } from '../../state/view.ts';
import { hasFailed, isSameContent, presentRevision } from '../revisions.ts';
import { problem } from '../stack-objects.ts';
import { resultOf } from './deployment-result.ts';
import { sourceOfRevision } from './kept-source.ts';

type Warning = { readonly message: string; readonly hint: string };

/** What a rollback to this revision brings back, although its user may not want that. */
export function rollbackWarnings(view: View, revision: RevisionObject): Diagnostic[] {
  return [badVersion(view, revision), formerVariables(view, revision)].flatMap((one) =>
    one === null
      ? []
      : problem({ ...one, code: 'CLUSTER_ROLLBACK_RISK', severity: 'warning', path: 'services' }),
  );
}

function badVersion(view: View, revision: RevisionObject): Warning | null {
  const { number, projectName } = revision;
  const hint = `\`flotilla compose -p ${projectName} history\` lists the other revisions`;
  if (resultOf(revision) === 'failed') return { message: `revision ${number} has failed before`, hint };
  const next = revisionsOfProject(view, projectName).findLast(
    (one) => one.number > number && !hasFailed(one),
  );
  return next?.deployment?.restores === undefined || isSameContent(next, revision)
    ? null
    : { message: `this brings back revision ${number}, which an earlier rollback has undone`, hint };
}

function formerVariables(view: View, revision: RevisionObject): Warning | null {
  const present = presentRevision(view, revision.projectName);
  const [now, then] = [present && sourceOfRevision(view, present), sourceOfRevision(view, revision)];
  const names = Object.entries({ ...then?.stored, ...then?.given }).flatMap(([name, value]) =>
    (now?.stored[name] ?? value) === value ? [] : name,
  );
  if (names.length === 0) return null;
  return {
    message: `these variables get their values of revision ${revision.number} back: ${names.sort().join(', ')}`,
    hint: `to use the stored values: flotilla env apply ${revision.projectName}`,
  };
}
