import { AppError } from '../../base/app-error.ts';
import { removalErrorOf } from '../../cluster/decide/waits.ts';
import type { Engine } from '../../engine/engine.ts';
import type { Queries } from '../../manager/queries.ts';
import type { ContainerEvent } from '../../model/container.ts';
import type { ObjectError } from '../../model/task-object.ts';
import { isNodeDown } from './summaries.ts';
import { reportedError } from '../../base/reported-error.ts';

type PendingRemoval = {
  readonly engine: Engine;
  readonly queries: Queries;
  readonly containerId: string;
  readonly taskId: string;
  readonly signal: AbortSignal;
  readonly isElsewhere?: boolean;
};

/**
 * Resolves when nothing is left of it, its node is down, or the client has disconnected. Errors: why it can't be
 * removed; the removal is retried anyway.
 */
export async function waitForRemoval({
  engine,
  queries,
  containerId,
  taskId,
  signal,
  isElsewhere = false,
}: PendingRemoval): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const check = (): void => {
    const task = queries.get('task', taskId);
    // NOTE: the engine doesn't list a container that is being removed; only its spec remains until the end.
    if (
      signal.aborted ||
      task === null ||
      task.status.state === 'removed' ||
      (engine.containers.spec(containerId) === null &&
        // If its node is down, it is removed when that is back, if ever.
        (!isElsewhere || (task.desired === 'removed' && isNodeDown(queries, task))))
    )
      resolve();
    else {
      const error = removalErrorOf(task);
      if (error !== null) reject(notRemoved(error));
    }
  };
  const onEvent = (event: ContainerEvent): void => {
    if (event.kind === 'removed' && event.containerId === containerId) resolve();
  };
  const unsubscribe = [engine.containers.onEvent(onEvent), queries.onCommit(check)];
  signal.addEventListener('abort', check, { once: true });
  try {
    check();
    await promise;
  } finally {
    for (const one of unsubscribe) one();
    signal.removeEventListener('abort', check);
  }
}

function notRemoved(error: ObjectError): AppError {
  const hint = error.hint ?? 'the removal is retried until it succeeds';
  return reportedError({ ...error, hint }, 'AGENT_STEP_FAILED');
}
