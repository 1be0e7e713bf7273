import type { NodeObject, ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { unmetConstraint } from './filters.ts';

/** Whether the node of a task has lost a label that the constraints of its service ask for. */
export function isMisplaced(
  service: ServiceObject,
  task: TaskObject,
  node: NodeObject | undefined,
): boolean {
  const constraints = service.spec.deploy?.placement?.constraints;
  if (constraints === undefined || node === undefined || service.run !== undefined) return false;
  const ofLabels = constraints.filter((one) => one.trimStart().startsWith('node.labels.'));
  return task.specHash === service.specHash && unmetConstraint(ofLabels, node) !== undefined;
}
