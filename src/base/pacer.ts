import type { Clock } from './clock.ts';

/** Runs one step of long work, and pauses afterwards if it is time for that. */
export type Pacer = <T>(step: () => T | Promise<T>) => Promise<T>;

/** Work that yields between its steps, and returns a result. It stays pure: its caller decides when to pause. */
export type Steps<T = void> = Generator<void, T, void>;

const busyMsMax = 30;

/**
 * Lets timers and input have a turn whenever the steps have taken long enough. A manager whose event loop is busy
 * sends no heartbeats, and loses its leadership. Short work is not delayed.
 */
export function createPacer(clock: Pick<Clock, 'monotonicMs' | 'sleep'>): Pacer {
  let busyMs = 0;
  return async (step) => {
    const startMs = clock.monotonicMs();
    const running = step();
    busyMs += clock.monotonicMs() - startMs;
    try {
      return await running;
    } finally {
      if (busyMs >= busyMsMax) {
        busyMs = 0;
        await clock.sleep(1);
      }
    }
  };
}

/** Errors: the reason of the signal. */
export async function runPaced<T>(steps: Steps<T>, pace: Pacer, signal?: AbortSignal): Promise<T> {
  for (;;) {
    signal?.throwIfAborted();
    const step = await pace(() => steps.next());
    if (step.done === true) return step.value;
  }
}

export function runAtOnce<T>(steps: Steps<T>): T {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

/** The parts of a long list, one for each step. */
export function* slicesOf<T>(
  list: readonly T[],
  length: number = 500,
): Generator<readonly T[], void, void> {
  for (let start = 0; start < list.length; start += length) yield list.slice(start, start + length);
}
