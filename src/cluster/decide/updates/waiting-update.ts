import type { ServiceObject } from '../../../model/objects.ts';
import type { ServiceUpdate } from '../../../model/service-update.ts';
import { awaitsStart, type TaskObject } from '../../../model/task-object.ts';
import { isJob } from '../../../model/services/service-kinds.ts';
import type { View } from '../../state/view.ts';
import { projectGraph, sortedTasksInReach } from '../facts.ts';
import { isPaused, presentUpdate } from '../update.ts';
import { dependencyError, verdictOf } from '../verdict.ts';
import { sparingText, withoutDeferred } from '../members/deferred-slots.ts';

/**
 * Why an open update can't go on; null if it can. Its deployment has ended then, so people see it as paused.
 * It continues by itself when the reason is gone.
 */
export function reasonOfWait(view: View, service: ServiceObject): string | null {
  if (presentUpdate(service)?.endedMs !== null) return null;
  if (service.desired === 'stopped') return 'the service was stopped';
  const { tasks } = withoutDeferred(view, service, sortedTasksInReach(view, service.id));
  const waiting = tasks.filter(awaitsStart);
  if (waiting.length === 0) return sparingText(view, service);
  const verdict = verdictOf(projectGraph(view, service.projectName), service);
  if (verdict.kind === 'failed') return dependencyError(verdict).message;
  // The containers of a job wait for each other's places.
  if (isJob(service.spec)) return null;
  const errors = waiting.flatMap((one) => one.status.error ?? []);
  return errors.find((one) => one.code === 'CLUSTER_NO_NODE')?.message ?? null;
}

/**
 * Keeps the versions of these containers in their slots, as if the update had failed there. An update whose new
 * containers can't start is paused for that. null: the update goes on, or the new version has opened the data.
 */
export function withSlotsHeld(
  view: View,
  service: ServiceObject,
  tasks: readonly Pick<TaskObject, 'slot' | 'containerName' | 'specHash' | 'forceCount'>[],
): ServiceUpdate | null {
  const update = presentUpdate(service);
  if (update === null || tasks.length === 0 || service.previous?.isSuperseded === true) return null;
  const held = tasks.map(({ slot, containerName, specHash, forceCount }) => ({
    slot,
    containerName,
    reason: 'was not replaced',
    from: { specHash, forceCount },
  }));
  const failures = [...update.failures, ...held];
  if (isPaused(service)) return { ...update, failures };
  const message = update.state === 'updating' ? reasonOfWait(view, service) : null;
  return message === null
    ? null
    : { ...update, failures, state: 'paused', endedMs: view.timeMs, message };
}
