import type { RevisionObject } from '../../model/objects.ts';
import type { Notice, Outbox, Receiver } from '../../model/problems/notifications.ts';
import { resultOf } from '../decide/revisions/deployment-result.ts';
import { isRehearsal } from '../problems/restores.ts';
import { allOf, revisionsOfProject, type View } from '../state/view.ts';

/**
 * A notice for each revision whose deployment has ended since the last round.
 * In and out: the last revision of each project that was dealt with. Without them, earlier revisions are no news.
 */
export function decideReleases(
  { view, nowMs }: { readonly view: View; readonly nowMs: number },
  { projects }: Receiver,
  before: Outbox['revisions'],
): { readonly notices: readonly Notice[]; readonly revisions: NonNullable<Outbox['revisions']> } {
  const known = new Map(Object.entries(before ?? {}));
  const notices: Notice[] = [];
  const after = allOf(view, 'project').flatMap(({ name }): [string, number][] => {
    const revisions = revisionsOfProject(view, name);
    const newest = revisions[0]?.number;
    if (newest === undefined || (projects.length > 0 && !projects.includes(name))) return [];
    if (isRehearsal(view, name)) return [];
    // The numbers begin again if an application was removed and deployed anew.
    const last = (known.get(name) ?? Infinity) > newest ? 0 : (known.get(name) ?? 0);
    if (before === undefined || last === newest) return [[name, newest]];
    if (revisions.some((one) => resultOf(view, one) === 'running')) return [[name, last]];
    notices.push(
      ...revisions
        .filter((one) => one.number > last)
        .map((one) => noticeOf(view, one, nowMs))
        .reverse(),
    );
    return [[name, newest]];
  });
  return { notices, revisions: Object.fromEntries(after) };
}

function noticeOf(view: View, revision: RevisionObject, nowMs: number): Notice {
  const { projectName, number, commit } = revision;
  const source = commit === undefined ? '' : ` (commit ${commit.slice(0, 7)})`;
  const result = resultOf(view, revision);
  const outcome =
    result === 'succeeded'
      ? `was ${revision.deployment?.adoptedFrom === undefined ? 'deployed' : 'adopted from running containers'}`
      : result === 'failed'
        ? 'could not be deployed'
        : 'was interrupted by another command';
  const restored = revision.deployment?.restores;
  const rollback = restored === undefined ? '' : `, as a rollback to revision ${restored}`;
  return {
    event: 'release',
    subject: `application ${projectName}`,
    projectName,
    sinceMs: nowMs,
    text: `revision ${number}${source} ${outcome}${rollback}`,
  };
}
