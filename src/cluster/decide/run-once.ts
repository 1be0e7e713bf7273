import type { ServiceObject } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import { hasTriggers, isJob } from '../../model/services/service-kinds.ts';
import type { TaskObject, TaskStart } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { givenUpMsOf } from '../../model/task-move.ts';
import { restartPolicyOf } from '../restart.ts';
import { hasEnded } from '../state/node-use.ts';
import { allOf, get, tasksOfNode, type View } from '../state/view.ts';
import { patch } from './draft.ts';
import { mayHaveRun, projectGraph } from './facts.ts';

/*
 * Work that must run once: one-off services, the runs of jobs and of `compose run`, and the steps of `pre_start`.
 * Once it may have begun, it stays on its node. A node that is down may only be out of reach, so a second copy waits
 * until the leader has given the first one up.
 */

/** The leader gives work up when its machine has shown no sign of life for this long. */
export const giveUpAfterMs = 90_000;

/** Whether the files say that a service is a one-off. In: the definitions of all services of its application. */
export function isDeclaredOneOff(name: string, spec: Service, all: readonly Service[]): boolean {
  const isAwaited = (other: Service): boolean =>
    other.depends_on?.[name]?.condition === 'service_completed_successfully';
  return !hasTriggers(spec) && (isJob(spec) || all.some(isAwaited));
}

export function isOneOff(view: View, { projectName, name, spec, previous }: ServiceObject): boolean {
  const canComplete = ['no', 'on-failure'].includes(restartPolicyOf(spec).condition);
  if (previous?.hasCompleted === true && canComplete) return true;
  const specs = [...projectGraph(view, projectName).services.values()].map((one) => one.spec);
  return isDeclaredOneOff(name, spec, specs);
}

/** A run belongs to one command or to one time of a schedule, so it never gets a second container. */
export function isUnrepeatable({ run }: ServiceObject, task: TaskObject): boolean {
  return run?.of != null && mayHaveRun(task);
}

/** Whether such work may be in progress in this task. */
export function isWorking(view: View, task: TaskObject): boolean {
  if (task.desired !== 'running' || task.status.state === 'rejected' || hasEnded(task)) return false;
  if (task.isFirstOfVersion === true && task.status.startedMs === null) return true;
  const service = get(view, 'service', task.serviceId);
  return service !== undefined && (isUnrepeatable(service, task) || isOneOff(view, service));
}

/** Whether the task's node is down, and its work still counts as being in progress there. */
export function isWaitedFor(view: View, task: TaskObject): boolean {
  const node = get(view, 'node', task.nodeId ?? '');
  if (node?.status !== 'down') return false;
  // The mark may be from an earlier outage.
  const isGivenUp = (givenUpMsOf(task) ?? -Infinity) >= (node.lastContactMs ?? 0);
  return !isGivenUp && isWorking(view, task);
}

/**
 * Gives up the work on machines that have been silent for too long. `isWaiting`: there is other work on nodes that are
 * down. `timeMs` is the wall clock.
 */
export function decideGiveUp(
  view: View,
  { silentMsOf, timeMs }: { readonly silentMsOf: (nodeId: string) => number; readonly timeMs: number },
): { readonly changes: readonly Change[]; readonly isWaiting: boolean } {
  const changes: Change[] = [];
  let isWaiting = false;
  for (const { id, status, lastContactMs = null } of allOf(view, 'node')) {
    const tasks = status === 'down' ? tasksOfNode(view, id).filter((one) => isWaitedFor(view, one)) : [];
    // NOTE: the clock of a former leader may have been ahead.
    const givenUpMs = Math.max(timeMs, lastContactMs ?? 0);
    if (silentMsOf(id) < giveUpAfterMs) isWaiting ||= tasks.length > 0;
    else changes.push(...tasks.map((one) => patch<'task'>(one, { givenUpMs })));
  }
  return { changes, isWaiting };
}

const startsMax = 10;

/** The starts of this task's work so far, for the task that takes its place. */
export function startsOf(task: TaskObject): TaskStart[] {
  const { otherStarts = [], nodeId, status, updatedMs } = task;
  // The node may have been lost before it could report the start.
  const startedMs = status.startedMs ?? givenUpMsOf(task) ?? updatedMs;
  return [...otherStarts, ...(nodeId === null ? [] : [{ nodeId, startedMs }])].slice(-startsMax);
}
