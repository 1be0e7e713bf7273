import type { Change } from '../../model/transaction.ts';
import type { NetworkObject, ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import {
  configsOfProject,
  definitionsOfProject,
  get,
  networksOfProject,
  secretsOfProject,
  servicesOfProject,
  tasksOfService,
  tasksOnNetwork,
  volumesOfProject,
  type View,
} from '../state/view.ts';
import { remove } from './draft.ts';
import { isLost } from './facts.ts';
import { servicesUsing } from './users.ts';
import { forgetRevisions } from './revisions/forget-revisions.ts';
import { keepHistory } from './task-history.ts';
import { forgetVersions, knownVersions } from './versions.ts';
import { activeTasks, noneResting, type Resting } from './updates/resting.ts';
import { keepHostnames } from './locations/hostnames.ts';

/**
 * Deletes from the store what nothing refers to any more: tasks of which nothing is left, removed services
 * without tasks, networks without containers, volumes that no node has, secrets and configs that no version
 * uses, and finally the project.
 */
export function reap(view: View, projectName: string, resting: Resting = noneResting): Change[] {
  const services = servicesOfProject(view, projectName);
  const networks = networksOfProject(view, projectName);
  const volumes = volumesOfProject(view, projectName);
  const unowned = leavingNetworks(view);
  // The tasks of any service may be using a network or a volume that is to be removed.
  const isAnyLeaving = [...networks, ...volumes, ...unowned].some((one) => one.desired === 'removed');
  const isRead = ({ id }: ServiceObject): boolean => isAnyLeaving || !resting.serviceIds.has(id);
  // What tasks use only matters while a network, a volume or a service is to be removed.
  const isUseRead = isAnyLeaving || services.some((one) => one.desired === 'removed');
  const tasks = services
    .filter(isRead)
    .flatMap((one) => activeTasks(view, one, isUseRead ? noneResting : resting));
  const goneTasks = tasks.filter(isGone);
  const leftTasks = tasks.filter((task) => !isGone(task));
  const leftByService = Map.groupBy(leftTasks, (task) => task.serviceId);
  const isServiceGone = ({ id, desired }: ServiceObject): boolean =>
    desired === 'removed' && !leftByService.has(id);
  const goneServices = services.filter(isServiceGone);
  const leftServices = services.filter((service) => !isServiceGone(service));
  const holding = isAnyLeaving || leftServices.some((one) => one.desired === 'removed') ? leftTasks : [];
  const used = usedIds(
    leftServices,
    holding.filter((task) => !isLost(view, task)),
  );
  // What a rollback needs stays.
  for (const { refs } of definitionsOfProject(view, projectName))
    for (const ids of [refs.secrets, refs.configs]) for (const id of Object.values(ids)) used.add(id);
  const goneNetworks = [...networks, ...unowned].filter(
    (network) => network.desired === 'removed' && !used.has(network.id) && !isAttached(view, network.id),
  );
  const goneVolumes = volumes.filter(
    (volume) =>
      volume.desired === 'removed' &&
      volume.nodeId === null &&
      !used.has(volume.id) &&
      servicesUsing(view, 'volumes', volume.id).length === 0,
  );
  const goneData = [
    ...secretsOfProject(view, projectName),
    ...configsOfProject(view, projectName),
  ].filter((one) => !used.has(one.id));
  const project = get(view, 'project', projectName);
  const isProjectGone =
    project?.desired === 'removed' &&
    leftServices.length === 0 &&
    networks.every((network) => network.desired === 'present' || goneNetworks.includes(network)) &&
    volumes.every((volume) => volume.desired === 'present' || goneVolumes.includes(volume));
  return [
    ...goneTasks,
    ...goneServices,
    ...goneNetworks,
    ...goneVolumes,
    ...goneData,
    ...(isProjectGone ? [project] : []),
  ]
    .map(remove)
    .concat(
      keepHistory(view, goneTasks, leftTasks),
      keepHostnames(view, goneTasks),
      forgetRevisions(view, projectName),
      leftServices
        .filter(isRead)
        .filter((service) => forgetVersions(service, leftByService.get(service.id) ?? []).length > 0)
        // A resting slot may still need the version.
        .flatMap((service) =>
          forgetVersions(
            service,
            tasksOfService(view, service.id).filter((task) => !isGone(task)),
          ),
        ),
    );
}

function isGone(task: TaskObject): boolean {
  return task.desired === 'removed' && (task.nodeId === null || task.status.state === 'removed');
}

/** Networks without an application are removed with the last container on them. */
function leavingNetworks(view: View): NetworkObject[] {
  return [...view.tables.network.values()].filter(
    (one) => one.projectName === null && one.desired === 'removed',
  );
}

/** By any application: a container whose network is removed only has its loopback interface left. */
export function isAttached(view: View, networkId: string): boolean {
  return tasksOnNetwork(view, networkId).some((task) => !isGone(task) && !isLost(view, task));
}

/**
 * IDs of the networks, volumes, secrets and configs that services use, or that existing tasks were created
 * with.
 */
function usedIds(services: readonly ServiceObject[], tasks: readonly TaskObject[]): Set<string> {
  const used = new Set<string>();
  const byService = Map.groupBy(tasks, (task) => task.serviceId);
  for (const service of services) {
    const own = byService.get(service.id) ?? [];
    if (service.desired === 'removed' && own.length === 0) continue;
    for (const { refs, specHash } of knownVersions(service)) {
      const isInUse = specHash === service.specHash || own.some((task) => task.specHash === specHash);
      // Keep what a rollback needs, except volumes: those that are not mounted may be removed.
      for (const ids of [refs.secrets, refs.configs, ...(isInUse ? [refs.volumes] : [])])
        for (const id of Object.values(ids)) used.add(id);
      // A network that is being removed is kept by its containers, not by definitions.
      for (const id of service.desired === 'removed' || !isInUse ? [] : Object.values(refs.networks))
        used.add(id);
    }
  }
  for (const task of tasks) for (const one of task.attachments) used.add(one.networkId);
  return used;
}
