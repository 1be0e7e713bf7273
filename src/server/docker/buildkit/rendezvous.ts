import type { Clock } from '../../../base/clock.ts';
import { rpcCodes, RpcError } from '../../../rpc/grpc.ts';

const waitMsMax = 30_000;

/** Values by their IDs. A client makes its calls concurrently, so one may ask before another has added the value. */
export class Rendezvous<T> {
  readonly #values = new Map<string, T>();
  readonly #waiting = new Set<() => void>();
  readonly #what: string;
  readonly #clock: Pick<Clock, 'after'>;

  constructor(what: string, clock: Pick<Clock, 'after'>) {
    this.#what = what;
    this.#clock = clock;
  }

  /** Returns how to remove it. */
  add(id: string, value: T): () => void {
    if (this.#values.has(id))
      throw new RpcError(rpcCodes.invalid, `the ${this.#what} ${id} already exists`);
    this.#values.set(id, value);
    for (const check of this.#waiting) check();
    return () => void this.#values.delete(id);
  }

  async get(id: string, signal: AbortSignal): Promise<T> {
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const check = (): void => {
      const value = this.#values.get(id);
      if (value !== undefined) resolve(value);
    };
    const fail = (): void => reject(new RpcError(rpcCodes.notFound, `no such ${this.#what}: ${id}`));
    const cancel = this.#clock.after(waitMsMax, fail, true);
    signal.addEventListener('abort', fail);
    this.#waiting.add(check);
    check();
    try {
      return await promise;
    } finally {
      cancel();
      signal.removeEventListener('abort', fail);
      this.#waiting.delete(check);
    }
  }
}
