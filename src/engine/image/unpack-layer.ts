import { createHash } from 'node:crypto';
import type { Transform } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { AppError, isAppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { syncFileSystem } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { freeBytes } from '../../os/files.ts';
import { writeFresh } from '../../os/sync-files.ts';
import { impliedDirsFile, isBomb } from './layer-rules.ts';
import { LayerWriter } from './layer-writer.ts';
import { TarReader } from './tar-reader.ts';
import type { TarEntry } from './tar-reader.ts';
import type { UnpackFacts, UnpackJob } from './layer-job.ts';
import { cleanPath, joinPath } from './layer-path.ts';
import { SkeletonWriter } from './tar-skeleton.ts';
import { isZstd, zstdDecompressor } from './zstd-frames.ts';

/** Reports to the unpacker that the blob has grown. */
export type BlobFeed = {
  readonly available: () => {
    readonly availableBytes: number;
    readonly isWhole: boolean;
    readonly isCancelled: boolean;
  };
  readonly wait: () => Promise<void>;
  readonly onProgress: (readBytes: number) => void;
};

const readBytesMax = 512 * 1024;
const inflatedChunkBytes = 256 * 1024;
const progressEveryBytes = 4 * 1024 * 1024;

/**
 * Reads the blob as it grows, decompresses it, and writes its entries. Verifies both digests; when this
 * resolves, all files are durable. Until then, the directory must not be used: the caller moves it into place
 * afterwards.
 * Errors: ENGINE_DIGEST_MISMATCH, ENGINE_LAYER_INVALID, ENGINE_LAYER_LIMIT, ENGINE_DISK_FULL,
 * ENGINE_UNPACK_FAILED.
 */
export async function unpackLayer(job: UnpackJob, feed: BlobFeed): Promise<UnpackFacts> {
  const free = await freeBytes(job.targetDir);
  const blob = fdFiles.openRead(job.blobPath);
  const writer = new LayerWriter(job.targetDir, { isRoot: job.isRoot });
  const sink = new TarSink(job, writer, (outBytes, inBytes) =>
    isBomb(outBytes - writer.holeBytes, inBytes, free),
  );
  try {
    const digest = createHash('sha256');
    let read = 0;
    let shown = 0;
    for (;;) {
      const { availableBytes, isWhole, isCancelled } = feed.available();
      if (isCancelled)
        throw new AppError({
          code: 'ENGINE_PULL_CANCELLED',
          message: `unpacking ${nameOf(job)} was cancelled`,
        });
      if (read === availableBytes) {
        if (isWhole) break;
        await feed.wait();
        continue;
      }
      // A new buffer each time, because the decompressor may still be reading the last one.
      const buffer = Buffer.allocUnsafeSlow(Math.min(readBytesMax, availableBytes - read));
      const count = fdFiles.read(blob, buffer, job.blobOffset + read);
      if (count === 0)
        throw new AppError({
          code: 'ENGINE_UNPACK_FAILED',
          message: `the archive of ${nameOf(job)} was truncated while it was being unpacked`,
        });
      const chunk = buffer.subarray(0, count);
      read += count;
      digest.update(chunk);
      await sink.write(chunk);
      if (read - shown >= progressEveryBytes) feed.onProgress((shown = read));
    }
    // NOTE: the blob's digest is checked before other errors are reported: a flipped bit is a bad download,
    // not a bad image.
    const actual = `sha256:${digest.digest('hex')}`;
    checkDigest(job, actual, read);
    const { diffId, compression } = await sink.end();
    const facts = writer.finish();
    if (facts.impliedDirs.length > 0)
      writeFresh(impliedDirsFile(job.targetDir), `${facts.impliedDirs.join('\0')}\0`);
    const dir = fdFiles.openDir(job.targetDir);
    syncFileSystem(dir);
    fdFiles.close(dir);
    return {
      entries: facts.entries,
      unpackedBytes: facts.sizeBytes,
      digest: actual,
      diffId,
      compression,
      hasSkeleton: sink.hasSkeleton && facts.hasAllContent,
    };
  } finally {
    sink.destroy();
    writer.close();
    fdFiles.close(blob);
  }
}

function checkDigest(job: UnpackJob, actual: string, sizeBytes: number): void {
  if ((job.digest === null || actual === job.digest) && sizeBytes === job.sizeBytes) return;
  throw new AppError({
    code: 'ENGINE_DIGEST_MISMATCH',
    message:
      `the layer ${nameOf(job)} (${job.sizeBytes} bytes) has the digest ${actual} (${sizeBytes} ` +
      'bytes) after the download',
    hint: 'pull again; if this persists, something between this node and the registry modifies the data',
  });
}

/**
 * Decompresses data in the format indicated by its first bytes, hashes the output and passes it to the tar
 * reader. Errors are kept until the blob's digest has been checked.
 */
class TarSink {
  readonly #job: UnpackJob;
  readonly #hash = createHash('sha256');
  readonly #reader: TarReader;
  readonly #isBomb: (outBytes: number, inBytes: number) => boolean;
  #skeleton: SkeletonWriter | null = null;
  #entry: TarEntry | null = null;
  #inflater: Transform | null | undefined;
  #compression: UnpackFacts['compression'] = 'none';
  #outBytes = 0;
  #inBytes = 0;
  #fault: unknown;
  #ended: Promise<void> | null = null;

  constructor(
    job: UnpackJob,
    writer: LayerWriter,
    isTooMuch: (outBytes: number, inBytes: number) => boolean,
  ) {
    this.#job = job;
    this.#isBomb = isTooMuch;
    this.#reader = new TarReader({
      entry: (entry) => {
        this.#entry = entry;
        writer.entry(entry);
      },
      data: (chunk) => writer.data(chunk),
      entryEnd: () => {
        if (this.#entry !== null && this.#entry.sizeBytes > 0)
          this.#skeleton?.content(joinPath(cleanPath(this.#entry.path)), this.#entry.sizeBytes);
        writer.entryEnd();
      },
      frame: (bytes) => this.#skeleton?.bytes(bytes),
    });
  }

  get hasSkeleton(): boolean {
    return this.#skeleton !== null;
  }

  async write(chunk: Buffer): Promise<void> {
    this.#inBytes += chunk.length;
    if (this.#inflater === undefined) this.#begin(chunk);
    if (this.#fault !== undefined) {
      // Exceeding a limit or a full disk is reported immediately. A damaged archive may be the result of a
      // damaged download, so its digest is checked first.
      if (isAppError(this.#fault) && this.#fault.code !== 'ENGINE_LAYER_INVALID') throw this.#fault;
      return;
    }
    const inflater = this.#inflater ?? null;
    if (inflater === null) this.#take(chunk);
    else {
      await new Promise<void>((resolve) => {
        const done = (): void => resolve();
        inflater.once('close', done);
        inflater.write(chunk, () => {
          inflater.off('close', done);
          resolve();
        });
      });
    }
  }

  async end(): Promise<{ readonly diffId: string; readonly compression: UnpackFacts['compression'] }> {
    const inflater = this.#inflater ?? null;
    if (inflater !== null && this.#fault === undefined) inflater.end();
    if (this.#ended !== null) await this.#ended;
    if (this.#fault === undefined) this.#guard(() => this.#reader.end());
    if (this.#fault !== undefined) throw this.#fault;
    const diffId = `sha256:${this.#hash.digest('hex')}`;
    this.#skeleton?.finish();
    if (this.#job.diffId === null || diffId === this.#job.diffId)
      return { diffId, compression: this.#compression };
    throw new AppError({
      code: 'ENGINE_DIGEST_MISMATCH',
      message:
        `the layer ${nameOf(this.#job)} unpacks to ${diffId}, but the image's configuration ` +
        `specifies ${this.#job.diffId}`,
      hint: 'the image is corrupt: its publisher must push it again',
    });
  }

  destroy(): void {
    this.#inflater?.destroy();
    this.#skeleton?.close();
  }

  #begin(first: Buffer): void {
    this.#compression = compressionOf(first);
    const inflater = inflaterOf(this.#compression);
    this.#inflater = inflater;
    if (inflater === null) {
      if (this.#job.skeletonPath !== null) this.#skeleton = new SkeletonWriter(this.#job.skeletonPath);
      return;
    }
    // zlib only starts on the next chunk when its listeners have returned. This way, it works while files are written.
    inflater.on('data', (out: Buffer) => queueMicrotask(() => this.#take(out)));
    this.#ended = new Promise((resolve) => {
      inflater.once('end', resolve);
      inflater.once('close', resolve);
      inflater.once('error', (error) => {
        this.#fault ??= new AppError({
          code: 'ENGINE_LAYER_INVALID',
          message: `the layer ${nameOf(this.#job)} can't be decompressed: ${error.message}`,
          cause: error,
        });
        resolve();
      });
    });
  }

  #take(out: Buffer): void {
    if (this.#fault !== undefined) return;
    this.#guard(() => {
      this.#outBytes += out.length;
      this.#hash.update(out);
      if (this.#outBytes > limits.layerBytesMax)
        throw tooLarge(this.#job, `more than ${limits.layerBytesMax} bytes`);
      if (this.#isBomb(this.#outBytes, this.#inBytes))
        throw tooLarge(
          this.#job,
          `more than ${limits.layerRatioMax} times its size and a quarter of the free space`,
        );
      this.#reader.push(out);
    });
    if (this.#fault !== undefined) this.#inflater?.destroy();
  }

  #guard(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#fault = error;
    }
  }
}

/** Determines the compression format by the first bytes. */
function compressionOf(first: Buffer): UnpackFacts['compression'] {
  if (first[0] === 0x1f && first[1] === 0x8b) return 'gzip';
  return isZstd(first) ? 'zstd' : 'none';
}

function inflaterOf(compression: UnpackFacts['compression']): Transform | null {
  if (compression === 'none') return null;
  return compression === 'gzip'
    ? createGunzip({ chunkSize: inflatedChunkBytes })
    : zstdDecompressor({ chunkSize: inflatedChunkBytes });
}

function nameOf(job: UnpackJob): string {
  return job.digest ?? job.diffId ?? 'of the archive';
}

function tooLarge(job: UnpackJob, what: string): AppError {
  return new AppError({
    code: 'ENGINE_LAYER_LIMIT',
    message: `the layer ${nameOf(job)} unpacks to ${what}`,
    hint: 'it looks like a decompression bomb; do not use this image',
  });
}
