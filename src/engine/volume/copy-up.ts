import { dirname, join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { closeFd } from '../../os/fd-ops.ts';
import { ensureDir, removeTree, renameDurable, renamePath, syncDir } from '../../os/files.ts';
import { openDirInside, type Rootfs } from '../../os/rootfs.ts';
import { startGroup } from '../../os/spawn.ts';
import { listDirSync, statFileSync } from '../../os/sync-files.ts';
import type { ImageDir } from './image-owner.ts';

type Copying = {
  readonly dir: string;
  readonly to: string;
  /** Relative paths of the files to copy, instead of all. */
  readonly only?: readonly string[] | undefined;
  /** Containers may change the source meanwhile. */
  readonly isShared?: boolean;
  /** The changes of a container that never runs again. Their files become hard links, which need no space. */
  readonly linkedFrom?: Rootfs | undefined;
  readonly signal?: AbortSignal;
};

const linkSome = 'xargs -0r cp -lp --parents -t "$0"';
const linkAll = `find . -type f -print0 | ${linkSome}`;
/**
 * With `-u`, cp skips the files that are linked already.
 * NOTE: the cp of uutils 0.0.30 fails if its source is only a dot.
 */
const copyAll = 'exec cp -au --reflink=auto /proc/self/fd/3/. "$0"';
const copySome = 'xargs -0r cp -au --parents -t "$0" && chown --reference=. "$0"';

const tar = 'tar --numeric-owner --xattrs "--xattrs-include=*" -f -';
/**
 * NOTE: cp walks by path, so a link in place of a directory could lead it to the host's files. GNU tar opens each entry
 * below the descriptor of its parent, and follows no link.
 */
const sharedScript = `{ ${tar} -cS . || kill $$; } | ${tar} -xp -C "$0"`;

/**
 * Copies the image's directory, with owners, modes and times, to `to` in the volume's own directory `dir`. A crash
 * leaves nothing there, or everything. The source is read through a descriptor in the container's root.
 * It does nothing if the image lacks the directory.
 */
export async function copyUp({ root, target }: ImageDir, copying: Copying): Promise<void> {
  const { dir, to, only, isShared = false, linkedFrom } = copying;
  const source = openDirInside(root, target);
  if (source === null) return;
  const fresh = join(dir, '_data.new');
  try {
    await removeTree(fresh);
    await ensureDir(fresh, 0o755);
    const own = linkedFrom === undefined ? null : openDirInside(linkedFrom, target);
    // A file that can't be linked, for example across disks, is copied like the others.
    if (own !== null)
      await runIn(own, [only === undefined ? linkAll : linkSome, fresh], copying).finally(() =>
        closeFd(own),
      );
    const script = isShared ? sharedScript : only === undefined ? copyAll : copySome;
    const complaint = await runIn(source, [script, fresh], copying);
    if (complaint !== null)
      throw new AppError({
        code: 'ENGINE_MOUNT_TARGET',
        message: `the files at ${target} can't be copied into the volume: ${complaint}`,
      });
    await renameDurable(fresh, to);
  } finally {
    closeFd(source);
  }
}

/** Runs a script in the directory of a descriptor. Returns its complaint; null if it has succeeded. */
async function runIn(
  fd: number,
  [script, fresh]: readonly [string, string],
  { only, signal }: Copying,
): Promise<string | null> {
  const child = startGroup(['sh', '-c', `cd /proc/self/fd/3 || exit; ${script}`, fresh], {
    stdio: [only === undefined ? 'ignore' : 'pipe', 'ignore', 'pipe', fd],
    signal,
  });
  // The exit code reports a failure.
  child.stdin?.on('error', () => undefined).end(only?.join('\0'));
  let complaint = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    if (complaint.length < 4096) complaint += chunk.toString('utf8');
  });
  return (await child.ended).code === 0 ? null : complaint.trim();
}

/** Moves the files of a complete copy, if there is one. A file that a container has written in the meantime is kept. */
export async function moveFill(fill: string, data: string): Promise<void> {
  if (statFileSync(fill) === null) return;
  const there = new Set(listDirSync(data));
  const names = listDirSync(fill);
  for (const name of names) if (!there.has(name)) await renamePath(join(fill, name), join(data, name));
  // After a power cut, each file must be in one of the directories, and the copy must not bring back a deleted one.
  if (names.length > 0) await syncDir(data);
  await removeTree(fill);
  if (names.length > 0) await syncDir(dirname(fill));
}
