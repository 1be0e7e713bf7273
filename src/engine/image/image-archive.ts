import { dirname } from 'node:path';
import { pipeline, Readable } from 'node:stream';
import type { Transform } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { AppError, isAppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { freeBytes, openGrowing, readPieces } from '../../os/files.ts';
import { errorName } from '../../os/libc.ts';
import { cleanPath, pathKey } from './layer-path.ts';
import { isBomb } from './layer-rules.ts';
import { TarReader } from './tar-reader.ts';
import { isZstd, zstdDecompressor } from './zstd-frames.ts';
import { freeSpaceHint } from './layer-error.ts';

/** The position of an archived file in the archive on disk. */
export type ArchivedFile = { readonly offset: number; readonly sizeBytes: number };

/**
 * An archive from outside: one file on disk, with an index of its contents. Names in it are never used as
 * paths on this node.
 */
export type ImageArchive = {
  readonly path: string;
  /** By name; follows links inside the archive. null if it does not exist. */
  readonly find: (name: string) => ArchivedFile | null;
  /** The content of a small file; null if it does not exist. Errors: ENGINE_ARCHIVE_INVALID. */
  readonly bytes: (name: string) => Promise<Buffer | null>;
};

type Entries = Map<string, ArchivedFile | { readonly target: string }>;
const linksMax = 10;

/**
 * Writes a stream to `path` and indexes it as a tar archive at the same time; decompresses gzip and zstd.
 * `onGrown` is called after each write, with the archive so far. Its last file may be incomplete.
 * Errors: ENGINE_ARCHIVE_INVALID, ENGINE_ARCHIVE_LIMIT, ENGINE_DISK_FULL.
 */
export async function receiveArchive(
  stream: AsyncIterable<Uint8Array>,
  path: string,
  onGrown?: (archive: ImageArchive, writtenBytes: number) => Promise<void>,
): Promise<ImageArchive> {
  const entries: Entries = new Map();
  const reader: TarReader = new TarReader({
    entry: (entry) => {
      if (entries.size >= limits.archiveEntriesMax)
        throw new AppError({
          code: 'ENGINE_ARCHIVE_LIMIT',
          message: `the archive has more than ${limits.archiveEntriesMax} entries`,
          hint: 'if it contains a file system and not an image, use flotilla import',
        });
      const key = pathKey(cleanPath(entry.path));
      const target = Buffer.from(entry.linkTarget).toString('latin1');
      if (entry.kind === 'file')
        entries.set(key, { offset: reader.position, sizeBytes: entry.sizeBytes });
      else if (entry.kind === 'hardlink') entries.set(key, { target });
      else if (entry.kind === 'symlink')
        entries.set(key, {
          target: target.startsWith('/') ? target : `${key.slice(0, key.lastIndexOf('/') + 1)}${target}`,
        });
    },
    data: () => undefined,
    entryEnd: () => undefined,
  });
  const archive = archiveOf(path, entries);
  await spool(stream, path, {
    take: (piece) => reader.push(piece),
    onWritten: (writtenBytes) => onGrown?.(archive, writtenBytes),
  });
  try {
    reader.end();
  } catch (error) {
    throw explain(error);
  }
  return archive;
}

function archiveOf(path: string, entries: Entries): ImageArchive {
  const find = (name: string): ArchivedFile | null => follow(entries, name);
  return {
    path,
    find,
    bytes: async (name) => {
      const found = find(name);
      if (found === null) return null;
      if (found.sizeBytes > limits.manifestBytesMax)
        throw invalidArchive(
          `${name} has ${found.sizeBytes} bytes; ${limits.manifestBytesMax} are allowed`,
        );
      const parts: Uint8Array[] = [];
      for await (const part of readPieces(path, found)) parts.push(part);
      return Buffer.concat(parts);
    },
  };
}

/** Writes the decompressed data to a file; `take` gets each chunk first. */
async function spool(
  stream: AsyncIterable<Uint8Array>,
  path: string,
  {
    take,
    onWritten,
  }: {
    readonly take: (piece: Uint8Array) => void;
    readonly onWritten: (writtenBytes: number) => Promise<void> | undefined;
  },
): Promise<void> {
  const file = await openGrowing(path);
  try {
    for await (const piece of unpacked(stream, await freeBytes(dirname(path)))) {
      take(piece);
      await file.write(piece);
      await onWritten(file.sizeBytes());
    }
  } catch (error) {
    throw explain(error);
  } finally {
    await file.close();
  }
}

function follow(entries: Entries, name: string): ArchivedFile | null {
  let wanted = name;
  for (let links = 0; links < linksMax; links += 1) {
    const found = entries.get(pathKey(cleanPath(Buffer.from(wanted, 'latin1'))));
    if (found === undefined) return null;
    if ('offset' in found) return found;
    wanted = found.target;
  }
  return null;
}

async function* unpacked(
  stream: AsyncIterable<Uint8Array>,
  free: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const iterator = stream[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < magicBytes) {
    const next = await iterator.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  let readBytes = 0;
  const allFiles = async function* (): AsyncGenerator<Uint8Array, void, undefined> {
    readBytes += head.length;
    if (head.length > 0) yield head;
    for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) {
      readBytes += next.value.length;
      yield next.value;
    }
  };
  const inflater = inflaterFor(head);
  if (inflater === null) return yield* allFiles();
  // NOTE: its errors are thrown by the loop below.
  pipeline(Readable.from(allFiles(), { objectMode: false }), inflater, () => undefined);
  let sizeBytes = 0;
  for await (const piece of inflater) {
    const chunk: Buffer = piece;
    sizeBytes += chunk.length;
    if (isBomb(sizeBytes, readBytes, free))
      throw new AppError({
        code: 'ENGINE_ARCHIVE_LIMIT',
        message:
          `the archive unpacks to more than ${limits.layerRatioMax} times its size ` +
          'and a quarter of the free space',
        hint: 'it looks like a decompression bomb; do not use it',
      });
    yield chunk;
  }
}

const magicBytes = 6;
const inflatedChunkBytes = 256 * 1024;

/** Errors: ENGINE_ARCHIVE_INVALID for unsupported compression formats. */
function inflaterFor(head: Buffer): Transform | null {
  if (head[0] === 0x1f && head[1] === 0x8b) return createGunzip();
  if (isZstd(head)) return zstdDecompressor({ chunkSize: inflatedChunkBytes });
  if (head.toString('hex', 0, 6) === 'fd377a585a00') throw unknownCompression('xz', 'xz');
  if (head.toString('latin1', 0, 3) === 'BZh') throw unknownCompression('bzip2', 'bzip2');
  return null;
}

function unknownCompression(name: string, program: string): AppError {
  return new AppError({
    code: 'ENGINE_ARCHIVE_INVALID',
    message: `the archive is compressed with ${name}; gzip and zstd can be read`,
    hint: `decompress it first: ${program} -dc FILE | …`,
  });
}

function explain(error: unknown): unknown {
  const name = errorName(error) ?? '';
  if (name === 'ENOSPC' || name === 'EDQUOT')
    return new AppError({
      code: 'ENGINE_DISK_FULL',
      message: 'the disk is full while loading an archive',
      hint: freeSpaceHint,
      cause: error,
    });
  if (isAppError(error, 'ENGINE_LAYER_INVALID'))
    return invalidArchive(error.fact?.kind === 'bad-archive' ? error.fact.reason : error.message, error);
  if (name.startsWith('Z_') || name.startsWith('ZSTD_') || name === 'ERR_BUFFER_TOO_LARGE')
    return invalidArchive("it can't be decompressed", error);
  return error;
}

export function invalidArchive(what: string, cause?: unknown): AppError {
  return new AppError({
    code: 'ENGINE_ARCHIVE_INVALID',
    message: `this is not an image archive, or it is corrupt: ${what}`,
    hint: 'image archives are created by `save`; use `import` for a plain file system',
    ...(cause === undefined ? {} : { cause }),
  });
}
