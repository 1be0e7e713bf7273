import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Clock } from '../base/clock.ts';
import { beatsHeader } from './http-response.ts';
import { beatMs } from './message-channel.ts';

/**
 * Shows a client that asks for it that its call is alive, however slow or quiet it is: see call-watch.ts. A heartbeat
 * is an empty line before the response or between its chunks; on an upgraded connection, it is a frame.
 * In: `next`, which returns the heartbeat that fits at the moment, or null after the call.
 * NOTE: whoever else writes to the socket has to write whole chunks and frames at once.
 */
export function sendBeats(
  socket: Duplex,
  clock: Pick<Clock, 'after'>,
  next: () => Uint8Array | string | null,
): void {
  let cancel = (): void => undefined;
  const stop = (): void => cancel();
  const beat = (): void => {
    const bytes = next();
    if (bytes === null || !socket.writable) return void socket.off('close', stop);
    if (socket.writableLength === 0) socket.write(bytes);
    cancel = clock.after(beatMs, beat, true);
  };
  socket.once('close', stop);
  cancel = clock.after(beatMs, beat, true);
}

export function wantsBeats({ headers }: IncomingMessage): boolean {
  return headers[beatsHeader] !== undefined;
}
