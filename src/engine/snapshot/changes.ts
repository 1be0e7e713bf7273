import { closeFd, getXattr, openFlags, openInside, resolve } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { rawNames } from '../../os/files.ts';
import { errorName } from '../../os/libc.ts';
import { overlayXattr } from '../../os/rootless/user-namespace.ts';
import { treeFacts } from '../../os/tree-facts.ts';
import type { NodeFacts } from '../../os/tree-facts.ts';

/** A path that a container has added, changed or deleted. */
export type FileChange = {
  readonly kind: 'added' | 'changed' | 'deleted';
  /** From `/`. */
  readonly path: string;
};

/** More files than this are not looked at without a pause. */
const filesAtOnce = 200;

/**
 * Compares the upper directory of an overlay with the layers below it, the lowest first. Each directory comes
 * before its contents, sorted by their bytes. The container may be changing its files meanwhile, so every path
 * is opened without following links. A file counts as changed if it was written to, even with the same content.
 * Source: Linux, filesystems/overlayfs.rst; `docker diff` (behaviour).
 */
export async function* fileChanges(
  upper: string,
  layers: readonly string[],
): AsyncGenerator<FileChange, void, undefined> {
  const root = fdFiles.openDir(upper);
  const below = [...new Set([...layers].reverse())].map((one) => Buffer.from(one));
  try {
    yield* changesIn(root, Buffer.alloc(0), below);
  } finally {
    closeFd(root);
  }
}

/** In: `dir` without slashes at its ends; the same directory in the layers below that it is merged with. */
async function* changesIn(
  root: number,
  dir: Buffer,
  below: readonly Buffer[],
): AsyncGenerator<FileChange, void, undefined> {
  const { names, hidden } = (await withDir(root, dir, async (pinned) => {
    const own = await rawNames(pinned);
    return { names: own, hidden: isOpaque(pinned) ? await hiddenNames(below, own) : [] };
  })) ?? { names: [], hidden: [] };
  // NOTE: each character is a byte. Sorting buffers takes several times as long.
  const all = [...names, ...hidden].sort();
  const deleted = new Set(hidden);
  for (let at = 0; at < all.length; at += filesAtOnce) {
    const some = all.slice(at, at + filesAtOnce).map((name) => Buffer.from(name, 'latin1'));
    const facts =
      (await withDir(root, dir, async (pinned) => some.map((name) => factsOf(joined(pinned, name))))) ??
      [];
    for (const [index, name] of some.entries()) {
      const path = dir.length === 0 ? name : joined(dir, name);
      const own = facts[index] ?? null;
      const former = lookBelow(below, name);
      const isDeleted = deleted.has(all[at + index] ?? '') || (own !== null && isWhiteout(own));
      if (isDeleted && former !== null) yield changeOf('deleted', path);
      if (isDeleted || own === null) continue;
      yield changeOf(former === null ? 'added' : 'changed', path);
      if (own.kind === 'dir') yield* changesIn(root, path, former ?? []);
    }
    await new Promise<void>((resume) => void setImmediate(resume));
  }
}

function changeOf(kind: FileChange['kind'], path: Buffer): FileChange {
  return { kind, path: `/${path.toString('utf8')}` };
}

/** Calls `use` with a path that leads to the directory, whatever happens to its name; null if it is gone. */
async function withDir<T>(
  root: number,
  dir: Buffer,
  use: (pinned: Buffer) => Promise<T>,
): Promise<T | null> {
  const options = {
    flags: openFlags.readOnly | openFlags.directory,
    resolve: resolve.beneath | resolve.noSymlinks,
  };
  let fd: number | null = null;
  try {
    fd = openInside(root, dir.length === 0 ? Buffer.from('.') : dir, options);
    return fd === null ? null : await use(Buffer.from(`/proc/self/fd/${fd}/.`));
  } catch (error) {
    if (isGone(error)) return null;
    throw error;
  } finally {
    if (fd !== null) closeFd(fd);
  }
}

/** What the layers below have in a directory that doesn't show it any more. */
async function hiddenNames(
  below: readonly Buffer[],
  own: readonly string[],
): Promise<readonly string[]> {
  const known = new Set(own);
  const hidden = new Set((await Promise.all(below.map(rawNames))).flat());
  return [...hidden].filter((name) => !known.has(name));
}

/** null: the layers don't have it. Otherwise, its directories in them, the top one first; none for a file. */
export function lookBelow(below: readonly Buffer[], name: Buffer): readonly Buffer[] | null {
  const dirs: Buffer[] = [];
  for (const dir of below) {
    const path = joined(dir, name);
    const facts = factsOf(path);
    if (facts === null) continue;
    if (isWhiteout(facts)) break;
    if (facts.kind !== 'dir') return dirs.length === 0 ? [] : dirs;
    dirs.push(path);
    if (isOpaque(path)) break;
  }
  return dirs.length === 0 ? null : dirs;
}

function factsOf(path: Buffer): NodeFacts | null {
  try {
    return treeFacts.facts(path);
  } catch (error) {
    if (isGone(error)) return null;
    throw error;
  }
}

/** NOTE: a container can nest directories more deeply than any path can name. */
function isGone(error: unknown): boolean {
  return ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG'].includes(errorName(error) ?? '');
}

function isWhiteout({ kind, device }: NodeFacts): boolean {
  return kind === 'char' && device.major === 0 && device.minor === 0;
}

function isOpaque(dir: Buffer): boolean {
  return Buffer.from(getXattr(dir, overlayXattr('opaque')) ?? []).toString('latin1') === 'y';
}

function joined(dir: Buffer, name: Buffer): Buffer {
  return Buffer.concat([dir, Buffer.from('/'), name]);
}
