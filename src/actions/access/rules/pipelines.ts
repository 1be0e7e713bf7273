import * as git from '../../../api/git.ts';
import { listPermits } from '../../../api/permits.ts';
import { deployUpload, inspectCode, noteCodeOrigin, sendUploadFiles } from '../../../api/uploads.ts';
import { hideInOptions } from '../hidden-values.ts';
import { ofProject, type Rule, rule } from '../rule.ts';

/** Repositories and permits. */
export const pipelineRules: readonly Rule[] = [
  ofProject(listPermits, { show: (all, scope) => all.filter((one) => scope.has(one.project)) }),
  rule(git.listGitSources, {
    show: (all, scope) =>
      all
        .filter((one) => scope.has(one.project))
        .map((one) =>
          scope.isViewer && one.options ? { ...one, options: hideInOptions(one.options) } : one,
        ),
  }),
  ofProject(git.listGitRuns),
  ofProject(git.listGitPreviews),
  ofProject(git.syncGitPreviews),
  ofProject(git.putGitSource),
  ofProject(git.removeGitSource),
  ofProject(git.syncGitSource),
  ofProject(git.pauseGitSource),
  ofProject(git.resumeGitSource),
  ofProject(git.cancelGitRuns),
  ofProject(git.readGitLog),
  ofProject(inspectCode, {
    show: (code, scope) =>
      scope.isViewer && code.options ? { ...code, options: hideInOptions(code.options) } : code,
  }),
  ofProject(noteCodeOrigin),
  ofProject(deployUpload),
  ofProject(sendUploadFiles),
];
