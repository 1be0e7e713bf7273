import { isWithin } from '../../base/absolute-path.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import type { Change } from '../../model/transaction.ts';
import { isAlive } from '../state/node-use.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import { isCurrent } from './facts.ts';
import { hasAnonymousVolumes, writtenPaths } from './locations/mounts.ts';
import { locationsOf } from './locations/record.ts';
import { isGlobal } from './neighbours.ts';
import { problem } from './stack-objects.ts';

/**
 * On a cluster: services that begin to write to files of the project, which only one node has; and those that keep
 * their files on another node than the one that deploys them.
 */
export function tiedByFiles(
  view: View,
  { project, workingDir, nodeId = '' }: PreparedDeployment,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  const hostname = get(view, 'node', nodeId)?.hostname;
  if (hostname === undefined || workingDir === '' || allOf(view, 'node').length < 2) return [];
  const services = servicesOfProject(view, project.name);
  const locations = locationsOf(view, project.name);
  return chosen.flatMap(([name, spec]) => {
    if (isGlobal({ spec })) return [];
    const before = services.find((one) => one.name === name)?.spec.volumes ?? [];
    const sources = writtenPaths(spec)
      .map((one) => one.source)
      .filter((one) => isWithin(workingDir, one));
    const warning = (message: string, hint: string): Diagnostic[] => [
      problem({
        severity: 'warning',
        code: 'CLUSTER_TIED_TO_NODE',
        message,
        hint,
        path: `services.${name}.volumes`,
      }),
    ];
    const kept = locations.find((one) => one.nodeId !== nodeId && sources.includes(one.source));
    if (kept !== undefined) {
      const other = get(view, 'node', kept.nodeId)?.hostname ?? kept.nodeId;
      return warning(
        `service ${name} stays on ${other}, which has its files in ${kept.source}; those on ${hostname} are not used`,
        'mount files that it only reads read-only, to deploy a copy of them',
      );
    }
    const source = sources.find((one) => !before.some((known) => known.source === one));
    if (source === undefined) return [];
    return warning(
      `service ${name} writes to ${source}, which only ${hostname} has, so it only runs there`,
      'use a volume on shared storage, or mount it read-only to deploy a copy to every node',
    );
  });
}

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
