import { lstatSync, mkdirSync, readFileSync, readlinkSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { AppError, messageOf } from '../../base/app-error.ts';
import { cacheDirOf } from '../cache-dir.ts';
import { stampOf } from '../tree-facts.ts';
import { sha256Of, sha256OfFile } from './project-entries.ts';

/** `program`: a file with the x bit. `stamp`: see `stampOf`. */
export type FoundFile = {
  readonly name: string;
  readonly kind: 'file' | 'program' | 'link';
  readonly sizeBytes: number;
  readonly stamp: string;
};

/** Looks up the files and links with these names, and leaves out all else. It follows no link. Errors: CLI_CHECKOUT. */
export function findFiles(dir: string, names: readonly string[]): FoundFile[] {
  const nowMs = Date.now();
  const known = new Map([['.', true]]);
  const isDirectory = (name: string): boolean => {
    const answer =
      known.get(name) ??
      (isDirectory(dirname(name)) &&
        lstatSync(`${dir}/${name}`, { throwIfNoEntry: false })?.isDirectory() === true);
    known.set(name, answer);
    return answer;
  };
  return names.flatMap((name) =>
    reading(name, (): FoundFile | [] => {
      const facts = isDirectory(dirname(name))
        ? lstatSync(`${dir}/${name}`, { bigint: true, throwIfNoEntry: false })
        : undefined;
      if (facts === undefined && name.includes('\uFFFD')) throw new Error('its name is not in UTF-8');
      if (facts?.isFile() !== true)
        return facts?.isSymbolicLink() === true ? { name, kind: 'link', sizeBytes: 0, stamp: '' } : [];
      const kind = (Number(facts.mode) & 0o100) === 0 ? 'file' : 'program';
      return { name, kind, sizeBytes: Number(facts.size), stamp: stampOf(facts, nowMs) };
    }),
  );
}

/**
 * Adds the SHA-256 of each file, and the target of each link. The user's cache remembers the digests by their stamps,
 * so only changed files are read. Errors: CLI_CHECKOUT.
 */
export function withDigests(
  dir: string,
  files: readonly FoundFile[],
  env: Readonly<Record<string, string | undefined>>,
): (Omit<FoundFile, 'stamp'> & { readonly digest: string })[] {
  const cachePath = `${cacheDirOf(env)}/digests/${sha256Of(dir)}`;
  const cached = readCache(cachePath);
  const lines: string[] = [];
  const entries = files.map(({ name, kind, sizeBytes, stamp }) => {
    const path = `${dir}/${name}`;
    // Some file systems give all files the same inode number, so the name counts, too.
    const key = `${stamp} ${name}`;
    const digest =
      cached.get(key) ??
      reading(name, () => (kind === 'link' ? readlinkSync(path) : sha256OfFile(path)));
    if (stamp !== '') lines.push(digest + key);
    return { name, kind, sizeBytes, digest };
  });
  writeCache(cachePath, lines);
  return entries;
}

const digestChars = 64;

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

function reading<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw new AppError({
      code: 'CLI_CHECKOUT',
      message: `${name} can't be read: ${messageOf(cause)}`,
      hint: "if the server doesn't need it, list it in .gitignore",
      cause,
    });
  }
}
