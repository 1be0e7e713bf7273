import { type Duplex, duplexPair } from 'node:stream';
import type { Serve } from '../../actions/node.ts';
import type { AppError } from '../../base/app-error.ts';
import type { DetachKeys } from '../../base/detach-keys.ts';
import { errorFromEnvelope } from '../../base/error-envelope.ts';
import { limits } from '../../base/limits.ts';
import { isRecord, parseJson } from '../../base/record.ts';
import { dockerWordsOf } from '../../docker/error-words.ts';
import { multiplexed, type Stream } from '../../docker/containers/output.ts';
import { type Backpressure, pipeChunks, writeChunk } from '../../os/backpressure.ts';
import {
  decodeWindow,
  encodeFrame,
  encodeJson,
  type Frame,
  frameReader,
  frameTypes,
} from '../../wire/frames.ts';

export type TerminalSize = { readonly columns: number; readonly rows: number };

type Bridge = Readonly<Record<Stream | 'stdin', boolean>> & {
  /** The output is not multiplexed. */
  readonly isRaw: boolean;
  readonly hasTerminal: boolean;
  /** They only apply to a terminal. */
  readonly keys: DetachKeys;
  readonly size: TerminalSize | null;
  /** Nobody can attach to its terminal again. */
  readonly isExec?: boolean;
};

const nothing = new Uint8Array(0);

/**
 * Connects a Docker client with a session of attach or exec, which speaks frames (wire/frames.ts). Resolves when the
 * process has exited, or the client has left or typed the detach keys. The process keeps running without the client.
 */
export async function bridgeSession(serve: Serve, client: Duplex, bridge: Bridge): Promise<void> {
  const [session, served] = duplexPair();
  const { promise: over, resolve: end, reject } = Promise.withResolvers<void>();
  const send = (type: number, payload: Uint8Array = nothing): void =>
    void writeChunk(session, encodeFrame(type, payload));
  let room = limits.inputWindowBytes;
  let drained: Backpressure;
  const print = (stream: Stream, data: Uint8Array): void => {
    if (bridge[stream]) drained = writeChunk(client, bridge.isRaw ? data : multiplexed(stream, data));
  };
  const read = frameReader(({ type, payload }: Frame) => {
    if (type === frameTypes.stdout) print('stdout', payload);
    else if (type === frameTypes.stderr) print('stderr', payload);
    else if (type === frameTypes.window && (room += decodeWindow(payload)) > 0) client.resume();
    else if (type === frameTypes.exit) {
      const failure = failureIn(payload);
      if (failure !== null)
        print(
          'stdout',
          Buffer.from(
            `${bridge.isExec === true ? 'OCI runtime exec failed: ' : ''}${dockerWordsOf(failure)}\r\n`,
          ),
        );
      end();
    }
  });
  pipeChunks(session, (chunk) => {
    drained = undefined;
    read(chunk);
    return drained;
  });
  const leave = (): void => {
    if (bridge.stdin && !bridge.hasTerminal) send(frameTypes.endInput);
    else if (bridge.isExec === true && bridge.stdin) send(frameTypes.signal, Buffer.from('HUP'));
    end();
  };
  client.on('data', (chunk: Uint8Array) => {
    if (!bridge.stdin) return;
    const input = bridge.hasTerminal ? bridge.keys.pass(chunk) : chunk;
    if (input === null) return end();
    send(frameTypes.stdin, input);
    if ((room -= input.length) <= 0) client.pause();
  });
  // The end of input is not the end of the output. A terminal stays open.
  const endInput = (): void => {
    if (bridge.stdin && !bridge.hasTerminal) send(frameTypes.endInput);
  };
  if (client.readableEnded) endInput();
  client.on('end', endInput).on('close', leave).resume();
  if (client.destroyed) leave();
  session.on('end', end);
  served.on('close', end);
  if (bridge.size !== null) session.write(encodeJson(frameTypes.resize, bridge.size));
  serve(served, nothing).catch(reject);
  await over.finally(() => {
    client.off('close', leave).removeAllListeners('data');
    // NOTE: the last frames have to arrive first.
    setImmediate(() => served.destroy());
  });
}

/** Why the process could not be started; '' if it was. */
function failureIn(payload: Uint8Array): AppError | null {
  const end = parseJson(Buffer.from(payload).toString());
  return isRecord(end) && isRecord(end['error']) ? errorFromEnvelope(end) : null;
}
