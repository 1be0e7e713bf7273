import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Containers } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { isUp } from '../model/container.ts';
import { soleWriterMs } from '../model/data/data-record.ts';
import { leaderlessRuleOf, stopsWhenCutOff } from '../model/leaderless-rule.ts';
import { leaseMsMax, leaseOf, stopAfterMs } from '../model/standby/lease.ts';
import type { TaskObject } from '../model/task-object.ts';

/** The stop of a sole writer. The agent stops it without a leader, and its lease kills it without an agent. */
export type FenceStop = {
  readonly task: TaskObject;
  readonly timeMs: number;
  readonly by: 'agent' | 'lease';
};

type FenceParts = {
  readonly clock: Clock;
  readonly log: Log;
  /** See `SessionEnd.silentMs`. */
  readonly silentMs: () => number | null;
  readonly containers: Pick<Containers, 'get' | 'renewLeases'>;
  readonly onFenceStop?: (stop: FenceStop) => void;
  /** The tasks have to be passed through `apply` again. */
  readonly onIsolated: () => void;
};

const checkMs = 500;
const killedExitCode = 137;

/** Whether only a leader may start it after a boot. Its data may have been moved, promoted or restored meanwhile. */
export function needsLeader(task: AssignedTask['task']): boolean {
  return task.desired !== 'running' || leaderlessRuleOf(task).start !== 'alone';
}

/**
 * Stops the sole writers of shared storage on a node that has lost contact with the leader, because that is going to
 * start them elsewhere. It also starts the containers that were stopped for a backup or a restore, because that
 * command has ended with the contact. Both last until the next assignment.
 */
export class Fence {
  readonly #parts: FenceParts;
  #heardMs: number;
  /** The longest time without contact since the last assignment. */
  #longestSilenceMs = 0;
  #hasHeard = false;
  #writers: readonly TaskObject[] = [];
  /** The IDs of the tasks whose end was reported since the last assignment. */
  readonly #reported = new Set<string>();
  #cancel: (() => void) | null = null;

  constructor(parts: FenceParts) {
    this.#parts = parts;
    this.#heardMs = parts.clock.monotonicMs();
  }

  get isIsolated(): boolean {
    return this.#longestSilenceMs >= soleWriterMs.silent;
  }

  /** An assignment has arrived. */
  heard(): void {
    this.#heardMs = this.#parts.clock.monotonicMs();
    this.#longestSilenceMs = 0;
    this.#hasHeard = true;
    this.#reported.clear();
  }

  /** A node without such a task needs no timer. */
  watch(tasks: readonly AssignedTask[]): void {
    this.#writers = tasks.map((one) => one.task).filter(stopsWhenCutOff);
    this.renewLeases();
    if (!this.#hasHeard) this.#noteKilled();
    if (tasks.every(({ task }) => leaderlessRuleOf(task).whenCutOff === 'continues')) this.close();
    else if (this.#cancel === null) this.#checkLater();
  }

  /**
   * Renews the leases, counted from the last contact with the leader. A new daemon doesn't know when that was, so it
   * extends no lease until it hears the leader.
   */
  renewLeases(): void {
    const silentMs = this.#parts.clock.monotonicMs() - this.#heardMs;
    const leases = this.#leased().map((task) => {
      const ms = (leaseOf(task) ?? leaseMsMax) - silentMs;
      return [task.containerId, { ms, keepsEarlierEnd: !this.#hasHeard }] as const;
    });
    this.#parts.containers.renewLeases(new Map(leases));
  }

  /** The task as this node has to run it. */
  apply(assigned: AssignedTask): AssignedTask {
    const { task } = assigned;
    const { whenCutOff, start } = leaderlessRuleOf(task);
    if (whenCutOff === 'continues' && start !== 'after-leader') return assigned;
    // The daemon may have stopped it before it was restarted.
    const awaitsLeader = start === 'after-leader' && !this.#hasHeard && !this.#isUp(task);
    const held = { ...task, desired: task.desired === 'running' ? 'prepared' : task.desired } as const;
    if (stopsWhenCutOff(task) && (this.#longestSilenceMs >= stopAfterMs(task) || awaitsLeader))
      return { ...assigned, task: { ...held, stopGraceMs: soleWriterMs.grace } };
    if (awaitsLeader && task.desired === 'running') return { ...assigned, task: held };
    if (this.isIsolated && whenCutOff === 'resumes' && task.desired === 'prepared')
      return { ...assigned, isInRotation: true, task: { ...task, desired: 'running' } };
    return assigned;
  }

  close(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  #checkLater(): void {
    this.#cancel = this.#parts.clock.after(checkMs, () => this.#check(), true);
  }

  #check(): void {
    const { clock, log, silentMs, onIsolated } = this.#parts;
    this.#checkLater();
    const nowMs = clock.monotonicMs();
    this.#heardMs = Math.max(this.#heardMs, nowMs - (silentMs() ?? 0));
    this.renewLeases();
    if (!this.#hasHeard) this.#noteKilled();
    const beforeMs = this.#longestSilenceMs;
    this.#longestSilenceMs = Math.max(beforeMs, nowMs - this.#heardMs);
    const hasJustPassed = (ms: number): boolean => beforeMs < ms && ms <= this.#longestSilenceMs;
    const due = this.#writers.filter((task) => hasJustPassed(stopAfterMs(task)));
    if (due.length === 0 && !hasJustPassed(soleWriterMs.silent)) return;
    const stopped = due.filter((task) => this.#isUp(task));
    log.warn('agent.isolated', {
      message: 'no contact with the leader',
      stopping: stopped.map((task) => task.containerName).join(' '),
    });
    for (const task of stopped) this.#report({ task, timeMs: clock.nowMs(), by: 'agent' });
    onIsolated();
  }

  /** Reports the containers that the leases of a former daemon have killed. */
  #noteKilled(): void {
    for (const task of this.#leased()) {
      const { exitCode, oomKilled, finishedMs } = this.#parts.containers.get(task.containerId) ?? {};
      const isKilled = !this.#isUp(task) && exitCode === killedExitCode && oomKilled !== true;
      if (isKilled && task.desired === 'running' && finishedMs != null)
        this.#report({ task, timeMs: finishedMs, by: 'lease' });
    }
  }

  #report(stop: FenceStop): void {
    if (!this.#reported.has(stop.task.id)) this.#parts.onFenceStop?.(stop);
    this.#reported.add(stop.task.id);
  }

  /** The sole writers that a standby copy would replace. They also have to end if this daemon does. */
  #leased(): TaskObject[] {
    return this.#writers.filter((task) => leaderlessRuleOf(task).whenCutOff === 'stops-by-lease');
  }

  #isUp({ containerId }: TaskObject): boolean {
    return isUp(this.#parts.containers.get(containerId) ?? { state: 'exited' });
  }
}
