import { AppError, isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { isErrorCode } from '../base/error-codes.ts';
import { createPacer } from '../base/pacer.ts';
import { isCurrent, isLeaving, projectGraph } from '../cluster/decide/facts.ts';
import { isOutOfReach } from '../cluster/decide/relocate.ts';
import { hasEnded, isAlive } from '../cluster/state/node-use.ts';
import { isDecided } from '../cluster/decide/converge.ts';
import { servicesOfProject, taskOfContainer, tasksOfService, type View } from '../cluster/state/view.ts';
import { finalNameOf } from '../model/final-name.ts';
import type { StoreEvent } from '../model/transaction.ts';
import type { NetworkObject, ServiceObject, VolumeObject } from '../model/objects.ts';
import type { ObjectError, TaskObject } from '../model/task-object.ts';
import type { ChangeEvent, Goal, ProgressEvent } from '../model/progress.ts';
import { canaryProgress } from './canary-progress.ts';
import {
  failureOf,
  type GoalVerdict,
  hasSuccessor,
  isToRun,
  judgeGoal,
  leftOnLostNodes,
  serviceOf,
  skippedIn,
  type GoalScope,
} from '../cluster/decide/goals.ts';
import { Proof } from './proof.ts';
import type { AskNodes } from './responses.ts';
import { watchSilence } from './silence.ts';
import type { ClusterStore, Commit } from './store/store.ts';
import { ReleaseWatch } from './release-watch.ts';

type Scope = Pick<GoalScope, 'updating' | 'slot'> & {
  readonly projectName: string;
  readonly services: readonly string[];
  readonly fromRevision: number;
  readonly goal: Goal;
  /** The leader decides about this release, and that replaces the goal. */
  readonly releaseId?: string | undefined;
  readonly signal: AbortSignal;
};

type Parts = {
  readonly store: Pick<ClusterStore, 'view' | 'watch'>;
  readonly clock: Clock;
  readonly askNodes: AskNodes;
};

/**
 * The progress lines of Compose, derived from the commits after `fromRevision`. Ends when the goal is reached
 * or the signal is aborted. Errors: the code of the first failure, with the others in the message.
 */
export async function* followProgress(
  parts: Parts,
  scope: Scope,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const updating = servicesOfProject(parts.store.view(), scope.projectName)
    .filter((one) => one.update?.state === 'updating')
    .map((one) => one.name);
  yield* followGoal(parts, { ...scope, updating });
  if (scope.signal.aborted) return;
  if (isToRun(scope.goal))
    for (const message of skippedIn(parts.store.view(), scope))
      yield { kind: 'warning', code: 'CLUSTER_DEPENDENCY_FAILED', message };
  if (scope.goal !== 'removed') return;
  for (const message of leftOnLostNodes(parts.store.view(), scope.projectName))
    yield { kind: 'warning', code: 'CLUSTER_NODE_DOWN', message };
}

async function* followGoal(parts: Parts, scope: Scope): AsyncGenerator<ProgressEvent, void, undefined> {
  const { store } = parts;
  const reporter = new ProgressReporter(scope);
  const pace = createPacer(parts.clock);
  const end = new AbortController();
  const abort = (): void => end.abort();
  const proof = new Proof(parts, scope, abort);
  const { projectName, releaseId: id } = scope;
  const release = id === undefined ? null : new ReleaseWatch(store.view(), { projectName, id });
  /** Whether to stop. A goal that is reached but not yet proven ends the loop later, unless a commit changes that. */
  const isOver = (view: View): boolean => {
    if (release !== null) return release.hasSucceeded(view);
    const verdict = judgeGoal(view, scope);
    if (verdict.kind !== 'open' && isDecided(view, scope.projectName) && isFinal(verdict))
      return proof.isComplete(view);
    proof.withdraw();
    return false;
  };
  const stopWatching = watchSilence(parts, scope, (error) => end.abort(error));
  scope.signal.addEventListener('abort', abort);
  try {
    if (scope.signal.aborted) return;
    const desired =
      scope.goal === 'removed' || scope.goal === 'stopped' || scope.goal === 'created'
        ? []
        : servicesOfProject(store.view(), scope.projectName)
            .filter((one) => scope.services.includes(one.name) && one.desired === 'running')
            // The container of `run --rm` is removed when it ends; that is not another command's doing.
            .filter((one) => one.run?.isAutoRemoved !== true)
            .map((one) => one.name);
    yield* reporter.unchanged(store.view());
    if (store.view().revision <= scope.fromRevision && isOver(store.view())) return;
    for await (const commit of commitsFrom(store, scope.fromRevision, end.signal)) {
      yield* await pace(() => [...reporter.linesOf(commit)]);
      if (release === null) refuseIfOverruled(commit.view, scope, desired);
      if (await pace(() => isOver(commit.view))) return;
    }
    if (isAppError(end.signal.reason)) throw end.signal.reason;
    proof.refuseIfGivenUp();
  } finally {
    stopWatching();
    proof.withdraw();
    scope.signal.removeEventListener('abort', abort);
    end.abort();
  }
}

/** A service that another command has stopped or removed can no longer reach the goal. */
function refuseIfOverruled(view: View, scope: Scope, desired: readonly string[]): void {
  if (desired.length === 0) return;
  const services = new Map(servicesOfProject(view, scope.projectName).map((one) => [one.name, one]));
  const lost = desired.filter((name) => services.get(name)?.desired !== 'running');
  if (lost.length === 0 || !isDecided(view, scope.projectName)) return;
  const how = lost.some((name) => services.get(name)?.desired === 'stopped') ? 'stopped' : 'removed';
  throw new AppError({
    code: 'CLUSTER_OVERRULED',
    message: `another command has ${how} ${lost.map((name) => `service ${name}`).join(', ')} in the meantime`,
    hint: 'flotilla compose ps shows the current state',
  });
}

/**
 * If earlier commits are no longer stored, the current state is reported as one commit, followed by new ones.
 */
async function* commitsFrom(
  store: Pick<ClusterStore, 'view' | 'watch'>,
  fromRevision: number,
  signal: AbortSignal,
): AsyncGenerator<Commit, void, undefined> {
  try {
    yield* store.watch({ fromRevision, signal });
  } catch (error) {
    if (signal.aborted) return;
    if (!isAppError(error, 'MANAGER_REVISION_COMPACTED')) throw error;
    const view = store.view();
    yield { revision: view.revision, view, events: [] };
    yield* commitsFrom(store, view.revision, signal);
  }
}

function isFinal(verdict: GoalVerdict): boolean {
  if (verdict.kind !== 'failed') return verdict.kind === 'reached';
  const [first, ...others] = verdict.failures;
  if (first === undefined) return false;
  const { code, message, hint } = first.error;
  const more = others
    .filter((one) => one.error.message !== message)
    .map((one) => `\n${one.error.message}`)
    .join('');
  throw new AppError({
    code: isErrorCode(code) ? code : 'CLUSTER_TASK_FAILED',
    message: `${message}${more}`,
    hint: hint ?? undefined,
    at: { kind: 'object', object: first.task.containerName },
    reasons: verdict.failures.map(reasonOf),
  });
}

function reasonOf({
  task,
  error,
}: {
  readonly task: TaskObject;
  readonly error: ObjectError;
}): Diagnostic {
  return {
    severity: 'error',
    code: isErrorCode(error.code) ? error.code : 'CLUSTER_TASK_FAILED',
    message: error.message,
    ...(error.hint === null ? {} : { hint: error.hint }),
    line: 0,
    column: 0,
    path: `services.${task.serviceName}${keysOfErrors[error.code] ?? ''}`,
  };
}

/** The keys of a service that errors of the engine are about. */
const keysOfErrors: Readonly<Record<string, string>> = {
  ENGINE_COMMAND_NOT_FOUND: '.command',
  ENGINE_GROUP_UNKNOWN: '.group_add',
  ENGINE_USER_UNKNOWN: '.user',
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

class ProgressReporter {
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
          const failure = failureOf(view, task, this.#scope.goal);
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
    const failure = isLeaving(task) ? null : failureOf(view, task, this.#scope.goal);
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
    if (text === 'Started' && last === undefined && former?.state === 'running' && isSameRun)
      yield* this.#line(id, 'Running');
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
    let slots = this.#slots.get(task.serviceId);
    if (slots === undefined) {
      slots = Map.groupBy(tasksOfService(view, task.serviceId), (one) => one.slot);
      this.#slots.set(task.serviceId, slots);
    }
    return (slots.get(task.slot) ?? []).filter((one) => one.id !== task.id);
  }

  #textOf(view: View, task: TaskObject, id: string): string | null {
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
  #heldBack(task: TaskObject, id: string): string | null {
    if (isAlive(task)) return 'Stopping';
    return this.#last.get(id) === 'Stopping' ? 'Stopped' : null;
  }

  #wayUp(view: View, task: TaskObject, id: string): string {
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
        return this.#last.get(id)?.startsWith('Stopp') === true && status.startedMs !== null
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

  #made(id: string): string {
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
    text: string,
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
