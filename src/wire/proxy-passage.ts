import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { type Dialling, type HttpTransport, transportOver } from './http-client.ts';

/**
 * HAProxy does not upgrade a request that has a body, such as that of `exec`, and drops the reason why a download has
 * failed (`cutMark`). For both, the client first upgrades the connection without a body. It then sends its request
 * through that passage, which the proxy doesn't read.
 */
const protocol = 'flotilla-passage';

/** A transport for a server that may be behind a proxy. */
export function transportThroughProxy(dialling: Dialling<Duplex>, passagePath: string): HttpTransport {
  const send = transportOver(dialling);
  return async (request) => {
    const needsPassage =
      request.isDownload === true || (request.protocol !== null && request.body !== null);
    if (!needsPassage) return send(request);
    const opened = await send({ ...request, method: 'GET', target: passagePath, body: null, protocol });
    if (opened.status === 101)
      return transportOver({
        ...dialling,
        openEvent: null,
        dial: () => opened.switched().socket.resume(),
      })(request);
    // A wrong token must only count as one failed attempt.
    if (opened.status === 401) return opened;
    // Daemons before version 0.4 have no passage, and the user's own proxy may refuse it.
    for await (const _ of opened.body);
    return send(request);
  };
}

/** Hands what comes through the passage to `prepare`, and then to `api`. */
export function acceptPassage(
  socket: Duplex,
  api: Server,
  prepare: (request: IncomingMessage) => void,
): void {
  socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nconnection: Upgrade\r\nupgrade: ${protocol}\r\n\r\n`,
  );
  const server = createServer();
  for (const event of ['request', 'upgrade'])
    server.on(event, (request: IncomingMessage, ...rest: unknown[]) => {
      prepare(request);
      api.emit(event, request, ...rest);
    });
  server.emit('connection', socket);
}
