import type { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';

type Steps = {
  /** Resolves with null when the new daemon is ready, or with the error if another process has its directories. */
  readonly start: () => Promise<AppError | null>;
  readonly isOtherStarting: () => boolean;
  readonly answers: () => Promise<boolean>;
};

/** A killed daemon holds its locks until it has exited. */
const lockedMsMax = 5_000;
/** A daemon with a long log and many containers starts slowly, above all while the machine boots. */
const startingMsMax = 600_000;
const pollMs = 100;

/**
 * Starts the daemon, or waits for the one that another command is starting. Meanwhile, it starts no further daemons,
 * because they would take the processor from that one. Errors: OS_DAEMON_START.
 */
export async function startOrJoin(
  { start, isOtherStarting, answers }: Steps,
  clock: Clock,
): Promise<void> {
  let locked = await start();
  const beganMs = clock.monotonicMs();
  let untilMs = beganMs + lockedMsMax;
  while (locked !== null) {
    await clock.sleep(pollMs);
    const nowMs = clock.monotonicMs();
    const isWaiting = isOtherStarting() && nowMs - beganMs < startingMsMax;
    if (await answers()) return;
    if (isWaiting) untilMs = nowMs + lockedMsMax;
    else if (nowMs > untilMs) throw locked;
    else locked = await start();
  }
}
