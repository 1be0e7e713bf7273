import type { Clock } from '../base/clock.ts';

/** The kernel may still be sending what the process wrote last. */
const lingerMs = 5_000;

/**
 * Says when a container of `run` or of a job has been down for long enough to lose its network. Hundreds of them may be
 * kept for their output, and each link makes every later change of the node's network slower.
 */
export class EndedRun {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #onDue: () => void;
  #finishedMs: number | null = null;
  #cancel: (() => void) | null = null;
  #isDue = false;

  constructor(clock: Pick<Clock, 'after'>, onDue: () => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  get isDue(): boolean {
    return this.#isDue;
  }

  /** In: when its process has ended; null if the container needs its network. */
  follow(finishedMs: number | null): void {
    if (finishedMs === this.#finishedMs) return;
    this.#finishedMs = finishedMs;
    this.drop();
    if (finishedMs !== null) this.#cancel = this.#clock.after(lingerMs, () => this.#becomeDue(), true);
  }

  /** It is not due again until the container has run once more. */
  drop(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#isDue = false;
  }

  #becomeDue(): void {
    this.#isDue = true;
    this.#onDue();
  }
}
