import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Client } from './client.ts';
import { swarmStatus } from './swarm.ts';

const readyMsMax = 60_000;
/** A manager that can't use etcd knows why, so there is little to wait for. */
const storeMsMax = 10_000;
const readyPollMs = 25;

/** Waits until the daemon has restarted as a node of the cluster, and can be used. Errors: DAEMON_NOT_READY. */
export async function untilReady(
  client: Pick<Client<unknown>, 'call'>,
  clock: Clock,
  msMax: number = readyMsMax,
): Promise<void> {
  const startMs = clock.monotonicMs();
  for (;;) {
    // NOTE: an older daemon doesn't say.
    const {
      isReady = true,
      role,
      address,
      managers,
      storeProblem,
      noSession,
    } = await client.call(swarmStatus, {});
    if (isReady) return;
    const waitedMs = clock.monotonicMs() - startMs;
    if (storeProblem !== undefined && waitedMs > storeMsMax)
      throw new AppError({
        code: 'DAEMON_NOT_READY',
        message: `this node is part of the swarm, but ${storeProblem}; it keeps trying`,
        hint: 'flotilla store status shows what to do',
      });
    if (waitedMs > msMax)
      throw new AppError({
        code: 'DAEMON_NOT_READY',
        message:
          `this node is part of the swarm, but is not ready after ${msMax / 1000} s` +
          `${noSession ? ` (${noSession.why})` : ''}; it keeps trying`,
        hint:
          `check that it can reach the managers (${managers.join(', ')})` +
          (role === 'manager' ? `, and that they can reach it at ${address}` : '') +
          '; to give up: flotilla swarm leave --force',
      });
    await clock.sleep(readyPollMs);
  }
}
