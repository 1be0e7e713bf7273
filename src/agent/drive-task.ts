import { type AppError, isAppError } from '../base/app-error.ts';
import { unreachable } from '../base/assert.ts';
import { decideRestart, freshHistory, restartPolicyOf } from '../cluster/restart.ts';
import { isExempt } from './exemptions.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { type ContainerInfo, isUp } from '../model/container.ts';
import { keptChangesName } from '../model/data/own-data.ts';
import { containerKeepsData } from '../model/generated-keys.ts';
import { leaseOf } from '../model/standby/lease.ts';
import { isClosedFor, type TaskImage, type TaskState, type TaskStatus } from '../model/task-object.ts';
import { AwaitedPaths, pathMissingCode } from './awaited-paths.ts';
import { hasOtherLogins, hasOtherPolicy } from './changed-assignment.ts';
import type { DriverParts } from './driver-parts.ts';
import { EmptyVolumes } from './empty-volumes.ts';
import { EndedRun } from './ended-run.ts';
import { EvidenceReader } from './failure-evidence.ts';
import { TaskHooks } from './task-hooks.ts';
import { judgeHealth } from './judge-health.ts';
import { isRetried, Retry } from './retry.ts';
import { roomForCopies } from './room-for-copies.ts';
import { RoutedPorts } from './routed-ports.ts';
import { startWithSecrets } from './start-with-secrets.ts';
import { nextStep, type Step, type TaskMemory } from './step.ts';
import { setAside } from './leaving-volumes.ts';
import { stepError } from './step-error.ts';
import { begunStopOf, shortenStop, stopContainer } from './stop-container.ts';
import { exitCodeOf, taskStatusOf } from './task-status.ts';
import { UntouchedData } from './untouched-data.ts';
import { FirstStart } from './first-start.ts';

/**
 * Brings the container of one task to its desired state, one operation at a time. `setDesired` may be
 * called at any time: the current operation finishes first (a stop interrupts the wait before a
 * restart), then the next step is chosen from the new situation.
 */
export class TaskDriver {
  readonly #parts: DriverParts;
  #assigned: AssignedTask;
  #isBusy = false;
  #isStale = false;
  #doing: TaskState | null = null;
  #failure: AppError | null = null;
  #image: TaskImage | null = null;
  #roomForCopies: number | undefined;
  #cancelRestart: (() => void) | null = null;
  readonly #retry: Retry;
  #isAdjusted = false;
  readonly #evidence: EvidenceReader;
  readonly #volumes: EmptyVolumes;
  readonly #firstStart: FirstStart;
  readonly #data: UntouchedData;
  readonly #paths: AwaitedPaths;
  readonly #hooks: TaskHooks;
  readonly #ports: RoutedPorts;
  readonly #ended: EndedRun;
  #preparing: AbortController | null = null;
  /**
   * Counts changes of the desired state: a failure under an earlier one is not a failure of the current one.
   */
  #desiredChanges = 0;
  #idle: Promise<void> = Promise.resolve();
  readonly #closing = new AbortController();

  constructor(parts: DriverParts, assigned: AssignedTask) {
    this.#parts = parts;
    this.#assigned = assigned;
    this.#hooks = new TaskHooks(parts, () => this.#assigned, this.#closing.signal);
    this.#ports = new RoutedPorts(parts, () => this.kick());
    this.#ended = new EndedRun(parts.clock, () => this.kick());
    this.#retry = new Retry(parts, () => this.kick());
    this.#evidence = new EvidenceReader(parts.engine.containers, parts.clock, () => this.#report());
    this.#firstStart = new FirstStart(parts.engine, () => this.#report());
    this.#data = new UntouchedData(parts);
    this.#paths = new AwaitedPaths(parts);
    this.#volumes = new EmptyVolumes(parts.engine, () => this.kick());
  }

  get assigned(): AssignedTask {
    return this.#assigned;
  }

  /** The restart policy will start the container again after a delay. */
  get isRestartPending(): boolean {
    return this.#cancelRestart !== null;
  }

  hasClosedPort(port: number): boolean {
    return isClosedFor(this.#ports.closedPortOf(this.#assigned), port);
  }

  setDesired(assigned: AssignedTask): void {
    const former = this.#assigned;
    const before = former.task;
    this.#assigned = assigned;
    const { task } = assigned;
    if (
      assigned.spec !== former.spec ||
      assigned.refs !== former.refs ||
      assigned.task.attachments !== former.task.attachments
    )
      this.#isAdjusted = false;
    if (before.desired !== task.desired || before.restartCount !== task.restartCount) {
      this.#desiredChanges += 1;
      this.#hooks.interrupt();
      this.#failure = null;
      this.#retry.reset();
      this.#dropRestart();
    }
    // With another password, it is worth trying again soon.
    if (this.#failure?.code === deniedCode && hasOtherLogins(assigned, former)) {
      this.#retry.reset();
      this.#retry.later();
    }
    // A new restart policy decides again about a container that waits for its restart.
    if (this.isRestartPending && hasOtherPolicy(assigned, former)) this.#dropRestart();
    if (this.#doing === 'stopping') shortenStop(this.#parts, { before, task }, () => this.isStopping);
    // Cancels a long pull for a task that is no longer desired.
    if (task.desired === 'removed') this.#preparing?.abort();
    this.kick();
  }

  get isStopping(): boolean {
    const container = this.#container();
    return this.#doing === 'stopping' && container !== null && isUp(container);
  }

  /** The container changed by itself: check what to do next. */
  kick(): void {
    if (this.#closing.signal.aborted) return;
    if (this.#isBusy) {
      this.#isStale = true;
      return;
    }
    this.#isBusy = true;
    this.#idle = this.#run();
  }

  /** Resolves when the driver has nothing to do. */
  whenIdle(): Promise<void> {
    return this.#idle;
  }

  /** Begins nothing more; does not touch the container. Pulls, hooks and stops are left to the next agent. */
  close(): void {
    this.#closing.abort();
    this.#hooks.interrupt();
    this.#preparing?.abort();
    this.#ended.drop();
    this.#retry.reset();
    this.#dropRestart();
  }

  async #run(): Promise<void> {
    try {
      while (!this.#closing.signal.aborted) {
        this.#isStale = false;
        const step = this.#step();
        if (step.kind === 'idle') {
          this.#adoptFulfilled();
          this.#report();
          if (!this.#isStale) return;
          continue;
        }
        const isDone = await this.#perform(step);
        if (step.kind === 'forget' && isDone) return;
      }
    } finally {
      this.#isBusy = false;
    }
  }

  #step(): Step {
    const { task, spec, service } = this.#assigned;
    const container = this.#container();
    this.#paths.follow(this.#assigned);
    const isKept = service.run !== undefined && task.desired !== 'removed' && !this.isRestartPending;
    this.#ended.follow(isKept && container?.state === 'exited' ? container.finishedMs : null);
    const { isToEnd, noted } = judgeHealth(
      this.#assigned,
      container,
      this.#memory(),
      this.#parts.engine.containers,
    );
    if (noted !== null) this.#remember(noted);
    const memory = this.#memory();
    // The image's settings are not kept when the daemon restarts; reading them again costs nothing.
    const isForgotten = memory.fulfilled === 'fetched' && this.#image === null;
    return nextStep({
      desired: task.desired,
      restartCount: task.restartCount,
      hasSpec: spec !== null,
      container,
      memory: isForgotten ? { ...memory, fulfilled: null } : memory,
      isRejected: this.#failure !== null && !this.#retry.isUnderWay,
      isRestartPending: this.isRestartPending,
      hasWrongName: (container?.name ?? task.containerName) !== task.containerName,
      mayDiffer: !this.#isAdjusted && spec !== null,
      isToEnd,
      isStopBegun: begunStopOf(container, memory) !== null,
      isToDisconnect: this.#ended.isDue,
    });
  }

  /** Returns whether it succeeded. */
  async #perform(step: Exclude<Step, { kind: 'idle' }>): Promise<boolean> {
    const desiredChanges = this.#desiredChanges;
    try {
      switch (step.kind) {
        case 'fetch':
          this.#begin('preparing');
          this.#preparing = new AbortController();
          this.#image = await this.#parts.resources.fetch(this.#assigned, this.#preparing.signal);
          this.#roomForCopies = roomForCopies(this.#parts.engine.containers, this.#assigned.task);
          this.#remember({ fulfilled: 'fetched' });
          break;
        case 'prepare':
          this.#begin('preparing');
          this.#preparing = new AbortController();
          this.#image = await this.#parts.resources.prepare(this.#assigned, this.#preparing.signal);
          break;
        case 'rename':
          await this.#parts.engine.containers.rename(this.#id(), this.#assigned.task.containerName);
          this.#parts.resources.networkChanged();
          break;
        case 'adjust':
          this.#isAdjusted = true;
          this.#paths.noteRunning(this.#assigned);
          if (await this.#parts.resources.adjust(this.#assigned)) break;
          await this.#stop();
          await this.#start();
          break;
        case 'end-unhealthy':
          this.#remember({ wasUnhealthy: true });
          await this.#stop();
          break;
        case 'start':
          await this.#start();
          break;
        case 'restart':
          await this.#stop(this.#assigned.task.stopSignal);
          await this.#start();
          break;
        case 'stop':
          await this.#stop(
            this.#assigned.task.desired === 'stopped' ? this.#assigned.task.stopSignal : null,
          );
          this.#remember({ fulfilled: 'stopped' });
          break;
        case 'consider-restart': {
          const looking = this.#data.look(this.#assigned, this.#container());
          if (looking === null) this.#considerRestart();
          else await looking;
          break;
        }
        case 'disconnect':
          this.#ended.drop();
          await this.#parts.resources.disconnect(this.#assigned);
          break;
        case 'remove':
          this.#begin('stopping');
          await this.#remove();
          break;
        case 'forget':
          this.#dropRestart();
          this.#evidence.stop();
          // NOTE: the engine doesn't list a partially removed container, but it still has to be removed;
          // if nothing is left, this does nothing.
          await this.#remove();
          await this.#parts.resources.release(this.#assigned);
          this.#parts.reporter.report(this.#assigned.task.id, { ...this.#status(), state: 'removed' });
          this.#parts.onGone();
          break;
        default:
          unreachable(step);
      }
      if (this.#retry.isUnderWay) {
        this.#failure = null;
        this.#retry.reset();
      }
      return true;
    } catch (error) {
      if (!this.#closing.signal.aborted)
        this.#fail({ step: step.kind, error, isOverruled: desiredChanges !== this.#desiredChanges });
      return false;
    } finally {
      this.#preparing = null;
      this.#doing = null;
    }
  }

  async #start(): Promise<void> {
    this.#paths.require(this.#assigned, this.#memory());
    this.#begin('starting');
    await this.#parts.resources.connect(this.#assigned);
    await this.#firstStart.beforeStart(this.#assigned);
    this.#data.noteFilled(this.#container());
    const wanted = this.#assigned.task.restartCount;
    // A restart by the policy keeps the count; a start by a command resets it.
    const { fulfilled } = this.#memory();
    await this.#hooks.aroundStart(() => startWithSecrets(this.#parts, this.#assigned));
    this.#paths.noteStart(this.#assigned);
    this.#remember({
      fulfilled: 'running',
      restartCountDone: wanted,
      hasGivenUp: false,
      wasUnhealthy: false,
      ...(fulfilled === null ? {} : { history: freshHistory, restarts: 0 }),
    });
    this.#parts.resources.networkChanged();
  }

  /** `signal`: null for the container's own. */
  async #stop(signal: string | null = null): Promise<void> {
    this.#begin('stopping');
    const closing = this.#closing.signal;
    const stop = async (): Promise<void> => {
      if (begunStopOf(this.#container(), this.#memory()) === null) {
        await this.#parts.traffic.whenDrained(this.#assigned);
        await this.#hooks.beforeStop();
      }
      await stopContainer(this.#parts, this.#assigned, { signal: signal ?? undefined, closing });
    };
    await this.#parts.resources.withdraw(this.#assigned, stop, closing);
  }

  #considerRestart(): void {
    const container = this.#container();
    if (container === null || !this.#restartByPolicy(container)) return;
    const { oomKilled, finishedMs } = container;
    const { wasUnhealthy = false } = this.#memory();
    const exitCode = exitCodeOf(container, { wasUnhealthy });
    if (exitCode !== 0 && finishedMs !== null)
      this.#remember({
        lastFailure: { exitCode, oomKilled, finishedMs, ...(wasUnhealthy && { wasUnhealthy }) },
      });
  }

  /** true: the container will be started again after the policy's delay. false: the policy has given up. */
  #restartByPolicy(container: ContainerInfo): boolean {
    const memory = this.#memory();
    const decision = decideRestart({
      policy: restartPolicyOf(this.#assigned.spec ?? {}),
      exitCode: exitCodeOf(container, memory) ?? 0,
      ranMs: (container.finishedMs ?? 0) - (container.startedMs ?? 0),
      history: memory.history,
      jitter: this.#parts.random.float(),
    });
    if (decision === null || isExempt(container.id, 'restart')) {
      this.#remember({ hasGivenUp: true });
      return false;
    }
    this.#cancelRestart = this.#parts.clock.after(
      this.#data.delayMsOf(this.#assigned, { ...decision, restarts: memory.restarts }),
      () => {
        this.#cancelRestart = null;
        this.#failure = null;
        // Treats the desired state as new, so that the next step is a start.
        this.#remember({ fulfilled: null, restarts: memory.restarts + 1, history: decision.history });
        this.kick();
      },
      true,
    );
    return true;
  }

  /**
   * The container has run before, and no command requests a new start: the restart policy (or a reboot)
   * starts it.
   */
  #isStartedByPolicy(step: string, container: ContainerInfo | null): container is ContainerInfo {
    return (
      step === 'start' &&
      this.#assigned.task.desired === 'running' &&
      container !== null &&
      container.startedMs !== null &&
      this.#memory().fulfilled === null
    );
  }

  /** A running container that was adopted has reached its desired state, even if that was never saved. */
  #adoptFulfilled(): void {
    const container = this.#container();
    const { desired, restartCount } = this.#assigned.task;
    const memory = this.#memory();
    if (
      desired === 'running' &&
      container !== null &&
      isUp(container) &&
      memory.fulfilled !== 'running'
    ) {
      this.#remember({ fulfilled: 'running', restartCountDone: restartCount });
    }
    if (desired === 'prepared' && memory.fulfilled !== 'prepared')
      this.#remember({ fulfilled: 'prepared' });
    if (desired === 'stopped' && memory.fulfilled !== 'stopped')
      this.#remember({ fulfilled: 'stopped' });
  }

  #fail(failed: {
    readonly step: string;
    readonly error: unknown;
    readonly isOverruled: boolean;
  }): void {
    const { task } = this.#assigned;
    const { step, error } = failed;
    const failure = stepError(task, step, error);
    const isAwaited = failure.code === pathMissingCode;
    if (!isAwaited || failure.message !== this.#failure?.message)
      this.#parts.log.warn('agent.step-failed', {
        task: task.id,
        container: task.containerName,
        step,
        code: failure.code,
        error: failure.message,
        stack: isAppError(error) ? undefined : String((error as { stack?: unknown } | null)?.stack),
      });
    // The desired state changed in the meantime: take its first step immediately.
    if (failed.isOverruled) return;
    this.#failure = failure;
    const container = this.#container();
    // Whoever has asked for a one-off container gets the error instead.
    if (isAwaited && (this.#assigned.service.run === undefined || container?.startedMs != null))
      return this.#retry.soon();
    const { fulfilled } = this.#memory();
    const isResumed =
      container?.state === 'exited' &&
      (fulfilled === 'prepared' || (fulfilled === 'running' && failure.code === 'OS_DISK_FULL'));
    if (isRetried(this.#assigned, { step, isResumed }))
      this.#retry.later({ isDenied: failure.code === deniedCode });
    else this.#retry.reset();
    // A failed start counts as a run that was too short: the policy retries with a doubled delay while
    // it has attempts left.
    if (this.#isStartedByPolicy(step, container))
      this.#restartByPolicy({
        ...container,
        exitCode: failedStartCode,
        finishedMs: container.startedMs,
      });
    if (task.desired === 'removed' || task.desired === 'stopped') {
      // A removal is never given up: it is retried at long intervals.
      this.#cancelRestart = this.#parts.clock.after(
        retryMs,
        () => {
          this.#cancelRestart = null;
          this.#failure = null;
          this.kick();
        },
        true,
      );
    }
  }

  async #remove(): Promise<void> {
    await this.#hooks.removeSteps();
    const { task, service } = this.#assigned;
    const { projectName, serviceName, slot } = task;
    const { engine, keptAs, log, clock } = this.#parts;
    const mounts =
      task.removeVolumes && engine.containers.get(this.#id()) !== null
        ? engine.containers.mounts(this.#id())
        : [];
    const kept = mounts.flatMap((one) =>
      one.kind === 'volume' && keptAs(one.volumeName) ? one.volumeName : [],
    );
    const hasServed = task.rollout?.readyMs !== null || clock.nowMs() - task.createdMs > unreadyMsMax;
    if (!task.removeVolumes && containerKeepsData(this.#container()?.labels ?? {}))
      await engine.saveOwnData(this.#id(), { hasServed }).catch((error: unknown) => {
        // The successor must not wait for a copy. `status` names the directory.
        log.warn('agent.data-not-saved', { container: task.containerName, error: String(error) });
        engine.keepChanges(this.#id(), keptChangesName(task));
      });
    await engine.containers.remove(this.#id(), {
      force: true,
      volumes: task.removeVolumes && kept.length === 0,
      ...(service.keepsLog === true ? { keepsLogAs: { projectName, serviceName, slot } } : {}),
    });
    for (const name of kept)
      await setAside(engine.volumes, name, keptAs(name)).catch((error: unknown) =>
        log.warn('agent.volume-stays', { volume: name, error: String(error) }),
      );
  }

  #begin(state: TaskState): void {
    this.#doing = state;
    this.#report();
  }

  #report(): void {
    if (this.#data.isLooking || this.#closing.signal.aborted) return;
    const { task } = this.#assigned;
    const status = this.#evidence.addTo(this.#assigned, this.#volumes.addTo(this.#id(), this.#status()));
    if (status !== null)
      this.#parts.reporter.report(
        task.id,
        this.#firstStart.addTo(this.#assigned, this.#data.addTo(status)),
      );
  }

  #status(): TaskStatus {
    const { resources } = this.#parts;
    return taskStatusOf({
      desired: this.#assigned.task.desired,
      leaseMs: leaseOf(this.#assigned.task),
      container: this.#container(),
      memory: this.#memory(),
      // NOTE: a further attempt is only reported if it succeeds.
      doing: this.#retry.isUnderWay ? null : this.#doing,
      failure: this.#failure,
      image: this.#image,
      roomForCopies: this.#roomForCopies,
      isRestartPending: this.isRestartPending,
      closedPort: this.#ports.closedPortOf(this.#assigned),
      isWarmingUp: resources.isWarmingUp(this.#id()),
    });
  }

  #remember(change: Partial<TaskMemory>): void {
    this.#parts.memory.setTask(this.#assigned.task.id, { ...this.#memory(), ...change });
  }

  #memory(): TaskMemory {
    return this.#parts.memory.task(this.#assigned.task.id);
  }

  #container(): ContainerInfo | null {
    return this.#parts.engine.containers.get(this.#id());
  }

  #id(): string {
    return this.#assigned.task.containerId;
  }

  #dropRestart(): void {
    this.#cancelRestart?.();
    this.#cancelRestart = null;
  }
}

const retryMs = 5_000;
/** A new container that has been left running for so long may have done work, although it was never ready. */
const unreadyMsMax = 3_600_000;
const deniedCode = 'ENGINE_PULL_DENIED';
/** As Docker reports for a container that failed to start. */
const failedStartCode = 128;
