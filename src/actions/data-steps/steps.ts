import { type Duplex, duplexPair, PassThrough } from 'node:stream';
import {
  takeVolumeStep,
  type VolumeStep,
  type VolumeStepResult,
  volumeStepResult,
} from '../../api/volume-data.ts';
import { AppError } from '../../base/app-error.ts';
import { errorFromEnvelope } from '../../base/error-envelope.ts';
import { isRecord } from '../../base/record.ts';
import { parseTolerant, type Shape } from '../../base/shape.ts';
import { type Backpressure, pipeChunks, writeChunk } from '../../os/backpressure.ts';
import type { Pipe } from '../../os/programs/program-pipe.ts';
import { frameReader, frameTypes, writeFrame } from '../../wire/frames.ts';
import { endSession } from '../containers/serve-session.ts';
import type { Node, Serve } from '../node.ts';

/**
 * Both ends of the connection of a step. It has no time limit, and ends when either node is lost. Bytes travel in
 * `stdin` and `stdout` frames, with the flow control of the connection.
 */

const bufferBytes = 256 * 1024;
const frameBytes = 64 * 1024;
/** A warning has to fit into one frame. */
const warningLengthMax = 4_000;

type StepOptions = Partial<Pipe> & { readonly signal: AbortSignal };

/** The leader's end. Errors: those of the step; WIRE_LOST; the signal's reason. */
export function takeStep(node: Node, body: VolumeStep, options: StepOptions): Promise<VolumeStepResult> {
  const connect = (): Promise<Serve> =>
    node.connect(takeVolumeStep, { node: node.id, body }, options.signal);
  return runStep(node, { connect, result: volumeStepResult }, options);
}

/** The same for any operation whose action is `servingStep`. */
export async function runStep<Result>(
  node: Node,
  { connect, result }: { readonly connect: () => Promise<Serve>; readonly result: Shape<Result> },
  { signal, input, write }: StepOptions,
): Promise<Result> {
  signal.throwIfAborted();
  const serve = await connect();
  const [near, far] = duplexPair({ highWaterMark: bufferBytes });
  const { promise, resolve, reject } = Promise.withResolvers<unknown>();
  const abort = (): void => reject(signal.reason);
  signal.addEventListener('abort', abort);
  if (signal.aborted) abort();
  readFrames(near, ({ type, payload }) => {
    if (type === frameTypes.exit) resolve(Buffer.from(payload).toString('utf8'));
    return type === frameTypes.stdout ? write?.(payload) : undefined;
  });
  near.on('error', () => undefined);
  for (const [end, event] of [
    [near, 'end'],
    [far, 'close'],
  ] as const)
    end.on(event, () => resolve(null));
  const feed = async (): Promise<void> => {
    for await (const chunk of input ?? [])
      for (let at = 0; at < chunk.length; at += frameBytes)
        await writeFrame(near, frameTypes.stdin, chunk.subarray(at, at + frameBytes));
    if (input !== undefined) await writeFrame(near, frameTypes.endInput, new Uint8Array());
  };
  serve(far, new Uint8Array()).catch(reject);
  feed().catch(reject);
  try {
    return resultOf(node, result, await promise);
  } finally {
    signal.removeEventListener('abort', abort);
    near.destroy();
    far.destroy();
  }
}

function resultOf<Result>({ hostname }: Node, shape: Shape<Result>, text: unknown): Result {
  const end: unknown = typeof text === 'string' ? JSON.parse(text) : null;
  const error = isRecord(end) && end['error'] !== undefined ? errorFromEnvelope(end) : null;
  // A transport blames the far end for a lost connection, although the leader may be the one that is cut off.
  if (error !== null && error.code !== 'WIRE_LOST') throw error;
  const parsed = parseTolerant(shape, isRecord(end) ? end['result'] : null, 'result');
  if (parsed.kind === 'parsed') return parsed.value;
  throw new AppError({
    code: 'WIRE_LOST',
    message: `the connection between the leader and node ${hostname} was lost`,
    hint: 'to see which node has failed: flotilla status',
  });
}

/** The node's end. The signal aborts when the leader disconnects. */
export function servingStep(run: (pipe: Pipe, signal: AbortSignal) => Promise<object>): Serve {
  return async (socket, head) => {
    const closed = new AbortController();
    // With the server's listeners, a full buffer would pass the number at which Node.js suspects a leak.
    socket.setMaxListeners(20);
    const input = chunkQueue();
    for (const event of ['close', 'end', 'error']) socket.on(event, () => closed.abort());
    if (socket.destroyed) closed.abort();
    if (head.length > 0) socket.unshift(head);
    readFrames(socket, ({ type, payload }) => {
      if (type === frameTypes.endInput) input.end();
      return type === frameTypes.stdin ? writeChunk(input, payload) : undefined;
    });
    try {
      const write: Pipe['write'] = (chunk) => writeFrame(socket, frameTypes.stdout, chunk);
      endSession(socket, { result: await run({ input, write }, closed.signal) });
    } catch (error) {
      endSession(socket, {
        error:
          error instanceof AppError ? error : { code: 'ENGINE_VOLUME_COPY', message: String(error) },
      });
    } finally {
      input.destroy();
    }
  };
}

/** Hands on each chunk as it is. A stream of bytes would copy all that are waiting into one. */
function chunkQueue(): PassThrough {
  return new PassThrough({
    writableHighWaterMark: bufferBytes,
    readableObjectMode: true,
    readableHighWaterMark: 1,
  });
}

function readFrames(
  socket: Duplex,
  onFrame: (frame: { readonly type: number; readonly payload: Uint8Array }) => Backpressure,
): void {
  let drained: Backpressure;
  const read = frameReader((frame) => void (drained = onFrame(frame) ?? drained));
  pipeChunks(socket, (chunk) => {
    drained = undefined;
    if (!read(chunk)) socket.destroy();
    return drained;
  });
  socket.resume();
}

type Take = (options: StepOptions) => Promise<unknown>;

/** Runs two steps, each with the output of the other as its input. Errors: the first one of either. */
export async function joinSteps(
  steps: readonly [Take, Take],
  { signal, onSent }: { readonly signal: AbortSignal; readonly onSent?: (sizeBytes: number) => void },
): Promise<void> {
  const failed = new AbortController();
  const both = AbortSignal.any([signal, failed.signal]);
  const forth = chunkQueue();
  const back = chunkQueue();
  const take = async (step: Take, input: PassThrough, output: PassThrough): Promise<void> => {
    const write: Pipe['write'] = (chunk) => {
      if (output === forth) onSent?.(chunk.length);
      return writeChunk(output, chunk);
    };
    await step({ signal: both, input, write }).catch((error: unknown) => failed.abort(error));
    output.end();
  };
  await Promise.all([take(steps[0], back, forth), take(steps[1], forth, back)]);
  both.throwIfAborted();
}

export function warningsTo(pipe: Pipe): (message: string) => void {
  return (message) => void pipe.write(Buffer.from(message.slice(0, warningLengthMax)));
}
