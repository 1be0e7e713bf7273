import { lstatSync, readlinkSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { endOfLinks, makeDirSync, readTextSync, replaceFileSync, resolvedPath } from '../sync-files.ts';

/*
 * Which links may lead out of an application's own directory: those that an admin has made, for example to keep data on
 * another disk. Containers and deployers can make links, too, but only below a path that was mounted or sent to. So a
 * node notes those paths, and where each link that it trusts leads. A deployment only notes links that are older than
 * the guard. A newer one is only noted by `permit add`.
 */

/** A path that leads out of the directory, and the place without links at which it ends. */
export type Exit = { readonly path: string; readonly target: string };

type Notes = {
  readonly exits: readonly Exit[];
  /** Others than admins may have made links below these paths. */
  readonly exposed: readonly string[];
};

/** What the cluster knows about the paths in an application's directory. */
export type PathUse = {
  /** Those that are about to be mounted or sent to. */
  readonly wanted: readonly string[];
  /** Those that containers have mounted so far. */
  readonly used: readonly string[];
  /** Those with a permit for writing. */
  readonly permitted: readonly string[];
  /** An admin is adding the permits for the wanted paths right now, and so vouches for their links. */
  readonly isVouched: boolean;
  /** Nothing is mounted or sent yet. */
  readonly isDryRun: boolean;
};

/** The file that makes a directory a guarded one. It lies beside the directory, where no container can reach it. */
export function markOf(dir: string): string {
  return `${dir}.guarded`;
}

export function notesFileOf(dir: string): string {
  return `${dir}.links`;
}

/** Returns the trusted link on the way to a path, or null. */
export function trustedExit(dir: string, path: string): Exit | null {
  const notes = readNotes(dir);
  const noted = (notes?.exits ?? [])
    .filter((one) => isWithin(one.path, path) && endOf(one.path) === one.target)
    .sort((a, b) => b.path.length - a.path.length);
  const old = oldExit(dir, path);
  // Until the first deployment makes notes, the age of a link has to do.
  return noted[0] ?? (old !== null && (notes === null || dirname(old.path) === dir) ? old : null);
}

/**
 * Notes the links that are an admin's, and the paths that become exposed. `leadsOut`: whether a path leaves the
 * directory by a link that is not trusted yet. Returns the exposed paths.
 */
export function noteLinks(
  dir: string,
  use: PathUse,
  leadsOut: (path: string) => boolean,
): readonly string[] {
  const before = readNotes(dir);
  const exposed = [...new Set([...(before?.exposed ?? []), ...use.used])];
  const isBelow = (paths: readonly string[], path: string): boolean =>
    paths.some((one) => one !== path && isWithin(one, path));
  const old = [...new Set([...use.used, ...use.wanted])].flatMap((path) => {
    const wasInUse = before === null && use.used.includes(path);
    // A deployer could send links to a permitted path without mounting it.
    const isOutOfReach = !isBelow([...exposed, ...use.permitted], path);
    return use.permitted.includes(path) || wasInUse || isOutOfReach ? (oldExit(dir, path) ?? []) : [];
  });
  const vouched = (use.isVouched ? use.wanted : [])
    .filter((path) => !isBelow(exposed, path) && leadsOut(path))
    .map((path) => ({ path, target: endOf(path) }));
  // Only an admin changes the target that was noted for a link.
  const exits = [...old, ...(before?.exits ?? []), ...vouched];
  const notes: Notes = {
    exits: [...new Map(exits.map((one) => [one.path, one])).values()],
    exposed: use.isDryRun ? exposed : [...new Set([...exposed, ...use.wanted])],
  };
  const isEmpty = notes.exits.length + notes.exposed.length === 0;
  if (JSON.stringify(notes) !== JSON.stringify(before) && !isEmpty) {
    makeDirSync(dirname(dir), 0o700);
    replaceFileSync(notesFileOf(dir), JSON.stringify(notes));
  }
  return exposed;
}

function readNotes(dir: string): Notes | null {
  const text = readTextSync(notesFileOf(dir));
  return text === null ? null : JSON.parse(text);
}

/** The first link on the way to a path, if it points out of the directory and is older than the guard. */
function oldExit(dir: string, path: string): Exit | null {
  const guardedMs = lstatSync(markOf(dir), { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
  let link = dir;
  for (const name of path.slice(dir.length).split('/').filter(Boolean)) {
    link = `${link}/${name}`;
    const entry = lstatSync(link, { throwIfNoEntry: false });
    if (entry?.isDirectory() === true) continue;
    // NOTE: nobody can set the time of the last change of an inode.
    if (entry?.isSymbolicLink() !== true || entry.ctimeMs >= guardedMs) return null;
    const staysInside = isWithin(dir, resolve(dirname(link), readlinkSync(link)));
    return staysInside && dirname(link) !== dir ? null : { path: link, target: endOf(link) };
  }
  return null;
}

/** The path without links, also if its last parts don't exist yet. */
function endOf(path: string): string {
  const end = endOfLinks(path);
  return resolvedPath(end) ?? join(endOf(dirname(end)), basename(end));
}
