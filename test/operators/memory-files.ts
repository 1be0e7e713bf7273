import { AsyncLocalStorage } from 'node:async_hooks';
import type { FoundFile } from '../../src/os/plain-file.ts';

// What agents, daemons and the reader of compose files get instead of src/os: see stand-ins.ts.

/** The content of all files, by path. */
export const files: Map<string, string> = new Map();

/** What a container has written into a directory. */
export type Entry = { readonly name: string; readonly modifiedMs: number };

/** The directories for bind mounts on the machine that handles the current call. */
export const hostPaths: AsyncLocalStorage<ReadonlyMap<string, ReadonlySet<Entry>>> =
  new AsyncLocalStorage();

export async function pathEntries(path: string, names?: readonly string[]): Promise<Entry[]> {
  return [...(hostPaths.getStore()?.get(path) ?? [])].filter((one) => names?.includes(one.name) ?? true);
}

export function replaceFileSync(path: string, content: string | readonly string[]): void {
  files.set(path, typeof content === 'string' ? content : content.join(''));
}

export async function writeFileWhole(path: string, content: string | readonly string[]): Promise<void> {
  replaceFileSync(path, content);
}

export { replaceFileSync as replaceVolatileSync };

/** What a power cut could not take back, by path. */
export const syncedFiles: Map<string, string> = new Map();

export async function writeFileDurable(path: string, content: string): Promise<void> {
  replaceFileSync(path, content);
  syncedFiles.set(path, content);
}

export async function readTextIfThere(path: string): Promise<string | null> {
  return files.get(path) ?? null;
}

export function readPlainFile(path: string): FoundFile {
  const text = files.get(path);
  return text === undefined ? { kind: 'missing' } : { kind: 'file', content: Buffer.from(text) };
}

export async function removeFile(path: string): Promise<void> {
  files.delete(path);
}

export async function removeTree(dir: string): Promise<void> {
  for (const path of files.keys()) if (path.startsWith(`${dir}/`)) files.delete(path);
}

export async function listDir(dir: string): Promise<string[]> {
  const below = [...files.keys()].filter((path) => path.startsWith(`${dir}/`));
  return [...new Set(below.map((path) => path.slice(dir.length + 1).split('/')[0] ?? ''))].sort();
}

export async function ensureDir(): Promise<void> {}

export function isOnTmpfs(): boolean {
  return true;
}

/** Only asked for paths with a template, and no machine has one with such a name. */
export function statFileSync(): null {
  return null;
}

/** Nothing takes up space. */
export async function treeSizes(): Promise<ReadonlyMap<string, number>> {
  return new Map();
}

export const measureTrees = treeSizes;

export async function freeBytes(): Promise<number> {
  return 1e9;
}

/** Every machine has restic and rsync. */
export function requireProgram(): void {}

/** The pause of `backup run`: see command.ts. */
export async function setTimeout(): Promise<void> {}
