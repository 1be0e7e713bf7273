import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { AppError } from '../../base/app-error.ts';
import { closeFd, openFlags, openInside, resolve } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { shownPath } from './layer-path.ts';

/**
 * A layer's tar archive without the contents of its files: about one hundredth of its size. With the unpacked
 * layer, the archive can be recreated byte for byte, even by a later version that would write other headers.
 *
 * File: `FTSK`, one byte version (1), then frames: length (4 bytes, big endian) and a zstd frame of this
 * length. Each contains complete records:
 *   1, length (4 bytes), bytes of the archive
 *   2, length of the path (2 bytes), size (8 bytes), path: the content of this file belongs here
 */
export class SkeletonWriter {
  readonly #fd: number;
  #frame = Buffer.allocUnsafeSlow(frameBytes);
  #filled = 0;
  /** Where the last record starts, if it has bytes of the archive: more can be added to it. */
  #lastBytes: number | null = null;

  constructor(path: string) {
    this.#fd = fdFiles.create(path);
    fdFiles.writeAll(this.#fd, magic);
  }

  bytes(literal: Uint8Array): void {
    if (literal.length === 0) return;
    this.#makeRoom(5 + literal.length);
    if (this.#lastBytes === null) {
      this.#lastBytes = this.#filled;
      this.#frame[this.#filled] = recordKind.bytes;
      this.#filled += 5;
    }
    this.#frame.set(literal, this.#filled);
    this.#filled += literal.length;
    this.#frame.writeUInt32BE(this.#filled - this.#lastBytes - 5, this.#lastBytes + 1);
  }

  /** `path` is relative to the layer's directory. */
  content(path: Uint8Array, sizeBytes: number): void {
    this.#makeRoom(11 + path.length);
    this.#lastBytes = null;
    this.#frame[this.#filled] = recordKind.content;
    this.#frame.writeUInt16BE(path.length, this.#filled + 1);
    this.#frame.writeUInt32BE(Math.floor(sizeBytes / 2 ** 32), this.#filled + 3);
    this.#frame.writeUInt32BE(sizeBytes % 2 ** 32, this.#filled + 7);
    this.#frame.set(path, this.#filled + 11);
    this.#filled += 11 + path.length;
  }

  finish(): void {
    this.#flush();
    fdFiles.sync(this.#fd);
  }

  close(): void {
    fdFiles.close(this.#fd);
  }

  #makeRoom(sizeBytes: number): void {
    if (this.#filled + sizeBytes <= this.#frame.length) return;
    this.#flush();
    if (sizeBytes > this.#frame.length) this.#frame = Buffer.allocUnsafeSlow(sizeBytes);
  }

  #flush(): void {
    if (this.#filled === 0) return;
    const frame = zstdCompressSync(this.#frame.subarray(0, this.#filled));
    const length = Buffer.alloc(4);
    length.writeUInt32BE(frame.length);
    fdFiles.writeAll(this.#fd, length);
    fdFiles.writeAll(this.#fd, frame);
    this.#filled = 0;
    this.#lastBytes = null;
  }
}

const magic = Buffer.from('FTSK\x01', 'latin1');
const recordKind = { bytes: 1, content: 2 } as const;
const frameBytes = 256 * 1024;
/** The largest record is a chunk of an archive. NOTE: older versions ended a frame after this size. */
const frameBytesMax = 16 * 1024 * 1024;
const contentBytes = 1024 * 1024;

/**
 * Recreates the archive in chunks. A chunk is valid until the next one is requested. The caller checks the
 * digest, because files may have changed.
 * Errors: ENGINE_LAYER_DAMAGED.
 */
export function* readSkeleton(
  skeletonPath: string,
  filesDir: string,
): Generator<Uint8Array, void, undefined> {
  const root = fdFiles.openDir(filesDir);
  const buffer = Buffer.allocUnsafeSlow(contentBytes);
  try {
    for (const record of recordsOf(skeletonPath)) {
      if ('bytes' in record) yield record.bytes;
      else yield* contentOf(root, record.path, record.sizeBytes, buffer);
    }
  } finally {
    fdFiles.close(root);
  }
}

/** The size of the archive that `readSkeleton` recreates. */
export function archiveBytesOf(skeletonPath: string): number {
  return recordsOf(skeletonPath).reduce(
    (sum, one) => sum + ('bytes' in one ? one.bytes.length : one.sizeBytes),
    0,
  );
}

type SkeletonRecord = { readonly bytes: Buffer } | { readonly path: Buffer; readonly sizeBytes: number };

function* recordsOf(skeletonPath: string): Generator<SkeletonRecord, void, undefined> {
  const skeleton = fdFiles.openRead(skeletonPath);
  try {
    for (const frame of frames(skeleton, skeletonPath)) {
      for (let at = 0; at < frame.length;) {
        if (frame[at] === recordKind.bytes) {
          const end = at + 5 + frame.readUInt32BE(at + 1);
          yield { bytes: frame.subarray(at + 5, end) };
          at = end;
        } else {
          const end = at + 11 + frame.readUInt16BE(at + 1);
          yield { path: frame.subarray(at + 11, end), sizeBytes: Number(frame.readBigUInt64BE(at + 3)) };
          at = end;
        }
      }
    }
  } finally {
    fdFiles.close(skeleton);
  }
}

function* frames(fd: number, path: string): Generator<Buffer, void, undefined> {
  const take = (length: number, position: number): Buffer => {
    if (length > frameBytesMax) throw damaged(`${path} has a frame of ${length} bytes`);
    const piece = Buffer.alloc(length);
    if (fdFiles.read(fd, piece, position) !== length) throw damaged(`${path} ends early`);
    return piece;
  };
  if (!take(magic.length, 0).equals(magic)) throw damaged(`${path} has an unknown format`);
  const sizeBytes = fdFiles.sizeBytes(fd);
  for (let at = magic.length; at < sizeBytes;) {
    const length = take(4, at).readUInt32BE(0);
    yield zstdDecompressSync(take(length, at + 4), { maxOutputLength: frameBytesMax });
    at += 4 + length;
  }
}

function* contentOf(
  root: number,
  path: Uint8Array,
  sizeBytes: number,
  buffer: Buffer,
): Generator<Uint8Array, void, undefined> {
  const fd = openInside(root, path, {
    flags: openFlags.readOnly,
    resolve: resolve.inRoot | resolve.noMagicLinks,
  });
  if (fd === null) throw damaged(`${shownPath(path)} is missing`);
  try {
    for (let done = 0; done < sizeBytes;) {
      const count = fdFiles.read(
        fd,
        buffer.subarray(0, Math.min(buffer.length, sizeBytes - done)),
        done,
      );
      if (count === 0) throw damaged(`${shownPath(path)} is shorter than it was`);
      yield buffer.subarray(0, count);
      done += count;
    }
  } finally {
    closeFd(fd);
  }
}

function damaged(what: string): AppError {
  return new AppError({
    code: 'ENGINE_LAYER_DAMAGED',
    message: `a layer on this node is damaged: ${what}`,
    hint: 'remove the image, then pull, load or build it again',
  });
}
