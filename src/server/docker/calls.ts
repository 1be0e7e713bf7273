import type { Caller } from '../../actions/caller.ts';
import type { Dispatch } from '../../actions/dispatch.ts';
import type { Serve } from '../../actions/node.ts';
import type { Client } from '../../api/client.ts';
import type { Body, Bytes, Events, InputOf, Operation } from '../../api/operation.ts';
import type { Fields } from '../../base/shape.ts';

/** Calls operations through the dispatcher, as the client of a request. `signal` replaces that of the request. */
export type Calls = Pick<Client<Serve>, 'call' | 'connect'> & {
  /** Resolves when the dispatcher has accepted the call. The action may only start with the first read. */
  readonly events: <P extends Fields, B extends Body, T>(
    operation: Operation<P, B, Events<T>>,
    input: InputOf<P, B>,
    signal?: AbortSignal,
  ) => Promise<AsyncIterable<T>>;
  /** All events of a change, once it is done. */
  readonly finish: <P extends Fields, B extends Body, T>(
    operation: Operation<P, B, Events<T>>,
    input: InputOf<P, B>,
    signal?: AbortSignal,
  ) => Promise<readonly T[]>;
  readonly bytes: <P extends Fields, B extends Body>(
    operation: Operation<P, B, Bytes>,
    input: InputOf<P, B>,
    signal?: AbortSignal,
  ) => Promise<AsyncIterable<Uint8Array>>;
};

export function callsOf(dispatch: Dispatch, caller: Caller): Calls {
  const call = <R>(operation: Operation, input: object, signal = caller.signal): Promise<R> => {
    const { body, ...parameters }: { readonly body?: unknown } = input;
    // NOTE: the result has the kind that the operation declares.
    return dispatch(operation, async () => ({ parameters, body }), { ...caller, signal }) as Promise<R>;
  };
  const finish = async <T>(...given: Parameters<typeof call>): Promise<readonly T[]> => {
    const all: T[] = [];
    for await (const event of await call<AsyncIterable<T>>(...given)) all.push(event);
    return all;
  };
  return { call, events: call, bytes: call, connect: call, finish };
}
