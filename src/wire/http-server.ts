import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import { limits } from '../base/limits.ts';
import type { Log } from '../base/log.ts';
import { Secret } from '../base/secret.ts';
import { realClock } from '../os/real-clock.ts';
import { httpBeats, sendBeats, wantsBeats } from './call-beats.ts';
import { encodeFrame, frameTypes } from './frames.ts';
import { type ApiReply, failureOf, reply, sendFailure, statusOf } from './http-reply.ts';
import { beatsHeader } from './http-extensions.ts';
import { bySpecificity, type PathMatcher, pathMatcher } from './path-pattern.ts';
import { atMost, readBeforeSwitch } from './request-body.ts';
import { acceptWebSocket } from './web-socket.ts';

/**
 * `{name}` in a path matches one segment, `{name...}` also slashes; if several routes match, the longer
 * pattern wins.
 */
export type Route = {
  readonly method: 'GET' | 'POST' | 'DELETE' | 'PUT';
  readonly path: string;
  /** The connection is upgraded to this protocol; the handler's reply is `connection`. */
  readonly protocol?: string;
  readonly handle: (request: ApiRequest) => Promise<ApiReply>;
};

export type ApiRequest = {
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** What the handler has not read when it replies is discarded. A slow reader slows the sender down. */
  readonly body: AsyncIterable<Uint8Array>;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
  /** The client, if the connection uses TLS; null for the local socket. */
  readonly remote: RemoteEnd | null;
  /** The user's access token. */
  readonly authorization?: Secret | null;
  readonly message?: IncomingMessage;
};

export type RemoteEnd = {
  readonly address: string;
  /**
   * The client's certificate; null if it has none. `problem`: why it is not trusted, for example
   * `CERT_HAS_EXPIRED`.
   */
  readonly certificate: {
    readonly subject: {
      readonly O?: unknown;
      readonly OU?: unknown;
      readonly CN?: unknown;
      readonly UID?: unknown;
    };
    readonly problem: string | null;
    /** When it expires, or has expired. */
    readonly untilMs?: number;
  } | null;
};

export type ApiServer = {
  readonly listen: (target: ListenTarget) => Promise<void>;
  /** Replaces the routes. null cancels all calls in progress; new ones wait until there are routes again. */
  readonly replaceRoutes: (routes: readonly Route[] | null) => void;
  /** Serves a connection that was not accepted by `listen`. */
  readonly accept: (socket: Duplex) => void;
  readonly close: () => Promise<void>;
};

export type ListenTarget =
  | { readonly fd: number }
  | { readonly path: string }
  | { readonly host: string; readonly port: number };

type Matched = { readonly route: Route; readonly match: PathMatcher };

type ApiServerOptions = {
  readonly routes: readonly Route[] | null;
  readonly log: Log;
  /** For heartbeats. */
  readonly clock?: Pick<Clock, 'after'>;
  readonly server?: Server;
  readonly remoteOf?: (request: IncomingMessage) => RemoteEnd;
  /** After this time without data, clients without a valid certificate are disconnected. */
  readonly untrustedIdleMs?: number;
  /** Handles upgrade requests that don't belong to an API operation. Returns false for all others. */
  readonly takeUpgrade?: (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean;
};

/**
 * `server`: a TLS server, which also needs `remoteOf`; the default is plain HTTP. `routes`: as in
 * `replaceRoutes`.
 */
export function createApiServer(options: ApiServerOptions): ApiServer {
  const { log, takeUpgrade, clock = realClock, untrustedIdleMs = 60_000 } = options;
  const remoteOf = (request: IncomingMessage): RemoteEnd | null => {
    const remote = options.remoteOf?.(request) ?? null;
    // NOTE: they could otherwise keep any number of unfinished requests open.
    if (isUntrusted(remote)) endWhenIdle(request.socket, untrustedIdleMs);
    return remote;
  };
  const server = options.server ?? createServer({ keepAliveTimeout: 30_000, requestTimeout: 0 });
  const table = new RouteTable(options.routes);
  const switched = new Set<Duplex>();
  const connected = new Set<Duplex>();
  server.on('connection', (socket) => {
    connected.add(socket);
    socket.on('close', () => connected.delete(socket));
  });
  const cutOff = (): void => {
    server.closeAllConnections();
    for (const socket of switched) socket.destroy();
  };
  server.on('request', (request, response) => {
    const remote = remoteOf(request);
    // NOTE: a heartbeat counts as data, so the connection would never be idle.
    if (wantsBeats(request) && !isUntrusted(remote)) {
      response.setHeader(beatsHeader, '1');
      sendBeats(request.socket, clock, () => {
        if (response.writableEnded) return null;
        return response.headersSent ? httpBeats.betweenChunks : httpBeats.beforeHead;
      });
    }
    void handleRequest({ request, response, table, log, remote });
  });
  server.on('upgrade', (request, socket, head) => {
    if (takeUpgrade?.(request, socket, head) === true) return;
    switched.add(socket);
    socket.on('close', () => switched.delete(socket));
    void switchConnection({ request, socket, head, table, log, clock, remote: remoteOf(request) });
  });
  return {
    listen: (target) => listen(server, target),
    accept: (socket) => void server.emit('connection', socket),
    replaceRoutes: (routes) => {
      table.replace(routes);
      if (routes === null) cutOff();
    },
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        for (const socket of connected) socket.destroy();
      }),
  };
}

/** The current routes. While there are none, requests wait. */
class RouteTable {
  #routes: readonly Matched[] | null = null;
  #waiting = Promise.withResolvers<void>();

  constructor(routes: readonly Route[] | null) {
    this.replace(routes);
  }

  replace(routes: readonly Route[] | null): void {
    if (routes === null) {
      this.#routes = null;
      return;
    }
    const sorted = routes.toSorted((a, b) => bySpecificity(a.path, b.path));
    this.#routes = sorted.map((route) => ({ route, match: pathMatcher(route.path) }));
    this.#waiting.resolve();
    this.#waiting = Promise.withResolvers();
  }

  async get(): Promise<readonly Matched[]> {
    while (this.#routes === null) await this.#waiting.promise;
    return this.#routes;
  }
}

type PendingRequest = {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly table: RouteTable;
  readonly log: Log;
  readonly remote: RemoteEnd | null;
};

async function handleRequest({ request, response, table, log, remote }: PendingRequest): Promise<void> {
  const disconnected = new AbortController();
  response.on('close', () => disconnected.abort());
  try {
    const { route, params, query } = find(await table.get(), request);
    if (route.protocol !== undefined) {
      throw new AppError({
        code: 'WIRE_NO_ROUTE',
        message:
          `${route.method} ${route.path} upgrades the connection: it needs \`Connection: ` +
          `Upgrade\` and \`Upgrade: ${route.protocol}\``,
      });
    }
    const body = isUntrusted(remote) ? atMost(request, limits.untrustedRequestBytesMax) : request;
    await reply(
      response,
      await route.handle({
        ...{ params, query, body, signal: disconnected.signal, remote, message: request },
        authorization: authorizationOf(request),
      }),
      log,
    );
  } catch (error) {
    // The client disconnected before its request was complete.
    if (error === request.errored) return;
    sendFailure(response, error, log);
  }
}

export function authorizationOf({ headers }: IncomingMessage): Secret | null {
  // NOTE: a header in another form is an invalid token. Without one, the socket would permit everything.
  const token = headers.authorization?.replace(/^Bearer /i, '');
  return token === undefined ? null : new Secret(token.slice(0, 200));
}

/** NOTE: requests are read before the route decides who may call it. */
function isUntrusted(remote: RemoteEnd | null): boolean {
  return remote !== null && remote.certificate?.problem !== null;
}

function endWhenIdle(socket: Socket, idleMs: number): void {
  socket.setTimeout(idleMs);
  if (socket.listeners('timeout').includes(endNow)) return;
  socket.on('timeout', endNow);
}

function endNow(this: Socket): void {
  this.destroy();
}

type Switch = {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Uint8Array;
  readonly clock: Pick<Clock, 'after'>;
  readonly table: RouteTable;
  readonly log: Log;
  readonly remote: RemoteEnd | null;
};

const beatFrame = encodeFrame(frameTypes.beat, new Uint8Array(0));

async function switchConnection(options: Switch): Promise<void> {
  const { request, socket, head, table, log, remote } = options;
  const disconnected = new AbortController();
  socket.on('close', () => disconnected.abort());
  socket.on('error', () => disconnected.abort());
  let isSwitched = false;
  const hasBeats = wantsBeats(request) && !isUntrusted(remote);
  if (hasBeats) sendBeats(socket, options.clock, () => (isSwitched ? beatFrame : httpBeats.beforeHead));
  try {
    const { route, params, query } = find(await table.get(), request);
    if (route.protocol === undefined) {
      throw new AppError({
        code: 'WIRE_NO_ROUTE',
        message: `${route.method} ${route.path} does not upgrade the connection`,
      });
    }
    const bytesMax = isUntrusted(remote) ? limits.untrustedRequestBytesMax : limits.requestBytesMax;
    const body = await readBeforeSwitch(request, socket, bytesMax);
    const given = await route.handle({
      params,
      query,
      body: once(body),
      signal: disconnected.signal,
      remote,
      message: request,
      authorization: authorizationOf(request),
    });
    if (given.kind !== 'connection')
      throw new Error(`${route.path} has a protocol, but its reply is ${given.kind}`);
    const framing =
      route.protocol === 'websocket' ? await acceptWebSocket(request, socket, head) : undefined;
    if (framing === undefined)
      socket.write(
        `HTTP/1.1 101 Switching Protocols\r\nconnection: Upgrade\r\nupgrade: ${route.protocol}\r\n` +
          (hasBeats ? `${beatsHeader}: 1\r\n\r\n` : '\r\n'),
      );
    isSwitched = true;
    await given.serve(socket, head, framing);
  } catch (error) {
    const failure = JSON.stringify({ error: failureOf(error, log) });
    // NOTE: an upgraded connection no longer carries HTTP.
    if (isSwitched) return void socket.destroy();
    socket.end(`${refusalHead(error, failure)}${failure}`);
    // The client may still be sending.
    socket.resume();
  }
}

function refusalHead(error: unknown, body: string): string {
  const lines = [
    `HTTP/1.1 ${statusOf(error)} Error`,
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
    'connection: close',
  ];
  return `${lines.join('\r\n')}\r\n\r\n`;
}

async function* once(chunk: Uint8Array): AsyncGenerator<Uint8Array, void, undefined> {
  if (chunk.length > 0) yield chunk;
}

type Found = {
  readonly route: Route;
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
};

/** Errors: WIRE_NO_ROUTE, also if the target is not a path (`//`). */
function find(routes: readonly Matched[], request: IncomingMessage): Found {
  const method = request.method ?? '';
  const url = URL.parse(request.url ?? '/', 'http://daemon');
  if (url === null)
    throw new AppError({
      code: 'WIRE_NO_ROUTE',
      message: `the daemon has no operation at ${JSON.stringify(request.url)}`,
    });
  for (const { route, match } of routes) {
    const params = route.method === method ? match(url.pathname) : null;
    if (params !== null) return { route, params, query: url.searchParams };
  }
  throw new AppError({
    code: 'WIRE_NO_ROUTE',
    message: `the daemon has no operation ${method} ${url.pathname}`,
    hint: 'the command and the daemon may have different versions: `flotilla version` shows both',
  });
}

function listen(server: Server, target: ListenTarget): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(target, () => {
      server.off('error', reject);
      resolve();
    });
  });
}
