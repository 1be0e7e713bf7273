import type { Writable } from 'node:stream';
import { type Backpressure, writeChunk } from '../os/backpressure.ts';

/**
 * Frames on an upgraded connection (exec, attach, run): a type byte, a length (u32, big endian), a payload.
 * Types: 0 stdin, 1 stdout, 2 stderr, 3 end of input, 4 resize (JSON {columns, rows}), 5 signal (text), 6
 * exit (JSON {exitCode} or an error), 7 window (u32, big endian), 8 event (JSON: progress before the output
 * begins), 9 heartbeat (empty, between nodes: call-beats.ts).
 *
 * Output uses the flow control of the connection. Input can't, because signals and the end of the client
 * would have to wait behind it: the client may send `limits.inputWindowBytes` and then pauses until a window
 * frame says how many of these bytes the command has read.
 */
export type Frame = { readonly type: number; readonly payload: Uint8Array };

export const frameTypes = {
  stdin: 0,
  stdout: 1,
  stderr: 2,
  endInput: 3,
  resize: 4,
  signal: 5,
  exit: 6,
  window: 7,
  event: 8,
  beat: 9,
} as const;

/** In the header `upgrade`. */
export const framesProtocol = 'flotilla';

const headBytes = 5;
const nothing: Uint8Array = new Uint8Array(0);
/** The payload of one frame: chunks of a pipe have at most 64 KB. */
const payloadBytesMax = 1024 * 1024;

export function encodeFrame(type: number, payload: Uint8Array): Uint8Array {
  const frame = Buffer.allocUnsafe(headBytes + payload.length);
  frame[0] = type;
  frame.writeUInt32BE(payload.length, 1);
  frame.set(payload, headBytes);
  return frame;
}

export function encodeJson(type: number, value: unknown): Uint8Array {
  return encodeFrame(type, new TextEncoder().encode(JSON.stringify(value)));
}

/** Writes a frame without copying its payload. */
export function writeFrame(target: Writable, type: number, payload: Uint8Array): Backpressure {
  if (target.destroyed || target.writableEnded) return undefined;
  const head = Buffer.allocUnsafe(headBytes);
  head[0] = type;
  head.writeUInt32BE(payload.length, 1);
  target.cork();
  target.write(head);
  const drained = writeChunk(target, payload);
  target.uncork();
  return drained;
}

export function encodeWindow(takenBytes: number): Uint8Array {
  const payload = Buffer.allocUnsafe(4);
  payload.writeUInt32BE(takenBytes);
  return encodeFrame(frameTypes.window, payload);
}

export function decodeWindow(payload: Uint8Array): number {
  return payload.length === 4 ? Buffer.from(payload).readUInt32BE() : 0;
}

/**
 * Collects chunks and returns complete frames. A payload shares the memory of its chunk, or is copied once if it
 * spans several. Returns false if a length exceeds the limit: close the connection then.
 */
export function frameReader(onFrame: (frame: Frame) => void): (chunk: Uint8Array) => boolean {
  const head = new Uint8Array(headBytes);
  let headFilled = 0;
  let payload = nothing;
  let payloadFilled = 0;
  return (chunk) => {
    for (let at = 0; at < chunk.length;) {
      while (headFilled < headBytes && at < chunk.length) head[headFilled++] = chunk[at++] ?? 0;
      if (headFilled < headBytes) break;
      const length = lengthAt(head, 1);
      if (length > payloadBytesMax) return false;
      const piece = chunk.subarray(at, at + length - payloadFilled);
      at += piece.length;
      if (piece.length < length) {
        if (payload === nothing) payload = Buffer.allocUnsafeSlow(length);
        payload.set(piece, payloadFilled);
        payloadFilled += piece.length;
        if (payloadFilled < length) break;
      }
      const frame = { type: head[0] ?? 0, payload: piece.length === length ? piece : payload };
      headFilled = 0;
      payload = nothing;
      payloadFilled = 0;
      onFrame(frame);
    }
    return true;
  };
}

function lengthAt(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] ?? 0) * 0x100_0000 +
    (((bytes[at + 1] ?? 0) << 16) | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0))
  );
}
