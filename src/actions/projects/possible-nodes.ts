import { possibleNodes } from '../../cluster/decide/schedule/schedule.ts';
import { applyChanges } from '../../cluster/state/apply.ts';
import { servicesOfProject } from '../../cluster/state/view.ts';
import type { CheckedDeployment } from '../../manager/control.ts';

/** Returns a function that lists the nodes which could get a service's containers after a deployment. */
export function possibleNodesAfter(
  { view, decision }: CheckedDeployment,
  projectName: string,
): (serviceName: string) => string[] {
  const next = applyChanges(view, { ...view, changes: decision.changes }).view;
  const services = new Map(servicesOfProject(next, projectName).map((one) => [one.name, one]));
  const nodesFor = possibleNodes(next);
  return (name) => {
    const service = services.get(name);
    return service === undefined ? [] : nodesFor(service);
  };
}
