import { canaryOf, canaryText } from '../../model/services/canary.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Plan, PlannedObject, PlannedService, PlannedStep } from '../../model/plan.ts';
import { routesOf, routeText } from '../../model/ingress/routes.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import { isJobRun, networkKindOf } from '../../model/services/service-kinds.ts';
import { planJobs } from '../schedules/job-deployment.ts';
import { isAlive } from '../state/node-use.ts';
import { revisionsOfProject, type View } from '../state/view.ts';
import type { Reader } from '../../model/services/field-change.ts';
import { versionChanges } from './changed-fields.ts';
import { secretValuesOf } from './revisions/hidden-secrets.ts';
import { isLeaving, projectGraph, type ProjectGraph } from './facts.ts';
import { dataPlaces } from './locations/explain.ts';
import { mountRowsOf } from './locations/mount-rows.ts';
import type { SimulatedCommit } from './simulate.ts';
import { updateOrderOf } from './update-config.ts';
import { updatePolicyOf } from '../../model/services/update-policy.ts';
import { needsPortOf } from './updates/passing-ports.ts';
import { failureOutlook } from './updates/update-text.ts';
import { presentVersion, versionOf } from './versions.ts';
import { deferredSlots } from './members/deferred-slots.ts';

type Container = PlannedService['containers'][number];

/**
 * Summarizes what a simulated decision would change in an application: what happens to each container, why, and in
 * which order.
 * In: the state before, and the commits of `simulate`.
 */
export function planOf(
  base: View,
  commits: readonly SimulatedCommit[],
  projectName: string,
): Omit<Plan, 'images'> {
  const end = commits.at(-1)?.view ?? base;
  const before = projectGraph(base, projectName);
  const after = projectGraph(end, projectName);
  // The runs of jobs come and go, whatever is deployed.
  const runs = new Set([...before.services.values()].filter(isJobRun).map((one) => one.name));
  const names = [...new Set([...after.order, ...before.order])].filter((name) => !runs.has(name));
  const reader = { secrets: secretValuesOf(end, projectName) };
  const decided = commits[0]?.view ?? base;
  const services = names.map((name) => planService({ before, decided, after, name, reader }));
  const places = new Map(names.map((name, index) => [name, index]));
  const jobs = planJobs(base, end, projectName);
  const mounts = mountRowsOf(end, projectName);
  const isListed = (name: string): boolean => jobs.every((one) => one.name !== name);
  const running = revisionsOfProject(base, projectName).find(
    (one) => one.deployment?.result === 'running',
  );
  return {
    ...(running === undefined ? {} : { runningRevision: running.number }),
    objects: commits.flatMap(({ events }) =>
      events.flatMap((event) => objectChange(event, projectName)),
    ),
    services: services.filter((one) => one.containers.length > 0),
    ...(jobs.length === 0 ? {} : { jobs }),
    ...(mounts.length === 0 ? {} : { mounts }),
    unchanged: services
      .filter((one) => one.containers.length === 0 && isListed(one.name))
      .map((one) => one.name),
    steps: commits.flatMap(({ events }) =>
      events
        .toSorted((a, b) => placeOf(places, a) - placeOf(places, b))
        .flatMap((event) => stepsOf(event, projectName))
        // A container gets the name of another one once that is removed.
        .toSorted((a, b) => Number(a.action === 'rename') - Number(b.action === 'rename')),
    ),
  };
}

function objectChange(event: StoreEvent, projectName: string): PlannedObject[] {
  const { object } = event;
  if ((object.kind !== 'network' && object.kind !== 'volume') || object.projectName !== projectName)
    return [];
  const isNew = event.kind === 'put' && event.previous === null;
  if (!isNew && event.kind === 'put') return [];
  return [{ kind: object.kind, name: object.name, action: isNew ? 'create' : 'remove' }];
}

/** Events of one commit are listed in dependency order. */
function placeOf(places: ReadonlyMap<string, number>, { object }: StoreEvent): number {
  return object.kind === 'task' ? (places.get(object.serviceName) ?? -1) + object.slot / 1e6 : -1;
}

function stepsOf(event: StoreEvent, projectName: string): PlannedStep[] {
  if (event.object.kind !== 'task' || event.object.projectName !== projectName) return [];
  // A task that is removed completely is deleted from the store in the same commit.
  const object = event.kind === 'put' ? event.object : null;
  const previous =
    event.kind === 'remove' ? event.object : event.previous?.kind === 'task' ? event.previous : null;
  const container = (previous ?? event.object).containerName;
  const startedMs = object?.status.startedMs ?? null;
  const isStarted = startedMs !== null && startedMs !== (previous?.status.startedMs ?? null);
  const steps: PlannedStep[] = [];
  if (hasContainer(object) && !hasContainer(previous)) steps.push({ action: 'create', container });
  if (previous !== null && isAlive(previous) && (isStarted || object === null || !isAlive(object)))
    steps.push({ action: 'stop', container });
  if (isStarted) steps.push({ action: 'start', container });
  if (hasContainer(previous) && !hasContainer(object)) steps.push({ action: 'remove', container });
  if (hasContainer(previous) && object !== null && object.containerName !== container)
    steps.push({ action: 'rename', container, to: object.containerName });
  return steps;
}

function hasContainer(task: TaskObject | null): boolean {
  return (
    task !== null &&
    (task.status.state === 'prepared' || task.status.state === 'exited' || isAlive(task))
  );
}

type Context = {
  readonly before: ProjectGraph;
  /** The new definitions, beside the old containers. */
  readonly decided: View;
  readonly after: ProjectGraph;
  readonly name: string;
  readonly reader: Reader;
};

function planService(context: Context): PlannedService {
  const { before, after, name, reader } = context;
  const old = before.services.get(name);
  const service = after.services.get(name);
  const oldTasks = staying(before.tasks.get(name));
  const tasks = staying(after.tasks.get(name));
  const slots = [...new Set([...oldTasks.keys(), ...tasks.keys()])].sort((a, b) => a - b);
  const pairs = slots.map((slot) => ({ from: oldTasks.get(slot), to: tasks.get(slot) }));
  // The container stays, and is updated in place.
  const adjustments =
    old === undefined || service === undefined || old.specHash !== service.specHash
      ? []
      : versionChanges(presentVersion(old), presentVersion(service), reader);
  const newRoutes =
    old === undefined ? routesOf(service?.spec).map((one) => `x-ingress: ${routeText(one)}`) : [];
  // Its old container keeps running, but that is not what the deployment asks for.
  const deferred = service === undefined ? [] : deferredSlots(after.view, service);
  const stuck = (after.tasks.get(name) ?? []).find(
    (one) =>
      !isLeaving(one) && one.status.error?.code === 'CLUSTER_NO_NODE' && !deferred.includes(one.slot),
  );
  const isLater = (slot: number): boolean =>
    deferred.includes(slot) && old?.specHash !== service?.specHash;
  const containers = pairs.flatMap(({ from, to }): Container[] => {
    const isAdjusted = adjustments.length > 0 && to !== undefined && isAlive(to);
    const isStuck = to !== undefined && (stuck?.slot === to.slot || isLater(to.slot));
    const action = actionOf(from, to) ?? (isStuck ? 'recreate' : isAdjusted ? 'adjust' : null);
    return action === null ? [] : [{ name: (to ?? from)?.containerName ?? '', action }];
  });
  const replaced = pairs.find(({ from, to }) => actionOf(from, to) === 'recreate');
  const isServing = replaced?.from !== undefined && isAlive(replaced.from);
  const order =
    service === undefined || replaced?.from === undefined || !isServing
      ? null
      : orderOf(context, service, { from: replaced.from, to: replaced.to });
  const data = service === undefined || containers.length === 0 ? [] : dataPlaces(before.view, service);
  const { message = '', hint = null } = stuck?.status.error ?? {};
  return {
    name,
    containers,
    reasons:
      old === undefined || service === undefined || replaced?.from === undefined
        ? [...adjustments, ...newRoutes]
        : reasonsOf({ old, service, from: replaced.from, to: replaced.to, reader }),
    order,
    ...(old === undefined || service === undefined || !isServing
      ? {}
      : {
          onFailure: failureOutlook(after, service, { image: replaced.to?.status.image, former: old }),
        }),
    ...(service === undefined || !isServing ? {} : canaryPlanOf(service)),
    connections: connectionsOf({ spec: (service ?? old)?.spec, order, pairs }),
    ...(data.length === 0 ? {} : { data }),
    ...(stuck === undefined ? {} : { obstacle: hint === null ? message : `${message}: ${hint}` }),
  };
}

function orderOf(
  { decided, after }: Context,
  service: ServiceObject,
  { from, to }: { readonly from: TaskObject; readonly to: TaskObject | undefined },
): PlannedService['order'] {
  return to !== undefined && needsPortOf(decided, service, { successor: to, others: [from] })
    ? { order: 'stop-first', reason: 'the new container needs a port of the old one' }
    : updateOrderOf(after, service, to?.status.image, false);
}

function canaryPlanOf({ spec, update }: ServiceObject): Pick<PlannedService, 'canary'> {
  const canary = canaryOf(spec);
  if (canary === null || update?.canary === undefined) return {};
  const { state, reason } = update.canary;
  return { canary: state === 'skipped' ? `none, because ${reason}` : canaryText(canary) };
}

/** The remaining task of each slot; if there are two, the running one. */
function staying(tasks: readonly TaskObject[] = []): ReadonlyMap<number, TaskObject> {
  const found = new Map<number, TaskObject>();
  for (const task of tasks)
    if (!isLeaving(task) && (!found.has(task.slot) || isAlive(task))) found.set(task.slot, task);
  return found;
}

function actionOf(from: TaskObject | undefined, to: TaskObject | undefined): Container['action'] | null {
  if (from === undefined) return to === undefined ? null : 'create';
  if (to === undefined) return 'remove';
  if (from.id !== to.id) return 'recreate';
  if (to.status.startedMs !== from.status.startedMs) return isAlive(from) ? 'restart' : 'start';
  return isAlive(from) && !isAlive(to) ? 'stop' : null;
}

/** Why a container is replaced: the changes in its definition or, if there are none, another reason. */
function reasonsOf({
  old,
  service,
  from,
  to,
  reader,
}: {
  readonly reader: Reader;
  readonly old: ServiceObject;
  readonly service: ServiceObject;
  readonly from: TaskObject;
  readonly to: TaskObject | undefined;
}): string[] {
  const version = versionOf(old, from);
  if (version === null) return ['its definition is no longer known'];
  const reasons = versionChanges(version, presentVersion(service), reader);
  if (reasons.length > 0) return reasons;
  if (from.status.state === 'rejected') return ['its container could not be created'];
  if (from.joins.length > 0 && from.joins.join() !== to?.joins.join())
    return ['a container whose namespaces it shares is replaced'];
  if (from.forceCount !== service.forceCount) return ['requested by the command'];
  if (from.isDone && from.nodeId === null) return ['it runs again, and has no container'];
  return ['its definition has changed'];
}

const defaultGrace = '10s';

/** What clients notice while running containers are replaced or removed. */
function connectionsOf({
  spec,
  order,
  pairs,
}: {
  readonly spec: ServiceObject['spec'] | undefined;
  readonly order: PlannedService['order'];
  readonly pairs: readonly {
    readonly from: TaskObject | undefined;
    readonly to: TaskObject | undefined;
  }[];
}): string | null {
  const running = pairs.filter(({ from }) => from !== undefined && isAlive(from));
  const touched = running.filter(({ from, to }) => actionOf(from, to) !== null);
  if (spec === undefined || touched.length === 0 || networkKindOf(spec) === 'none') return null;
  const progress =
    routesOf(spec).length > 0
      ? 'a container only stops when its requests through the proxy have finished'
      : `those in progress have ${spec.stop_grace_period ?? defaultGrace} to finish`;
  if (order?.order === 'start-first') return `new ones are never refused; ${progress}`;
  if (touched.every(({ to }) => to === undefined || !isAlive(to)))
    return touched.length === running.length
      ? 'new ones are refused from then on'
      : `new ones go to the other containers; ${progress}`;
  const atOnce = order === null ? touched.length : updatePolicyOf(spec, false).parallelism;
  if (atOnce < running.length) return `new ones go to the other containers in the meantime; ${progress}`;
  return networkKindOf(spec) === 'own'
    ? `new ones wait until the new container runs; ${progress}`
    : `new ones are refused until the new container runs; ${progress}`;
}
