import type { Clock } from '../base/clock.ts';

/** HAProxy does not report the end of a request, so this polls, at increasing intervals. */
const pollMs = { first: 10, most: 250 };

type IdleParts = {
  readonly clock: Clock;
  /** The IDs of the tasks that this node's proxy sends requests to, or has some in flight on; null if unknown. */
  readonly busy: () => Promise<ReadonlySet<string> | null>;
};

type Wait = {
  readonly taskId: string;
  readonly endMs: number;
  readonly resolve: (isIdle: boolean) => void;
};

/** Waits until this node's proxy has finished with containers. It is asked once for all that stop together. */
export class IdleWatch {
  readonly #parts: IdleParts;
  readonly #waits = new Set<Wait>();
  #pollMs = pollMs.first;
  #isPolling = false;

  constructor(parts: IdleParts) {
    this.#parts = parts;
  }

  /** false: it is still busy after `msMax`. */
  whenIdle(taskId: string, msMax: number): Promise<boolean> {
    return new Promise((resolve) => {
      if (![...this.#waits].some((one) => one.taskId === taskId)) this.#pollMs = pollMs.first;
      this.#waits.add({ taskId, endMs: this.#parts.clock.monotonicMs() + msMax, resolve });
      if (!this.#isPolling) void this.#poll();
    });
  }

  async #poll(): Promise<void> {
    const { clock, busy } = this.#parts;
    this.#isPolling = true;
    // An answer says nothing to those who begin to wait after the question.
    const waits = [...this.#waits];
    const taskIds = await busy();
    for (const wait of waits) {
      const isIdle = taskIds?.has(wait.taskId) === false;
      if (!isIdle && clock.monotonicMs() < wait.endMs) continue;
      this.#waits.delete(wait);
      wait.resolve(isIdle);
    }
    this.#isPolling = this.#waits.size > 0;
    if (this.#isPolling) clock.after(this.#pollMs, () => void this.#poll(), true);
    this.#pollMs = Math.min(this.#pollMs * 1.5, pollMs.most);
  }
}
