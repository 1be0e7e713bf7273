import { createHash } from 'node:crypto';
import {
  chmodSync,
  closeSync,
  fchmodSync,
  mkdirSync,
  openSync,
  readSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { pipeline, Readable, type Transform } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { createGunzip, createGzip } from 'node:zlib';
import { removeFile } from '../files.ts';
import { pathExistsSync, removeEmptyDirSync } from '../sync-files.ts';
import { treeFacts } from '../tree-facts.ts';
import type { FoundFile } from './file-digests.ts';
import { createJsonGuard } from '../../base/json-limits.ts';
import { AppError } from '../../base/app-error.ts';

/*
 * The stream in which `flotilla deploy` sends files. Inside gzip, it has the length of a header (four bytes, big
 * endian), that header, and the contents of the files in the order in which the header lists them.
 */

type Entry = Omit<FoundFile, 'stamp'> & { readonly digest: string };

const lengthBytes = 4;
const pieceBytes = 256 * 1024;
const headerBytesMax = 32 * 1024 * 1024;

/**
 * Returns the stream for these files. One that has become shorter is padded with zeros, so that the reader finds its
 * digest wrong. `contents`: by name, what is sent in place of the files on the disk.
 */
export function packFiles(
  dir: string,
  header: string,
  entries: readonly Entry[],
  contents?: ReadonlyMap<string, Uint8Array>,
): AsyncIterable<Uint8Array> {
  function* pieces(): Generator<Uint8Array, void, undefined> {
    const length = Buffer.alloc(lengthBytes);
    length.writeUInt32BE(Buffer.byteLength(header));
    yield Buffer.concat([length, Buffer.from(header)]);
    for (const { name, sizeBytes } of entries.filter((one) => one.kind !== 'link')) {
      const content = contents?.get(name);
      if (content !== undefined) {
        yield content;
        continue;
      }
      const fd = treeFacts.openFile(Buffer.from(`${dir}/${name}`));
      try {
        for (let at = 0; at < sizeBytes; at += pieceBytes) {
          const piece = Buffer.alloc(Math.min(pieceBytes, sizeBytes - at));
          readSync(fd, piece, 0, piece.length, at);
          yield piece;
        }
      } finally {
        closeSync(fd);
      }
    }
  }
  return through(pieces(), createGzip({ level: 1, chunkSize: pieceBytes }));
}

/** Pipes a source through a transform, which also gets the source's error. */
function through(
  source: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  transform: Transform,
): Transform {
  return pipeline(Readable.from(source), transform, () => undefined);
}

/** Reads such a stream into a directory. The caller checks the names before it asks for any change. */
export class FileUnpacker {
  readonly #dir: string;
  readonly #stream: Transform;
  readonly #chunks: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(dir: string, content: AsyncIterable<Uint8Array>) {
    this.#dir = dir;
    this.#stream = through(content, createGunzip({ chunkSize: 64 * 1024 }));
    this.#chunks = this.#stream[Symbol.asyncIterator]();
  }

  /** Reads the header, which is JSON. Errors: BASE_LIMIT, as soon as it exceeds a limit. */
  async readHeader(): Promise<string> {
    const subject = 'the list of the files';
    const sizeBytes = (await buffer(this.#take(lengthBytes))).readUInt32BE();
    if (sizeBytes > headerBytesMax)
      throw new AppError({
        code: 'BASE_LIMIT',
        message: `${subject} is too long: the limit is ${headerBytesMax} bytes`,
      });
    const guard = createJsonGuard(subject);
    const pieces: Buffer[] = [];
    for await (const piece of this.#take(sizeBytes)) {
      guard(piece);
      pieces.push(piece);
    }
    return Buffer.concat(pieces).toString();
  }

  /** Removes a file, and the directories that become empty, as Git does. */
  async remove(name: string): Promise<void> {
    await removeFile(`${this.#dir}/${name}`);
    for (let above = dirname(name); above !== '.'; above = dirname(above))
      if (!removeEmptyDirSync(`${this.#dir}/${above}`)) return;
  }

  /** Writes the next entry, with the modes that Git gives. */
  async write({ name, kind, digest, sizeBytes }: Entry): Promise<void> {
    const path = `${this.#dir}/${name}`;
    // An entry without content waits for nothing, so many of them would block the daemon.
    await setImmediate();
    makeDirectories(dirname(path));
    if (kind === 'link') return symlinkSync(digest, path);
    const [fd, hash] = [openSync(path, 'wx'), createHash('sha256')];
    try {
      fchmodSync(fd, kind === 'program' ? 0o755 : 0o644);
      for await (const piece of this.#take(sizeBytes)) {
        hash.update(piece);
        writeFileSync(fd, piece);
      }
    } finally {
      closeSync(fd);
    }
    if (hash.digest('hex') !== digest) throw new Error(`${name} has changed while it was being sent`);
  }

  async readEnd(): Promise<void> {
    if (this.#rest.length > 0 || (await this.#chunks.next()).done !== true)
      throw new Error('there is more content than was listed');
  }

  /** Makes the call that waits for content fail with this error. */
  close(error?: Error): void {
    this.#stream.destroy(error);
  }

  async *#take(sizeBytes: number): AsyncGenerator<Buffer, void, undefined> {
    for (let leftBytes = sizeBytes; leftBytes > 0;) {
      if (this.#rest.length === 0) {
        const next = await this.#chunks.next();
        if (next.done === true) throw new Error('the content ends early');
        this.#rest = next.value;
      }
      const piece = this.#rest.subarray(0, leftBytes);
      this.#rest = this.#rest.subarray(piece.length);
      leftBytes -= piece.length;
      yield piece;
    }
  }
}

function makeDirectories(path: string): void {
  if (pathExistsSync(path)) return;
  makeDirectories(dirname(path));
  mkdirSync(path);
  chmodSync(path, 0o755);
}
