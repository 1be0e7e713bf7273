import { lstatSync, readlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { AppError, messageOf } from '../../base/app-error.ts';
import { cacheDirOf } from '../cache-dir.ts';
import { stampOf } from '../file-stamp.ts';
import { cachedDigests } from './digest-cache.ts';
import { sha256OfFile } from './project-entries.ts';
import { createHash } from 'node:crypto';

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

/** `digest`: its SHA-256, or the target of a link. `object`: the name that Git gives to these very bytes. */
export type DigestedFile = Omit<FoundFile, 'stamp'> & Readonly<Record<'digest' | 'object', string>>;

/** Adds the digests. The user's cache remembers them, so only changed files are read. Errors: CLI_CHECKOUT. */
export function withDigests(
  dir: string,
  files: readonly FoundFile[],
  {
    env,
    gitHash,
  }: { readonly env: Readonly<Record<string, string | undefined>>; readonly gitHash: 'sha1' | 'sha256' },
): DigestedFile[] {
  const read = ({ name, kind, sizeBytes }: FoundFile): string =>
    reading(name, () => {
      const target = kind === 'link' ? readlinkSync(`${dir}/${name}`) : '';
      const blob = createHash(gitHash).update(
        `blob ${sizeBytes + Buffer.byteLength(target)}\0${target}`,
      );
      const digest = target || sha256OfFile(`${dir}/${name}`, (piece) => blob.update(piece));
      return `${blob.digest('hex')} ${digest}`;
    });
  const digests = cachedDigests({ dir: `${gitHash}:${dir}`, cacheDir: cacheDirOf(env) }, files, read);
  return files.map(({ name, kind, sizeBytes }, at) => {
    const both = digests[at] ?? '';
    const cut = both.indexOf(' ');
    return { name, kind, sizeBytes, object: both.slice(0, cut), digest: both.slice(cut + 1) };
  });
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
