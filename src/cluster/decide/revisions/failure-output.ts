import { evidenceLines } from '../../../model/service-update.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { View } from '../../state/view.ts';
import { projectGraph } from '../facts.ts';
import { type Failure } from '../goals.ts';
import { serviceOf } from '../task-goal.ts';
import { verdictOf } from '../verdict.ts';

/** The replicas of a service usually fail for one reason, so only one of them is quoted. */
const quotedServicesMax = 3;

/** The failures of a goal, each with the last output of the container that has caused it. No output is repeated. */
export function withOutput(view: View, failures: readonly Failure[]): Failure[] {
  const quoted = new Set<string>();
  const ownIds = new Set(failures.flatMap((one) => (isOwn(one) ? one.task.id : [])));
  return failures.map((failure) => {
    const { error } = failure;
    // An update keeps the output of its containers, and its error has that.
    if (error.code === 'CLUSTER_UPDATE_FAILED' || quoted.size >= quotedServicesMax) return failure;
    const { id, serviceName, containerName, status } = culpritOf(view, failure);
    if (!isOwn(failure) && ownIds.has(id)) return failure;
    const hasRecovered =
      status.state === 'running' && status.health !== 'unhealthy' && !status.closedPort;
    if (status.evidence === undefined || hasRecovered || quoted.has(serviceName)) return failure;
    quoted.add(serviceName);
    const lines = evidenceLines(containerName, status.evidence).map((line) => `  ${line}`);
    return { ...failure, error: { ...error, message: [error.message, ...lines].join('\n') } };
  });
}

/** The task that has failed itself, while others may only have waited for it. */
function culpritOf(view: View, failure: Failure): TaskObject {
  const { task } = failure;
  if (isOwn(failure)) return task;
  const chain = new Set([task]);
  for (const one of chain) {
    const service = serviceOf(view, one);
    const verdict = service && verdictOf(projectGraph(view, one.projectName), service);
    if (verdict?.kind === 'failed' && verdict.task !== undefined) chain.add(verdict.task);
  }
  return [...chain].at(-1) ?? task;
}

/** The failure that says most: that of a migration says more than those of the services that have waited for it. */
export function mainFailure(view: View, failures: readonly Failure[]): Failure | undefined {
  const main = failures.find(isOwn) ?? failures[0];
  const [quoted] = withOutput(view, main === undefined ? [] : [main]);
  return quoted && { task: culpritOf(view, quoted), error: quoted.error };
}

function isOwn({ error }: Failure): boolean {
  return error.code !== 'CLUSTER_DEPENDENCY_FAILED';
}
