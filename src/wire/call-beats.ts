import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Clock } from '../base/clock.ts';
import { beatsHeader } from './http-extensions.ts';
import { beatMs } from './message-channel.ts';

/** Valid HTTP that adds nothing to a response: an interim response, and a leading zero of the next chunk's size. */
export const httpBeats = { beforeHead: 'HTTP/1.1 102 Processing\r\n\r\n', betweenChunks: '0' } as const;

/**
 * Writes heartbeats, which show a client that its call is alive, however quiet it is: see call-watch.ts. A heartbeat
 * is one of `httpBeats`; on an upgraded connection, it is a frame.
 * In: `next`, which returns the heartbeat that fits at the moment, or null after the call.
 * NOTE: whoever else writes to the socket has to write whole chunks and frames at once.
 */
export function sendBeats(
  socket: Duplex,
  clock: Pick<Clock, 'after'>,
  next: () => Uint8Array | string | null,
  everyMs: number = beatMs,
): void {
  let cancel = (): void => undefined;
  const stop = (): void => cancel();
  const beat = (): void => {
    const bytes = next();
    if (bytes === null || !socket.writable) return void socket.off('close', stop);
    if (socket.writableLength === 0) socket.write(bytes);
    cancel = clock.after(everyMs, beat, true);
  };
  socket.once('close', stop);
  cancel = clock.after(everyMs, beat, true);
}

export function wantsBeats({ headers }: IncomingMessage): boolean {
  return headers[beatsHeader] !== undefined;
}
