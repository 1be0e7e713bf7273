import { existsSync, lstatSync, readdirSync, realpathSync, type Dirent } from 'node:fs';
import { join } from 'node:path';
import { type FoundFile, readUpTo } from './plain-file.ts';

/** Reads standard input to its end. */
export function readStandardInput(maxBytes: number): FoundFile {
  const content = readUpTo(0, 0, maxBytes);
  return content === null ? { kind: 'too-large', maxBytes } : { kind: 'file', content };
}

export function namesIn(folder: string): ReadonlySet<string> {
  return new Set(entriesIn(folder).map((one) => one.name));
}

/** The entries of a directory with their types; none if it can't be listed. */
export function entriesIn(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    return [];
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
