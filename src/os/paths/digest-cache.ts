import { hash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';

/** `stamp`: see `stampOf`. The digest of a file with an empty stamp is not remembered. */
type Stamped = { readonly name: string; readonly stamp: string };

const unusedMsMax = 30 * 24 * 3_600_000;

/** Finds the digests of these files of `dir`. It only calls `read` for those that have changed since the last call. */
export function cachedDigests<File extends Stamped>(
  { dir, cacheDir }: { readonly dir: string; readonly cacheDir: string },
  files: readonly File[],
  read: (file: File) => string,
): string[] {
  const path = `${cacheDir}/digests/${hash('sha256', dir)}`;
  const cached = readCache(path);
  const parts: string[] = [];
  const digests = files.map((one) => {
    const key = keyOf(one);
    const digest = cached.get(key) ?? read(one);
    if (one.stamp !== '') parts.push(digest, key);
    return digest;
  });
  writeCache(path, parts);
  return digests;
}

/** Names one version of a file. Some file systems give all files the same inode number, so the name counts, too. */
function keyOf({ name, stamp }: Stamped): string {
  return `${stamp} ${name}`;
}

function readCache(path: string): ReadonlyMap<string, string> {
  try {
    const parts = readFileSync(path, 'utf8').split('\0');
    const digests = new Map<string, string>();
    for (let at = 0; at + 1 < parts.length; at += 2) digests.set(parts[at + 1] ?? '', parts[at] ?? '');
    return digests;
  } catch {
    return new Map();
  }
}

function writeCache(path: string, lines: readonly string[]): void {
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(`${path}.${process.pid}`, lines.join('\0'), { mode: 0o600 });
    const isNew = !existsSync(path);
    renameSync(`${path}.${process.pid}`, path);
    if (isNew) removeUnused(dirname(path));
  } catch {
    // A pipeline may have no home directory. It then reads all files each time.
  }
}

/** Removes the lists of directories that nobody has deployed for a month. Each use writes its list again. */
function removeUnused(listsDir: string): void {
  const oldestMs = Date.now() - unusedMsMax;
  for (const path of readdirSync(listsDir).map((name) => `${listsDir}/${name}`))
    if (statSync(path).mtimeMs < oldestMs) rmSync(path, { force: true });
}
