import { lstatSync, readlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { AppError, messageOf } from '../../base/app-error.ts';
import { cacheDirOf } from '../cache-dir.ts';
import { stampOf } from '../file-stamp.ts';
import { cachedDigests } from './digest-cache.ts';
import { sha256OfFile } from './project-entries.ts';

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
  const read = ({ name, kind }: FoundFile): string =>
    reading(name, () =>
      kind === 'link' ? readlinkSync(`${dir}/${name}`) : sha256OfFile(`${dir}/${name}`),
    );
  return cachedDigests({ dir, cacheDir: cacheDirOf(env) }, files, read).map(
    ({ stamp: _stamp, ...one }) => one,
  );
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
