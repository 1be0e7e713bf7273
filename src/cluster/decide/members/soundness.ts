import { isAway } from '../../../model/node-availability.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { isCrashing } from '../../../model/problems/crashing.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { get, tasksOfService, type View } from '../../state/view.ts';
import { asVersionOf } from '../versions.ts';
import { isReady } from '../updates/readiness.ts';

/** How long a member without a health check has to run before the next one may stop. */
const provingMs = 5_000;
/** How often a crashing member is checked, because no event reports the end of a crash loop. */
const crashCheckMs = 2_000;

export type Moment = { readonly view: View; readonly service: ServiceObject; readonly nowMs: number };

/** Whether a member does no work for the others: it is not ready, it keeps crashing, or its node is away. */
export function isOut({ view, service, nowMs }: Moment, task: TaskObject): boolean {
  const node = get(view, 'node', task.nodeId ?? '');
  if (node?.status !== 'ready' || isAway(node) || node.isUnconfirmed === true) return true;
  if (task.status.restartCountDone < task.restartCount) return true;
  return hasLeft(view, task) || !isReady(task, asVersionOf(service, task)) || isCrashing(task, nowMs);
}

/** Whether a member has exited with 0 while others run. If all have, they were meant to. */
export function hasLeft(view: View, { isDone, serviceId }: TaskObject): boolean {
  return (
    isDone &&
    tasksOfService(view, serviceId).some((one) => !one.isDone && one.status.state === 'running')
  );
}

/** Whether the others can rely on a member: it is not out, and has passed its health check or run for a while. */
export function isSound(moment: Moment, task: TaskObject | undefined): boolean {
  return task !== undefined && !isOut(moment, task) && provenMsOf(task) <= moment.nowMs;
}

/** When one of these members may become sound without a report; Infinity if none can. */
export function nextSoundMs({ nowMs }: Moment, tasks: readonly TaskObject[]): number {
  const times = tasks
    .filter((task) => task.status.state === 'running')
    .map((task) => (isCrashing(task, nowMs) ? nowMs + crashCheckMs : provenMsOf(task)));
  return Math.min(...times.filter((timeMs) => timeMs > nowMs));
}

function provenMsOf({ status, updatedMs }: TaskObject): number {
  // The clock of its node may be ahead.
  return status.health === 'healthy' ? 0 : Math.min(status.startedMs ?? 0, updatedMs) + provingMs;
}
