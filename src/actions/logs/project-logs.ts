import type { ProjectLogEvent } from '../../api/projects.ts';
import { isCurrent } from '../../cluster/decide/facts.ts';
import type { Clock } from '../../base/clock.ts';
import type { Engine, LogCursor, LogOptions } from '../../engine/engine.ts';
import type { Queries } from '../../manager/queries.ts';
import { type LogLine, isUp } from '../../model/container.ts';
import { isJobRun } from '../../model/services/service-kinds.ts';
import { finalNameOf } from '../../model/final-name.ts';
import type { TaskObject, TaskState } from '../../model/task-object.ts';
import type { Context } from '../context.ts';
import { ContainerLines, mergePast } from './container-lines.ts';
import { EventQueue } from '../event-queue.ts';
import { type ContainerExit, readOutput } from './read-output.ts';

export type ProjectLogOptions = {
  readonly engine: Engine;
  readonly node: Context['node'];
  readonly isInCluster: boolean;
  readonly queries: Queries;
  readonly clock: Pick<Clock, 'after' | 'sleep'>;
  readonly projectName: string;
  readonly services: readonly string[];
  readonly index: number | null;
  readonly log: Omit<LogOptions, 'signal'>;
  /** Also follows containers that are created later, and ends when all of them have exited for good. */
  readonly isAttached: boolean;
  readonly signal: AbortSignal;
};

/**
 * The output of a project's containers: existing lines sorted by time, then new ones as they arrive.
 * Without `follow`, it ends after the last existing line; with it, when every container has exited and
 * all output has been read.
 */
export async function* projectLogs(
  options: ProjectLogOptions,
): AsyncGenerator<ProjectLogEvent, void, undefined> {
  const follower = new Follower(options);
  try {
    yield* follower.events();
  } finally {
    follower.stop();
  }
}

/**
 * A manager without a majority does not report anything: the exit is then printed without knowing
 * whether a restart follows. On a single machine, only a slow disk delays the report.
 */
const reportMsMax = { inCluster: 2000, alone: 30_000 } as const;
/** Characters of output that may wait for a slow client, for all containers together. */
const waitingLengthMax = 1024 * 1024;

/** Reads the log of one container. */
type Reader = ExitReports & { readonly lines: ContainerLines };
type ExitReports = {
  readonly task: TaskObject;
  /** Exits that have not been reported yet. */
  readonly ends: ContainerExit[];
  /** Resolves when the exits that are being reported have been reported. */
  reporting: Promise<void> | null;
};

class Follower {
  readonly #options: ProjectLogOptions;
  readonly #queue = new EventQueue<ProjectLogEvent>(waitingLengthMax, (event) =>
    event.kind === 'line' ? event.text.length + 100 : 100,
  );
  readonly #reading = new Map<string, Reader>();
  /** Containers that were started again while the output of their previous run was still being read. */
  readonly #startedMeanwhile = new Set<string>();
  readonly #cursors = new Map<string, LogCursor>();
  readonly #containerIds = new Map<string, string>();
  /** When the containers on other nodes were last started. */
  readonly #remoteStarts = new Map<string, number>();
  readonly #lostNodes = new Set<string>();
  readonly #stopped = new AbortController();
  #hasSeenRun = false;
  #unsubscribe: (() => void)[] = [];

  constructor(options: ProjectLogOptions) {
    this.#options = options;
    options.signal.addEventListener('abort', () => this.stop(), { once: true });
  }

  async *events(): AsyncGenerator<ProjectLogEvent, void, undefined> {
    const { log } = this.#options;
    const tasks = this.#tasks();
    if (log.follow) this.#subscribe();
    const readers = tasks.flatMap((task) => {
      this.#containerIds.set(finalNameOf(task), task.containerId);
      const state = this.#stateOf(task);
      return state === null ? [] : [this.#read(task, log, isUp({ state }))];
    });
    yield { kind: 'containers', names: tasks.map((task) => task.containerName) };
    const sources = readers.map((reader) => ({ reader, nextPast: () => reader.lines.nextPast() }));
    for await (const { source, line } of mergePast(sources))
      yield lineEvent(this.#present(source.reader.task), line);
    for (const reader of readers) void this.#emitNewLines(reader);
    this.#endIfDone();
    yield* this.#queue;
  }

  stop(): void {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#unsubscribe = [];
    this.#stopped.abort();
    for (const { lines } of this.#reading.values()) {
      lines.close().catch((error: unknown) => this.#queue.end(error));
    }
    this.#queue.end();
  }

  #subscribe(): void {
    const { engine, queries } = this.#options;
    this.#unsubscribe = [
      // This node's engine also tells of runs that are too short for the store, or for a reader, to see.
      engine.containers.onEvent((event) => {
        if (event.kind === 'started') this.#onStartHere(event.containerId);
        if (event.kind !== 'exited') return;
        const startedMs = engine.containers.get(event.containerId)?.startedMs ?? 0;
        const { exitCode, timeMs: finishedMs } = event;
        this.#reading.get(event.containerId)?.ends.push({ exitCode, startedMs, finishedMs });
      }),
      queries.onCommit(() => {
        this.#findRemoteStarts();
        this.#endIfDone();
      }),
    ];
  }

  /** null if there is no container yet. */
  #stateOf(task: TaskObject): string | null {
    const { engine, node } = this.#options;
    if (node(task.nodeId).isHere) return engine.containers.get(task.containerId)?.state ?? null;
    const { startedMs, state } = task.status;
    if (startedMs === null) return null;
    this.#remoteStarts.set(task.containerId, startedMs);
    return state;
  }

  /** Other nodes report the starts of their containers to the store. */
  #findRemoteStarts(): void {
    const { node, isInCluster } = this.#options;
    if (!isInCluster) return;
    for (const task of this.#tasks()) {
      const { startedMs } = task.status;
      if (startedMs === null || startedMs === this.#remoteStarts.get(task.containerId)) continue;
      if (node(task.nodeId).isHere) continue;
      this.#remoteStarts.set(task.containerId, startedMs);
      this.#onStart(task.containerId);
    }
  }

  /** A short-lived program may exit before the engine reports its start. No reader has heard of that exit. */
  #onStartHere(containerId: string): void {
    const hadReader = this.#reading.has(containerId);
    this.#onStart(containerId);
    const container = this.#options.engine.containers.get(containerId);
    if (hadReader || container?.state !== 'exited') return;
    const { exitCode, startedMs, finishedMs } = container;
    if (exitCode !== null && finishedMs !== null)
      this.#reading.get(containerId)?.ends.push({ exitCode, startedMs: startedMs ?? 0, finishedMs });
  }

  #onStart(containerId: string): void {
    const task = this.#tasks().find((one) => one.containerId === containerId);
    if (task === undefined) return;
    const { serviceName: service } = task;
    const container = finalNameOf(task);
    const before = this.#containerIds.get(container);
    this.#containerIds.set(container, containerId);
    if (before !== undefined && before !== containerId) {
      void this.#queue.push({ kind: 'recreated', container, service });
    }
    this.#readNewRun(task);
  }

  /** Reads all output from here on, including what the program writes before its start is reported. */
  #readNewRun(task: TaskObject): void {
    if (this.#reading.has(task.containerId)) {
      this.#startedMeanwhile.add(task.containerId);
      return;
    }
    // A short-lived program may have exited by now, but it has run.
    void this.#emitNewLines(this.#read(task, { ...this.#options.log, tailLines: null }, true));
  }

  #read(task: TaskObject, log: Omit<LogOptions, 'signal'>, isRunning: boolean): Reader {
    const { containerId } = task;
    const cursor = this.#cursors.get(containerId) ?? { position: null };
    this.#cursors.set(containerId, cursor);
    this.#hasSeenRun ||= isRunning;
    const { signal } = this.#stopped;
    const { hostname, isHere } = this.#options.node(task.nodeId);
    const exits: ExitReports = { task, ends: [], reporting: null };
    const lines = new ContainerLines((onPresent) => {
      const onNextRun = (startMs: number): void => void this.#reportExits(exits, startMs);
      return readOutput(this.#options, task, {
        ...log,
        signal,
        cursor,
        onPresent,
        onNextRun,
        onExit: (exit) => void (isHere || exits.ends.push(exit)),
        onContact: (isReachable) => this.#onContact(hostname, isReachable),
      });
    });
    const reader = Object.assign(exits, { lines });
    this.#reading.set(containerId, reader);
    return reader;
  }

  /** Reports a lost node once, not for each of its containers. */
  #onContact(node: string, isReachable: boolean): void {
    if (isReachable) this.#lostNodes.delete(node);
    else if (!this.#lostNodes.has(node)) {
      this.#lostNodes.add(node);
      void this.#queue.push({ kind: 'unreachable', node });
    }
  }

  async #emitNewLines(reader: Reader): Promise<void> {
    const { task, lines } = reader;
    const { containerId } = task;
    try {
      for (let line = await lines.next(); line !== null; line = await lines.next()) {
        await reader.reporting;
        await this.#queue.push(lineEvent(this.#present(task), line));
      }
      await this.#reportExits(reader, Number.POSITIVE_INFINITY);
    } catch (error) {
      if (!this.#stopped.signal.aborted) this.#queue.end(error);
    } finally {
      this.#reading.delete(containerId);
      if (this.#startedMeanwhile.delete(containerId) && !this.#queue.isEnded) this.#readNewRun(task);
      this.#endIfDone();
    }
  }

  /**
   * Reports the exits of runs that ended before another one began, in order.
   * NOTE: the last output of a run may be stored a moment after its exit.
   */
  #reportExits(exits: ExitReports, nextRunMs: number): Promise<void> | null {
    const [first] = exits.ends;
    if (first === undefined || first.finishedMs > nextRunMs) return exits.reporting;
    exits.ends.shift();
    const before = exits.reporting ?? Promise.resolve();
    exits.reporting = before.then(() => this.#reportExit(exits.task, first));
    return this.#reportExits(exits, nextRunMs);
  }

  async #reportExit(task: TaskObject, end: ContainerExit): Promise<void> {
    const isStopped = this.#isStoppedByDeployment(task);
    const service = this.#options.queries.get('service', task.serviceId);
    // An outdated container may end by itself while its successor waits for a dependency.
    const isFollowedUp = isStopped || (service?.desired === 'running' && !isCurrent(task, service));
    const isRestarting = !isStopped && (await this.#isRestarted(task.id, end));
    const { containerName: container, serviceName } = this.#present(task);
    await this.#queue.push({
      kind: 'exited',
      container,
      service: serviceName,
      exitCode: end.exitCode,
      isRestarting,
      ...(isFollowedUp && { isFollowedUp }),
    });
  }

  /** Whether a deployment has stopped the container, while its service goes on. */
  #isStoppedByDeployment({ id, serviceId }: TaskObject): boolean {
    const { queries } = this.#options;
    const desired = queries.get('task', id)?.desired ?? 'removed';
    const service = queries.get('service', serviceId);
    const isLeft = desired === 'prepared' || desired === 'removed';
    return isLeft && service?.desired === 'running' && service.run === undefined;
  }

  /**
   * Whether the restart policy starts it again. This is known once the exit has been reported to the
   * manager, a moment after it was seen here.
   */
  #isRestarted(
    taskId: string,
    run: { readonly startedMs: number; readonly finishedMs: number },
  ): Promise<boolean> {
    const { queries, clock, isInCluster } = this.#options;
    const decide = (): boolean | null => {
      const task = queries.get('task', taskId);
      if (task === null) return false;
      const { state, startedMs, finishedMs, restartCountDone } = task.status;
      // NOTE: compares start times, because a program may have exited before its start is recorded.
      if ((startedMs ?? 0) > run.startedMs) return true;
      // NOTE: the status may still be the `restarting` of the previous run.
      if ((finishedMs ?? 0) < run.finishedMs) return null;
      // NOTE: on a busy machine, one commit may contain both `restarting` and what follows it. A restart by a
      // command has a new count.
      return state === 'restarting' || (state === 'starting' && restartCountDone === task.restartCount);
    };
    return new Promise((resolve) => {
      const end = (answer: boolean): void => {
        cancel();
        unsubscribe();
        this.#stopped.signal.removeEventListener('abort', stop);
        resolve(answer);
      };
      const stop = (): void => end(false);
      const check = (): void => {
        const known = decide();
        if (known !== null) end(known);
      };
      const cancel = clock.after(reportMsMax[isInCluster ? 'inCluster' : 'alone'], stop, true);
      const unsubscribe = queries.onCommit(check);
      this.#stopped.signal.addEventListener('abort', stop, { once: true });
      check();
    });
  }

  /** A container that replaces another one takes its name when that is gone. */
  #present(task: TaskObject): TaskObject {
    const { containerName } = this.#options.queries.get('task', task.id) ?? task;
    return { ...task, containerName };
  }

  /** Ends the stream if nothing is being read and nothing more can come. */
  #endIfDone(): void {
    if (this.#reading.size > 0 || this.#queue.isEnded) return;
    if (!this.#options.log.follow) return this.stop();
    if (this.#options.isAttached && !this.#hasSeenRun) return;
    const tasks = this.#tasks();
    if (this.#options.isAttached && tasks.length === 0 && !this.#hasSeenRun) return;
    if (tasks.every((task) => isAtRest(task) || this.#isReplacedElsewhere(task))) this.stop();
  }

  /** Its node is down, and will remove it when it is back. */
  #isReplacedElsewhere({ desired, nodeId }: TaskObject): boolean {
    return desired === 'removed' && this.#options.queries.get('node', nodeId ?? '')?.status === 'down';
  }

  #tasks(): readonly TaskObject[] {
    const { queries, projectName, services, index } = this.#options;
    const isOfNamedJob = (task: TaskObject): boolean => {
      const service = queries.get('service', task.serviceId);
      return service !== null && isJobRun(service) && services.includes(service.run?.of ?? '');
    };
    return queries
      .tasksWithGuests(projectName)
      .filter(
        (task) =>
          (services.length === 0 || services.includes(task.serviceName) || isOfNamedJob(task)) &&
          (index === null || task.slot === index),
      );
  }
}

function lineEvent(task: TaskObject, { stream, time, text, isPartial }: LogLine): ProjectLogEvent {
  const { containerName: container, serviceName: service } = task;
  return { kind: 'line', container, service, stream, time, text, isPartial };
}

/** The states before a task's first process. */
const unstarted: ReadonlySet<TaskState> = new Set(['new', 'pending', 'assigned', 'fetched', 'prepared']);

/** The container exited, or never ran, and nothing will start it again. */
function isAtRest(task: TaskObject): boolean {
  const { state } = task.status;
  if (unstarted.has(state)) return task.desired === 'stopped' || task.desired === 'removed';
  if (state === 'exited' || state === 'rejected' || state === 'removed')
    return task.desired !== 'prepared' || state === 'rejected';
  return false;
}
