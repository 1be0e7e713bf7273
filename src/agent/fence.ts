import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { soleWriterMs } from '../model/data/data-record.ts';
import { leaderlessRuleOf, stopsWhenCutOff } from '../model/leaderless-rule.ts';
import { leaseMs } from '../model/standby/policy.ts';

type FenceParts = {
  readonly clock: Clock;
  readonly log: Log;
  /** See `SessionEnd.silentMs`. */
  readonly silentMs: () => number | null;
  readonly isUp: (containerId: string) => boolean;
  readonly renewLeases: (containerIds: readonly string[], ms: number) => void;
  /** The tasks have to be passed through `apply` again. */
  readonly onIsolated: () => void;
};

const checkMs = 500;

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
  #isIsolated = false;
  #hasHeard = false;
  /** The sole writers that a standby copy would replace. They also have to end if this daemon does. */
  #leased: readonly string[] = [];
  #cancel: (() => void) | null = null;

  constructor(parts: FenceParts) {
    this.#parts = parts;
    this.#heardMs = parts.clock.monotonicMs();
  }

  get isIsolated(): boolean {
    return this.#isIsolated;
  }

  /** An assignment has arrived. */
  heard(): void {
    this.#heardMs = this.#parts.clock.monotonicMs();
    this.#isIsolated = false;
    this.#hasHeard = true;
  }

  /** A node without such a task needs no timer. */
  watch(tasks: readonly AssignedTask[]): void {
    this.#leased = tasks.flatMap(({ task }) =>
      leaderlessRuleOf(task).whenCutOff === 'stops-by-lease' ? [task.containerId] : [],
    );
    this.#parts.renewLeases(this.#leased, leaseMs);
    if (tasks.every(({ task }) => leaderlessRuleOf(task).whenCutOff === 'continues')) this.close();
    else if (this.#cancel === null) this.#checkLater();
  }

  /** The task as this node has to run it. */
  apply(assigned: AssignedTask): AssignedTask {
    const { task } = assigned;
    const { whenCutOff, start } = leaderlessRuleOf(task);
    if (whenCutOff === 'continues' && start !== 'after-leader') return assigned;
    // The daemon may have stopped it before it was restarted.
    const awaitsLeader =
      start === 'after-leader' && !this.#hasHeard && !this.#parts.isUp(task.containerId);
    const held = { ...task, desired: task.desired === 'running' ? 'prepared' : task.desired } as const;
    if (stopsWhenCutOff(task) && (this.#isIsolated || awaitsLeader))
      return { ...assigned, task: { ...held, stopGraceMs: soleWriterMs.grace } };
    if (awaitsLeader && task.desired === 'running') return { ...assigned, task: held };
    if (this.#isIsolated && whenCutOff === 'resumes' && task.desired === 'prepared')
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
    this.#parts.renewLeases(this.#leased, leaseMs);
    const nowMs = clock.monotonicMs();
    this.#heardMs = Math.max(this.#heardMs, nowMs - (silentMs() ?? 0));
    if (this.#isIsolated || nowMs - this.#heardMs < soleWriterMs.silent) return;
    this.#isIsolated = true;
    log.warn('agent.isolated', {
      message:
        'no contact with the leader: stopping the writers of shared storage, and ending the pauses of backups',
    });
    onIsolated();
  }
}
