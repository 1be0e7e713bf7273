import { createServer, type IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { type Dialling, type HttpTransport, transportOver } from './http-client.ts';

/**
 * HAProxy does not upgrade a request that has a body, such as that of `exec`. So the client first upgrades the
 * connection without one, and then sends its request through that passage, which the proxy doesn't read.
 */
export const passagePath = '/v1/passage';
const protocol = 'flotilla-passage';

/** A transport for a server that may be behind a proxy. */
export function transportThroughProxy(dialling: Dialling<Duplex>): HttpTransport {
  const send = transportOver(dialling);
  return async (request) => {
    if (request.protocol === null || request.body === null) return send(request);
    const opened = await send({ ...request, method: 'GET', target: passagePath, body: null, protocol });
    if (opened.status === 101)
      return transportOver({
        ...dialling,
        openEvent: null,
        dial: () => opened.switched().socket.resume(),
      })(request);
    if (opened.status !== 404) return opened;
    // Daemons before version 0.4 have no passage.
    for await (const _ of opened.body);
    return send(request);
  };
}

/** `onUpgrade` gets the one request that comes through the passage. */
export function acceptPassage(
  socket: Duplex,
  onUpgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void,
): void {
  socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nconnection: Upgrade\r\nupgrade: ${protocol}\r\n\r\n`,
  );
  createServer(() => socket.destroy())
    .on('upgrade', onUpgrade)
    .emit('connection', socket);
}
