import type { Duplex } from 'node:stream';
import type { Clock } from '../base/clock.ts';
import { limits } from '../base/limits.ts';
import type { SwitchedConnection } from './http-client.ts';
import { lengthFraming } from './length-framing.ts';

/** Sends JSON values over a connection, in both directions. */
export type MessageChannel = {
  readonly send: (value: unknown) => void;
  /** The same for a value that is JSON already, in parts. */
  readonly sendParts: (parts: readonly string[]) => void;
  readonly unsentBytes: () => number;
  /** How long the peer has been silent. */
  readonly silentMs: () => number;
  /** Asks the peer to respond now. Calls back when something arrives from it; never if the connection ends. */
  readonly probe: (onResponse: () => void) => void;
  readonly close: () => void;
};

export const beatMs = 1000;
const nothing: readonly string[] = [];

type ChannelOptions = {
  readonly connection: SwitchedConnection<Duplex>;
  readonly clock: Clock;
  readonly silentBeatsMax: number;
  /** Whether each heartbeat is answered at once. NOTE: never by both ends. */
  readonly answersBeats: boolean;
  /** Gets the function that starts to read; until then, only heartbeats are sent. Missing: it reads at once. */
  readonly whenToRead?: ((read: () => void) => void) | undefined;
  readonly onMessage: (value: unknown) => void;
  readonly onClose: (reason: string) => void;
};

/**
 * Each message is JSON in UTF-8. Both sides send a heartbeat every second, and the agent also in response to the
 * manager's. The connection ends when the peer is silent for `silentBeatsMax` of our own heartbeats. Heartbeats are
 * counted instead of time, so that a blocked process first reads what has arrived meanwhile.
 */
export function openChannel(options: ChannelOptions): MessageChannel {
  const { clock } = options;
  const { socket, framing = lengthFraming(options.connection) } = options.connection;
  let reason = 'the other end closed the connection';
  let heardMs = clock.monotonicMs();
  let silentBeats = 0;
  let isReading = false;
  let cancelBeat = (): void => undefined;
  let probes: (() => void)[] = [];
  const end = (why: string): void => {
    reason = why;
    socket.destroy();
  };
  const write = (parts: readonly string[]): void => {
    if (socket.destroyed) return;
    if (writer.unsentBytes() > limits.requestBytesMax) return end('the other end does not read');
    writer.write(parts);
  };
  const beat = (): void => {
    if (silentBeats >= options.silentBeatsMax) return end('the other end does not respond');
    if (isReading) silentBeats += 1;
    write(nothing);
    cancelBeat = clock.after(beatMs, beat, true);
  };
  const writer = framing((payload) => {
    if (socket.destroyed) return;
    if (payload.length === 0) {
      if (options.answersBeats) write(nothing);
      return;
    }
    const value = parse(payload);
    if (value === undefined) end('a message is not JSON');
    else options.onMessage(value);
  }, end);
  socket.on('error', (error: Error) => void (reason = error.message));
  socket.on('close', () => {
    cancelBeat();
    options.onClose(reason);
  });
  // NOTE: any bytes count, because a large message may take long to arrive.
  socket.prependListener('data', () => {
    heardMs = clock.monotonicMs();
    silentBeats = 0;
  });
  socket.on('data', () => {
    const answered = probes;
    probes = [];
    for (const onResponse of answered) onResponse();
  });
  const read = (): void => {
    isReading = true;
    heardMs = clock.monotonicMs();
    socket.resume();
  };
  if (options.whenToRead === undefined) read();
  else {
    socket.pause();
    options.whenToRead(read);
  }
  beat();
  return {
    send: (value) => write([JSON.stringify(value)]),
    sendParts: write,
    unsentBytes: () => (socket.destroyed ? 0 : writer.unsentBytes()),
    silentMs: () => clock.monotonicMs() - heardMs,
    probe: (onResponse) => {
      probes.push(onResponse);
      write(nothing);
    },
    close: () => end('this end closed the connection'),
  };
}

/** undefined if the payload is not JSON. */
function parse(payload: Buffer): unknown {
  try {
    return JSON.parse(payload.toString('utf8'));
  } catch {
    return undefined;
  }
}
