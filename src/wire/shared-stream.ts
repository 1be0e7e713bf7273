import { type ClientHttp2Stream, connect, constants, performServerHandshake } from 'node:http2';
import type { Duplex } from 'node:stream';

// Many connections in one stream, such as that of ssh: each is a CONNECT request of HTTP/2.

/** Enough for 100 Mbit/s over a round trip of 300 ms. */
const windowBytes = 4 * 1024 * 1024;
const options = { settings: { initialWindowSize: windowBytes }, maxSessionMemory: 256 };

/** Resolves when the other end has answered, with the function that opens a connection; null if it never does. */
export function shareStream(stream: Duplex): Promise<(() => Duplex) | null> {
  const session = connect('http://daemon', { ...options, createConnection: () => stream });
  const open = (): ClientHttp2Stream =>
    session.request({ ':method': 'CONNECT', ':authority': 'daemon' });
  return new Promise((resolve) => {
    stream.on('error', () => undefined);
    stream.on('close', () => {
      session.destroy();
      resolve(null);
    });
    session.on('error', () => resolve(null));
    session.on('close', () => resolve(null));
    session.once('remoteSettings', () => {
      session.setLocalWindowSize(4 * windowBytes);
      resolve(open);
    });
  });
}

/** Joins each connection of the other end with one of `dial`, until the stream ends. */
export function serveSharedStream(stream: Duplex, dial: () => Duplex): Promise<void> {
  const session = performServerHandshake(stream, options);
  session.setLocalWindowSize(4 * windowBytes);
  session.on('error', () => undefined);
  session.on('stream', (near) => {
    near.on('error', () => undefined);
    // The request may have been cancelled already, and responding would then throw.
    if (near.closed) return;
    const far = dial();
    near.respond({ ':status': 200 });
    near.on('close', () => far.destroy());
    // NOTE: a daemon that refuses a request may close before it has read all. Its response still has to arrive.
    far.on('error', () => undefined);
    far.on('close', () => near.end(() => near.close(constants.NGHTTP2_NO_ERROR)));
    near.pipe(far).pipe(near, { end: false });
    far.on('end', () => near.end());
  });
  return new Promise((resolve) => session.on('close', resolve));
}
