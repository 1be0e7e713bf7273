import { listGitPreviews, syncGitPreviews } from '../../../api/git.ts';
import { previewProjectOf } from '../../../model/confine/names.ts';
import { isRouted, routesOf, urlOf } from '../../../model/ingress/routes.ts';
import { type Action, managerAction } from '../../action.ts';
import type { Context } from '../../context.ts';
import { found, previewsOf, shownRuns, sourceRecords } from '../records.ts';

/** The addresses of its routes, the shortest first. */
export function urlsOfApplication(
  { queries, proxy }: Pick<Context, 'queries' | 'proxy'>,
  project: string,
): string[] {
  const routes = queries
    .services(project)
    .filter(isRouted)
    .flatMap((one) => routesOf(one.spec));
  const urls = [...new Set(routes.map((one) => urlOf(one, proxy.settings)))];
  return urls.sort((a, b) => a.length - b.length);
}

export const previewActions: readonly Action[] = [
  managerAction(listGitPreviews, async ({ queries, proxy }, { project }) => {
    const previews = previewsOf(queries, project);
    // Those of a repository that was just removed are listed until they are gone.
    if (previews.length === 0) found(queries.record(sourceRecords, project), project);
    return previews.map(({ branch, label, createdMs, isRemoving }) => {
      const name = previewProjectOf(project, label);
      return {
        project: name,
        branch,
        urls: urlsOfApplication({ queries, proxy }, name),
        createdMs,
        isRemoving,
        lastRun: shownRuns(queries, name)[0] ?? null,
      };
    });
  }),
  managerAction(syncGitPreviews, async ({ queries, daemon }, { project }) => {
    found(queries.record(sourceRecords, project), project);
    (await daemon.git.runner()).lookAtBranches(project);
    return {};
  }),
];
