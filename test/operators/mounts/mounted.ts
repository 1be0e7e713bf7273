import {
  appendFileSync,
  chownSync,
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  utimesSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { Mount } from '../../lab/mounts/layout.ts';
import { type File, isTopFile, lookOf, mark, type Write } from '../../lab/mounts/probe.ts';

// What the scripts of test/lab/mounts/probe.ts do in a container.

/** Like a real mount, a descriptor stays with its file when another one takes the name. */
export type Mounted = { readonly fd: number; readonly isReadOnly: boolean };

/** A container's mounts, by their targets. */
type Mounts = ReadonlyMap<string, Mounted>;

function pathOf({ fd }: Mounted): string {
  return `/proc/self/fd/${fd}`;
}

export function look(mounts: Mounts, { target, isShallow }: Mount): string {
  const top = pathOf(mounts.get(target));
  if (!statSync(top).isDirectory()) return lookOf(new Map([['', fileAt(top)]]));
  if (isShallow === true)
    return lookOf(
      new Map(
        readdirSync(top)
          .filter(isTopFile)
          .map((name) => [name, fileAt(join(top, name))]),
      ),
    );
  const files = new Map(filesAt(top, ''));
  for (const [inner, mounted] of [...mounts].sort(([a], [b]) => a.length - b.length)) {
    if (!inner.startsWith(`${target}/`)) continue;
    const name = followed(top, inner.slice(target.length + 1));
    for (const one of files.keys()) if (`${one}/`.startsWith(`${name}/`)) files.delete(one);
    for (const [one, file] of filesAt(pathOf(mounted), name)) files.set(one, file);
  }
  return lookOf(files);
}

/** A mount on a link covers the link's target. */
function followed(top: string, name: string): string {
  try {
    return join(dirname(name), readlinkSync(join(top, name)));
  } catch {
    return name;
  }
}

function filesAt(path: string, name: string): (readonly [string, File])[] {
  if (statSync(path).isFile()) return [[name, fileAt(path)]];
  return readdirSync(path, { withFileTypes: true }).flatMap((one) =>
    one.isSymbolicLink() ? [] : filesAt(join(path, one.name), join(name, one.name)),
  );
}

function fileAt(path: string): File {
  const lines = readFileSync(path, 'utf8').split('\n');
  return {
    words: lines.flatMap((line) => (line.startsWith(mark) ? line.slice(mark.length) : [])),
    isExecutable: (statSync(path).mode & 0o111) !== 0,
  };
}

/** `user`: that of the container. */
export function write(
  mounts: Mounts,
  { mount, name, action, word, isAsUser }: Write,
  { user, nowMs }: { readonly user: string | null; readonly nowMs: number },
): boolean {
  const mounted = mounts.get(mount.target);
  const file = join(pathOf(mounted), name);
  if (mounted.isReadOnly || statSync(pathOf(mounted)).isFile() !== mount.isFile) return false;
  const [uid, gid = 0] = (isAsUser ? (user ?? '0') : '0').split(':').map((one) => Number(one) || 0);
  const isNew = !existsSync(file);
  const changed = statSync(isNew ? pathOf(mounted) : file);
  const writeBit = changed.uid === uid ? 0o200 : changed.gid === gid ? 0o020 : 0o002;
  if (uid !== 0 && (changed.mode & writeBit) === 0) return false;
  if (action === 'delete') rmSync(file);
  if (action === 'append') {
    appendFileSync(file, `\n${mark}${word}\n`);
    // The daemons compare this time with their simulated clocks.
    utimesSync(file, new Date(nowMs), new Date(nowMs));
  }
  if (isNew && uid !== 0) chownSync(file, uid, gid);
  return true;
}
