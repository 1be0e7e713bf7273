import {
  inspectContainer,
  listContainers,
  removeContainer,
  removeNamedServices,
} from '../../api/containers.ts';
import { AppError } from '../../base/app-error.ts';
import type { ValueOf } from '../../base/shape.ts';
import { isUp } from '../../model/container.ts';
import { type Action, action } from '../action.ts';
import type { Caller } from '../caller.ts';
import { asManager, type Context, notManager } from '../context.ts';
import { protectedVolumesOf } from '../projects/anonymous-data.ts';
import { rejectedInfo, rejectedTask } from './rejected-containers.ts';
import {
  findAnywhere,
  findContainer,
  sizesOf,
  isHere,
  isNodeDown,
  summarize,
  withSizes,
} from './summaries.ts';
import { inspect, withDetails } from './inspect-container.ts';
import { removeWholeServices } from './remove-whole-services.ts';
import { warningOfStops } from './stop-warnings.ts';
import { waitForRemoval } from './wait-for-removal.ts';
import { releaseContainer } from './release-container.ts';
import type { ContainerInfo } from '../../model/container.ts';
import { exitReported } from './watch-container.ts';

export const containerActions: readonly Action[] = [
  action(listContainers, async (context, { project = null, all, sizes, details }) => {
    // Only managers know which containers belong to an application.
    if (project !== null && context.manager === null) throw notManager(true);
    await Promise.all(context.engine.containers.list().flatMap((one) => restartDecided(context, one)));
    const plain = summarize({ ...context, projectName: project, isAll: all === true });
    const found = details === true ? await withDetails(context, plain) : plain;
    return sizes === true ? withSizes(context.engine, found) : found;
  }),
  action(inspectContainer, async (context, { name, size }) => {
    const rejected = rejectedTask(context, name);
    if (rejected !== null) return inspect(context, rejectedInfo(context, rejected));
    await Promise.all(restartDecided(context, findContainer(context.engine, name)));
    const found = findContainer(context.engine, name);
    const details = await inspect(context, found);
    return size === true ? { ...details, ...(await sizesOf(context.engine, found)) } : details;
  }),
  action(removeContainer, (context, { name, force = false, volumes = false, release = false }, caller) =>
    warningOfStops(context, { ids: [findAnywhere(context, name).id], warn: caller.warn }, () =>
      remove(context, { reference: name, isForced: force, volumes, release }, caller),
    ),
  ),
  action(removeNamedServices, async (context, { body }, { signal, warn }) => {
    const { manager } = context;
    const { names, force = false, volumes = false } = body;
    if (manager === null) return { removed: [] };
    const removeServices: typeof manager.control.remove = async (one) => {
      const anonymousVolumes = await protectedVolumesOf(asManager(context), one.projectName);
      const response = await manager.control.remove({ ...one, anonymousVolumes });
      for (const { code, message } of response.warnings) warn(`${code}: ${message}`);
      return response;
    };
    const how = { names, isForced: force, volumes, signal, removeServices };
    const ids = names.flatMap((one) =>
      isHere(context.engine, one) ? findContainer(context.engine, one).id : [],
    );
    return {
      removed: await warningOfStops(context, { ids, warn }, () =>
        removeWholeServices({ ...context, ...how }),
      ),
    };
  }),
];

/** A container that has just exited is only shown as `exited` if no restart follows. */
function restartDecided(context: Context, { id, state }: ContainerInfo): Promise<void>[] {
  const task = state === 'exited' ? context.queries.taskOfContainer(id) : null;
  return task?.desired === 'running' ? [exitReported(context, id)] : [];
}

type Removal = {
  readonly reference: string;
  readonly isForced: boolean;
  readonly volumes: boolean;
  readonly release: boolean;
};

/**
 * Removes a service's container by removing its task. If the service still needs one, it gets a new
 * container, and the response says so.
 */
async function remove(
  context: Context,
  { reference, isForced, volumes, release }: Removal,
  { signal, warn }: Caller,
): Promise<ValueOf<typeof removeContainer.response.shape>> {
  const { engine, queries, nodeId } = context;
  const container = findAnywhere(context, reference);
  if (isUp(container) && !isForced) {
    throw new AppError({
      code: 'ENGINE_CONTAINER_RUNNING',
      message: `container ${container.name} is running`,
      fact: { kind: 'container-running', name: container.name },
      hint: 'stop it first, or: flotilla rm -f',
    });
  }
  if (release) await releaseContainer(asManager(context), container.id);
  context.eventLog.expectKill(container.id);
  const task = queries.taskOfContainer(container.id);
  if (task === null) {
    await engine.containers.remove(container.id, { force: isForced, volumes });
    return { replacedBy: null };
  }
  const managing = asManager(context);
  await managing.control.removeTask(task.id, {
    volumes,
    stopGraceMs: isForced ? 0 : null,
    anonymousVolumes: await protectedVolumesOf(managing, task.projectName),
  });
  // NOTE: it was left behind when this machine left the cluster, and belongs to its former node, which removes nothing.
  if (container.nodeId === null && task.nodeId !== null && task.nodeId !== nodeId)
    await engine.containers.remove(container.id, { force: isForced, volumes });
  await waitForRemoval({
    engine,
    queries,
    containerId: container.id,
    taskId: task.id,
    signal,
    isElsewhere: container.nodeId !== null,
  });
  if (container.nodeId === null && task.nodeId === nodeId && !signal.aborted)
    context.lateRemovals?.add(task);
  // In a cluster, the next call may go to another node.
  if (context.links !== null) await context.lateRemovals?.finishedOf([container.id]);
  const left = container.nodeId === null ? null : queries.get('task', task.id);
  if (left !== null && isNodeDown(queries, left)) {
    const { hostname } = context.node(container.nodeId);
    warn(
      `CLUSTER_NODE_DOWN: node ${hostname} is down; when it is back, it removes ${left.containerName}`,
    );
  }
  const service = queries.get('service', task.serviceId);
  const isWanted =
    !task.isDone &&
    service !== null &&
    service.desired !== 'removed' &&
    (service.places?.some((one) => one.slot === task.slot) ?? task.slot <= service.replicas);
  return {
    replacedBy: isWanted ? { projectName: task.projectName, serviceName: task.serviceName } : null,
  };
}
