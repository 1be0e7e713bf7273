import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Quorum } from './quorum.ts';

const checkMs = 250;
/** About as long as etcd needs to elect another leader. */
const graceMs = 1_500;

/**
 * With etcd, one manager is enough, and the majority that counts is etcd's own. A call waits a moment for it, and then
 * fails with `problem`.
 */
export function etcdQuorum(
  problem: () => AppError | null,
  clock: Pick<Clock, 'sleep'>,
): Pick<Quorum, 'during' | 'lost'> {
  /** null as soon as there is no problem. */
  const lasting = async (signal?: AbortSignal): Promise<AppError | null> => {
    for (let waitedMs = 0; problem() !== null && waitedMs < graceMs; waitedMs += checkMs)
      await clock.sleep(checkMs, signal);
    return problem();
  };
  const untilLost = async (signal: AbortSignal): Promise<never> => {
    for (;;) {
      await clock.sleep(checkMs, signal);
      const lost = await lasting(signal);
      if (lost === null) continue;
      const { code, message, hint } = lost;
      throw new AppError({ code, hint, message: `${message}. This change may still be made` });
    }
  };
  return {
    lost: problem,
    during: async (call) => {
      const lost = await lasting();
      if (lost !== null) throw lost;
      const ended = new AbortController();
      try {
        return await Promise.race([call(), untilLost(ended.signal)]);
      } finally {
        ended.abort();
      }
    },
  };
}
