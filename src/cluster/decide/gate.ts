import type { Change } from '../../model/transaction.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { awaitsStart, type ObjectError, type TaskObject } from '../../model/task-object.ts';
import { get, type View } from '../state/view.ts';
import { hasLostPort } from './allocate-ports.ts';
import { patch } from './draft.ts';
import { crowdedSlots, isCurrent, isLeaving, isLost, projectGraph, type ProjectGraph } from './facts.ts';
import { writersAwaitedBy } from './locations/handover.ts';
import { holdOn } from './locations/holds.ts';
import { formerWriter } from './locations/sole-writers.ts';
import { placeText } from './locations/written-places.ts';
import { namespaceServices } from './namespaces.ts';
import { asVersionOf } from './versions.ts';
import { PortBook } from './port-book.ts';
import { isToMove } from './relocate.ts';
import { isHalted } from './update.ts';
import { dependencyError, verdictOf, verdictOfRestart, type Verdict } from './verdict.ts';
import { preStartTurns } from './updates/pre-start.ts';
import { activeTasksInReach, noneResting, type Resting } from './updates/resting.ts';
import { mayRestartFormer } from './updates/restarts.ts';
import { filesAwaitedBy } from './locations/placed-files.ts';

/**
 * Lets tasks pass their two gates. fetched → prepared: nothing of the replaced container is left, addresses
 * and ports are allocated, and the containers whose namespaces it joins exist. prepared → running: every
 * condition of `depends_on` is met, its paths have their files, and no departing container writes to its data. A failed
 * condition is reported in the task's status, and checked again when the dependency changes. All of this is driven by
 * events, without polling.
 */
export function gate(view: View, projectName: string, resting: Resting = noneResting): Change[] {
  const project = projectGraph(view, projectName);
  const changes: Change[] = [];
  const ports = new PortBook(view);
  for (const name of project.order) {
    const service = project.services.get(name);
    if (service === undefined || service.desired === 'removed' || resting.serviceIds.has(service.id))
      continue;
    const active = activeTasksInReach(view, service, resting);
    const isWaiting = (task: TaskObject): boolean =>
      isCurrent(task, service)
        ? awaitsStart(task)
        : task.desired === 'prepared' && mayRestartFormer(project, service, task);
    if (!active.some(isWaiting)) continue;
    const verdict: Verdict =
      service.desired === 'running'
        ? verdictOf(project, service)
        : { kind: 'waits', reason: 'the service is stopped' };
    // Queued slots report a failed dependency, too.
    const tasks = verdict.kind === 'failed' ? (project.tasks.get(name) ?? []) : active;
    const crowded = crowdedSlots(tasks);
    const inTurn = preStartTurns(service, tasks);
    const verdictFor = (task: TaskObject): Verdict =>
      service.desired === 'running' && verdict.kind !== 'holds'
        ? (verdictOfRestart(project, service, task) ?? verdict)
        : verdict;
    for (const task of tasks.filter(isWaiting))
      changes.push(
        ...passOne({
          view,
          ports,
          project,
          service: asVersionOf(service, task),
          task,
          crowded,
          verdict: verdictFor(task),
          inTurn,
        }),
      );
  }
  return changes;
}

type Starting = {
  readonly view: View;
  readonly ports: PortBook;
  readonly project: ProjectGraph;
  readonly service: ServiceObject;
  readonly task: TaskObject;
};

type Context = Starting & {
  readonly crowded: ReadonlySet<number>;
  readonly verdict: Verdict;
  readonly inTurn: ReturnType<typeof preStartTurns>;
};

function passOne(context: Context): Change[] {
  const { task, service, verdict } = context;
  let next = task;
  if (next.desired === 'fetched') {
    const joins = mayBeMade(context);
    if (joins !== null)
      next = { ...next, joins, desired: service.desired === 'stopped' ? 'stopped' : 'prepared' };
  }
  if (
    next.desired === 'prepared' &&
    verdict.kind === 'holds' &&
    startWaitOf({ ...context, task: next }) === null
  )
    next = context.inTurn({ ...next, desired: 'running' }) ?? next;
  const error = errorOf(next, verdict);
  if (error !== next.status.error) next = { ...next, status: { ...next.status, error } };
  return next === task ? [] : [patch<'task'>(task, next)];
}

/** What a prepared task waits for, apart from its dependencies; null if it may start. The text follows its name. */
export function startWaitOf(context: Starting): string | null {
  const { view, ports, service, task } = context;
  const hold = holdOn(view, task);
  if (hold !== undefined) return `is stopped while its data is being ${hold.purpose}`;
  // With a pending restart, the container would start twice.
  if (!mayStart(task) || task.restartCount < service.restartCount)
    return 'is stopping, and then starts again';
  if (isReplacedElsewhere(context)) return 'is moving to another node';
  if (hasLostPort(ports, task)) return 'waits for a port that another container has taken';
  const [writer] = writersAwaitedBy(view, service, task);
  if (writer !== undefined)
    return `waits until ${writer.task.containerName} has ended, which writes to ${placeText(writer.place)}`;
  const files = filesAwaitedBy(view, service, task);
  if (files !== undefined) return `waits until its node has the files of ${files.path}`;
  const former = task.isSoleWriter === true ? formerWriter(view, service.id) : undefined;
  if (former === undefined) return null;
  const hostname = get(view, 'node', former.nodeId ?? '')?.hostname;
  return `is the only writer of its data, and waits until the former one on ${hostname} can't be running any more`;
}

/** The IDs of the containers whose namespaces it joins; null if it can't be created yet. */
function mayBeMade({ view, project, service, task, crowded }: Context): readonly string[] | null {
  if (!task.isAllocated || task.nodeId === null) return null;
  // A container that is being removed still uses the name, unless the two are meant to run side by side.
  if (task.rollout?.isSideBySide !== true && crowded.has(task.slot)) return null;
  if (service.spec.container_name !== undefined && isNameHeld(view, task)) return null;
  const joins: string[] = [];
  for (const { serviceName, mustRun } of namespaceServices(service.spec)) {
    const owner = namespaceOwner(project, serviceName, task);
    if (owner === null) return null;
    const { state } = owner.status;
    const isThere = mustRun
      ? state === 'running'
      : state === 'prepared' ||
        state === 'starting' ||
        state === 'running' ||
        state === 'restarting' ||
        state === 'exited';
    if (!isThere) return null;
    joins.push(owner.containerId);
  }
  return joins;
}

/**
 * Whether a container that is being removed still uses the name. Its service is no longer in the file, or the
 * container was just removed with `rm`.
 */
function isNameHeld(view: View, task: TaskObject): boolean {
  return [...view.tables.task.values()].some(
    (other) =>
      other.id !== task.id &&
      other.containerName === task.containerName &&
      (other.nodeId === task.nodeId || !isLost(view, other)),
  );
}

function namespaceOwner(
  project: ProjectGraph,
  serviceName: string,
  task: TaskObject,
): TaskObject | null {
  const staying = (project.tasks.get(serviceName) ?? []).filter((one) => !isLeaving(one));
  const owners = staying.filter((one) => one.nodeId === task.nodeId);
  // A container that joined one that is about to be replaced would be created twice.
  const service = project.services.get(serviceName);
  const isAdvancing =
    service !== undefined && !isHalted(service) && verdictOf(project, service).kind !== 'failed';
  // The replacement has no task yet.
  if (isAdvancing && !staying.some((one) => isCurrent(one, service))) return null;
  const current = isAdvancing ? owners.filter((one) => isCurrent(one, service)) : [];
  const chosen = current.length > 0 ? current : owners;
  return chosen.find((one) => one.slot === task.slot) ?? chosen[0] ?? null;
}

/** A container that has run before is only started again once the agent has seen the new desired state. */
function mayStart(task: TaskObject): boolean {
  if (task.isDone) return false;
  return task.status.startedMs === null
    ? task.status.state !== 'stopping'
    : task.status.desired === 'prepared' && task.status.state === 'prepared';
}

/** It is about to move: a job would run on both nodes. */
function isReplacedElsewhere({ view, project, service, task }: Starting): boolean {
  return (
    isToMove(view, service, task) &&
    (project.tasks.get(service.name) ?? []).some(
      ({ slot, desired, nodeId, status }) =>
        slot === task.slot &&
        desired === 'fetched' &&
        nodeId !== null &&
        nodeId !== task.nodeId &&
        status.state !== 'rejected',
    )
  );
}

function errorOf(task: TaskObject, verdict: Verdict): ObjectError | null {
  const { error } = task.status;
  const isOfGate = error?.code === 'CLUSTER_DEPENDENCY_FAILED';
  // NOTE: a replacement is held back as fetched until the container that it replaces may stop
  // (orchestrate.ts).
  if (verdict.kind !== 'failed' || (task.desired !== 'prepared' && task.desired !== 'fetched'))
    return isOfGate ? null : error;
  const found = dependencyError(verdict);
  return error !== null && (!isOfGate || error.message === found.message) ? error : found;
}
