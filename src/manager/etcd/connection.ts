import { once, setMaxListeners } from 'node:events';
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import { leaveOnAbort } from '../../base/shared-work.ts';
import { trustSystemAuthorities } from '../../os/registry-certificates.ts';
import { connectGrpc, type GrpcClient, type Metadata, RpcError, single } from '../../rpc/grpc.ts';
import type { Method } from '../../rpc/method.ts';
import type { Given } from '../../rpc/protobuf.ts';
import { parseNodeAddress } from '../../wire/node-tls.ts';
import type { EtcdAccess } from './access.ts';
import { compacted, errorOfAll, errorOfCall, errorOfSocket, unreachable } from './errors.ts';
import { type KeyRange, Keys } from './keys.ts';
import { type KeyValue, methods, type Range, type Txn, type WatchEvent } from './messages.ts';

export type ConnectOptions = { readonly access: EtcdAccess; readonly clock: Clock };

/** `revision` is etcd's newest one. */
export type Ranged = {
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  readonly hasMore: boolean;
};

/** `found` has the first key of each get. */
export type TxnResult = {
  readonly revision: number;
  readonly isDone: boolean;
  readonly found: readonly (KeyValue | null)[];
};

const defaultPort = 2379;
/** A member that takes longer is replaced by another one. */
export const responseMsMax = 3_000;
/** The head start of each endpoint before the next one. */
const nextAfterMs = 250;

/** Errors that say nothing about the member. Every other one ends the connection. */
const harmless: readonly string[] = [
  'MANAGER_STORE_FULL',
  'MANAGER_OBJECT_TOO_LARGE',
  'MANAGER_REVISION_COMPACTED',
];
/** The token has expired, or users or roles have changed since it was issued. The request had no effect. */
const staleToken = /invalid auth token|revision of auth store is old|user name is empty/;

/** One connection to one member of etcd. After its first failure, all calls fail with that error. */
export class EtcdConnection {
  readonly endpoint: string;
  readonly keys: Keys;
  readonly #options: ConnectOptions;
  readonly #end: AbortController = new AbortController();
  #socket: Socket | null = null;
  #client: GrpcClient | null = null;
  #token: Promise<string> = Promise.resolve('');
  /** There is a user, but etcd lets everyone in. */
  isAuthOff = false;

  constructor(endpoint: string, options: ConnectOptions) {
    this.endpoint = endpoint;
    this.keys = new Keys(options.access.prefix);
    this.#options = options;
    // Each call in progress listens.
    setMaxListeners(0, this.#end.signal);
  }

  /** Why it has ended; null while it is open. */
  get failure(): AppError | null {
    const { reason }: { readonly reason: unknown } = this.#end.signal;
    return isAppError(reason) ? reason : null;
  }

  /** Connects, logs in, and checks that the member can serve a linearizable read. */
  async open(): Promise<void> {
    await this.#within(responseMsMax, async () => {
      await this.#dial();
      this.#token = this.#logIn();
      await this.get(this.keys.cluster);
    });
  }

  /** Returns the first reason. */
  close(
    reason: AppError = new AppError({ code: 'MANAGER_CLOSED', message: 'the store was closed' }),
  ): AppError {
    this.#end.abort(reason);
    this.#socket?.destroy();
    return this.failure ?? reason;
  }

  /** Ends the connection because the member does not do its job. */
  giveUp(why: string): AppError {
    return this.close(unreachable(`${this.endpoint}: ${why}`, this.#options.access));
  }

  /** NOTE: reads are never transactions, which etcd 3.4 refuses while its quota is used up. */
  async range(range: Range): Promise<Ranged> {
    const { header, kvs, more } = await this.#call(methods.range, range);
    return { revision: header?.revision ?? 0, kvs, hasMore: more };
  }

  /** Revision 0 is the newest one. */
  async get(key: string, revision: number = 0): Promise<KeyValue | null> {
    return (await this.range({ key, revision })).kvs[0] ?? null;
  }

  async txn(txn: Txn): Promise<TxnResult> {
    const { header, succeeded, responses } = await this.#call(methods.txn, txn);
    return {
      revision: header?.revision ?? 0,
      isDone: succeeded,
      found: responses.map((one) => one.got?.kvs[0] ?? null),
    };
  }

  async grant(id: number, seconds: number): Promise<void> {
    await this.#call(methods.grant, { id, ttl: seconds });
  }

  /** Whether the lease still exists. */
  async renew(id: number, msMax: number): Promise<boolean> {
    return (await this.#call(methods.renew, { id }, msMax)).ttl > 0;
  }

  async revoke(id: number, msMax: number): Promise<void> {
    await this.#call(methods.revoke, { id }, msMax);
  }

  /** Passes on all events from a revision on, in order. Ends with the connection, and ends the connection. */
  async watch(
    range: KeyRange,
    startRevision: number,
    take: (events: readonly WatchEvent[]) => void,
  ): Promise<never> {
    try {
      const call = this.#grpc().open(
        methods.watch,
        metadataOf(await this.#token),
        new AbortController().signal,
      );
      await call.send({ create: { ...range, startRevision } });
      for await (const { canceled, compactRevision, cancelReason, events } of call.responses) {
        if (compactRevision > 0) throw compacted();
        if (canceled) throw new RpcError(0, cancelReason);
        take(events);
      }
    } catch (error) {
      throw this.close(this.#explain(error));
    }
    throw this.giveUp('it has ended the watch');
  }

  async #dial(): Promise<void> {
    const { access } = this.#options;
    const { endpoint } = this;
    const address = parseNodeAddress(endpoint, defaultPort);
    if (address === null) throw this.giveUp('this is not HOST:PORT');
    const { tls } = access;
    let isHandshake = false;
    const fail = (error: unknown): AppError =>
      this.close(errorOfSocket(error, { endpoint, access, isHandshake }));
    if (tls?.ca === null) trustSystemAuthorities();
    try {
      const socket =
        tls === null
          ? connectTcp(address)
          : connectTls({
              ...address,
              ...(isIP(address.host) === 0 ? { servername: address.host } : {}),
              ca: tls.ca ?? undefined,
              cert: tls.cert ?? undefined,
              key: tls.key?.reveal(),
              ALPNProtocols: ['h2'],
            });
      this.#socket = socket;
      socket.setNoDelay(true);
      socket.once('connect', () => (isHandshake = tls !== null));
      socket.on('error', fail).once('close', () => this.giveUp('it closed the connection'));
      await once(socket, tls === null ? 'connect' : 'secureConnect', { signal: this.#end.signal });
      isHandshake = false;
      this.#client = connectGrpc(socket, `${tls === null ? 'http' : 'https'}://${endpoint}`);
    } catch (error) {
      throw fail(error);
    }
  }

  async #logIn(): Promise<string> {
    const { login } = this.#options.access;
    if (login === null) return '';
    try {
      const { token } = await this.#send(
        methods.authenticate,
        { name: login.user, password: login.password.reveal() },
        '',
      );
      this.isAuthOff = false;
      return token;
    } catch (error) {
      this.isAuthOff =
        error instanceof RpcError && error.message.includes('authentication is not enabled');
      if (!this.isAuthOff) throw error;
      return '';
    }
  }

  #call<In, Out>(
    method: Method<In, Out>,
    request: Given<In>,
    msMax: number = responseMsMax,
  ): Promise<Out> {
    return this.#within(msMax, async () => {
      const used = this.#token;
      try {
        return await this.#send(method, request, await used);
      } catch (error) {
        if (!(error instanceof RpcError) || !staleToken.test(error.message)) throw error;
        if (this.#token === used) this.#token = this.#logIn();
        return await this.#send(method, request, await this.#token);
      }
    });
  }

  async #send<In, Out>(method: Method<In, Out>, request: Given<In>, token: string): Promise<Out> {
    const call = this.#grpc().open(method, metadataOf(token), new AbortController().signal);
    await call.send(request);
    call.end();
    return await single(call.responses);
  }

  async #within<T>(msMax: number, run: () => Promise<T>): Promise<T> {
    if (this.failure !== null) throw this.failure;
    const cancel = this.#options.clock.after(msMax, () =>
      this.giveUp(`no response within ${msMax / 1000} s`),
    );
    try {
      return await leaveOnAbort(run(), this.#end.signal);
    } catch (error) {
      const explained = this.#explain(error);
      throw harmless.includes(explained.code) ? explained : this.close(explained);
    } finally {
      cancel();
    }
  }

  #grpc(): GrpcClient {
    if (this.#client === null || this.failure !== null) throw this.giveUp('it is not connected');
    return this.#client;
  }

  #explain(error: unknown): AppError {
    const { access } = this.#options;
    if (isAppError(error)) return error;
    if (!(error instanceof RpcError))
      return errorOfSocket(error, { endpoint: this.endpoint, access, isHandshake: false });
    if (error.message.includes('has disconnected'))
      return unreachable(`${this.endpoint}: it closed the connection`, access);
    return errorOfCall(error, this.endpoint, access);
  }
}

/** With `hasleader`, a member without a leader fails calls and ends watches, instead of falling silent. */
function metadataOf(token: string): Metadata {
  return [['hasleader', 'true'], ...(token === '' ? [] : [['token', token] as const])];
}

/**
 * Connects to the first endpoint that works. `last` is tried after all others.
 * Errors: MANAGER_ETCD_UNREACHABLE, MANAGER_ETCD_TLS, MANAGER_ETCD_LOGIN, MANAGER_ETCD_DENIED, MANAGER_ETCD_FAILED.
 */
export async function connectEtcd(
  options: ConnectOptions & { readonly last?: string; readonly signal?: AbortSignal },
): Promise<EtcdConnection> {
  const { access, clock } = options;
  const first = access.endpoints.indexOf(options.last ?? '') + 1;
  const all = [...access.endpoints.slice(first), ...access.endpoints.slice(0, first)].map(
    (endpoint) => new EtcdConnection(endpoint, options),
  );
  const decided = new AbortController();
  const attempts = all.map(async (one, at): Promise<EtcdConnection> => {
    if (at > 0) await clock.sleep(at * nextAfterMs, decided.signal);
    await one.open();
    return one;
  });
  let winner: EtcdConnection | null = null;
  try {
    winner = await leaveOnAbort(Promise.any(attempts), options.signal);
    return winner;
  } catch (error) {
    throw error instanceof AggregateError ? errorOfAll(error.errors, access) : error;
  } finally {
    decided.abort();
    for (const one of all) if (one !== winner) one.close();
  }
}

/** For work that is done once, without failover. Errors: as `connectEtcd`, and those of `run`. */
export async function withEtcd<T>(
  options: ConnectOptions,
  run: (etcd: EtcdConnection) => Promise<T>,
): Promise<T> {
  const etcd = await connectEtcd(options);
  try {
    return await run(etcd);
  } finally {
    etcd.close();
  }
}
