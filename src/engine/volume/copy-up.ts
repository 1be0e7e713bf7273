import { dirname, join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { closeFd } from '../../os/fd-ops.ts';
import { ensureDir, removeTree, renameDurable, renamePath, syncDir } from '../../os/files.ts';
import { openDirInside } from '../../os/rootfs.ts';
import { startChild } from '../../os/spawn.ts';
import { listDirSync, statFileSync } from '../../os/sync-files.ts';
import type { ImageDir } from './image-owner.ts';

type Copying = {
  readonly dir: string;
  readonly to: string;
  readonly only?: readonly string[] | undefined;
  /** Containers may change the source meanwhile. */
  readonly isShared?: boolean;
};

const tar = 'tar --numeric-owner --xattrs "--xattrs-include=*" -f -';
/**
 * NOTE: cp walks by path, so a link in place of a directory could lead it to the host's files. GNU tar opens each entry
 * below the descriptor of its parent, and follows no link.
 */
const sharedScript = `{ cd /proc/self/fd/3 && ${tar} -cS . || kill $$; } | ${tar} -xp -C "$0"`;

/**
 * Copies the image's directory, with owners, modes and times, to `to` in the volume's own directory `dir`. A crash
 * leaves nothing there, or everything. The source is read through a descriptor in the container's root.
 * `only`: relative paths of the files to copy, instead of all. It does nothing if the image lacks the directory.
 */
export async function copyUp(
  { root, target }: ImageDir,
  { dir, to, only, isShared = false }: Copying,
): Promise<void> {
  const source = openDirInside(root, target);
  if (source === null) return;
  const fresh = join(dir, '_data.new');
  try {
    await removeTree(fresh);
    await ensureDir(fresh, 0o755);
    const some = 'cd /proc/self/fd/3 && xargs -0 cp -a --parents -t "$0" && chown --reference=. "$0"';
    const argv =
      only === undefined && !isShared
        ? ['cp', '-a', '--reflink=auto', '/proc/self/fd/3/.', fresh]
        : ['sh', '-c', isShared ? sharedScript : some, fresh];
    const child = startChild(argv, {
      stdio: [only === undefined ? 'ignore' : 'pipe', 'ignore', 'pipe', source],
    });
    // The exit code reports a failure.
    child.stdin?.on('error', () => undefined).end(only?.join('\0'));
    let complaint = '';
    child.stderr?.on('data', (chunk: Buffer) => {
      if (complaint.length < 4096) complaint += chunk.toString('utf8');
    });
    const { code } = await child.ended;
    if (code !== 0)
      throw new AppError({
        code: 'ENGINE_MOUNT_TARGET',
        message:
          `the ${isShared ? '' : "image's "}files at ${target} ` +
          `can't be copied into the volume: ${complaint.trim()}`,
      });
    await renameDurable(fresh, to);
  } finally {
    closeFd(source);
  }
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
