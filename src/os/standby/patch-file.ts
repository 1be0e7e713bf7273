import { type BigIntStats, closeSync, constants, fstatSync, openSync } from 'node:fs';
import { type FileHandle, lstat, mkdir, open, rm } from 'node:fs/promises';
import { changeTimes, openFlags, openInside, resolve } from '../fd-ops.ts';
import { errorName, libcAsync } from '../libc.ts';

const chunkBytes = 4 * 1024 * 1024;
const blockBytes = 128 * 1024;
/** FICLONE. */
const cloneRequest = 0x40049409;
/** New buffers for each file would pile up faster than they are collected. */
let spare: WeakRef<Buffer> | undefined;
let ioctl: ReturnType<typeof libcAsync> | undefined;

/**
 * Gives a file in `target` the content and the modification time of the one in `source`: with a reflink if the file
 * system has them, otherwise by writing the blocks that differ. If the source is no plain file with a single name,
 * the copy is removed instead. In: `path`, relative and in bytes. Nobody else writes to `target`.
 */
export async function patchFile(
  { source, target }: { readonly source: string; readonly target: string },
  path: Buffer,
  signal: AbortSignal,
): Promise<void> {
  const copyPath = await placeIn(target, path);
  const before = await lstat(copyPath).catch(() => null);
  await using from = await openPlainFile(source, path);
  if (from === null || before?.isFile() === false || (before?.nlink ?? 1) > 1)
    await rm(copyPath, { recursive: true, force: true });
  if (from === null) return;
  const facts = await from.stat({ bigint: true });
  await using to = await open(copyPath, constants.O_RDWR | constants.O_CREAT, 0o600);
  // The new time is set last, so that rsync copies a file again that was left unfinished.
  changeTimes(to.fd, { seconds: 0, nanoseconds: 0 });
  await to.truncate(Number(facts.size));
  ioctl ??= libcAsync('int ioctl(int fd, unsigned long request, int source)');
  if ((await ioctl(to.fd, cloneRequest, from.fd)) !== 0)
    await writeDifferences({ from, to, sizeBytes: Number(facts.size) }, signal);
  changeTimes(to.fd, modifiedTime(facts));
}

/** Makes real directories above a path, so that no link in the copy leads elsewhere. Returns the whole path. */
async function placeIn(target: string, path: Buffer): Promise<Buffer> {
  const below = (part: Buffer): Buffer => Buffer.concat([Buffer.from(`${target}/`), part]);
  for (let end = path.indexOf('/'); end !== -1; end = path.indexOf('/', end + 1)) {
    const dir = below(path.subarray(0, end));
    if ((await lstat(dir).catch(() => null))?.isDirectory() === true) continue;
    await rm(dir, { force: true });
    await mkdir(dir, 0o700);
  }
  return below(path);
}

/** NOTE: a running container can replace any part of the path with a link or a device. */
async function openPlainFile(source: string, path: Buffer): Promise<FileHandle | null> {
  const root = openSync(source, constants.O_RDONLY | constants.O_DIRECTORY);
  let fd: number | null = null;
  try {
    fd = openInside(root, path, { flags: openFlags.path, resolve: resolve.inRoot | resolve.noSymlinks });
    const facts = fd === null ? null : fstatSync(fd);
    return facts?.isFile() === true && facts.nlink === 1 ? await open(`/proc/self/fd/${fd}`) : null;
  } catch (error) {
    if (errorName(error) === 'ELOOP' || errorName(error) === 'ENOTDIR') return null;
    throw error;
  } finally {
    if (fd !== null) closeSync(fd);
    closeSync(root);
  }
}

async function writeDifferences(
  {
    from,
    to,
    sizeBytes,
  }: { readonly from: FileHandle; readonly to: FileHandle; readonly sizeBytes: number },
  signal: AbortSignal,
): Promise<void> {
  const length = Math.min(chunkBytes, sizeBytes);
  const buffer = spare?.deref() ?? Buffer.allocUnsafeSlow(2 * chunkBytes);
  spare = undefined;
  using _ = { [Symbol.dispose]: () => void (spare = new WeakRef(buffer)) };
  const [wanted, present] = [buffer.subarray(0, chunkBytes), buffer.subarray(chunkBytes)];
  for (let at = 0; at < sizeBytes;) {
    signal.throwIfAborted();
    const reads = await Promise.all([from.read(wanted, 0, length, at), to.read(present, 0, length, at)]);
    const count = Math.min(reads[0].bytesRead, reads[1].bytesRead);
    // The file of a running program has shrunk. The next pass sees that.
    if (count === 0) return;
    for (let start = 0; start < count;) {
      const end = Math.min(start + blockBytes, count);
      const isEqual = wanted.compare(present, start, end, start, end) === 0;
      start = isEqual
        ? end
        : start + (await to.write(wanted, start, end - start, at + start)).bytesWritten;
    }
    at += count;
  }
}

function modifiedTime({ mtimeNs }: BigIntStats): Parameters<typeof changeTimes>[1] {
  const nanoseconds = ((mtimeNs % 1_000_000_000n) + 1_000_000_000n) % 1_000_000_000n;
  return { seconds: Number((mtimeNs - nanoseconds) / 1_000_000_000n), nanoseconds: Number(nanoseconds) };
}
