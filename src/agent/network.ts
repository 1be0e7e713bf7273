import { isAppError, type AppError } from '../base/app-error.ts';
import type { Pacer } from '../base/pacer.ts';
import type { NodeNetworkState } from '../model/node-network.ts';
import type { Net } from '../net/net.ts';

/** A task that needs the network. `isInUse`: its container is running, so its network must not be removed. */
export type NetworkMember = { readonly taskId: string; readonly isInUse: boolean };

type NetworkOptions = {
  readonly net: Net;
  readonly defer: (callback: () => void) => void;
  /** Hundreds of containers may each request a run within one turn of the event loop. */
  readonly pace: Pacer;
  /** The complete desired state, without the given tasks and the networks that only they use. */
  readonly desired: (without: ReadonlySet<string>) => NodeNetworkState;
  readonly members: () => readonly NetworkMember[];
};

/** After these errors, everything except some ports, links or encrypted routes is in effect. */
const partialErrors: ReadonlySet<string> = new Set([
  'NET_PORT_IN_USE',
  'NET_HOST_IP_MISSING',
  'NET_PORT_PRIVILEGED',
  'OS_ROOTLESSKIT',
  'NET_NO_DESCRIPTOR',
  'NET_CONTAINER_LINK',
  'NET_NO_ENCRYPTION',
  'NET_NODES_UNREACHABLE',
]);

export function isPartialError(error: unknown): error is AppError {
  return isAppError(error) && partialErrors.has(error.code);
}

/**
 * Keeps the node's network equal to its desired state. A caller that needs it applied waits for the next run
 * that begins after its request. Requests that arrive during a run share the following one, so ten containers
 * cost two runs. If nobody waits, all changes of a turn of the event loop are applied together at its end.
 *
 * The state of a node is applied as a whole, so one task that requests something impossible would block the
 * network for all others. If a run fails, that task is found and left out until it is tried again (`retry`);
 * tasks in use are never left out.
 */
export class NodeNetwork {
  readonly #options: NetworkOptions;
  /** Tasks that are left out, and why. */
  readonly #faults = new Map<string, AppError>();
  #running: Promise<void> | null = null;
  #queued: Promise<void> | null = null;
  #isDeferred = false;
  /** The desired state may differ from what was last applied, or applying it failed. */
  #isStale = true;
  #isClosed = false;

  constructor(options: NetworkOptions) {
    this.#options = options;
  }

  /** The desired state has changed, and nobody waits for it. */
  changed(onError: (error: unknown) => void): void {
    this.#isStale = true;
    if (this.#isDeferred) return;
    this.#isDeferred = true;
    this.#options.defer(() => {
      this.#isDeferred = false;
      // Another caller may have applied it in the meantime.
      if (this.#isStale) this.sync().catch(onError);
    });
  }

  /** Resolves when the current desired state is applied. Rejects with the error if that fails. */
  ready(): Promise<void> {
    return this.#isStale || this.#running === null ? this.sync() : (this.#queued ?? this.#running);
  }

  sync(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    if (this.#queued !== null) return this.#queued;
    const before = this.#running ?? Promise.resolve();
    const next = before
      .catch(() => undefined)
      .then(() => {
        this.#queued = null;
        this.#running = next;
        this.#isStale = false;
        return this.#apply().catch((error: unknown) => {
          this.#isStale = true;
          throw error;
        });
      });
    this.#queued = next;
    return next;
  }

  /** Why a task is left out of the network; null if it isn't. */
  faultOf(taskId: string): AppError | null {
    return this.#faults.get(taskId) ?? null;
  }

  /** Tries a task that was left out again in the next run; also called when the task is gone. */
  retry(taskId: string): void {
    if (this.#faults.delete(taskId)) this.#isStale = true;
  }

  async #apply(): Promise<void> {
    const { net, desired, members, pace } = this.#options;
    try {
      await pace(() => net.apply(desired(new Set(this.#faults.keys()))));
    } catch (error) {
      const others = members()
        .filter((one) => !one.isInUse && !this.#faults.has(one.taskId))
        .map((one) => one.taskId);
      if (!isAppError(error) || isPartialError(error) || others.length === 0) throw error;
      await this.#isolate(others);
    }
  }

  /**
   * Divides the tasks in halves, so that finding one among many takes few runs. Errors: if the tasks in
   * use can't be applied by themselves, the node has a problem.
   */
  async #isolate(others: readonly string[]): Promise<void> {
    const left = new Set([...this.#faults.keys(), ...others]);
    const apply = (): Promise<void> => this.#options.net.apply(this.#options.desired(left));
    await apply();
    const groups = [others];
    let trouble: unknown = null;
    for (let group = groups.pop(); group !== undefined; group = groups.pop()) {
      for (const taskId of group) left.delete(taskId);
      const error = await apply().then(
        () => null,
        (reason: unknown) => reason,
      );
      trouble = error;
      if (error === null || isPartialError(error)) continue;
      if (!isAppError(error)) throw error;
      for (const taskId of group) left.add(taskId);
      const middle = group.length >> 1;
      const [first] = group;
      if (middle > 0) groups.push(group.slice(middle), group.slice(0, middle));
      else if (first !== undefined) this.#faults.set(first, error);
    }
    if (isPartialError(trouble)) throw trouble;
    // The last attempt failed and may have left partial changes.
    if (trouble !== null) await apply();
  }

  /** Finishes what is under way. Later requests, as from timers, apply nothing: a new agent has the network. */
  async close(): Promise<void> {
    if (this.#isDeferred && this.#isStale) await this.sync().catch(() => undefined);
    while (this.#queued !== null || this.#running !== null) {
      const current = this.#queued ?? this.#running;
      await current?.catch(() => undefined);
      if (this.#queued === null) this.#running = null;
    }
    this.#isClosed = true;
  }
}
