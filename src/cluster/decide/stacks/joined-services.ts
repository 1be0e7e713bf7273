import type { Change } from '../../../model/transaction.ts';
import { servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isCurrent } from '../facts.ts';
import { namespaceServices } from '../namespaces.ts';

/**
 * The running services whose containers are replaced along with those of a deployment, because they share their
 * namespaces or volumes. The command reports them and waits for them, even if it has not named them.
 */
export function joinedServices(view: View, projectName: string, changes: readonly Change[]): string[] {
  const replaced = new Set(
    changes.flatMap((change) => {
      if (change.kind !== 'put' || change.object.kind !== 'service') return [];
      const next = change.object;
      const tasks = tasksOfService(view, next.id);
      const isReplaced =
        tasks.length === 0 ? next.replicas > 0 : tasks.some((task) => !isCurrent(task, next));
      return isReplaced ? [next.name] : [];
    }),
  );
  if (replaced.size === 0) return [];
  return servicesOfProject(view, projectName)
    .filter(({ desired, run }) => desired === 'running' && run === undefined)
    .filter(({ spec }) => namespaceServices(spec).some((one) => replaced.has(one.serviceName)))
    .map((one) => one.name);
}
