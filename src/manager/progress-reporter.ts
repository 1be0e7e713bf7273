import { isCurrent, isLeaving, projectGraph } from '../cluster/decide/facts.ts';
import { isOutOfReach } from '../cluster/decide/relocate.ts';
import { tasksOfSlot } from '../cluster/decide/updates/active-slots.ts';
import { hasEnded, isAlive } from '../cluster/state/node-use.ts';
import { servicesOfProject, taskOfContainer, tasksOfService, type View } from '../cluster/state/view.ts';
import { finalNameOf } from '../model/final-name.ts';
import type { StoreEvent } from '../model/transaction.ts';
import type { NetworkObject, ServiceObject, VolumeObject } from '../model/objects.ts';
import type { TaskObject } from '../model/task-object.ts';
import type { Goal, Phase, ProgressEvent } from '../model/progress.ts';
import { canaryProgress } from './canary-progress.ts';
import { failureIn, hasSuccessor, type GoalScope } from '../cluster/decide/goals.ts';
import { serviceOf } from '../cluster/decide/task-goal.ts';
import type { Commit } from './store/store.ts';

export type Scope = Pick<GoalScope, 'updating' | 'slot'> & {
  readonly projectName: string;
  readonly services: readonly string[];
  readonly fromRevision: number;
  /** Earlier commits are only reported: what was reached then may have been lost since. */
  readonly judgedFrom?: number | undefined;
  readonly goal: Goal;
  /** The leader decides about this release, and that replaces the goal. */
  readonly releaseId?: string | undefined;
  /** The command fails if the stored result of this revision's deployment is no success. */
  readonly revisionId?: string | undefined;
  readonly signal: AbortSignal;
};

/** The possible sequences of lines; lines that were skipped between two commits are added. */
const lineSequences: readonly (readonly string[])[] = [
  ['Creating', 'Created', 'Starting', 'Started', 'Waiting', 'Healthy'],
  ['Recreate', 'Recreated', 'Starting', 'Started', 'Waiting', 'Healthy'],
  ['Restarting', 'Started', 'Waiting', 'Healthy'],
  ['Stopping', 'Stopped', 'Removing', 'Removed'],
  ['Running', 'Waiting', 'Healthy'],
];
const done: ReadonlySet<string> = new Set([
  'Created',
  'Recreated',
  'Started',
  'Running',
  'Healthy',
  'Stopped',
  'Removed',
  'Exited',
]);

/** A container that runs beside the one that it replaces is shown with its final name. */
function idOf(task: TaskObject): string {
  return `Container ${finalNameOf(task)}`;
}

/** Whether a dependency is being replaced that restarts this service, or takes its containers along. */
function isAboutToStop(view: View, { projectName, name }: ServiceObject, task: TaskObject): boolean {
  if (task.joins.some((id) => taskOfContainer(view, id) === null)) return true;
  const { graph, services, tasks } = projectGraph(view, projectName);
  return (graph.needs.get(name) ?? []).some(({ to, isRestarted }) => {
    const dependency = isRestarted ? services.get(to) : undefined;
    return (
      dependency !== undefined && tasks.get(to)?.some((one) => !isCurrent(one, dependency)) === true
    );
  });
}

/** The status of a task before an event; null for a new one. */
function formerStatusOf(event: StoreEvent): TaskObject['status'] | null {
  return event.kind === 'put' && event.previous?.kind === 'task' ? event.previous.status : null;
}

/** Turns commits into the progress lines of Compose. */
export class ProgressReporter {
  readonly #scope: Scope;
  readonly #last = new Map<string, string>();
  readonly #recreated = new Set<string>();
  /** By the ID of a replacement's line: that of the container before it, which may have had another name. */
  readonly #formerIds = new Map<string, string>();
  /** The tasks of the current commit, by service and slot. */
  readonly #slots = new Map<string, ReadonlyMap<number, readonly TaskObject[]>>();

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Containers that the change did not affect. */
  *unchanged(view: View): Generator<ProgressEvent> {
    if (this.#scope.goal !== 'started' && this.#scope.goal !== 'healthy') return;
    for (const service of servicesOfProject(view, this.#scope.projectName)) {
      if (!this.#scope.services.includes(service.name)) continue;
      for (const task of tasksOfService(view, service.id)) {
        if (isLeaving(task) || !isCurrent(task, service)) continue;
        // A container that is started again was created earlier.
        if (task.status.startedMs !== null && !isAlive(task)) this.#last.set(idOf(task), 'Created');
        if (task.version > this.#scope.fromRevision) continue;
        if (isOutOfReach(view, task)) {
          const failure = failureIn(view, task, this.#scope);
          if (failure !== null) yield* this.#error(idOf(task), failure.message);
          continue;
        }
        if (task.isDone) yield* this.#line(idOf(task), 'Exited');
        else if (task.status.state === 'restarting') yield* this.#line(idOf(task), 'Restarting');
        else if (task.status.state === 'running' && !isAboutToStop(view, service, task)) {
          yield* this.#line(idOf(task), 'Running');
          if (this.#scope.goal === 'healthy' && task.status.health === 'healthy')
            yield* this.#line(idOf(task), 'Healthy');
          if (this.#wayUp(view, task, idOf(task)) === 'Waiting')
            yield* this.#line(idOf(task), 'Waiting');
        }
      }
    }
  }

  *linesOf(commit: Commit): Generator<ProgressEvent> {
    this.#slots.clear();
    // Networks and volumes are only removed after the containers that use them.
    const [removed, others] = partition(
      commit.events,
      (one) => one.kind === 'remove' && one.object.kind !== 'task',
    );
    for (const event of [...others, ...removed]) {
      const { object } = event;
      if (object.kind === 'network' && object.projectName === this.#scope.projectName)
        yield* this.#object(`Network ${object.name}`, event, object);
      else if (object.kind === 'volume' && object.projectName === this.#scope.projectName)
        yield* this.#object(`Volume ${object.name}`, event, object);
      else if (
        object.kind === 'service' &&
        object.projectName === this.#scope.projectName &&
        this.#scope.services.includes(object.name)
      )
        yield* canaryProgress(event, object);
      else if (
        object.kind === 'task' &&
        object.projectName === this.#scope.projectName &&
        this.#scope.services.includes(object.serviceName)
      )
        yield* this.#task(commit.view, event, object);
    }
  }

  *#object(
    id: string,
    event: StoreEvent,
    object: NetworkObject | VolumeObject,
  ): Generator<ProgressEvent> {
    if (event.kind === 'remove') yield* this.#line(id, 'Removed', ['Removing', 'Removed']);
    else if (object.desired === 'removed') yield* this.#line(id, 'Removing', ['Removing', 'Removed']);
    else if (object.kind === 'network' && object.error !== null)
      yield* this.#error(id, object.error.message);
    else if (event.previous === null) yield* this.#line(id, 'Created');
  }

  *#task(view: View, event: StoreEvent, task: TaskObject): Generator<ProgressEvent> {
    const id = idOf(task);
    if (event.kind === 'remove') {
      if (!hasSuccessor(view, task, this.#othersOfSlot(view, task)) && !this.#recreated.has(id))
        yield* this.#line(id, 'Removed');
      return;
    }
    const failure = isLeaving(task) ? null : failureIn(view, task, this.#scope);
    if (failure !== null) {
      yield* this.#error(id, failure.message);
      return;
    }
    // Its state is only the last one that was reported.
    if (!isLeaving(task) && isOutOfReach(view, task)) return;
    const text = this.#textOf(view, task, id);
    const [last, former] = [this.#last.get(id), formerStatusOf(event)];
    const isSameRun = former?.startedMs === task.status.startedMs;
    // Only its limits have changed.
    if (text === 'Started' && last === undefined && former?.state === 'running' && isSameRun) {
      const service = serviceOf(view, task);
      if (service !== undefined && isAboutToStop(view, service, task)) return;
      yield* this.#line(id, 'Running');
    }
    // An earlier command has created it.
    if (text === 'Created' && last === undefined && former?.desired === 'stopped')
      this.#last.set(id, text);
    // It has ended before it was reported as running.
    if (text === 'Exited' && task.status.startedMs !== null && (last === 'Starting' || !isSameRun))
      yield* this.#line(id, 'Started');
    if (text === 'Recreate' && this.#last.get(id) === 'Stopping') yield* this.#line(id, 'Stopped');
    if (text !== null) yield* this.#line(id, text);
  }

  #othersOfSlot(view: View, task: TaskObject): readonly TaskObject[] {
    const service = serviceOf(view, task);
    const known = service === undefined ? null : tasksOfSlot(view, service, task.slot);
    if (known !== null) return known.filter((one) => one.id !== task.id);
    let slots = this.#slots.get(task.serviceId);
    if (slots === undefined) {
      slots = Map.groupBy(tasksOfService(view, task.serviceId), (one) => one.slot);
      this.#slots.set(task.serviceId, slots);
    }
    return (slots.get(task.slot) ?? []).filter((one) => one.id !== task.id);
  }

  #textOf(view: View, task: TaskObject, id: string): Phase | null {
    const others = this.#othersOfSlot(view, task);
    if (
      hasSuccessor(view, task, others) &&
      (isLeaving(task) || !isCurrent(task, serviceOf(view, task) ?? { specHash: '', forceCount: 0 }))
    ) {
      this.#recreated.add(id);
      // A successor with another name has a line of its own, which says so.
      return isLeaving(task) && others.some((one) => idOf(one) === id) ? 'Recreate' : null;
    }
    // Something of the replaced container is left.
    if (!isLeaving(task) && others[0] !== undefined) {
      this.#recreated.add(id);
      this.#formerIds.set(id, idOf(others[0]));
    }
    const { status } = task;
    // A replacement that never ran is withdrawn. Its line is that of the container that stays.
    if (isLeaving(task) && status.startedMs === null && others.some((one) => !isLeaving(one)))
      return null;
    if (isLeaving(task))
      return status.desired !== 'removed' || status.state === 'stopping' || status.state === 'running'
        ? 'Stopping'
        : 'Removing';
    if (task.desired === 'stopped' && !task.isDone) {
      if (isAlive(task) || (status.desired === 'running' && status.startedMs !== null))
        return 'Stopping';
      if (status.desired !== 'stopped') return this.#isRecreated(id) ? 'Recreate' : 'Creating';
      return status.startedMs === null ? this.#made(id) : 'Stopped';
    }
    if (task.isDone) return 'Exited';
    if (this.#scope.goal === 'restarted' && status.restartCountDone < task.restartCount)
      return 'Restarting';
    if (task.desired === 'prepared' && status.startedMs !== null) return this.#heldBack(task, id);
    return this.#wayUp(view, task, id);
  }

  /** It has run before, and waits for a dependency. That one may still take it along when it is replaced. */
  #heldBack(task: TaskObject, id: string): Phase | null {
    if (isAlive(task)) return 'Stopping';
    return this.#last.get(id) === 'Stopping' ? 'Stopped' : null;
  }

  #wayUp(view: View, task: TaskObject, id: string): Phase {
    const { status } = task;
    switch (status.state) {
      case 'starting':
        return 'Starting';
      case 'running':
        if (status.health === 'healthy')
          return this.#scope.goal === 'healthy' || this.#last.get(id) === 'Waiting'
            ? 'Healthy'
            : 'Started';
        if (this.#scope.goal === 'healthy' && status.health !== 'none') return 'Waiting';
        return this.#isWaitedFor(view, task) ? 'Waiting' : 'Started';
      case 'restarting':
        return 'Restarting';
      case 'stopping':
        return 'Stopping';
      case 'exited':
        return hasEnded(task) ? 'Exited' : 'Starting';
      case 'prepared':
        // It was stopped for the replacement of a dependency.
        return ['Stopping', 'Stopped'].includes(this.#last.get(id) ?? '') && status.startedMs !== null
          ? 'Stopped'
          : this.#made(id);
      default:
        return this.#isRecreated(id) ? 'Recreate' : 'Creating';
    }
  }

  /**
   * Whether a service, or the command, is waiting for this container to become healthy or to complete: a line
   * says so, because otherwise `up` would seem to hang.
   */
  #isWaitedFor(view: View, { serviceName, status }: TaskObject): boolean {
    return servicesOfProject(view, this.#scope.projectName).some((one) => {
      const edge = one.spec.depends_on?.[serviceName];
      if (
        edge === undefined ||
        edge.required === false ||
        one.desired !== 'running' ||
        !this.#scope.services.includes(one.name)
      )
        return false;
      if (
        edge.condition !== 'service_completed_successfully' &&
        (edge.condition !== 'service_healthy' || status.health === 'none')
      )
        return false;
      const isAwaited = this.#scope.goal === 'started' || this.#scope.goal === 'healthy';
      return tasksOfService(view, one.id).some(
        (task) => !isLeaving(task) && (isAwaited || (!task.isDone && task.desired === 'prepared')),
      );
    });
  }

  #isRecreated(id: string): boolean {
    return this.#recreated.has(id);
  }

  #made(id: string): Phase {
    return this.#isRecreated(id) ? 'Recreated' : 'Created';
  }

  *#error(id: string, details: string): Generator<ProgressEvent> {
    if (this.#last.get(id) === `Error ${details}`) return;
    this.#last.set(id, `Error ${details}`);
    yield { kind: 'progress', id, status: 'error', text: 'Error', details };
  }

  /** Nothing if the line already says so, or would go backwards. */
  *#line(
    id: string,
    text: Phase,
    sequence: readonly string[] = this.#sequenceOf(id, text),
  ): Generator<ProgressEvent> {
    const last = this.#last.get(id);
    // A container that was running before the command was not started by it.
    if (last === text || (last === 'Running' && text === 'Started')) return;
    const from = last === undefined ? -1 : sequence.indexOf(last);
    const to = sequence.indexOf(text);
    if (to >= 0 && from >= to && text !== 'Restarting') return;
    const steps =
      to < 0
        ? [text]
        : sequence.slice(from + 1, to + 1).filter((one) => one === text || one !== 'Waiting');
    for (const step of steps) {
      this.#last.set(id, step);
      const shownId = step.startsWith('Recreate') ? (this.#formerIds.get(id) ?? id) : id;
      yield { kind: 'progress', id: shownId, status: done.has(step) ? 'done' : 'working', text: step };
    }
  }

  /**
   * A line continues its sequence; for a container that is only started or stopped, a new one begins there.
   */
  #sequenceOf(id: string, text: string): readonly string[] {
    const last = this.#last.get(id);
    const containing = lineSequences.filter((sequence) => sequence.includes(text));
    const going = containing.find((sequence) => last !== undefined && sequence.includes(last));
    if (going !== undefined) return going;
    const fresh = containing[0] ?? [text];
    if (text === 'Starting' || text === 'Started' || text === 'Waiting' || text === 'Healthy') {
      return this.#isRecreated(id)
        ? ['Recreated', 'Starting', 'Started', 'Waiting', 'Healthy']
        : ['Starting', 'Started', 'Waiting', 'Healthy'];
    }
    return fresh;
  }
}

function partition<T>(list: readonly T[], isFirst: (one: T) => boolean): readonly [T[], T[]] {
  return [list.filter(isFirst), list.filter((one) => !isFirst(one))];
}
