import type { Change } from '../../model/transaction.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { moveOf } from '../../model/task-move.ts';
import { get, revisionsOfProject, tasksOfService, type View } from '../state/view.ts';
import { patch } from './draft.ts';
import { isCurrent, isLeaving } from './facts.ts';
import { failuresMany, failuresText } from './failures.ts';
import { nodeBindingOf } from './node-bindings.ts';
import { homeBindingOf } from './schedule/home-tie.ts';
import { otherNodeFor } from './schedule/schedule.ts';
import { presentUpdate } from './update.ts';
import { activeServices, noneResting, type Resting } from './updates/resting.ts';

/**
 * Finds tasks that keep failing on their node, or can't start there, although another one could run them;
 * orchestrate.ts replaces them. During an update, a failure is one of the new version. So is a crash that a
 * running deployment has yet to judge.
 */
export function leaveFailingNodes(
  view: View,
  projectName: string,
  resting: Resting = noneResting,
): Change[] {
  if (view.tables.node.size < 2) return [];
  return activeServices(view, projectName, resting).flatMap((service) =>
    service.desired !== 'running' || service.places !== undefined || isUpdating(service)
      ? []
      : tasksOfService(view, service.id)
          .filter((task) => !isLeaving(task) && isCurrent(task, service))
          .flatMap((task) => {
            const misplacedBecause = problemOf(view, task);
            const canMove =
              misplacedBecause !== null &&
              moveOf(task).kind !== 'failing' &&
              nodeBindingOf(view, service, task) === null &&
              // It may crash because something on its host is down, which no other node has at all.
              (misplacedBecause !== failuresText || homeBindingOf(view, service, task) === null) &&
              otherNodeFor(view, service, task) !== null;
            return canMove ? [patch<'task'>(task, { misplacedBecause })] : [];
          }),
  );
}

/** Errors that another node may not have. */
const errorsOfNodes: readonly string[] = [
  'AGENT_IMAGE_GONE',
  'AGENT_OUTDATED',
  'ENGINE_DEVICE_UNKNOWN',
  'ENGINE_DISK_FULL',
  // The image may be on another node, without a registry, or only exist for another platform.
  'ENGINE_IMAGE_PLATFORM',
  'ENGINE_PULL_DENIED',
  'ENGINE_PULL_NOT_FOUND',
  'ENGINE_REGISTRY_DOWN',
  'NET_PORT_IN_USE',
  'OS_DISK_FULL',
];

/** Why a task should be on another node; null if it is all right, or if its problem is not the node's. */
function problemOf(view: View, task: TaskObject): string | null {
  const { status, failuresMs = [] } = task;
  const { state, error } = status;
  if (state === 'rejected' && error !== null && errorsOfNodes.includes(error.code)) return error.message;
  const keepsFailing = state === 'restarting' && failuresMs.length >= failuresMany;
  return keepsFailing && !isBeingJudged(view, task) ? failuresText : null;
}

function isUpdating(service: ServiceObject): boolean {
  const update = presentUpdate(service);
  return update !== null && update.endedMs === null;
}

/** Whether a deployment waits for the task's service to become healthy, or has it on trial. */
function isBeingJudged(view: View, { projectName, serviceName }: TaskObject): boolean {
  const release = get(view, 'project', projectName)?.release;
  return (
    ((release?.state === 'open' || release?.trial !== undefined) &&
      release.services.includes(serviceName)) ||
    revisionsOfProject(view, projectName).some(
      ({ deployment }) =>
        deployment?.awaited?.goal === 'healthy' && deployment.awaited.services.includes(serviceName),
    )
  );
}
