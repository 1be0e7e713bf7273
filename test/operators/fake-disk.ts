import { directoryAt, machineAt, removeCopies, setDirectory, tableOf } from './directories.ts';
import type { Entry } from './memory-files.ts';

// What the steps of `compose backup` and `compose restore` get instead of the file system: see stand-ins.ts.

const inodes = new WeakMap<Set<Entry>, string>();
let inodeCount = 0;

export async function identityOf(path: string): Promise<{ device: string; inode: string } | null> {
  const found = path === '' ? undefined : await directoryAt(path);
  if (found === undefined) return null;
  if (!inodes.has(found)) inodes.set(found, String((inodeCount += 1)));
  return { device: '1', inode: inodes.get(found) ?? '' };
}

export async function fileFacts(path: string): Promise<{ kind: string; sizeBytes: number } | null> {
  const found = path === '' ? undefined : await directoryAt(path);
  return found === undefined ? null : { kind: path.endsWith('/dump') ? 'file' : 'dir', sizeBytes: 0 };
}

export async function listDir(dir: string): Promise<string[]> {
  const below = [...tableOf(dir).keys()].filter((one) => one.startsWith(`${dir}/`));
  const entries = Array.from((await directoryAt(dir)) ?? [], (one) => one.name);
  return [...below.map((one) => one.slice(dir.length + 1)), ...entries];
}

export async function ensureDir(path: string): Promise<void> {
  if ((await directoryAt(path)) === undefined) await setDirectory(path, new Set());
}

export async function renamePath(from: string, to: string): Promise<void> {
  await setDirectory(to, (await directoryAt(from)) ?? new Set());
  removeCopies(from);
}

export async function removeTree(path: string): Promise<void> {
  removeCopies(path);
}

/** No virtual time passes before this has ended. */
export function exchange(a: string, b: string): void {
  void Promise.all([directoryAt(a), directoryAt(b)]).then(([first, second]) => {
    if (first === undefined || second === undefined) throw new Error(`${a} or ${b} does not exist`);
    return Promise.all([setDirectory(a, second), setDirectory(b, first)]);
  });
}

export function syncDir(path: string): Promise<void> {
  return machineAt(path).work('writes to its disk');
}

export async function resolveLinks(path: string): Promise<string> {
  return path;
}

export async function pathExists(path: string): Promise<boolean> {
  return (await fileFacts(path)) !== null;
}

export async function moveTree(from: string, to: string): Promise<void> {
  await renamePath(from, to);
  await syncDir(to);
}

export async function isReadOnly(): Promise<boolean> {
  return false;
}

export function setOwnerAndMode(): void {}

/** The simulated disks have no owners. */
export async function readOwners(): Promise<object> {
  return {};
}

export function makeFormerDirs(_: unknown, dir: string): Promise<void> {
  return ensureDir(dir);
}

/** The files of projects are the operator's, and no machine loses them. */
export async function writeProject(): Promise<object> {
  return {};
}

export function packFiles(): null {
  return null;
}

export async function* readPieces(): AsyncGenerator<Uint8Array> {}

export { ensureDir as writeFileDurable, renamePath as renameDurable, syncDir as syncTree };
export { freeBytes, readTextIfThere } from './memory-files.ts';

/** Only `database upgrade` writes such a file, and no operator has that command. */
export function openGrowing(): never {
  throw new Error('the simulation lacks growing files');
}
