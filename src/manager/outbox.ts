import type { Clock } from '../base/clock.ts';

const busyMsMax = 30;

/**
 * Returns a function that runs the sends of all sessions in order: at once, unless sending has taken long. Then the
 * event loop gets a turn first, because one commit may send megabytes to each of thirty nodes.
 */
export function createOutbox(clock: Pick<Clock, 'monotonicMs' | 'after'>): (send: () => void) => void {
  const waiting: (() => void)[] = [];
  let busyMs = 0;
  let isPaused = false;
  const drain = (): void => {
    while (!isPaused && waiting.length > 0) {
      const startMs = clock.monotonicMs();
      waiting.shift()?.();
      busyMs += clock.monotonicMs() - startMs;
      if (busyMs >= busyMsMax && !isPaused) pause();
    }
  };
  const pause = (): void => {
    isPaused = true;
    clock.after(1, () => {
      [isPaused, busyMs] = [false, 0];
      drain();
    });
  };
  return (send) => {
    waiting.push(send);
    drain();
  };
}
