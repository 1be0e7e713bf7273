import * as git from '../../../api/git.ts';
import { listPermits } from '../../../api/permits.ts';
import { deployUpload, sendUploadFiles } from '../../../api/uploads.ts';
import type { GitRun } from '../../../model/git.ts';
import { ofProject, type Rule, rule } from '../rule.ts';
import type { Scope } from '../scope.ts';

/** Repositories and permits. */
export const pipelineRules: readonly Rule[] = [
  ofProject(listPermits, { show: (all, scope) => all.filter((one) => scope.has(one.project)) }),
  rule(git.listGitSources, {
    show: (all, scope) =>
      all
        .filter((one) => scope.has(one.project))
        .map((one) => ({ ...one, lastRun: one.lastRun && shown(one.lastRun, scope) })),
  }),
  ofProject(git.listGitRuns, { show: (all, scope) => all.map((one) => shown(one, scope)) }),
  ofProject(git.listGitPreviews, {
    show: (all, scope) =>
      all.map((one) => ({ ...one, lastRun: one.lastRun && shown(one.lastRun, scope) })),
  }),
  ofProject(git.syncGitPreviews),
  ofProject(git.putGitSource),
  ofProject(git.removeGitSource),
  ofProject(git.syncGitSource),
  ofProject(git.pauseGitSource),
  ofProject(git.resumeGitSource),
  ofProject(git.cancelGitRuns),
  ofProject(git.readGitLog),
  ofProject(deployUpload),
  ofProject(sendUploadFiles),
];

/** An error can quote the value of a variable. */
function shown(run: GitRun, { isViewer }: Scope): GitRun {
  return isViewer ? { ...run, message: undefined } : run;
}
