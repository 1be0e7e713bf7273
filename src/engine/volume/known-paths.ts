import { isWithin } from '../../base/absolute-path.ts';
import type { Log } from '../../base/log.ts';
import { mapOf, parseJsonText, text } from '../../base/shape.ts';
import { listMounts, mountOf, type MountPoint } from '../../os/mount.ts';
import {
  listDirSync,
  readTextSync,
  replaceFileSync,
  resolvedPath,
  statFileSync,
} from '../../os/sync-files.ts';
import type { KnownPaths, MissingPath, UsedPath } from '../engine.ts';

type Options = {
  readonly file: string;
  readonly log: Log;
  /** Only for tests. */
  readonly mounts?: () => readonly MountPoint[];
  readonly scratchTrees?: readonly string[];
};

const pathsMax = 5_000;
/** In the place of a mount point: the files were on a lost node. */
const lostMark = 'lost';

/**
 * Remembers the file system on which an application had each of its paths, so that no empty directory takes the place
 * of its files. A path is missing in three cases:
 *
 * - Its file system is not mounted. Only a command can start the container then, and only on other files at that path.
 * - It no longer exists, and nobody has given a command since. After a command, it was deleted on purpose.
 * - It had files on a node that a recovery has replaced, and has none here.
 */
export function openKnownPaths(options: Options): KnownPaths {
  const { file, log, mounts = listMounts, scratchTrees = ['/tmp', '/var/tmp'] } = options;
  const saved = parseJsonText(mapOf(text), readTextSync(file) ?? '{}', file);
  /** The mount points other than the root, by application and path; the oldest first. */
  const mountPoints = new Map(Object.entries(saved.kind === 'parsed' ? saved.value : {}));
  const awaited = new Map<string, string>();
  const givenUp = new Set<string>();

  function remember(key: string, mountPoint: string): void {
    if ((mountPoints.get(key) ?? '/') === mountPoint) return;
    mountPoints.delete(key);
    if (mountPoint !== '/') mountPoints.set(key, mountPoint);
    try {
      replaceFileSync(file, JSON.stringify(Object.fromEntries([...mountPoints].slice(-pathsMax))));
    } catch (error) {
      // A full disk must not prevent containers from being started.
      log.error('engine.paths-not-saved', { error: String(error) });
    }
  }

  /** NOTE: a path that is never created may be on shared storage, which can hang while it is mounted. */
  function lackOf(
    key: string,
    { path, isCreated }: UsedPath,
    isUnattended: boolean,
  ): MissingPath | null {
    const former = mountPoints.get(key) ?? '/';
    if (former === lostMark) return (entriesOf(path) ?? 0) === 0 ? { path, mountPoint: null } : null;
    const isMounted = (): boolean => former === '/' || realMounts().some((one) => one.target === former);
    if (!isMounted()) {
      const entries = entriesOf(path);
      // The look may have made an automounter mount it.
      if (isMounted() || (entries === null && !isCreated)) return null;
      return isUnattended || (entries ?? 0) === 0 ? { path, mountPoint: former } : null;
    }
    if (!isUnattended || !isCreated || statFileSync(path) !== null) return null;
    const isScratch = scratchTrees.some((one) => isWithin(one, path)) || diskOf(path)?.type === 'tmpfs';
    return isScratch ? null : { path, mountPoint: null };
  }

  const realMounts = (): MountPoint[] => mounts().filter((one) => one.type !== 'autofs');
  const diskOf = (path: string): MountPoint | undefined => mountOf(path, realMounts());

  return {
    check: (owner, paths, { isUnattended }) => {
      for (const one of paths) {
        const key = `${owner} ${one.path}`;
        const lack = givenUp.has(key) ? null : lackOf(key, one, isUnattended);
        if (lack === null) continue;
        awaited.set(key, one.path);
        return lack;
      }
      return null;
    },
    noteStart: (owner, paths) => {
      for (const { path, isCreated } of paths) {
        const key = `${owner} ${path}`;
        awaited.delete(key);
        givenUp.delete(key);
        remember(key, diskOf((isCreated ? resolvedPath(path) : null) ?? path)?.target ?? '/');
      }
    },
    noteRunning: (owner, paths) => {
      for (const { path } of paths)
        if (!mountPoints.has(`${owner} ${path}`))
          remember(`${owner} ${path}`, diskOf(path)?.target ?? '/');
    },
    noteLost: (owner, paths) => {
      for (const path of paths) remember(`${owner} ${path}`, lostMark);
      return paths.filter((path) => (entriesOf(path) ?? 0) > 0);
    },
    noteRestored: (path) => {
      for (const [key, mark] of mountPoints)
        if (mark === lostMark && isWithin(path, key.slice(key.indexOf(' ') + 1))) remember(key, '/');
    },
    giveUp: (path) => {
      const keys = [...awaited].flatMap(([key, one]) => (one === path ? key : []));
      for (const key of keys) givenUp.add(key);
      return keys.length > 0;
    },
  };
}

/** null: it doesn't exist. A file counts as one entry. */
function entriesOf(path: string): number | null {
  const facts = statFileSync(path);
  if (facts === null) return null;
  return facts.isDirectory ? listDirSync(path).length : 1;
}
