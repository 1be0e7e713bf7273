import { hash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** `stamp`: see `stampOf`. The digest of a file with an empty stamp is not remembered. */
type Stamped = { readonly name: string; readonly stamp: string };

const digestChars = 64;

/** Finds the SHA-256 of these files of `dir`. It only calls `read` for those that have changed since the last call. */
export function cachedDigests<File extends Stamped>(
  { dir, cacheDir }: { readonly dir: string; readonly cacheDir: string },
  files: readonly File[],
  read: (file: File) => string,
): (File & { readonly digest: string })[] {
  const path = `${cacheDir}/digests/${hash('sha256', dir)}`;
  const cached = readCache(path);
  const found = files.map((one) => ({ ...one, digest: cached.get(keyOf(one)) ?? read(one) }));
  writeCache(
    path,
    found.filter((one) => one.stamp !== '').map((one) => one.digest + keyOf(one)),
  );
  return found;
}

/** Names one version of a file. Some file systems give all files the same inode number, so the name counts, too. */
function keyOf({ name, stamp }: Stamped): string {
  return `${stamp} ${name}`;
}

function readCache(path: string): ReadonlyMap<string, string> {
  try {
    const lines = readFileSync(path, 'utf8').split('\0');
    return new Map(lines.map((line) => [line.slice(digestChars), line.slice(0, digestChars)]));
  } catch {
    return new Map();
  }
}

function writeCache(path: string, lines: readonly string[]): void {
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(`${path}.${process.pid}`, lines.join('\0'), { mode: 0o600 });
    renameSync(`${path}.${process.pid}`, path);
  } catch {
    // A pipeline may have no home directory. It then reads all files each time.
  }
}
