import { createHash } from 'node:crypto';
import {
  closeSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { withParents } from '../../base/absolute-path.ts';
import { run } from '../spawn.ts';
import { pathExistsSync, statFileSync } from '../sync-files.ts';
import { stampOf } from '../file-stamp.ts';
import { cachedDigests } from './digest-cache.ts';

/**
 * `name`: relative to the path that was listed, and empty for that path.
 * `digest`: a file's SHA-256, or a link's target.
 */
export type ProjectEntry = {
  readonly name: string;
  readonly kind: 'file' | 'dir' | 'link';
  readonly digest: string;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
};

export type ListLimits = { readonly bytesMax: number; readonly entriesMax: number };

/**
 * A file, or a directory with all that is in it, in the order of an archive. Git's own files, sockets and devices are
 * left out, and so is what `isWanted` rejects. null: it exceeds the limits, which is known before a file is read.
 * With `cacheDir`, only changed files are read. Errors: those of the system, for unreadable files.
 */
export function listEntries(
  path: string,
  most: ListLimits,
  isWanted?: (name: string) => boolean,
  cacheDir?: string,
): ProjectEntry[] | null {
  const entries = listWithoutReading(path, most, isWanted);
  if (entries === null) return null;
  const read = ({ kind, name, digest }: ProjectEntry): string =>
    kind === 'file' ? sha256OfFile(join(path, name)) : digest;
  if (cacheDir === undefined) return entries.map((one) => ({ ...one, digest: read(one) }));
  const nowMs = Date.now();
  const stamped = entries.map((one) => ({
    ...one,
    stamp: one.kind === 'file' ? stampOf(statSync(join(path, one.name), { bigint: true }), nowMs) : '',
  }));
  const digests = cachedDigests({ dir: path, cacheDir }, stamped, read);
  return stamped.map(({ stamp: _stamp, ...one }, at) => ({ ...one, digest: digests[at] ?? '' }));
}

export function fitsLimits(
  path: string,
  most: ListLimits,
  isWanted?: (name: string) => boolean,
): boolean {
  return listWithoutReading(path, most, isWanted) !== null;
}

function listWithoutReading(
  path: string,
  { bytesMax, entriesMax }: ListLimits,
  isWanted: (name: string) => boolean = () => true,
): ProjectEntry[] | null {
  if (!pathExistsSync(path)) return [];
  const top = realpathSync(path);
  const entries: ProjectEntry[] = [];
  let leftBytes = bytesMax;
  const names = [''];
  for (let name = names.pop(); name !== undefined; name = names.pop()) {
    const whole = join(top, name);
    const facts = lstatSync(whole);
    const common = {
      name,
      mode: facts.mode & (facts.isDirectory() ? 0o3777 : 0o777),
      uid: facts.uid,
      gid: facts.gid,
    };
    leftBytes -= facts.isFile() ? facts.size : 0;
    if (leftBytes < 0 || entries.length + names.length >= entriesMax) return null;
    if (facts.isFile()) entries.push({ ...common, kind: 'file', digest: '' });
    if (facts.isSymbolicLink()) entries.push({ ...common, kind: 'link', digest: readlinkSync(whole) });
    if (!facts.isDirectory()) continue;
    entries.push({ ...common, kind: 'dir', digest: '' });
    for (const one of readdirSync(whole).sort().reverse())
      if (one !== '.git' && isWanted(join(name, one))) names.push(join(name, one));
  }
  return entries;
}

const readBuffer = Buffer.allocUnsafeSlow(1024 * 1024);

export function sha256OfFile(path: string, onPiece?: (piece: Uint8Array) => void): string {
  const hash = createHash('sha256');
  const fd = openSync(path, 'r');
  try {
    for (let count = 1; count > 0;) {
      const piece = readBuffer.subarray(0, (count = readSync(fd, readBuffer)));
      hash.update(piece);
      onPiece?.(piece);
    }
  } finally {
    closeSync(fd);
  }
  return hash.digest('hex');
}

/** The owner and the mode of a file; null if the path is anything else. */
export function fileOwnership(path: string): Pick<ProjectEntry, 'mode' | 'uid' | 'gid'> | null {
  const facts = statSync(path, { throwIfNoEntry: false });
  return facts?.isFile() === true ? { mode: facts.mode & 0o777, uid: facts.uid, gid: facts.gid } : null;
}

export function sha256Of(content: Uint8Array | string): string {
  return createHash('sha256').update(content).digest('hex');
}

export const emptyDigest: string = sha256Of(new Uint8Array());

type Environment = Readonly<Record<string, string | undefined>>;

/** The names in a path that Git tracks, with their directories. There are none without Git or a repository. */
export async function trackedNames(path: string, env: Environment): Promise<Set<string>> {
  return new Set((await listWithGit(path, [], env)).flatMap(withParents));
}

/** The names of the files in a path that Git tracks, and that nobody has edited. */
export async function uneditedNames(path: string, env: Environment): Promise<string[]> {
  const edited = new Set(await listWithGit(path, ['--modified'], env));
  return (await listWithGit(path, [], env)).filter((name) => !edited.has(name));
}

/** The names of the files in a path that Git ignores. There are none without Git or a repository. */
export async function ignoredNames(path: string, env: Environment): Promise<Set<string>> {
  return new Set(await listWithGit(path, ['--others', '--ignored', '--exclude-standard'], env));
}

/** The top of the Git checkout that has this directory, as the caller spells it; null without one. */
export async function checkoutOf(dir: string, env: Environment): Promise<string | null> {
  const up = await askGit(dir, ['rev-parse', '--show-cdup'], env);
  if (up === null) return null;
  const top = resolve(dir, up.trim());
  // Behind a link, `..` leads elsewhere for Git.
  return realpathSync(top) === resolve(realpathSync(dir), up.trim()) ? top : dir;
}

/** Runs `git ls-files` for a path. If the path is a file, its name is empty. */
async function listWithGit(path: string, flags: readonly string[], env: Environment): Promise<string[]> {
  if (statFileSync(path) === null) return [];
  const real = realpathSync(path);
  const isDir = statFileSync(real)?.isDirectory === true;
  const args = ['--literal-pathspecs', 'ls-files', '-z', ...flags, '--', real];
  const files = ((await askGit(isDir ? real : dirname(real), args, env)) ?? '')
    .split('\0')
    .filter(Boolean);
  return isDir ? files : files.map(() => '');
}

/** Returns the output; null if Git is missing or fails. */
async function askGit(cwd: string, args: readonly string[], env: Environment): Promise<string | null> {
  const { PATH = '/usr/bin:/bin', HOME = '' } = env;
  const options = { cwd, environment: { PATH, HOME }, outputBytesMax: 16 * 1024 * 1024 };
  const ran = await run(['git', '-c', 'core.fsmonitor=', ...args], options).catch(() => null);
  return ran?.code === 0 ? ran.stdout : null;
}
