import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Dispatch } from '../../actions/dispatch.ts';
import { apiPrefix, clientPath, passagePath, signIn } from '../../api/web.ts';
import { AppError } from '../../base/app-error.ts';
import { assert } from '../../base/assert.ts';
import { messageOf } from '../../docker/errors.ts';
import { failureOf, statusOf } from '../../wire/http-reply.ts';
import { authorizationOf, createApiServer } from '../../wire/http-server.ts';
import { acceptPassage } from '../../wire/proxy-passage.ts';
import { nativeRoutes, type VisitorOf } from '../native-routes.ts';
import { checkOrigin, securityHeaders } from './browser-rules.ts';
import { sendClientPackage, sendPageFile } from './page-files.ts';
import { addressOf, SignIn, type SignInOptions, type Visitor } from './sign-in.ts';
import { serveTerminal } from './terminal.ts';
import { webhookPath } from '../../api/git.ts';

export type SiteOptions = SignInOptions & {
  /** null on loopback. */
  readonly origin: string | null;
  readonly isOnAnyPort?: boolean;
  readonly dispatch: Dispatch;
  readonly nodeId: string;
  readonly isLimited: () => boolean;
  readonly serveWebhook?: (request: IncomingMessage, response: ServerResponse) => Promise<void>;
};

const statuses: Readonly<Record<string, number>> = {
  DAEMON_NOT_SIGNED_IN: 401,
  DAEMON_WRONG_ORIGIN: 403,
  DAEMON_TOO_MANY_ATTEMPTS: 429,
};

/** How long a stream or a terminal may outlive its session or its token. */
const recheckMs = 1_000;

/** Serves the page to everybody, and the API to those who have signed in. */
export function serveSite(server: Server, options: SiteOptions): void {
  const site = new Site(options);
  const refusalOf = (error: unknown, request: IncomingMessage): readonly [number, string] => {
    const failure = failureOf(error, options.log);
    const body = site.isDocker(request) ? { message: messageOf(failure) } : { error: failure };
    return [statuses[failure.code] ?? statusOf(failure), JSON.stringify(body)];
  };
  server.on('request', (request, response) => {
    response.setHeaders(new Map(securityHeaders));
    site.serve(request, response).catch((error: unknown) => {
      if (error === request.errored) return;
      const [status, body] = refusalOf(error, request);
      // The rest of a stranger's request is not read.
      response.writeHead(status, { 'content-type': 'application/json', connection: 'close' }).end(body);
    });
  });
  server.on('upgrade', (request, socket, head) => {
    socket.on('error', () => undefined);
    site.upgrade(request, socket, head).catch((error: unknown) => {
      const [status, body] = refusalOf(error, request);
      const headers = `content-type: application/json\r\ncontent-length: ${Buffer.byteLength(body)}`;
      socket.end(`HTTP/1.1 ${status} Error\r\n${headers}\r\nconnection: close\r\n\r\n${body}`, () =>
        socket.destroy(),
      );
    });
  });
}

class Site {
  readonly #options: SiteOptions;
  readonly #signIn: SignIn;
  readonly #visitors = new WeakMap<IncomingMessage, Visitor>();
  #native: Promise<Server> | null = null;
  #docker: Promise<Server> | null = null;

  constructor(options: SiteOptions) {
    this.#options = options;
    this.#signIn = new SignIn(options);
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    checkOrigin(request, this.#options.origin, this.#options.isOnAnyPort);
    const url = urlOf(request);
    if (url.pathname.startsWith(apiPrefix) || this.isDocker(request)) {
      this.#admit(request, request.headers[signIn.keyHeader], response);
      refuseLostUpgrade(request);
      (await this.#apiFor(request)).emit('request', request, response);
    } else if (url.pathname.startsWith(webhookPath) && this.#options.serveWebhook !== undefined)
      await this.#options.serveWebhook(request, response);
    else if (url.pathname === signIn.sessionPath) {
      const session = await this.#signIn.serveSession(request, response);
      response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(session));
    } else if (url.pathname === signIn.oidcPath || url.pathname === signIn.oidcCallbackPath)
      await this.#signIn.serveOidc(request, response, url);
    else if (url.pathname === clientPath) await sendClientPackage(response);
    else await sendPageFile(url.pathname, request, response);
  }

  async upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    checkOrigin(request, this.#options.origin, this.#options.isOnAnyPort);
    const key = request.headers['sec-websocket-protocol']?.split(/, */)[1];
    const visitor = this.#admit(request, key, socket);
    if (request.url === passagePath) {
      const api = await this.#apiFor(request);
      return acceptPassage(socket, api, (inner) => {
        // The request in a passage is from whoever has opened it.
        this.#visitors.set(inner, visitor);
        inner.headers.authorization = request.headers.authorization;
      });
    }
    if (request.headers.upgrade?.toLowerCase() !== 'websocket')
      return void (await this.#apiFor(request)).emit('upgrade', request, socket, head);
    serveTerminal({ request, socket, head }, urlOf(request), {
      ...this.#options,
      token: authorizationOf(request),
      dispatch: (operation, read, caller) =>
        this.#options.dispatch(operation, read, { ...caller, ...this.#visitorOf(request) }),
    });
  }

  #admit(request: IncomingMessage, key: unknown, connection: ServerResponse | Duplex): Visitor {
    const visitor = this.#signIn.require(request, key);
    this.#visitors.set(request, visitor);
    // The limit is for strangers: logs and terminals can be silent for hours.
    request.socket.setTimeout(0);
    const watch = (): (() => void) =>
      this.#options.clock.after(
        recheckMs,
        () => (this.#signIn.isValid(visitor) ? void (cancel = watch()) : void connection.destroy()),
        true,
      );
    let cancel = watch();
    connection.once('close', () => cancel());
    return visitor;
  }

  /** NOTE: only requests that were admitted reach the routes. */
  readonly #visitorOf: VisitorOf = (request) => {
    const visitor = this.#visitors.get(request);
    assert(visitor !== undefined, 'a request has reached the API without a visitor');
    return { user: visitor.user, address: addressOf(request) };
  };

  /** The routes of the sockets. These servers don't listen. */
  #apiFor(request: IncomingMessage): Promise<Server> {
    const { dispatch, nodeId, isLimited, log } = this.#options;
    const visitorOf = this.#visitorOf;
    if (this.isDocker(request))
      return (this.#docker ??= import('../docker/server.ts').then(({ createDockerHttp }) =>
        createDockerHttp({ dispatch, nodeId, log, permission: 'admin', visitorOf }),
      ));
    if (this.#native !== null) return this.#native;
    const server = createServer();
    createApiServer({
      server,
      routes: nativeRoutes(dispatch, { via: 'socket', nodeId, isLimited, visitorOf }),
      log,
    });
    return (this.#native = Promise.resolve(server));
  }

  /** Docker's paths overlap with those of the page, but no browser asks for a page with a token. */
  isDocker(request: IncomingMessage): boolean {
    const { pathname } = urlOf(request);
    if (this.#options.origin === null || /^\/(v1|auth|assets|hooks)\//.test(pathname)) return false;
    return request.headers.authorization !== undefined || /^\/(v\d+\.\d+\/|_ping$)/.test(pathname);
  }
}

/** Docker's client would report a failure, while its command runs anyway. */
function refuseLostUpgrade(request: IncomingMessage): void {
  const { connection = '', upgrade } = request.headers;
  const isExec = /\/exec\/\w+\/start$/.test(urlOf(request).pathname);
  if (!isExec || upgrade !== undefined || !/upgrade/i.test(connection)) return;
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: "Docker's client can't run a command through the proxy in front of the daemon",
    hint: 'use `flotilla exec`, or an address from the setting ui.url (docs/users.md)',
  });
}

function urlOf(request: IncomingMessage): URL {
  return URL.parse(request.url ?? '/', 'http://daemon') ?? new URL('http://daemon/');
}
