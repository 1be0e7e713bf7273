import type { Diagnostic } from '../../base/diagnostic.ts';
import { databaseOf } from '../../model/data/database-server.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import type { ServiceObject, VolumeObject } from '../../model/objects.ts';
import type { Mount, Service } from '../../model/project.ts';
import { scopedName } from '../../model/services/names.ts';
import { hasTriggers, isOfStack } from '../../model/services/service-kinds.ts';
import { isAlone } from '../../model/standalone.ts';
import type { Change } from '../../model/transaction.ts';
import { isAlive } from '../state/node-use.ts';
import { deployedServices, get, revisionsOfProject, tasksOfService, type View } from '../state/view.ts';
import { isCurrent } from './facts.ts';
import { intentOf } from './harms/intent.ts';
import { hasAnonymousVolumes, isOverlapping } from './locations/mounts.ts';
import { problem } from './stack-objects.ts';

/** A container that starts beside the one it replaces can't take over its anonymous volumes. */
export function freshVolumeWarnings(view: View, changes: readonly Change[]): Diagnostic[] {
  return changes.flatMap((change) => {
    if (change.kind !== 'put' || change.object.kind !== 'service') return [];
    const next = change.object;
    if (next.spec.deploy?.update_config?.order !== 'start-first' || next.removeVolumes) return [];
    // A client with the image of a database leaves the volume of that image empty.
    const isClient = databaseOf(next)?.isServer === false;
    const isAffected = tasksOfService(view, next.id).some(
      (task) =>
        !isCurrent(task, next) &&
        isAlive(task) &&
        hasAnonymousVolumes(next.spec, isClient ? undefined : task.status.image),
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

/** A volume under a new key or name is another volume, so the service starts without its data. */
export function renamedVolumeWarnings(view: View, changes: readonly Change[]): Diagnostic[] {
  const stored = changes.flatMap((one) => (one.kind === 'put' ? [one.object] : []));
  return stored.flatMap((next) => {
    const before = next.kind === 'service' ? get(view, 'service', next.id) : undefined;
    if (next.kind !== 'service' || before === undefined) return [];
    return (next.spec.volumes ?? []).flatMap(({ type, source = '', target }) => {
      const id = next.refs.volumes[source] ?? '';
      if (type !== 'volume' || id === '') return [];
      const mounts = before.spec.volumes ?? [];
      // A new version may keep its files one directory up, as PostgreSQL 18 does.
      const isNearby = (one: Mount): boolean => isOverlapping(one.target ?? '', target ?? '');
      const { source: formerKey = '' } =
        mounts.find((one) => one.target === target) ?? mounts.find(isNearby) ?? {};
      const former = get(view, 'volume', before.refs.volumes[formerKey] ?? '');
      if (former?.nodeId == null || Object.values(next.refs.volumes).includes(former.id)) return [];
      if (!isFresh(view, id, former)) return [];
      return problem({
        severity: 'warning',
        code: 'CLUSTER_DATA_LEFT_BEHIND',
        message:
          `service ${next.name} gets a new, empty volume at ${target}, ` +
          `and its data stays in volume ${former.name}`,
        hint: `to use that data, mount ${formerKey} again as it was declared before`,
        path: `volumes.${source}`,
      });
    });
  });
}

/** Whether a volume doesn't exist yet, or a failed deployment has made it to replace the former one. */
function isFresh(view: View, id: string, former: VolumeObject): boolean {
  const volume = get(view, 'volume', id);
  if (volume === undefined) return true;
  const making = revisionsOfProject(view, volume.projectName ?? '').find(
    (one) => one.createdMs === volume.createdMs,
  );
  return volume.createdMs > former.createdMs && making?.deployment?.error !== undefined;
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

/** Names the running services that have got an inactive profile. Unlike those that the files lack, they stay. */
export function inactiveWarnings(view: View, deployment: PreparedDeployment): Diagnostic[] {
  const { project, disabledServices = [] } = deployment;
  const names = deployedServices(view, project.name)
    .filter(({ name, desired }) => desired === 'running' && disabledServices.includes(name))
    .filter(({ spec }) => spec.profiles === undefined)
    .filter(({ id, spec }) => hasTriggers(spec) || tasksOfService(view, id).some(isAlive))
    .map((one) => one.name);
  if (names.length === 0 || !['code', 'settings'].includes(intentOf(deployment))) return [];
  return [
    problem({
      severity: 'warning',
      code: 'CLUSTER_ORPHANS',
      message: `these services have no active profile, so their former version keeps running: ${names.join(', ')}`,
      hint: `to remove them: flotilla compose -p ${project.name} down ${names.join(' ')}`,
      path: 'services',
    }),
  ];
}

/** `service create` has made an application of this name, which now gets a compose file. */
export function adoptionWarnings(
  view: View,
  { project: { name, services }, workingDir }: Deployment,
): Diagnostic[] {
  const project = get(view, 'project', name);
  if (workingDir === '' || !deployedServices(view, name).some((one) => isAlone(one, project))) return [];
  return [
    problem({
      severity: 'warning',
      code: 'CLUSTER_NAME_IN_USE',
      message: `the existing service ${name} becomes part of this application, with the name ${name}_${name}`,
      hint:
        name in services
          ? 'it gets the definition from the compose file'
          : 'add it to the compose file, or a later --prune or --remove-orphans removes it',
      path: 'services',
    }),
  ];
}

/** Warns if `service create` has already made a service with the full name of a stack's service. */
export function namesakeWarnings(
  view: View,
  { project }: Deployment,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  return chosen.flatMap(([key, spec]) => {
    const name = scopedName(project.name, key);
    const namesake = deployedServices(view, name).find((one) =>
      isAlone(one, get(view, 'project', name)),
    );
    if (namesake === undefined || !isOfStack(spec)) return [];
    return problem({
      severity: 'warning',
      code: 'CLUSTER_NAME_IN_USE',
      message: `a service outside of this stack is also called ${name}, and stays as it is`,
      hint: `remove it: flotilla service rm ${namesake.id}`,
      path: `services.${key}`,
    });
  });
}
