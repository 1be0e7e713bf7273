import type { ClientRequest, IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { createWebSocketStream, WebSocket, WebSocketServer } from 'ws';
import { AppError } from '../base/app-error.ts';
import { assert } from '../base/assert.ts';
import { limits } from '../base/limits.ts';
import type { HttpTransport } from './http-client.ts';
import { PieceWriter } from './piece-writer.ts';
import type { Framing } from './session.ts';

const bounds = { perMessageDeflate: false, maxPayload: limits.requestBytesMax };

/** Completes the handshake of a request that its route has accepted. Errors: WIRE_NO_ROUTE if it is not one. */
export async function acceptWebSocket(
  request: IncomingMessage,
  socket: Duplex,
  head: Uint8Array,
): Promise<Framing> {
  return framingOf(await handshake(request, socket, head), 'ping');
}

/** The same for a stream of bytes, which is sent as binary messages. */
export async function acceptByteStream(request: IncomingMessage, socket: Duplex): Promise<Duplex> {
  const opened = await handshake(request, socket, new Uint8Array(0));
  const stream = createWebSocketStream(opened).on('error', () => socket.destroy());
  // A WebSocket can't be half closed.
  opened.on('close', () => stream.once('end', () => stream.destroy()));
  socket.resume();
  return stream;
}

function handshake(request: IncomingMessage, socket: Duplex, head: Uint8Array): Promise<WebSocket> {
  return new Promise((resolve, reject) => {
    const server = new WebSocketServer({ ...bounds, noServer: true });
    server.on('wsClientError', ({ message }) =>
      reject(
        new AppError({ code: 'WIRE_NO_ROUTE', message: `${request.url} needs a WebSocket: ${message}` }),
      ),
    );
    server.handleUpgrade(request, socket, Buffer.from(head), resolve);
  });
}

/** Lets ws make the request, so that an upgraded connection has a `framing`. Refusals are ordinary responses. */
export function overWebSocket(transport: HttpTransport): HttpTransport {
  return async (request) => {
    let client: WebSocket | undefined;
    const create = (socket: Duplex): ClientRequest => {
      let outgoing: ClientRequest | undefined;
      client = new WebSocket(`ws://daemon${request.target}`, {
        ...bounds,
        autoPong: false,
        generateMask: noMask,
        createConnection: () => socket,
        finishRequest: (made) => void (outgoing = made),
      });
      // The transport reports both.
      client.on('unexpected-response', () => undefined).on('error', () => undefined);
      assert(outgoing !== undefined, 'ws makes its request at once');
      return outgoing;
    };
    const response = await transport({ ...request, create });
    if (response.status !== 101) return response;
    if (client?.readyState !== WebSocket.OPEN)
      throw new AppError({
        code: 'WIRE_LOST',
        message: 'the WebSocket handshake of the manager is invalid',
      });
    const framing = framingOf(client, 'pong');
    return { ...response, switched: () => ({ ...response.switched(), framing }) };
  };
}

/** Each payload is one text message. `beat`: a pong is also a heartbeat that needs no answer (RFC 6455 §5.5.3). */
function framingOf(webSocket: WebSocket, beat: 'ping' | 'pong'): Framing {
  return (onPayload, onProblem) => {
    webSocket.on('message', onPayload);
    webSocket.on('ping', () => onPayload(Buffer.alloc(0)));
    webSocket.on('error', ({ message }) => onProblem(message));
    const writer = new PieceWriter((piece, isLast, onWritten) =>
      webSocket.send(piece, { binary: false, fin: isLast }, onWritten),
    );
    return {
      write: (parts) => (parts.length === 0 ? webSocket[beat]() : writer.write(parts)),
      unsentBytes: () => writer.waitingLength + webSocket.bufferedAmount,
    };
  };
}

/**
 * A mask of zeros changes nothing, so nothing is copied. Masks prevent scripts in browsers from attacking proxies
 * (RFC 6455 §10.3), and there are neither between nodes.
 */
export function noMask(mask: Buffer): void {
  mask.fill(0);
}
