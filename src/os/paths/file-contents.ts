import { createHash, randomUUID } from 'node:crypto';
import { constants, createReadStream, existsSync, statSync } from 'node:fs';
import { chmod, copyFile, lchown, link, mkdir, open, rename, stat, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { AppError } from '../../base/app-error.ts';
import { ensureDir, listDir, removeTree, syncDir } from '../files.ts';
import { errorName } from '../libc.ts';
import type { ProjectEntry } from './project-entries.ts';

/*
 * Contents of files travel as a stream of records: 64 hex digits of the SHA-256, 16 decimal digits of the size, and
 * that many bytes.
 */

const digestChars = 64;
const headBytes = digestChars + 16;
const pieceBytes = 256 * 1024;

/** The stream of these files, by their digests. */
export async function* streamContents(
  files: Iterable<readonly [string, string]>,
): AsyncGenerator<Uint8Array> {
  for (const [digest, path] of files) {
    const { size } = await stat(path);
    yield Buffer.from(digest + String(size).padStart(headBytes - digestChars, '0'));
    if (size > 0) yield* createReadStream(path, { end: size - 1, highWaterMark: pieceBytes });
  }
}

/** The contents of an application's files that are too large for the store: one file for each digest. */
export class FileContents {
  readonly #dir: string;

  /** `dataDir`: that of the agent. */
  constructor(dataDir: string, projectName: string) {
    this.#dir = join(dataDir, 'contents', projectName);
  }

  static projectNames(dataDir: string): Promise<string[]> {
    return listDir(join(dataDir, 'contents')).catch(() => []);
  }

  pathOf(digest: string): string {
    if (!/^[0-9a-f]{64}$/.test(digest))
      throw damaged(`${JSON.stringify(digest.slice(0, 100))} is no digest`);
    return join(this.#dir, digest);
  }

  missing(digests: readonly string[]): string[] {
    return digests.filter((one) => !existsSync(this.pathOf(one)));
  }

  /** The size of these contents together. A digest counts as often as it is given. */
  sizeOf(digests: readonly string[]): number {
    return digests.reduce((sum, one) => sum + statSync(this.pathOf(one)).size, 0);
  }

  read(digests: readonly string[]): AsyncGenerator<Uint8Array> {
    return streamContents(digests.map((one) => [one, this.pathOf(one)]));
  }

  /** Stores the contents of a stream. Each gets its name once it is checked and on the disk. Returns their digests. */
  async receive(stream: AsyncIterable<Uint8Array>, bytesMax: number): Promise<string[]> {
    const incoming = join(this.#dir, `incoming-${randomUUID()}`);
    const reader = new PieceReader(stream);
    if (await reader.isAtEnd()) return [];
    await ensureDir(incoming);
    const digests = new Set<string>();
    try {
      for (let leftBytes = bytesMax; !(await reader.isAtEnd());) {
        const head = (await buffer(reader.take(headBytes))).toString('latin1');
        if (!/^[0-9a-f]{64}\d{16}$/.test(head)) throw damaged('a record has no digest and size');
        const [digest, sizeBytes] = [head.slice(0, digestChars), Number(head.slice(digestChars))];
        leftBytes -= sizeBytes;
        if (leftBytes < 0)
          throw new AppError({ code: 'BASE_LIMIT', message: `the files exceed ${bytesMax} bytes` });
        await writeChecked(join(incoming, digest), digest, reader.take(sizeBytes));
        digests.add(digest);
      }
      for (const digest of digests) await rename(join(incoming, digest), this.pathOf(digest));
      await syncDir(this.#dir);
      return [...digests];
    } finally {
      await reader.close();
      await removeTree(incoming);
    }
  }

  /** Removes all other contents, and what an upload that was cut off before `staleMs` has left. */
  async keepOnly(digests: ReadonlySet<string>, staleMs: number): Promise<void> {
    for (const name of await listDir(this.#dir)) {
      const path = join(this.#dir, name);
      if (digests.has(name) || (name.startsWith('incoming-') && (await stat(path)).mtimeMs > staleMs))
        continue;
      await removeTree(path);
    }
  }

  /**
   * Creates a read-only copy of these entries, parents first. Its files are hard links where the owner and mode allow.
   */
  async createCopy(path: string, entries: readonly ProjectEntry[]): Promise<void> {
    const dirs = new Set<string>();
    for (const { name, kind, digest, mode, uid, gid } of entries) {
      const target = join(path, name);
      // NOTE: a link in the place of a parent would lead anywhere.
      if (name !== '' && !dirs.has(dirname(target))) throw damaged(`${name} is in no directory`);
      if (kind === 'dir') await mkdir(target).then(() => dirs.add(target));
      if (kind === 'link') await symlink(digest, target);
      if (kind === 'file') {
        const source = this.pathOf(digest);
        const facts = await stat(source);
        const isSame = (facts.mode & 0o777) === (mode & 0o777) && facts.uid === uid && facts.gid === gid;
        await (isSame || facts.nlink === 1 ? link : copyAnew)(source, target).catch((error: unknown) =>
          errorName(error) === 'EMLINK' ? copyAnew(source, target) : Promise.reject(error),
        );
        if (isSame) continue;
      }
      await lchown(target, uid, gid).catch((error: unknown) => {
        // A daemon without root only has some IDs.
        if (!['EINVAL', 'EPERM'].includes(errorName(error) ?? '')) throw error;
      });
      if (kind !== 'link') await chmod(target, mode & 0o777);
    }
  }
}

/** NOTE: a plain copy would write through a link that has the same name. */
function copyAnew(source: string, target: string): Promise<void> {
  return copyFile(source, target, constants.COPYFILE_EXCL);
}

async function writeChecked(
  path: string,
  digest: string,
  pieces: AsyncIterable<Uint8Array>,
): Promise<void> {
  await using file = await open(path, 'w', 0o600);
  const hash = createHash('sha256');
  for await (const piece of pieces) {
    hash.update(piece);
    await file.writeFile(piece);
  }
  if (hash.digest('hex') !== digest) throw damaged('a file has changed while it was sent');
  await file.datasync();
}

/** Hands out a stream in portions of given sizes. */
class PieceReader {
  readonly #pieces: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array();

  constructor(stream: AsyncIterable<Uint8Array>) {
    this.#pieces = stream[Symbol.asyncIterator]();
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#rest.length === 0) {
      const next = await this.#pieces.next();
      if (next.done === true) return true;
      this.#rest = next.value;
    }
    return false;
  }

  async *take(sizeBytes: number): AsyncGenerator<Uint8Array> {
    for (let leftBytes = sizeBytes; leftBytes > 0;) {
      if (await this.isAtEnd()) throw damaged('they end within a file');
      const piece = this.#rest.subarray(0, leftBytes);
      this.#rest = this.#rest.subarray(piece.length);
      leftBytes -= piece.length;
      yield piece;
    }
  }

  async close(): Promise<void> {
    await this.#pieces.return?.();
  }
}

function damaged(reason: string): AppError {
  return new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: `the project's files can't be used: ${reason}`,
  });
}
