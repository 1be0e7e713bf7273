import { isCurrent } from '../../cluster/decide/facts.ts';
import { isAlive } from '../../cluster/state/node-use.ts';
import type { Hold } from '../../manager/holds.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { ManagerContext } from '../context.ts';

/**
 * Keeps containers stopped while a deployment copies their files into new volumes. It uses holds, so they start again
 * if the deployment fails, or if the leader is lost.
 */
export class StoppedWriters implements AsyncDisposable {
  readonly #context: ManagerContext;
  /** Each service has its own hold on each node, because its successors may have to start before those of others. */
  readonly #holds = new Map<Hold, readonly TaskObject[]>();
  #unsubscribe = (): void => undefined;

  constructor(context: ManagerContext) {
    this.#context = context;
  }

  async *stop(
    tasks: readonly TaskObject[],
    signal: AbortSignal,
  ): AsyncGenerator<ChangeEvent, void, undefined> {
    const all = [...new Set(tasks)];
    for (const own of Map.groupBy(all, (one) => `${one.serviceId} ${one.nodeId}`).values()) {
      const hold = await (
        await this.#context.holds()
      ).take({
        nodeId: own[0]?.nodeId ?? '',
        serviceIds: own.map((one) => one.serviceId),
        volumeIds: [],
        slots: [],
        purpose: 'copied into a new volume',
        // A deployment may be an urgent fix, so it waits for no update or job.
        isStopping: true,
        isInPlace: true,
        isOnlyRead: true,
      });
      this.#holds.set(hold, own);
    }
    const ids = all.filter(isAlive).map((one) => `Container ${one.containerName}`);
    for (const id of ids) yield { kind: 'progress', id, status: 'working', text: 'Stopping' };
    await Promise.all([...this.#holds.keys()].map((hold) => hold.stop(signal)));
    for (const id of ids) yield { kind: 'progress', id, status: 'done', text: 'Stopped' };
  }

  /**
   * Call this once the deployment is stored. A hold lasts while its containers wait to be replaced, for example during
   * a migration, because the new volume would lack what they wrote meanwhile.
   */
  releaseWhenReplaced(): void {
    const { queries, store } = this.#context;
    const isWaiting = ({ id, serviceId }: TaskObject): boolean => {
      const [task, service] = [queries.get('task', id), queries.get('service', serviceId)];
      return (
        task !== null && service !== null && task.desired !== 'removed' && !isCurrent(task, service)
      );
    };
    const look = (): void => {
      for (const [hold, own] of this.#holds) if (!own.some(isWaiting)) void this.#release(hold);
    };
    this.#unsubscribe = store.onCommit(look);
    look();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#unsubscribe();
    for (const hold of this.#holds.keys()) await this.#release(hold);
  }

  async #release(hold: Hold): Promise<void> {
    this.#holds.delete(hold);
    // If this fails, the leadership is lost, and the next leader ends the hold.
    await hold.release().catch(() => undefined);
  }
}
