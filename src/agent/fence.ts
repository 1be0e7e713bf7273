import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { soleWriterMs } from '../model/data-record.ts';

type FenceParts = {
  readonly clock: Clock;
  readonly log: Log;
  /** See `SessionEnd.silentMs`. */
  readonly silentMs: () => number | null;
  readonly isUp: (containerId: string) => boolean;
  /** The tasks have to be passed through `apply` again. */
  readonly onIsolated: () => void;
};

const checkMs = 500;

/**
 * Stops the sole writers of shared storage on a node that has lost contact with the leader, because that is going to
 * start them elsewhere. They stay stopped until the next assignment.
 */
export class Fence {
  readonly #parts: FenceParts;
  #heardMs: number;
  #isIsolated = false;
  #hasHeard = false;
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
    if (!tasks.some(({ task }) => task.isSoleWriter === true)) this.close();
    else if (this.#cancel === null) this.#checkLater();
  }

  /** The task as this node has to run it. */
  apply(assigned: AssignedTask): AssignedTask {
    const { task } = assigned;
    if (task.isSoleWriter !== true) return assigned;
    // The daemon may have stopped it before it was restarted.
    if (!this.#isIsolated && (this.#hasHeard || this.#parts.isUp(task.containerId))) return assigned;
    const desired = task.desired === 'running' ? 'prepared' : task.desired;
    return { ...assigned, task: { ...task, desired, stopGraceMs: soleWriterMs.grace } };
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
    if (this.#isIsolated || nowMs - this.#heardMs < soleWriterMs.silent) return;
    this.#isIsolated = true;
    log.warn('agent.isolated', {
      message: 'no contact with the leader: stopping the writers of shared storage',
    });
    onIsolated();
  }
}
