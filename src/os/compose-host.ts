import { existsSync, lstatSync, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { type FoundFile, readUpTo } from './plain-file.ts';

/** Reads standard input to its end. */
export function readStandardInput(maxBytes: number): FoundFile {
  const content = readUpTo(0, 0, maxBytes);
  return content === null ? { kind: 'too-large', maxBytes } : { kind: 'file', content };
}

export function namesIn(folder: string): ReadonlySet<string> {
  try {
    return new Set(readdirSync(folder));
  } catch {
    // A directory that can't be listed counts as empty.
    return new Set();
  }
}

/** The path with its first symbolic link resolved: `/a/link/b` becomes `/target/b`. */
export function followFirstLink(path: string): string {
  let at = '/';
  for (const part of path.split('/').filter((one) => one !== '')) {
    at = join(at, part);
    if (!existsSync(at)) return path;
    if (lstatSync(at).isSymbolicLink()) return path.replace(at, realpathSync(at));
  }
  return path;
}
