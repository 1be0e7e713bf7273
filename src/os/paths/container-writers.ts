import { readdir, readFile, readlink } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { realPathOrSame } from '../files.ts';
import { unescapeMount } from '../mount.ts';

type Mounted = Readonly<Record<'device' | 'root' | 'point', string>> & { readonly isWritable: boolean };

/**
 * Path → a process in a container of any other engine that has mounted it for writing, as `postgres (pid 7)`. A
 * container is a mount namespace with a root of its own. `ownPids`: a process of each of our containers.
 */
export async function containerWriters(
  paths: readonly string[],
  ownPids: readonly number[],
): Promise<Map<string, string>> {
  const host = await mountsOf('self');
  const places = await Promise.all(paths.map(async (path) => placeOf(host, await realPathOrSame(path))));
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const spaces = await Promise.all(pids.map(namespaceOf));
  const seen = new Set(['', ...(await Promise.all(['self', ...ownPids].map(namespaceOf)))]);
  const found = new Map<string, string>();
  for (const [index, pid] of pids.entries()) {
    if (seen.has(spaces[index] ?? '')) continue;
    seen.add(spaces[index] ?? '');
    const mounts = await mountsOf(pid);
    if (
      placeOf(mounts, '/') === placeOf(host, '/') ||
      /\/flotilla-[\da-f]{8}\//.test(await read(pid, 'cgroup'))
    )
      continue;
    for (const [at, path] of paths.entries())
      if (mounts.some((one) => one.isWritable && one.device + one.root === places[at]))
        found.set(path, `${(await read(pid, 'comm')).trim()} (pid ${pid})`);
  }
  return found;
}

/** The device of a path, and its place in that file system: the same in every namespace. */
function placeOf(mounts: readonly Mounted[], path: string): string {
  const above = mounts.filter((one) => one.point === '/' || isWithin(one.point, path));
  const mount = above.sort((a, b) => a.point.length - b.point.length).at(-1);
  return mount === undefined ? '' : mount.device + join(mount.root, relative(mount.point, path));
}

/** Source: proc_pid_mountinfo(5). */
async function mountsOf(pid: string): Promise<Mounted[]> {
  return (await read(pid, 'mountinfo'))
    .split('\n')
    .filter(Boolean)
    .map((line) => {
      const [, , device = '', root = '', point = '', options = ''] = line
        .split(' ', 6)
        .map(unescapeMount);
      return { device, root, point, isWritable: options.startsWith('rw') };
    });
}

/** Empty if the process has ended, or belongs to another user. */
function namespaceOf(pid: string | number): Promise<string> {
  return readlink(`/proc/${pid}/ns/mnt`).catch(() => '');
}

function read(pid: string, file: string): Promise<string> {
  return readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => '');
}
