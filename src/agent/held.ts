import { volumeIdsOf } from '../cluster/lower/templates.ts';
import type { Containers } from '../engine/engine.ts';
import type {
  AssignedTask,
  AssignmentHead,
  Authority,
  HeldObjects,
  NodeActivity,
  NodeObjects,
} from '../model/assignment.ts';
import { type ContainerInfo, isUp } from '../model/container.ts';
import type { SavedSection } from '../model/directory/directory-copy.ts';
import type { TaskState, TaskStatus } from '../model/task-object.ts';
import type { TaskMemory } from './step.ts';

/** What the agent follows: the objects of its last assignment, and their authority. */
export type FollowedObjects = NodeObjects & {
  readonly authority: Authority;
  /** The versions that these objects have in the directory; missing if they are not exactly those. */
  readonly sections?: readonly SavedSection[];
  /** The tasks that it has kept although the assignment did not name them. Missing: saved by version 0.4 or earlier. */
  readonly unnamedIds?: readonly string[];
};

export const noObjects: NodeObjects = { tasks: [], networks: [], volumes: [], services: [] };

/** A manager that knows these objects is accepted. */
export const nobody: Authority = { clusterId: '', incarnation: 0, term: 0, revision: 0 };

/**
 * Why an assignment must not be followed; null if it may be. If a manager has older state, or belongs to
 * another cluster, its assignment is only followed if it includes everything that this node follows now:
 * then the manager has adopted what it did not know.
 */
export function refusalOf(
  followed: Authority | null,
  { authority, succeeds }: AssignmentHead,
): string | null {
  if (followed === null || (succeeds !== null && isSame(succeeds, followed))) return null;
  if (authority.clusterId !== followed.clusterId)
    return `it is from cluster ${authority.clusterId}, but this node belongs to ${followed.clusterId}`;
  if (authority.incarnation !== followed.incarnation)
    return (
      `it is from incarnation ${authority.incarnation} of the cluster, but this node follows ` +
      `incarnation ${followed.incarnation}`
    );
  if (authority.term < followed.term)
    return `it is from term ${authority.term}, but this node follows term ${followed.term}`;
  return authority.revision < followed.revision
    ? `it is from revision ${authority.revision}, but this node follows revision ${followed.revision}`
    : null;
}

function isSame(a: Authority, b: Authority): boolean {
  return (
    a.clusterId === b.clusterId &&
    a.incarnation === b.incarnation &&
    a.term === b.term &&
    a.revision === b.revision
  );
}

/** The tasks that the first assignment has named, and the second one doesn't. */
export function droppedTaskIds(before: FollowedObjects | null, now: NodeObjects): string[] {
  if (before?.unnamedIds === undefined) return [];
  const kept = new Set([...before.unnamedIds, ...now.tasks.map((one) => one.task.id)]);
  return before.tasks.flatMap(({ task }) => (kept.has(task.id) ? [] : task.id));
}

/**
 * The assignment, extended by tasks that it does not include but that still exist here, with their
 * networks and volumes.
 */
export function withUnnamed(
  assignment: NodeObjects,
  before: NodeObjects,
  node: {
    readonly isHere: (taskId: string) => boolean;
    readonly isToBeRemoved: (taskId: string) => boolean;
    readonly containers: Pick<Containers, 'get'>;
  },
): NodeObjects {
  const named = new Set(assignment.tasks.map((one) => one.task.id));
  // A task that has only fetched its image has nothing to keep, and no manager would ever adopt or remove it.
  const isEmpty = ({ task }: AssignedTask): boolean =>
    task.desired === 'fetched' && node.containers.get(task.containerId) === null;
  const endedIfOver = (one: AssignedTask): AssignedTask =>
    one.task.desired !== 'removed' && (isEmpty(one) || node.isToBeRemoved(one.task.id))
      ? { ...one, task: { ...one.task, desired: 'removed' } }
      : one;
  const unnamed = before.tasks
    .filter((one) => !named.has(one.task.id) && node.isHere(one.task.id))
    .map(endedIfOver);
  if (unnamed.length === 0) return assignment;
  const networkIds = new Set(
    unnamed.flatMap((one) => one.task.attachments.map((attachment) => attachment.networkId)),
  );
  const serviceIds = new Set(unnamed.map((one) => one.service.id));
  const volumeIds = new Set(
    unnamed.flatMap((one) => [
      ...Object.values(one.refs?.volumes ?? {}),
      ...volumeIdsOf(one.refs, one.task),
    ]),
  );
  return {
    ...assignment,
    tasks: [...assignment.tasks, ...unnamed],
    networks: [...assignment.networks, ...missing(before.networks, assignment.networks, networkIds)],
    volumes: [...assignment.volumes, ...missing(before.volumes, assignment.volumes, volumeIds)],
    services: [
      ...(assignment.services ?? []),
      ...missing(before.services ?? [], assignment.services ?? [], serviceIds),
    ],
  };
}

function missing<T extends { readonly id: string }>(
  before: readonly T[],
  now: readonly T[],
  wanted: ReadonlySet<string>,
): T[] {
  const there = new Set(now.map((one) => one.id));
  return before.filter((one) => wanted.has(one.id) && !there.has(one.id));
}

export function runningTasks(
  drivers: readonly { readonly assigned: AssignedTask }[],
  containers: Pick<Containers, 'get'>,
): Pick<NodeActivity, 'running' | 'healthy'> {
  const running = drivers.flatMap(({ assigned: { task } }) => {
    const container = containers.get(task.containerId);
    return task.desired === 'running' && container !== null && isUp(container)
      ? { id: task.id, health: container.health }
      : [];
  });
  const healthy = running.filter(({ health }) => health === 'none' || health === 'healthy');
  return { running: running.map(({ id }) => id), healthy: healthy.map(({ id }) => id) };
}

type HeldOptions = {
  readonly bootId: string;
  readonly isNewBoot: boolean;
  readonly containers: Pick<Containers, 'get' | 'spec' | 'mounts'>;
  readonly memory: (taskId: string) => TaskMemory;
};

/**
 * Which objects of its last assignment the node still has: the tasks that have a container, each with
 * the container's state, or its last state before the machine went down.
 */
export function heldObjects(followed: FollowedObjects, options: HeldOptions): HeldObjects {
  const tasks = followed.tasks.flatMap((one): AssignedTask[] => {
    const container = options.containers.get(one.task.containerId);
    return container === null
      ? []
      : [{ ...one, task: { ...one.task, status: statusOf(one, container, options) } }];
  });
  const { authority, networks, volumes, unnamedIds = [] } = followed;
  const hasUnnamed = tasks.some(({ task }) => unnamedIds.includes(task.id));
  return {
    authority,
    networks,
    volumes,
    tasks,
    bootId: options.bootId,
    ...(hasUnnamed ? { hasUnnamed } : {}),
  };
}

function statusOf(
  { task }: AssignedTask,
  container: ContainerInfo,
  { isNewBoot, memory, containers }: HeldOptions,
): TaskStatus {
  const { health, exitCode, startedMs, finishedMs, oomKilled } = container;
  const { restarts, restartCountDone, hasGivenUp } = memory(task.id);
  // A manager that adopts it has to know that it has data before it decides about a rollback.
  const hasVolumes =
    containers.mounts(container.id).length > (containers.spec(container.id)?.mounts.length ?? 0);
  const image = { id: container.imageId, hasVolumes, hasHealthcheck: health !== 'none' };
  const hadProcess = isNewBoot && task.desired === 'running' && !hasGivenUp;
  return {
    state: stateOf(container, hadProcess),
    desired: task.desired,
    health,
    exitCode,
    startedMs,
    finishedMs,
    oomKilled,
    restarts,
    restartCountDone,
    error: null,
    ...(hasVolumes ? { image } : {}),
  };
}

function stateOf(container: ContainerInfo, hadProcess: boolean): TaskState {
  if (container.state === 'created') return 'prepared';
  return isUp(container) || hadProcess ? 'running' : 'exited';
}
