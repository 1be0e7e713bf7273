import { AppError } from '../../base/app-error.ts';
import type { Context } from '../context.ts';
import { cleanUpMsMax, isRemovalOver } from './late-removals.ts';

const pollMs = 10;

/** Resolves when this node has finished all removals, down to the rules of networks. Errors: DAEMON_TIMEOUT. */
export async function awaitCleanUp(context: Context, signal: AbortSignal): Promise<void> {
  const { queries, clock, nodeId } = context;
  const endMs = clock.monotonicMs() + cleanUpMsMax;
  await context.lateRemovals?.finishedOf(queries.tasks(null).map((one) => one.containerId));
  for (;;) {
    const { tasks, networks } = context.assigned();
    const isStoreDone = queries
      .tasks(null)
      .every(
        (one) => one.nodeId !== nodeId || one.desired !== 'removed' || isRemovalOver(queries, one.id),
      );
    const isAgentDone =
      tasks.every(({ task }) => queries.get('task', task.id) !== null) &&
      networks.every(({ id }) => queries.get('network', id) !== null);
    if (isStoreDone && isAgentDone) break;
    if (clock.monotonicMs() > endMs)
      throw new AppError({
        code: 'DAEMON_TIMEOUT',
        message: 'this node is still removing a container or a network',
        hint: 'flotilla ps -a',
      });
    await clock.sleep(pollMs, signal);
  }
  await context.networkApplied(0);
  await (await context.ingress()).whenApplied();
}
