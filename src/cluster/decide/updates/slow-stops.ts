import { durationMs } from '../../../base/duration.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { isAlive } from '../../state/node-use.ts';
import { isCurrent, type ProjectGraph } from '../facts.ts';
import { updateOrderOf } from '../update-config.ts';
import { asVersionOf } from '../versions.ts';
import { writtenData } from './opened-data.ts';

/* Containers that may take long to stop, such as workers that finish their jobs. */

/** Shorter stops make no difference to a deadline, and need no explanation. */
const slowMsMin = 30_000;

/** The grace period of a container that is stopping; null if it isn't, or has little time for that. */
export function slowStopMsOf(service: ServiceObject, task: TaskObject): number | null {
  if (task.desired === 'running' || !isAlive(task)) return null;
  const graceMs = task.stopGraceMs ?? durationMs(asVersionOf(service, task).spec.stop_grace_period) ?? 0;
  return graceMs > slowMsMin ? graceMs : null;
}

/** What follows the name of such a container; null for any other. */
export function slowStopText(
  project: ProjectGraph,
  service: ServiceObject,
  task: TaskObject,
): string | null {
  const graceMs = slowStopMsOf(service, task);
  if (graceMs === null) return null;
  const span = graceMs % 60_000 === 0 ? `${graceMs / 60_000}m` : `${Math.ceil(graceMs / 1000)}s`;
  if (service.desired !== 'running' || isCurrent(task, service))
    return `is stopping, which may take up to ${span}`;
  const waits = `is stopping: the deployment waits up to ${span} for the old ${service.name}`;
  return canOverlap(project, service, task)
    ? `${waits} (if its queue must keep moving meanwhile, set \`order: start-first\` in \`deploy.update_config\`)`
    : waits;
}

/** Whether the new container waits for the old one only because nothing tells when it is ready. */
function canOverlap(project: ProjectGraph, service: ServiceObject, { status }: TaskObject): boolean {
  const { image } = status;
  if (image === undefined || writtenData(service.spec, image) !== null) return false;
  const checked = { ...service, spec: { ...service.spec, healthcheck: { test: ['CMD', 'true'] } } };
  return (
    updateOrderOf(project, service, image, false).order === 'stop-first' &&
    updateOrderOf(project, checked, image, false).order === 'start-first'
  );
}
