import type { Transform, TransformCallback } from 'node:stream';
import { createZstdDecompress } from 'node:zlib';

const frameMagic = 0xfd2fb528;
const skippableMagic = 0x184d2a50;
const runLengthBlock = 1;

/** By the first four bytes. The first frame can be one that contains no data, as `pzstd` writes it. */
export function isZstd(head: Uint8Array): boolean {
  if (head.length < 4) return false;
  const magic = Buffer.from(head.buffer, head.byteOffset, 4).readUInt32LE();
  return magic === frameMagic || isSkippable(magic);
}

/**
 * Decompresses all frames of a zstd stream. Parallel compressors and `zstd:chunked` layers write many frames,
 * but Node.js 26.0 drops what follows a frame in the same chunk. So each chunk is divided at the ends of frames.
 */
export function zstdDecompressor(options: { readonly chunkSize?: number } = {}): Transform {
  const stream: Transform = createZstdDecompress({ ...options, rejectGarbageAfterEnd: true });
  const decompress = stream._transform.bind(stream);
  const divide = frameDivider();
  stream._transform = (chunk: Buffer, encoding, done): void => {
    const pieces = divide(chunk);
    const next: TransformCallback = (error) => {
      const piece = pieces.shift();
      if (piece === undefined || (error !== null && error !== undefined)) done(error);
      else decompress(piece, encoding, next);
    };
    next();
  };
  return stream;
}

/** Divides chunks at the ends of frames; an empty chunk stays one piece. */
function frameDivider(): (chunk: Buffer) => Buffer[] {
  const walk = frameParts();
  let part = walk.next();
  let held = Buffer.alloc(0);
  let skipped = 0;
  return (chunk) => {
    const pieces: Buffer[] = [];
    let start = 0;
    let at = 0;
    while (part.done !== true && at < chunk.length) {
      const { bytes, isRead, endsFrame } = part.value;
      const count = Math.min(bytes - (isRead ? held.length : skipped), chunk.length - at);
      if (isRead) held = Buffer.concat([held, chunk.subarray(at, at + count)]);
      else skipped += count;
      at += count;
      if ((isRead ? held.length : skipped) < bytes) break;
      if (endsFrame && at > start) {
        pieces.push(chunk.subarray(start, at));
        start = at;
      }
      part = walk.next(held);
      held = Buffer.alloc(0);
      skipped = 0;
    }
    if (start < chunk.length || chunk.length === 0) pieces.push(chunk.subarray(start));
    return pieces;
  };
}

/** A part of a frame: `isRead` if its bytes are needed to find the next one. */
type Part = { readonly bytes: number; readonly isRead: boolean; readonly endsFrame: boolean };

const read = (bytes: number): Part => ({ bytes, isRead: true, endsFrame: false });
const skip = (bytes: number, endsFrame: boolean): Part => ({ bytes, isRead: false, endsFrame });

/**
 * The parts of all frames, without end; it returns at data that is no frame, which the decompressor reports.
 * Source: RFC 8878, section 3.1.
 */
function* frameParts(): Generator<Part, void, Buffer> {
  for (;;) {
    const magic = (yield read(4)).readUInt32LE();
    if (isSkippable(magic)) {
      yield skip((yield read(4)).readUInt32LE(), true);
      continue;
    }
    if (magic !== frameMagic) return;
    const descriptor = (yield read(1)).readUInt8();
    const checksumBytes = (descriptor & 0b100) === 0 ? 0 : 4;
    yield skip(restOfHeader(descriptor), false);
    for (let isLast = false; !isLast;) {
      const block = (yield read(3)).readUIntLE(0, 3);
      isLast = (block & 1) === 1;
      const bytes = ((block >> 1) & 3) === runLengthBlock ? 1 : block >> 3;
      yield skip(bytes + (isLast ? checksumBytes : 0), isLast);
    }
  }
}

/** The sizes of the window descriptor, the dictionary ID and the content size. */
function restOfHeader(descriptor: number): number {
  const isSingleSegment = (descriptor & 0b100000) !== 0;
  const sizeFlag = descriptor >> 6;
  return (
    (isSingleSegment ? 0 : 1) +
    ([0, 1, 2, 4][descriptor & 3] ?? 0) +
    (sizeFlag === 0 ? (isSingleSegment ? 1 : 0) : 2 ** sizeFlag)
  );
}

function isSkippable(magic: number): boolean {
  return magic - (magic & 15) === skippableMagic;
}
