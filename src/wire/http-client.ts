import { type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { AppError } from '../base/app-error.ts';
import { assert } from '../base/assert.ts';
import type { Secret } from '../base/secret.ts';
import { writeChunk } from '../os/backpressure.ts';
import { beatsHeader, followCutReason, warningHeader } from './http-extensions.ts';
import type { Framing } from './session.ts';

export type HttpRequest = {
  readonly method: string;
  /** Path and query. */
  readonly target: string;
  readonly body: {
    readonly mediaType: string;
    readonly content: Uint8Array | AsyncIterable<Uint8Array>;
  } | null;
  /** The protocol to upgrade the connection to. */
  readonly protocol: string | null;
  /** The response is a stream of bytes. */
  readonly isDownload?: boolean;
  readonly signal: AbortSignal | undefined;
  /** The user's access token. */
  readonly authorization?: Secret | null;
  /** Makes the request on the open connection, instead of this client: see web-socket.ts. */
  readonly create?: (socket: Duplex) => ClientRequest;
  /** See call-watch.ts. `hasBeats`: asks the server for heartbeats. */
  readonly watch?: {
    readonly onDial: (socket: Duplex) => void;
    readonly onOpen: (socket: Duplex) => void;
    readonly hasBeats: boolean;
  };
};

export type HttpResponse<Socket extends Duplex = Duplex> = {
  readonly status: number;
  /** For the user, although the call succeeded. */
  readonly warning: string | null;
  readonly body: AsyncGenerator<Uint8Array, void, undefined>;
  /**
   * The connection, if the status is 101. It is paused: call `resume` when there is a listener. `head`: what
   * has already arrived.
   */
  readonly switched: () => SwitchedConnection<Socket>;
};

export type SwitchedConnection<Socket extends Duplex = Duplex> = {
  readonly socket: Socket;
  readonly head: Uint8Array;
  /** Only for a WebSocket, which also reads `head`. */
  readonly framing?: Framing | undefined;
};

export type HttpTransport<Socket extends Duplex = Duplex> = (
  request: HttpRequest,
) => Promise<HttpResponse<Socket>>;

/** How to reach a server. `unreachable` creates the caller's error for a failed connection. */
export type Dialling<Socket extends Duplex> = {
  readonly dial: () => Socket;
  /** The socket's event for an established connection. */
  readonly openEvent: 'connect' | 'secureConnect' | null;
  readonly unreachable: (cause: unknown) => unknown;
  /** The error for a connection that ends too early, if the server is not this machine's daemon. */
  readonly lost?: () => AppError;
  /** For a server that checks the header. */
  readonly host?: string;
};

/**
 * Sends requests to a daemon over its UNIX socket, each with its own connection, so that the daemon notices
 * when the client disconnects.
 */
export function httpTransport({ socketPath }: { readonly socketPath: string }): HttpTransport {
  return transportOver({
    dial: () => connect(socketPath),
    openEvent: 'connect',
    unreachable: (cause) => unreachableDaemon(socketPath, cause),
  });
}

export function transportOver<Socket extends Duplex>(dialling: Dialling<Socket>): HttpTransport<Socket> {
  return (request) => exchange(dialling, request);
}

const headBytesMax = 64 * 1024;

async function exchange<Socket extends Duplex>(
  dialling: Dialling<Socket>,
  request: HttpRequest,
): Promise<HttpResponse<Socket>> {
  const { signal } = request;
  const { lost = lostDaemon } = dialling;
  signal?.throwIfAborted();
  const socket = dialling.dial();
  request.watch?.onDial(socket);
  const abort = (): void => void socket.destroy();
  signal?.addEventListener('abort', abort);
  socket.on('close', () => signal?.removeEventListener('abort', abort));
  // Node reports every truncated response as a reset; this is the actual cause.
  let failure: { readonly error: unknown } | null = null;
  const fail = (error: unknown): void => {
    failure ??= { error };
    socket.destroy();
  };
  socket.on('error', (error) => error instanceof AppError && fail(error));
  const reasonOr = (other: unknown): unknown =>
    signal?.aborted === true ? signal.reason : failure === null ? other : failure.error;
  try {
    if (dialling.openEvent !== null) await opened(socket, dialling.openEvent, lost);
    if (socket.destroyed) throw lost();
    request.watch?.onOpen(socket);
    const cutReason = followCutReason(socket);
    const outgoing =
      request.create?.(socket) ??
      httpRequest({
        method: request.method,
        path: request.target,
        headers: { host: dialling.host ?? 'daemon', ...headersOf(request) },
        maxHeaderSize: headBytesMax,
        createConnection: () => socket,
      });
    outgoing.on('error', (error) => isMalformed(error) && fail(malformed(error)));
    send(outgoing, request.body).catch(fail);
    const { response, head } = await responseTo(outgoing);
    const warning = response.headers[warningHeader];
    return {
      status: response.statusCode ?? 0,
      warning: typeof warning === 'string' ? decodeURIComponent(warning) : null,
      body: bodyOf(response, socket, () => reasonOr(cutReason() ?? lost())),
      switched: () => {
        assert(head !== null, 'only an upgraded connection is taken over');
        return { socket, head };
      },
    };
  } catch (error) {
    socket.destroy();
    throw reasonOr(unreachable(dialling, error));
  }
}

function headersOf({ body, protocol, authorization, watch }: HttpRequest): Record<string, string> {
  const headers: Record<string, string> = { connection: 'close' };
  if (authorization != null) headers['authorization'] = `Bearer ${authorization.reveal()}`;
  if (watch?.hasBeats === true) headers[beatsHeader] = '1';
  if (body !== null) headers['content-type'] = body.mediaType;
  if (body?.content instanceof Uint8Array) headers['content-length'] = String(body.content.length);
  // NOTE: if a daemon rejects a stream early, it has to keep reading: if it closed the connection, our next
  // write would fail before we read the response.
  else if (body !== null)
    Object.assign(headers, { 'transfer-encoding': 'chunked', connection: 'keep-alive' });
  return protocol === null ? headers : { ...headers, connection: 'Upgrade', upgrade: protocol };
}

/**
 * Sends the body while the response is being read: a daemon may respond to what has arrived so far, or reject
 * the rest.
 * Errors: those of the body itself. A lost connection is detected when reading the response.
 */
async function send(outgoing: ClientRequest, body: HttpRequest['body']): Promise<void> {
  if (body === null || body.content instanceof Uint8Array) return void outgoing.end(body?.content);
  outgoing.flushHeaders();
  for await (const chunk of body.content) {
    if (outgoing.destroyed) return;
    if (chunk.length > 0) await writeChunk(outgoing, chunk);
  }
  outgoing.end();
}

/** `head`: what followed the headers, if the connection was upgraded. */
function responseTo(
  outgoing: ClientRequest,
): Promise<{ readonly response: IncomingMessage; readonly head: Uint8Array | null }> {
  return new Promise((resolve, reject) => {
    outgoing.on('error', reject);
    outgoing.once('response', (response) => resolve({ response, head: null }));
    outgoing.once('upgrade', (response, socket, head) => {
      socket.pause();
      resolve({ response, head });
    });
  });
}

async function* bodyOf(
  response: IncomingMessage,
  socket: Duplex,
  whyTruncated: () => unknown,
): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* response;
  } catch {
    // NOTE: the iterator drops what had arrived before the connection was lost, such as the last lines of a log.
    for (let rest = response.read(); rest !== null; rest = response.read()) yield rest;
    throw whyTruncated();
  } finally {
    socket.destroy();
  }
}

/** An error of Node's HTTP parser, other than a response that ends too early. */
function isMalformed(error: Error): boolean {
  return codeOf(error).startsWith('HPE_') && codeOf(error) !== 'HPE_INVALID_EOF_STATE';
}

function malformed({ message }: Error): AppError {
  return new AppError({
    code: 'WIRE_BAD_JSON',
    message: `the daemon's response is not valid HTTP: ${message}`,
  });
}

function opened(
  socket: Duplex,
  openEvent: 'connect' | 'secureConnect',
  lost: () => AppError,
): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once('error', reject);
    socket.once('close', () => reject(lost()));
    socket.once(openEvent, () => {
      socket.off('error', reject);
      resolve();
    });
  });
}

/** For a lost connection to a daemon. A plain `up` would run a completed migration again. */
export const lostChangeHint: string =
  'a change that was accepted continues; to follow it, run the command again ' +
  '(add --no-rerun to compose up, and never repeat a rollback without its number)';

function lostDaemon(): AppError {
  return new AppError({
    code: 'WIRE_LOST',
    message: 'the daemon exited before its response was complete',
    hint: lostChangeHint,
  });
}

function unreachable(
  { unreachable: errorOf, lost = lostDaemon }: Pick<Dialling<Duplex>, 'unreachable' | 'lost'>,
  cause: unknown,
): unknown {
  if (cause instanceof AppError) return cause;
  const code = codeOf(cause);
  return code === 'ECONNRESET' || code === 'EPIPE' ? lost() : errorOf(cause);
}

/** The system's name of the error, or the error itself. */
export function codeOf(cause: unknown): string {
  return cause instanceof Error && 'code' in cause ? String(cause.code) : String(cause);
}

function unreachableDaemon(socketPath: string, cause: unknown): AppError {
  const code = codeOf(cause);
  if (code === 'EACCES' || code === 'EPERM') {
    return new AppError({
      code: 'WIRE_DENIED',
      message: `only root and the group flotilla may use ${socketPath}`,
      hint:
        'use sudo, or join the group, which is equivalent to root: ' +
        'sudo usermod -aG flotilla $USER, then log in again (docs/install.md); ' +
        'or run a daemon of your own, without root: flotilla rootless enable',
      cause,
    });
  }
  return new AppError({
    code: 'WIRE_NO_DAEMON',
    message: `no daemon is running at ${socketPath} (${code})`,
    hint: 'start it: `sudo systemctl start flotilla`, or `sudo flotilla daemon`',
    cause,
  });
}
