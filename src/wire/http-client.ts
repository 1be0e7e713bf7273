import { AppError } from '../base/app-error.ts';
import type { Secret } from '../base/secret.ts';
import { writeChunk } from '../os/backpressure.ts';
import { beatsHeader, type ParsedResponse, readResponse } from './http-response.ts';
import { type Connection, connectLocally } from './local-socket.ts';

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
  readonly signal: AbortSignal | undefined;
  /** The user's access token. */
  readonly authorization?: Secret | null;
  /** See call-watch.ts. `hasBeats`: asks the server for heartbeats. */
  readonly watch?: {
    readonly onDial: (socket: Connection) => void;
    readonly onOpen: (socket: Connection) => void;
    readonly hasBeats: boolean;
  };
};

export type HttpResponse<Socket extends Connection = Connection> = {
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

export type SwitchedConnection<Socket extends Connection = Connection> = {
  readonly socket: Socket;
  readonly head: Uint8Array;
};

export type HttpTransport<Socket extends Connection = Connection> = (
  request: HttpRequest,
) => Promise<HttpResponse<Socket>>;

/** How to reach a server. `unreachable` creates the caller's error for a failed connection. */
export type Dialling<Socket extends Connection> = {
  readonly dial: () => Socket;
  /** The socket's event for an established connection. */
  readonly openEvent: 'connect' | 'secureConnect' | null;
  readonly unreachable: (cause: unknown) => unknown;
  /** The error for a connection that ends too early, if the server is not this machine's daemon. */
  readonly lost?: () => AppError;
};

/**
 * Sends requests to a daemon over its UNIX socket, each with its own connection, so that the daemon notices
 * when the client disconnects.
 */
export function httpTransport({ socketPath }: { readonly socketPath: string }): HttpTransport {
  return transportOver({
    dial: () => connectLocally(socketPath),
    openEvent: 'connect',
    unreachable: (cause) => unreachableDaemon(socketPath, cause),
  });
}

export function transportOver<Socket extends Connection>(
  dialling: Dialling<Socket>,
): HttpTransport<Socket> {
  return (request) => exchange(dialling, request);
}

async function exchange<Socket extends Connection>(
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
  // Why the request could not be sent completely: the caller's body failed.
  let failure: { readonly error: unknown } | null = null;
  const reasonOf = (error: unknown): unknown => {
    if (signal?.aborted === true) return signal.reason;
    return failure === null ? error : failure.error;
  };
  try {
    if (dialling.openEvent !== null) await opened(socket, dialling.openEvent, lost);
    request.watch?.onOpen(socket);
    // NOTE: one packet, because a server may reject a request after reading only its head: if it closed the
    // connection before our next write, we could not read the response.
    socket.cork();
    socket.write(headOf(request));
    send(socket, request.body).catch((error: unknown) => {
      failure = { error };
      socket.destroy();
    });
    socket.uncork();
    const response = await readResponse(socket, lost);
    const body = bodyOf(socket, response, { reasonOf, lost });
    const { status, warning } = response;
    return { status, warning, body, switched: () => ({ socket, head: response.takeRest() }) };
  } catch (error) {
    socket.destroy();
    const reason = reasonOf(error);
    throw reason === error ? unreachable(dialling, error) : reason;
  }
}

function headOf({ method, target, body, protocol, authorization, watch }: HttpRequest): string {
  const lines = [`${method} ${target} HTTP/1.1`, 'host: daemon'];
  if (authorization != null) lines.push(`authorization: Bearer ${authorization.reveal()}`);
  if (watch?.hasBeats === true) lines.push(`${beatsHeader}: 1`);
  if (protocol !== null) lines.push('connection: Upgrade', `upgrade: ${protocol}`);
  // NOTE: if a daemon rejects a stream early, it has to keep reading: if it closed the connection, our next
  // write would fail before we read the response.
  else if (body === null || body.content instanceof Uint8Array) lines.push('connection: close');
  if (body !== null) {
    const length =
      body.content instanceof Uint8Array
        ? `content-length: ${body.content.length}`
        : 'transfer-encoding: chunked';
    lines.push(`content-type: ${body.mediaType}`, length);
  }
  return `${lines.join('\r\n')}\r\n\r\n`;
}

/**
 * Sends the body while the response is being read: a daemon may respond to what has arrived so far, or reject
 * the rest.
 * Errors: those of the body itself. A lost connection is detected when reading the response.
 */
async function send(socket: Connection, body: HttpRequest['body']): Promise<void> {
  if (body === null) return;
  if (body.content instanceof Uint8Array) return void socket.write(body.content);
  for await (const chunk of body.content) {
    if (socket.destroyed || !socket.writable) return;
    if (chunk.length === 0) continue;
    socket.write(`${chunk.length.toString(16)}\r\n`);
    socket.write(chunk);
    await writeChunk(socket, '\r\n');
  }
  socket.write('0\r\n\r\n');
}

async function* bodyOf(
  socket: Connection,
  response: ParsedResponse,
  { reasonOf, lost }: { readonly reasonOf: (error: unknown) => unknown; readonly lost: () => AppError },
): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* response.body();
  } catch (error) {
    const reason = reasonOf(error);
    throw reason !== error || error instanceof AppError ? reason : lost();
  } finally {
    socket.destroy();
  }
}

function opened(
  socket: Connection,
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

function lostDaemon(): AppError {
  return new AppError({
    code: 'WIRE_LOST',
    message: 'the daemon exited before its response was complete',
    hint: 'a change that was committed continues when it is back; run the command again to follow it',
  });
}

function unreachable(
  { unreachable: errorOf, lost = lostDaemon }: Pick<Dialling<Connection>, 'unreachable' | 'lost'>,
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
      hint: 'sudo flotilla …',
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
