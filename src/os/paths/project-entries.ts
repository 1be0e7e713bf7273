import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readFileSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { withParents } from '../../base/absolute-path.ts';
import { run } from '../spawn.ts';
import { pathExistsSync, statFileSync } from '../sync-files.ts';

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
 * A file, or a directory with all that is in it, parents first. Git's own files, sockets and devices are left out, and
 * so is what `isWanted` rejects. null: it exceeds the limits. Errors: those of the system, for unreadable files.
 */
export function listEntries(
  path: string,
  { bytesMax, entriesMax }: ListLimits,
  isWanted: (name: string) => boolean = () => true,
): ProjectEntry[] | null {
  if (!pathExistsSync(path)) return [];
  const top = realpathSync(path);
  const entries: ProjectEntry[] = [];
  let leftBytes = bytesMax;
  const names = [''];
  for (const name of names) {
    const whole = join(top, name);
    const facts = lstatSync(whole);
    const common = { name, mode: facts.mode & 0o777, uid: facts.uid, gid: facts.gid };
    leftBytes -= facts.isFile() ? facts.size : 0;
    if (leftBytes < 0 || names.length > entriesMax) return null;
    if (facts.isFile()) entries.push({ ...common, kind: 'file', digest: sha256Of(readFileSync(whole)) });
    if (facts.isSymbolicLink()) entries.push({ ...common, kind: 'link', digest: readlinkSync(whole) });
    if (!facts.isDirectory()) continue;
    entries.push({ ...common, kind: 'dir', digest: '' });
    for (const one of readdirSync(whole).sort())
      if (one !== '.git' && isWanted(join(name, one))) names.push(join(name, one));
  }
  return entries;
}

/** The owner and the mode of a file; null if the path is anything else. */
export function fileOwnership(path: string): Pick<ProjectEntry, 'mode' | 'uid' | 'gid'> | null {
  const facts = statSync(path, { throwIfNoEntry: false });
  return facts?.isFile() === true ? { mode: facts.mode & 0o777, uid: facts.uid, gid: facts.gid } : null;
}

export function sha256Of(content: Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}

type Environment = Readonly<Record<string, string | undefined>>;

/** The names in a path that Git tracks, with their directories. There are none without Git or a repository. */
export async function trackedNames(path: string, env: Environment): Promise<Set<string>> {
  return new Set((await listWithGit(path, [], env)).flatMap(withParents));
}

/** The names of the files in a path that Git ignores. There are none without Git or a repository. */
export async function ignoredNames(path: string, env: Environment): Promise<Set<string>> {
  return new Set(await listWithGit(path, ['--others', '--ignored', '--exclude-standard'], env));
}

/** Runs `git ls-files` for a path. If the path is a file, its name is empty. */
async function listWithGit(path: string, flags: readonly string[], env: Environment): Promise<string[]> {
  if (statFileSync(path) === null) return [];
  const real = realpathSync(path);
  const isDir = statFileSync(real)?.isDirectory === true;
  const { PATH = '/usr/bin:/bin', HOME = '' } = env;
  const listed = await run(
    ['git', '-c', 'core.fsmonitor=', '--literal-pathspecs', 'ls-files', '-z', ...flags, '--', real],
    { cwd: isDir ? real : dirname(real), environment: { PATH, HOME }, outputBytesMax: 16 * 1024 * 1024 },
  ).catch(() => null);
  const files = listed?.code === 0 ? listed.stdout.split('\0').filter(Boolean) : [];
  return isDir ? files : files.map(() => '');
}
