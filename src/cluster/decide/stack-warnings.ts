import type { Diagnostic } from '../../base/diagnostic.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { Change } from '../../model/transaction.ts';
import { isAlive } from '../state/node-use.ts';
import { tasksOfService, type View } from '../state/view.ts';
import { isCurrent } from './facts.ts';
import { hasAnonymousVolumes } from './locations/mounts.ts';
import { problem } from './stack-objects.ts';

/** A container that starts beside the one it replaces can't take over its anonymous volumes. */
export function freshVolumeWarnings(view: View, changes: readonly Change[]): Diagnostic[] {
  return changes.flatMap((change) => {
    if (change.kind !== 'put' || change.object.kind !== 'service') return [];
    const next = change.object;
    if (next.spec.deploy?.update_config?.order !== 'start-first' || next.removeVolumes) return [];
    const isAffected = tasksOfService(view, next.id).some(
      (task) =>
        !isCurrent(task, next) && isAlive(task) && hasAnonymousVolumes(next.spec, task.status.image),
    );
    if (!isAffected) return [];
    return [
      problem({
        severity: 'warning',
        code: 'CLUSTER_DATA_LEFT_BEHIND',
        message: `with order: start-first, the new containers of ${next.name} get empty anonymous volumes`,
        hint: 'to keep their data, use stop-first or a named volume',
        path: `services.${next.name}.deploy.update_config.order`,
      }),
    ];
  });
}

export function orphanWarning(view: View, orphans: readonly ServiceObject[]): Diagnostic {
  const names = orphans.flatMap((one) => {
    const tasks = tasksOfService(view, one.id);
    return tasks.length === 0 ? [one.name] : tasks.map((task) => task.containerName);
  });
  return problem({
    severity: 'warning',
    code: 'CLUSTER_ORPHANS',
    message: `Found orphan containers ([${names.sort().join(' ')}]) for this project`,
    hint: orphans.every((one) => one.run !== undefined)
      ? 'these containers are from earlier runs: remove them with --remove-orphans, and use --rm next time'
      : 'if you removed or renamed the service, run the command again with --remove-orphans',
    path: 'services',
  });
}
