import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Steps } from '../base/pacer.ts';
import type { ManagerEnd, ManagerMessage } from '../wire/session.ts';

type End = Pick<ManagerEnd, 'send' | 'unsentBytes'>;

const busyMsMax = 30;
/**
 * What may wait for the network; most of it is shared. A node that has not taken its part after `slowMs` holds up
 * nobody.
 */
const unsent = { bytesMax: 64 * 1024 * 1024, slowMs: 1_000, checkMs: 5 };

/**
 * Runs the sends of all sessions in order: at once, unless sending has taken long. Then the event loop gets a turn
 * first, and the network time to catch up, because one commit may send megabytes to each of a thousand nodes.
 */
export class Outbox {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'after'>;
  readonly #log: Pick<Log, 'error'>;
  readonly #waiting: Steps[] = [];
  /** When each was last sent something. */
  readonly #sentMs = new Map<End, number>();
  #busyMs = 0;
  /** It is sending, or has paused. */
  #isActive = false;

  constructor(options: {
    readonly clock: Pick<Clock, 'monotonicMs' | 'after'>;
    readonly log: Pick<Log, 'error'>;
  }) {
    this.#clock = options.clock;
    this.#log = options.log;
  }

  /** Runs it after all that was added before. */
  add(action: () => void): void {
    this.addSteps(oneStep(action));
  }

  addSteps(steps: Steps): void {
    this.#waiting.push(steps);
    if (!this.#isActive) this.#drain();
  }

  /** Only for what was added. */
  send(end: End, message: ManagerMessage): void {
    end.send(message);
    if (end.unsentBytes !== undefined) this.#sentMs.set(end, this.#clock.monotonicMs());
  }

  #drain(): void {
    this.#isActive = true;
    for (let [steps] = this.#waiting; steps !== undefined; [steps] = this.#waiting) {
      const startMs = this.#clock.monotonicMs();
      if (this.#isDoneAfterStep(steps)) this.#waiting.shift();
      this.#busyMs += this.#clock.monotonicMs() - startMs;
      if (this.#busyMs >= busyMsMax) return this.#pause(1);
    }
    this.#isActive = false;
  }

  #isDoneAfterStep(steps: Steps): boolean {
    try {
      return steps.next().done === true;
    } catch (error) {
      this.#log.error('manager.not-sent', {
        error: String(error),
        stack: error instanceof Error ? error.stack : undefined,
      });
      return true;
    }
  }

  #pause(ms: number): void {
    this.#busyMs = 0;
    this.#clock.after(ms, () =>
      this.#unsentBytes() > unsent.bytesMax ? this.#pause(unsent.checkMs) : this.#drain(),
    );
  }

  #unsentBytes(): number {
    const oldMs = this.#clock.monotonicMs() - unsent.slowMs;
    let sum = 0;
    for (const [end, sentMs] of this.#sentMs) {
      const bytes = sentMs < oldMs ? 0 : (end.unsentBytes?.() ?? 0);
      if (bytes === 0) this.#sentMs.delete(end);
      sum += bytes;
    }
    return sum;
  }
}

function* oneStep(action: () => void): Steps {
  yield action();
}
