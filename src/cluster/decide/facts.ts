import { compareText } from '../../base/compare-text.ts';
import { derived } from '../../base/derived.ts';
import { graphOf, type Edge, type Graph } from '../../graph/graph.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject, TaskStatus } from '../../model/task-object.ts';
import { isSameVersion, type UpdateVersion } from '../../model/service-update.ts';
import type { Service } from '../../model/project.ts';
import { isStandalone } from '../../model/standalone.ts';
import { hasEnded, isAlive } from '../state/node-use.ts';
import { perNodes } from '../state/per-nodes.ts';
import { perProject } from '../state/per-project.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';

/** Questions about tasks and services that several deciders ask. */

/** The slots that a service is to have a container in: 1 to `replicas`, or one for each node. */
export function wantedSlots({ places, replicas, vacantSlots }: Slots): number[] {
  const all =
    places?.map((one) => one.slot) ?? Array.from({ length: replicas }, (_, index) => index + 1);
  return vacantSlots === undefined ? all : all.filter((slot) => !vacantSlots.includes(slot));
}

/** Other tools have removed all its containers. */
export function isVacant(service: Slots): boolean {
  return (service.vacantSlots?.length ?? 0) > 0 && wantedSlots(service).length === 0;
}

type Slots = Pick<ServiceObject, 'places' | 'replicas' | 'vacantSlots'>;

export function isWantedSlot({ places, replicas, vacantSlots }: Slots, slot: number): boolean {
  if (vacantSlots?.includes(slot) === true) return false;
  return places === undefined ? slot <= replicas : places.some((one) => one.slot === slot);
}

/** A container of `run` that belongs to one node: a drain neither keeps it from starting nor stops it. */
export function isPinnedRun({ run, spec }: ServiceObject): boolean {
  const constraints = run === undefined ? [] : (spec.deploy?.placement?.constraints ?? []);
  return constraints.some((one) => one.startsWith('node.id=='));
}

export function isLeaving(task: TaskObject): boolean {
  return task.desired === 'removed';
}

/**
 * Created from the version that its slot should have: the service's current version or, if that failed in an
 * update or the slot was spared, an earlier one.
 */
export function isCurrent(
  task: TaskObject,
  service: Pick<ServiceObject, 'specHash' | 'forceCount' | 'update' | 'spared'>,
): boolean {
  return isSameVersion(task, versionInSlot(service, task.slot));
}

export function versionInSlot(
  service: Pick<ServiceObject, 'specHash' | 'forceCount' | 'update' | 'spared'>,
  slot: number,
): UpdateVersion {
  const { update, spared } = service;
  const earlier = spared?.specHash === service.specHash ? spared.slots[slot] : undefined;
  if (earlier !== undefined) return earlier;
  const isPresent = update != null && isSameVersion(update.to, service);
  const failure = isPresent ? update.failures.find((one) => one.slot === slot) : undefined;
  return failure?.from ?? { specHash: service.specHash, forceCount: service.forceCount };
}

/**
 * It is being removed from a node that is down. Its processes may still be running, but nothing waits for
 * them. It stays in the store until the node is back and has confirmed the removal.
 */
export function isLost(view: View, task: TaskObject): boolean {
  return isLeaving(task) && task.nodeId !== null && get(view, 'node', task.nodeId)?.status === 'down';
}

export const isAnyNodeDown: (view: View) => boolean = perNodes((nodes) =>
  nodes.some((one) => one.status === 'down'),
);

/** The tasks of a service, except for lost ones without a replacement on the same node. */
export function tasksInReach(view: View, serviceId: string): TaskObject[] {
  return withoutLost(view, tasksOfService(view, serviceId));
}

/** In: all tasks of some slots of a service. */
export function withoutLost(view: View, tasks: TaskObject[]): TaskObject[] {
  if (!isAnyNodeDown(view)) return tasks;
  const isSucceeded = ({ slot, nodeId }: TaskObject): boolean =>
    tasks.some((one) => !isLeaving(one) && one.slot === slot && one.nodeId === nodeId);
  return tasks.filter((task) => !isLost(view, task) || isSucceeded(task));
}

/** The same by slot, then age. All deciders of a round share the list. */
export const sortedTasksInReach: (view: View, serviceId: string) => readonly TaskObject[] = perProject(
  (view, serviceId) => sortTasks(tasksInReach(view, serviceId)),
);

/**
 * Nothing has to wait for its process: the agent has reported for the current desired state that there is
 * none, never received the task, or is down.
 */
export function isQuiet(view: View, task: TaskObject): boolean {
  if (task.nodeId === null) return true;
  if (get(view, 'node', task.nodeId)?.status === 'down') return true;
  return task.status.desired === task.desired && !isAlive(task) && task.desired !== 'running';
}

/**
 * It has a container but no process, and only a command starts it again. Until then, its ports and reserved
 * resources are available to others.
 */
export function isAtRest(view: View, task: TaskObject): boolean {
  return hasEnded(task) || (task.desired === 'stopped' && isQuiet(view, task));
}

/** It has been started, or has been told to start. */
export function mayHaveRun(task: TaskObject): boolean {
  return task.status.startedMs !== null || (task.desired === 'running' && !neverRan(task));
}

export function neverRan({ status }: TaskObject): boolean {
  return status.state === 'rejected' && status.startedMs === null;
}

export const freshStatus: TaskStatus = {
  state: 'new',
  desired: null,
  health: 'none',
  exitCode: null,
  startedMs: null,
  finishedMs: null,
  oomKilled: false,
  restarts: 0,
  restartCountDone: 0,
  error: null,
};

/** The services of a project in the store, by name, and their dependencies. */
export type ProjectGraph = {
  readonly view: View;
  readonly services: ReadonlyMap<string, ServiceObject>;
  readonly graph: Graph;
  /** Dependencies before dependents, sorted by name within a level; services in a cycle come last. */
  readonly order: readonly string[];
  /** By the names of services. Each list is made when it is first needed. */
  readonly tasks: Pick<ReadonlyMap<string, readonly TaskObject[]>, 'get'>;
};

export const projectGraph: (view: View, projectName: string) => ProjectGraph =
  perProject(graphOfProject);

function graphOfProject(view: View, projectName: string): ProjectGraph {
  const list = servicesOfProject(view, projectName);
  const services = new Map(list.map((one) => [one.name, one]));
  const specs: Record<string, Service> = {};
  for (const name of [...services.keys()].sort()) {
    const service = services.get(name);
    if (service !== undefined) specs[name] = service.spec;
  }
  const graph = withoutCircles(graphOf({ services: specs }));
  const tasksOf = derived((service: ServiceObject) => sortedTasksInReach(view, service.id));
  const tasks = {
    get: (name: string): readonly TaskObject[] | undefined => {
      const service = services.get(name);
      return service && tasksOf(service);
    },
  };
  return { view, services, graph, order: orderOf(graph), tasks };
}

/** By slot, then age. */
export function sortTasks(tasks: readonly TaskObject[]): TaskObject[] {
  return [...tasks].sort(
    (a, b) => a.slot - b.slot || a.createdMs - b.createdMs || compareText(a.id, b.id),
  );
}

/**
 * Versions of services that were deployed separately may depend on each other in a cycle, although no file
 * has one. To prevent a deadlock, the edges that close a cycle are ignored, in the order of names.
 */
function withoutCircles(graph: Graph): Graph {
  const state = new Map<string, 'open' | 'done'>();
  const needs = new Map<string, Edge[]>();
  const visit = (name: string): void => {
    state.set(name, 'open');
    const kept: Edge[] = [];
    for (const edge of graph.needs.get(name) ?? []) {
      if (state.get(edge.to) === 'open') continue;
      kept.push(edge);
      if (state.get(edge.to) === undefined) visit(edge.to);
    }
    needs.set(name, kept);
    state.set(name, 'done');
  };
  for (const name of graph.names) if (state.get(name) === undefined) visit(name);
  const neededBy = new Map<string, Edge[]>(graph.names.map((name) => [name, []]));
  for (const name of graph.names)
    for (const edge of needs.get(name) ?? []) neededBy.get(edge.to)?.push(edge);
  return { names: graph.names, needs, neededBy };
}

function orderOf(graph: Graph): string[] {
  const order: string[] = [];
  const seen = new Set<string>();
  const visit = (name: string): void => {
    if (seen.has(name)) return;
    seen.add(name);
    for (const edge of graph.needs.get(name) ?? []) visit(edge.to);
    order.push(name);
  };
  for (const name of graph.names) visit(name);
  return order;
}

/** Slots with more than one task, because one is being replaced. */
export function crowdedSlots(tasks: readonly TaskObject[]): ReadonlySet<number> {
  const seen = new Set<number>();
  const crowded = new Set<number>();
  for (const { slot } of tasks) (seen.has(slot) ? crowded : seen).add(slot);
  return crowded;
}

/**
 * The tasks of a service that should stay: in a desired slot, with the current version, and not being
 * removed.
 */
export function standingTasks(service: ServiceObject, tasks: readonly TaskObject[]): TaskObject[] {
  return tasks.filter(
    (task) => isWantedSlot(service, task.slot) && !isLeaving(task) && isCurrent(task, service),
  );
}

/** No outdated and no surplus task is left: the service's name only resolves to the current version. */
export function isSettled(service: ServiceObject, tasks: readonly TaskObject[]): boolean {
  return (
    standingTasks(service, tasks).length >= service.replicas - (service.vacantSlots?.length ?? 0) &&
    tasks.every((task) => isLeaving(task) || isCurrent(task, service))
  );
}

/** Without containers that were stopped while others of their service keep running: nothing waits for them. */
export function withoutStopped(tasks: readonly TaskObject[]): readonly TaskObject[] {
  const isAnyRunning = tasks.some((one) => one.desired === 'running');
  return isAnyRunning ? tasks.filter((one) => one.desired !== 'stopped' || one.isDone) : tasks;
}

/** Ports and addresses that others still have, it only gets when it starts: see claim-at-start.ts. */
export function claimsAtStart({ projectName, desired }: ServiceObject): boolean {
  return desired === 'stopped' && isStandalone(projectName);
}
