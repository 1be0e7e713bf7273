import { AppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import type { ContainerEvent, ContainerInfo } from '../../model/container.ts';
import type { StopOptions } from '../engine.ts';
import { isFrozen, setFrozen } from '../../os/cgroup.ts';
import { isAlive, signalProcess } from '../../os/process-handle.ts';
import { readTextSync, replaceFileSync } from '../../os/sync-files.ts';
import { signalNumber } from '../../os/spawn.ts';
import { watchDir } from '../../os/watch-dir.ts';
import { healthScheduler } from '../health/health-scheduler.ts';
import type { HealthScheduler } from '../health/health-scheduler.ts';
import { LogForwarders } from '../logs/log-forwarders.ts';
import { rotateLogs } from '../logs/log-rotation.ts';
import { LogSweeps, type WrittenLog } from '../logs/log-sweeps.ts';
import { lostExitCode } from './adopt.ts';
import { clearFinishedRun, destroyRun } from './clear-run.ts';
import type { EngineContext } from './engine-context.ts';
import { readExit, recordExit, recordStarted, recordWanted, saveExit, writeState } from './exits.ts';
import type { Freezes } from './freezes.ts';
import type { KeyedLock } from './keyed-lock.ts';
import { orderKills } from './kill-order.ts';
import { hasMonitor, launch } from './launch.ts';
import { knownSignal } from './known-signal.ts';
import { infoOf, isRunning, rootfsOf } from './managed-container.ts';
import type { ManagedContainer } from './managed-container.ts';
import { noteMemoryKills } from './memory-kills.ts';
import { checkPlaces, unpinMounts } from './placed-mounts.ts';
import { prepareLaunch } from './prepare.ts';

const sweepsPerLifeCheck = 10;
const sweepsPerKillCheck = 5;
const releaseMsMax = 10_000;
const killWaitMs = 10_000;
const pollMs = 100;
const launchesMax = 16;
const kill = 9;

type ContainerRunsOptions = {
  readonly context: EngineContext;
  readonly entries: ReadonlyMap<string, ManagedContainer>;
  readonly locked: KeyedLock;
  readonly freezes: Freezes;
  readonly emit: (event: ContainerEvent) => void;
};

/**
 * Starts and stops the processes of containers, notices when they exit, and runs their health checks. Except
 * for `kill` and the callbacks of the kernel, the caller holds the container's lock.
 */
export class ContainerRuns {
  readonly #context: EngineContext;
  readonly #entries: ReadonlyMap<string, ManagedContainer>;
  readonly #locked: KeyedLock;
  readonly #emit: (event: ContainerEvent) => void;
  /** Removals of finished runs that are still in progress. */
  readonly #cleaning = new Map<string, Promise<void>>();
  readonly #health: HealthScheduler;
  #launches = 0;
  readonly #launchQueue: (() => void)[] = [];
  #stopWatching: () => void = () => undefined;
  readonly #sweeps: LogSweeps;
  readonly #forwarders: LogForwarders;
  #lifeChecks = 0;
  #isClosed = false;

  constructor({ context, entries, locked, freezes, emit }: ContainerRunsOptions) {
    this.#context = context;
    this.#entries = entries;
    this.#locked = locked;
    this.#emit = emit;
    this.#forwarders = new LogForwarders(context);
    this.#sweeps = new LogSweeps({
      clock: context.clock,
      running: () => this.#running(),
      logOf: (id) => this.#logOf(id),
      onSweep: () => {
        this.#checkLife();
        this.#checkMemory();
      },
    });
    this.#health = healthScheduler({
      clock: context.clock,
      thawed: (container) => freezes.thawed(container),
      probe: async (container, argv, signal) =>
        await freezes.exec(container, {
          argv,
          environment: {},
          user: null,
          workingDir: null,
          tty: false,
          stdin: false,
          privileged: false,
          leavesBackground: true,
          signal,
        }),
      onChange: (container, health) => {
        replaceFileSync(`${context.layout.bundle(container.id)}/health`, health);
        emit({ kind: 'health', containerId: container.id, timeMs: context.clock.nowMs(), health });
      },
    });
  }

  /** Starts watching, beginning with the containers that exist. */
  open(): void {
    const { layout } = this.#context;
    this.#stopWatching = watchDir(
      layout.exits,
      (name) => this.#onExit(name),
      (error) => this.#context.log.error('engine.watch', { error: String(error) }),
    );
    for (const container of this.#entries.values()) {
      this.#forwarders.wake(container, { wasUnattended: true });
      this.#onExit(container.id);
      if (!isRunning(container)) continue;
      noteMemoryKills(this.#context, container, null);
      const known = readTextSync(`${layout.bundle(container.id)}/health`);
      container.health = known === 'healthy' || known === 'unhealthy' ? known : 'starting';
      container.isPaused = isFrozen(this.#context.cgroups, layout.cgroup(container.id));
      if (!container.isPaused) this.#health.watch(container);
    }
    this.#sweeps.open();
  }

  /** Stops watching; containers keep running. Resolves when finished runs have been cleared. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const id of this.#cleaning.keys()) {
      const container = this.#entries.get(id);
      if (container !== undefined) this.#saveExit(container);
    }
    this.#stopWatching();
    this.#sweeps.close();
    this.#health.close();
    await Promise.all([...this.#cleaning.values(), this.#forwarders.close()]);
  }

  #saveExit(container: ManagedContainer): void {
    if (container.state.phase !== 'removing') saveExit(this.#context, container);
  }

  /**
   * Calls `done` when the current run of the container has ended, or immediately if it is not running. The
   * returned function cancels that.
   */
  onEnd(id: string, done: () => void): () => void {
    const container = this.#entries.get(id);
    if (container === undefined || !isRunning(container)) {
      done();
      return () => undefined;
    }
    container.exitWaiters.push(done);
    return () => {
      container.exitWaiters = container.exitWaiters.filter((one) => one !== done);
    };
  }

  async start(container: ManagedContainer): Promise<ContainerInfo> {
    if (isRunning(container)) return infoOf(container);
    if (container.missingSecrets.length > 0) {
      throw new AppError({
        code: 'ENGINE_SECRET_GONE',
        message:
          `container ${container.spec.name}: the secrets ${container.missingSecrets.join(', ')} ` +
          'were only in memory and are lost',
        hint: 'recreate the container',
      });
    }
    // A process that has been waiting for its start may have died unnoticed; then a new one is created, once.
    for (let attempt = 0; ; attempt += 1) {
      await this.ensureLaunched(container);
      await this.#forwarders.prepare(container);
      const outcome = await this.#release(container);
      if (outcome) return infoOf(container);
      await destroyRun(this.#context, container.id);
      container.isLaunched = false;
      if (attempt === 1)
        throw new AppError({
          code: 'ENGINE_RUNTIME_FAILED',
          message: `container ${container.spec.name}: its init process exited before it could be started`,
        });
    }
  }

  async ensureLaunched(container: ManagedContainer): Promise<void> {
    if (!container.isLaunched)
      await this.launch(container, (state) => writeState(this.#context, container, state));
  }

  async #release(container: ManagedContainer): Promise<boolean> {
    const { layout, runtimes, clock, failpoint } = this.#context;
    const runtime = await runtimes.ofRun(layout.runtimeState(container.id));
    const run = container.state.run;
    if (run === null) return false;
    container.oomKills = undefined;
    container.oomScore = undefined;
    recordWanted(this.#context, container, run);
    failpoint('start:requested');
    this.#emit({ kind: 'starting', containerId: container.id, timeMs: clock.nowMs() });
    const outcome = await runtime.release(
      layout.runtimeState(container.id),
      timeout(clock, releaseMsMax),
    );
    failpoint('start:released');
    if (outcome !== 'released') {
      writeState(this.#context, container, { ...container.state, run: null });
      return false;
    }
    const startedMs = clock.nowMs();
    const now = container.state.run;
    // NOTE: a short-lived program may have exited by now, and its exit may have been recorded.
    if (now !== null && now.finishedMs === null) recordStarted(this.#context, container, now, startedMs);
    this.#context.disk.add([layout.state(container.id)], () => this.#saveRun(container));
    failpoint('start:recorded');
    this.#sweeps.started(container.id);
    this.#emit({ kind: 'started', containerId: container.id, timeMs: startedMs, pid: run.pid });
    container.health = 'none';
    container.healthLog = [];
    container.failingStreak = 0;
    if (isRunning(container)) this.#health.watch(container);
    this.#onExit(container.id);
    return true;
  }

  /**
   * Saves the notes about a run in the container's state, for after a reboot. An exit has already been saved.
   */
  #saveRun(container: ManagedContainer): void {
    if (
      !this.#isClosed &&
      this.#entries.get(container.id) === container &&
      container.state.phase === 'ready' &&
      isRunning(container)
    )
      writeState(this.#context, container, container.state);
  }

  /** In: a function that stores the state with the new run before anyone can see it. */
  async launch(
    container: ManagedContainer,
    record: (state: ManagedContainer['state']) => void,
  ): Promise<void> {
    const { rootfs, failpoint, bootId } = this.#context;
    await this.#cleaning.get(container.id);
    await this.#launchSlot();
    try {
      failpoint('launch:begin');
      const path = await rootfs.mount(container.id, rootfsOf(container));
      failpoint('launch:rootfs');
      const config = await prepareLaunch(this.#context, container, path, (other) =>
        this.#ifRunning(other),
      );
      failpoint('launch:mounts');
      const process = await launch(this.#context, container, config);
      checkPlaces(container, config, process.pid);
      rotateLogs({
        path: this.#context.layout.log(container.id),
        filesMax: container.spec.logging.maxFiles,
      });
      failpoint('launch:created');
      record({
        ...container.state,
        run: {
          bootId,
          wanted: false,
          startedMs: null,
          finishedMs: null,
          exitCode: null,
          oomKilled: false,
          ...process,
        },
      });
      container.isLaunched = true;
      failpoint('launch:recorded');
    } catch (error) {
      await destroyRun(this.#context, container.id);
      throw error;
    } finally {
      unpinMounts(this.#context, container);
      this.#launches -= 1;
      this.#launchQueue.shift()?.();
    }
  }

  /**
   * Limits concurrent launches: each mostly waits for the kernel, but a hundred would only delay each other.
   */
  async #launchSlot(): Promise<void> {
    if (this.#launches >= launchesMax)
      await new Promise<void>((resolve) => this.#launchQueue.push(resolve));
    this.#launches += 1;
  }

  #ifRunning(id: string): ManagedContainer | null {
    const container = this.#entries.get(id);
    return container !== undefined && isRunning(container) ? container : null;
  }

  kill(container: ManagedContainer, signal: string): void {
    const number = knownSignal(signal);
    const run = container.state.run;
    if (!isRunning(container) || run === null)
      throw new AppError({
        code: 'ENGINE_CONTAINER_NOT_RUNNING',
        message: `container ${container.spec.name} is not running`,
      });
    signalProcess(run, number);
  }

  /** Suspends or resumes its processes. Errors: ENGINE_CONTAINER_NOT_RUNNING, ENGINE_UNSUPPORTED. */
  setPaused(container: ManagedContainer, isPaused: boolean): ContainerInfo {
    const { cgroups, layout } = this.#context;
    const { name } = container.spec;
    if (!isRunning(container))
      throw new AppError({
        code: 'ENGINE_CONTAINER_NOT_RUNNING',
        message: `container ${name} is not running`,
      });
    if (container.isPaused === isPaused) return infoOf(container);
    if (!setFrozen(cgroups, layout.cgroup(container.id), isPaused))
      throw new AppError({
        code: 'ENGINE_UNSUPPORTED',
        message: `container ${name} can't be paused: the kernel has no freezer for control groups`,
      });
    container.isPaused = isPaused;
    // A health check would only time out.
    if (isPaused) this.#health.unwatch(container);
    else this.#health.watch(container);
    return infoOf(container);
  }

  async stop(container: ManagedContainer, options: StopOptions): Promise<ContainerInfo> {
    const run = container.state.run;
    if (!isRunning(container) || run === null || this.#isClosed) return infoOf(container);
    const wanted = options.signal ?? container.spec.stopSignal;
    const number = wanted === null ? imageSignal(container) : knownSignal(wanted);
    const graceMs = options.graceMs ?? container.spec.stopGraceMs;
    if (container.isPaused) this.setPaused(container, false);
    this.#health.unwatch(container);
    if (graceMs > 0) {
      if (options.isSignalled !== true) this.#signalToStop(container.id, run, number);
      await this.#waitForExit(container, graceMs);
    }
    if (isRunning(container) && !this.#isClosed) await this.#killNow(container);
    return infoOf(container);
  }

  #signalToStop(containerId: string, run: Parameters<typeof signalProcess>[0], signal: number): void {
    signalProcess(run, signal);
    this.#emit({ kind: 'stopping', containerId, timeMs: this.#context.clock.nowMs(), signal });
    this.#context.failpoint('stop:signalled');
  }

  async #killNow(container: ManagedContainer): Promise<void> {
    const run = container.state.run;
    if (run === null) return;
    if (container.isPaused) this.setPaused(container, false);
    this.#signalToStop(container.id, run, kill);
    if ((await this.#waitForExit(container, killWaitMs)) || this.#isClosed) return;
    // Its monitor is gone or stuck, too: kill what is left, and record the exit without a code.
    await destroyRun(this.#context, container.id);
    this.#ended(container, {
      exitCode: lostExitCode,
      finishedMs: this.#context.clock.nowMs(),
      oomKilled: false,
    });
  }

  /**
   * Returns true once the exit is recorded. Does not wait for a process that is gone without an exit code,
   * because its monitor was killed, too.
   */
  async #waitForExit(container: ManagedContainer, ms: number): Promise<boolean> {
    const { clock } = this.#context;
    const over = new AbortController();
    const takeBack = this.onEnd(container.id, () => over.abort());
    const deadlineMs = clock.monotonicMs() + ms;
    let goneAt: number | null = null;
    while (isRunning(container) && clock.monotonicMs() < deadlineMs) {
      await clock
        .sleep(Math.min(pollMs, Math.max(1, deadlineMs - clock.monotonicMs())), over.signal)
        .catch(() => undefined);
      // The next engine records the exit.
      if (this.#isClosed) break;
      this.#onExit(container.id);
      const run = container.state.run;
      if (!isRunning(container) || run === null) break;
      if (!isAlive(run)) goneAt ??= clock.monotonicMs();
      // On a busy machine, the monitor may be slow to write the exit code: wait while it is running.
      if (
        goneAt !== null &&
        clock.monotonicMs() - goneAt > 10 * pollMs &&
        !hasMonitor(this.#context.layout, container.id)
      )
        break;
    }
    takeBack();
    return !isRunning(container);
  }

  /** Kills a running container before its removal, and waits until its last run has been cleared. */
  async end(container: ManagedContainer): Promise<void> {
    if (isRunning(container)) await this.#killNow(container);
    await this.#cleaning.get(container.id);
    await this.#forwarders.finish(container.id);
  }

  /** Its health no longer matters. */
  unwatch(container: ManagedContainer): void {
    this.#health.unwatch(container);
  }

  /** The monitor wrote an exit code (or another file appeared in the directory). */
  #onExit(id: string): void {
    const container = this.#entries.get(id);
    if (container === undefined || container.state.run === null || !container.isLaunched) return;
    const exit = readExit(this.#context, id);
    if (exit === null) return;
    this.#context.failpoint('exit:seen');
    this.#ended(container, exit);
  }

  #ended(
    container: ManagedContainer,
    exit: { readonly exitCode: number; readonly finishedMs: number; readonly oomKilled: boolean },
  ): void {
    const wasRunning = isRunning(container);
    this.#health.unwatch(container);
    container.isLaunched = false;
    container.isPaused = false;
    if (container.state.phase !== 'removing') recordExit(container, exit);
    else if (container.state.run !== null)
      container.state = { ...container.state, run: { ...container.state.run, ...exit } };
    this.#context.failpoint('exit:recorded');
    this.#forwarders.wake(container);
    if (wasRunning)
      this.#emit({
        kind: 'exited',
        containerId: container.id,
        timeMs: exit.finishedMs,
        exitCode: exit.exitCode,
        oomKilled: exit.oomKilled,
      });
    const waiters = container.exitWaiters;
    container.exitWaiters = [];
    // A moment later: the exit code is reported first.
    const cleaning = this.#context.clock
      .sleep(1)
      .then(() => {
        if (!this.#isClosed) this.#saveExit(container);
        return clearFinishedRun(this.#context, container.id);
      })
      .then(() => this.#context.failpoint('exit:cleaned'))
      .catch((error: unknown) =>
        this.#context.log.error('engine.clear', { container: container.id, error: String(error) }),
      )
      .finally(() => {
        if (this.#cleaning.get(container.id) === cleaning) this.#cleaning.delete(container.id);
      });
    this.#cleaning.set(container.id, cleaning);
    for (const done of waiters) done();
  }

  *#running(): Generator<string, void, undefined> {
    for (const container of this.#entries.values())
      if (isRunning(container) && container.state.phase === 'ready') yield container.id;
  }

  #logOf(id: string): WrittenLog | null {
    const logging = this.#entries.get(id)?.spec.logging;
    if (logging === undefined || logging.driver === 'none') return null;
    const { maxFiles: filesMax, maxSizeBytes } = logging;
    return { path: this.#context.layout.log(id), filesMax, maxSizeBytes };
  }

  /** Detects containers whose monitor was killed. */
  #checkLife(): void {
    this.#lifeChecks += 1;
    if (this.#lifeChecks % sweepsPerLifeCheck !== 0) return;
    for (const id of this.#running()) {
      const container = this.#entries.get(id);
      const run = container?.state.run ?? null;
      if (container !== undefined && run !== null && !isAlive(run)) this.#lost(container);
    }
  }

  #checkMemory(): void {
    const running = [...this.#running()].flatMap((id) => this.#entries.get(id) ?? []);
    orderKills(this.#context, running);
    if (this.#lifeChecks % sweepsPerKillCheck !== 0) return;
    const timeMs = this.#context.clock.nowMs();
    // A container outlives the kill of any process but its first, so no exit tells of that.
    for (const container of running)
      if (noteMemoryKills(this.#context, container, timeMs))
        this.#emit({ kind: 'oom', containerId: container.id, timeMs });
  }

  #lost(container: ManagedContainer): void {
    this.#onExit(container.id);
    const run = container.state.run;
    if (!isRunning(container) || run === null) return;
    void this.#locked(container.id, async () => {
      // NOTE: the monitor may be about to write the exit code; wait as long as `stop` would.
      if (await this.#waitForExit(container, killWaitMs)) return;
      this.#context.log.warn('engine.monitor-lost', { container: container.id });
      await destroyRun(this.#context, container.id);
      this.#ended(container, {
        exitCode: lostExitCode,
        finishedMs: this.#context.clock.nowMs(),
        oomKilled: false,
      });
    }).catch((error: unknown) =>
      this.#context.log.error('engine.lost', { container: container.id, error: String(error) }),
    );
  }
}

/** As in Docker, a container whose image has an invalid stop signal is stopped with SIGTERM. */
function imageSignal(container: ManagedContainer): number {
  const number = signalNumber(container.state.image.config.stopSignal);
  return number < 1 ? signalNumber('SIGTERM') : number;
}
