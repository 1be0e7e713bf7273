import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { type Duplex, Readable } from 'node:stream';
import type { Dispatch } from '../../actions/dispatch.ts';
import { untilReady } from '../../api/swarm-ready.ts';
import { swarmStatus } from '../../api/swarm.ts';
import { limits } from '../../base/limits.ts';
import type { Log } from '../../base/log.ts';
import { notFound } from '../../docker/errors.ts';
import { Query } from '../../docker/query.ts';
import { Settings } from '../../docker/settings.ts';
import { splitVersion } from '../../docker/versions.ts';
import { type Permission, permissionOf, root } from '../../model/access/user.ts';
import { realClock } from '../../os/real-clock.ts';
import { authorizationOf } from '../../wire/http-server.ts';
import { bySpecificity, pathMatcher } from '../../wire/path-pattern.ts';
import { atMost, readBeforeSwitch, readJsonBody } from '../../wire/request-body.ts';
import type { VisitorOf } from '../native-routes.ts';
import { callsOf } from './calls.ts';
import { failureReply, sendOnSocket, sendReply } from './replies.ts';
import type { DockerReply, DockerRoute } from './route.ts';
import { dockerRoutes } from './routes.ts';

export type DockerServerOptions = {
  readonly dispatch: Dispatch;
  readonly nodeId: string;
  readonly log: Log;
  /** What the socket permits. */
  readonly permission: Permission;
  readonly visitorOf?: VisitorOf;
  /** Only for a listener that outlasts restarts of the daemon: gets the connections that a restart must end. */
  readonly busy?: Set<Duplex>;
};

/** Docker's Engine API. Out: serves one connection. */
export function createDockerServer(
  options: DockerServerOptions,
  routes: readonly DockerRoute[] = dockerRoutes,
): (socket: Duplex) => void {
  const server = createDockerHttp(options, routes);
  return (socket) => void server.emit('connection', socket);
}

/** The same as a server that doesn't listen, for the requests of another one. */
export function createDockerHttp(
  options: DockerServerOptions,
  routes: readonly DockerRoute[] = dockerRoutes,
): Server {
  const find = routeFinder(routes);
  const answer = async (request: IncomingMessage, exchange: Exchange): Promise<DockerReply> => {
    let found: Found | undefined;
    try {
      found = find(request);
      return await (found.route.restarts === undefined ? handle : handleRestart)(
        options,
        found,
        request,
        exchange,
      );
    } catch (error) {
      return failureReply(error, { ...options, ...exchange }, found?.route.statuses);
    }
  };
  const { busy } = options;
  const server = createServer({
    // Clients keep idle connections, and do not repeat a POST on one that was just closed.
    keepAliveTimeout: 0,
    requestTimeout: 0,
    requireHostHeader: false,
    maxHeaderSize: limits.dockerHeaderBytesMax,
    shouldUpgradeCallback: (request) => {
      try {
        return find(request).route.hijacks === true;
      } catch {
        return false;
      }
    },
  });
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    const { socket } = request;
    const signal = closeSignal(response);
    busy?.add(socket);
    response.once('close', () => busy?.delete(socket));
    const body = request.iterator({ destroyOnReturn: false });
    void answer(request, { signal, body }).then(async (reply) => {
      // NOTE: a client that is still sending only reads the response afterwards.
      await body.return?.();
      request.resume();
      await sendReply(response, reply, { log: options.log, signal });
    });
  });
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    const signal = closeSignal(socket);
    busy?.add(socket);
    const context = { log: options.log, signal };
    socket.on('error', () => socket.destroy());
    void readBeforeSwitch(request, socket, limits.dockerRequestBytesMax)
      .then((body) => {
        if (head.length > 0) socket.unshift(head);
        return answer(request, { signal, body: Readable.from([body]) });
      })
      .catch((error: unknown) => failureReply(error, context))
      .then((reply) => sendOnSocket(socket, reply, { ...context, upgrading: request }));
  });
  return server;
}

type Exchange = { readonly signal: AbortSignal; readonly body: AsyncIterable<Uint8Array> };

/** Clients continue at once after `swarm init`, `join` and `leave`, so the reply waits for the restart. */
async function handleRestart(
  options: DockerServerOptions,
  found: Found,
  request: IncomingMessage,
  { signal, body }: Exchange,
): Promise<DockerReply> {
  const { busy, dispatch, nodeId } = options;
  if (busy === undefined) {
    // This listener ends with the daemon, which restarts after the reply.
    const reply = await handle(options, found, request, { signal, body });
    return { ...reply, headers: { ...reply.headers, Connection: 'close' } };
  }
  busy.delete(request.socket);
  // NOTE: the daemon restarts when the call ends.
  const ended = new AbortController();
  const exchange = { signal: AbortSignal.any([signal, ended.signal]), body };
  const reply = await handle(options, found, request, exchange).finally(() => ended.abort());
  // NOTE: without the client's token, which another cluster doesn't know.
  const calls = callsOf(dispatch, { ...onSocket, nodeId, signal, token: null });
  await (found.route.restarts === 'ready' ? untilReady(calls, realClock) : calls.call(swarmStatus, {}));
  return reply;
}

const onSocket = { via: 'socket', peer: null, onNode: null, warn: () => undefined } as const;

function handle(
  { dispatch, nodeId, permission, visitorOf }: DockerServerOptions,
  { route, params, version, query }: Found,
  request: IncomingMessage,
  { signal, body }: Exchange,
): Promise<DockerReply> {
  const visitor = visitorOf?.(request) ?? { user: { ...root, role: permission } };
  const token = authorizationOf(request);
  const calls = callsOf(dispatch, { ...onSocket, ...visitor, nodeId, signal, token });
  return route.handle({
    ...calls,
    version,
    permission: permissionOf(visitor.user ?? root),
    query,
    body,
    signal,
    headers: request.headers,
    param: (name) => params[name] ?? '',
    settings: async () => new Settings(await readJsonBody(atMost(body, limits.dockerRequestBytesMax))),
  });
}

type Found = {
  readonly route: DockerRoute;
  readonly params: Readonly<Record<string, string>>;
  readonly version: number;
  readonly query: Query;
};

/** Errors of the function: DOCKER_NOT_FOUND, DOCKER_BAD_REQUEST. */
function routeFinder(routes: readonly DockerRoute[]): (request: IncomingMessage) => Found {
  const table = routes
    .toSorted((a, b) => bySpecificity(a.path, b.path))
    .map((route) => ({ route, match: pathMatcher(route.path) }));
  return ({ method, url: target = '/' }) => {
    const url = URL.parse(target.replace(/^\/+/, '/'), 'http://docker');
    const { version, path } = splitVersion(url?.pathname ?? '');
    for (const { route, match } of table) {
      const params = route.method === method ? match(path) : null;
      if (params !== null && url !== null)
        return { route, params, version, query: new Query(url.searchParams) };
    }
    // NOTE: without the query, which can contain secrets.
    throw notFound(`page not found: Flotilla does not serve ${method} ${path}`);
  };
}

function closeSignal(target: Duplex | ServerResponse): AbortSignal {
  const closed = new AbortController();
  target.once('close', () => closed.abort());
  return closed.signal;
}
