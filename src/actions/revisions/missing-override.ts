import { AppError, isAppError } from '../../base/app-error.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { Caller } from '../caller.ts';
import type { Context } from '../context.ts';
import { runJobAs } from '../projects/sources.ts';
import { variablesOf } from './variables.ts';
import type { MergeJob } from '../../model/source-jobs.ts';

type Merging = { readonly override: string; readonly isDryRun: boolean; readonly caller: Caller };

/** Has a process merge the override file into a deployment that lacks it. Errors: CLUSTER_SETTINGS_UNFIT. */
export async function mergeOverride(
  context: Context,
  sent: Deployment,
  { override, isDryRun, caller }: Merging,
): Promise<Deployment> {
  const {
    files,
    project: { name: projectName },
  } = sent;
  const digests = Object.entries(files ?? {}).map(([path, { digest }]) => [path, { digest, parts: [] }]);
  const job: MergeJob = {
    kind: 'merge',
    projectName,
    sent: { ...sent, files: Object.fromEntries(digests) },
    variables: variablesOf(context.queries, { project: projectName }),
    override,
    isDryRun,
  };
  try {
    for await (const deployment of runJobAs(context, job, caller)) {
      const { files: _, ...merged } = deployment;
      return { ...merged, ...(files && { files }) };
    }
    caller.signal.throwIfAborted();
    throw new Error('the process that merges the override file has ended without a result');
  } catch (error) {
    if (!isAppError(error) || caller.signal.aborted) throw error;
    const reason = error.reasons.find((one) => one.severity === 'error') ?? error;
    throw new AppError({
      code: 'CLUSTER_SETTINGS_UNFIT',
      message:
        `this deployment lacks the override file of ${projectName}, and the daemon can't merge it: ` +
        `${reason.message}`,
      hint: 'nothing was changed; deploy with the command of version 0.5 or later, which merges the file itself',
    });
  }
}
