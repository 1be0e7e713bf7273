import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { closeFd } from '../../os/fd-ops.ts';
import { closeRootfs, openDirInside, openRootfs } from '../../os/rootfs.ts';
import { listDirSync, statFileSync } from '../../os/sync-files.ts';
import { copyUp, moveFill } from './copy-up.ts';
import { fillMounted } from './fill-mounted.ts';
import { type ImageDir, noteOwner, takeImageOwner, type VolumeDir } from './image-owner.ts';
import type { VolumeMount } from './mount-options.ts';

export type Filling = {
  /** The volume's own directory, which has its files in `_data`. */
  readonly dir: string;
  /** null: an ordinary directory. */
  readonly mount: VolumeMount | null;
  readonly image: ImageDir;
  /** Whether the container only reads the volume. */
  readonly isReader: boolean;
  /** Whether other containers mount the volume, and whether one of them is running. */
  readonly isShared: boolean;
  readonly isInUse: boolean;
};

/** Gives a volume the files, owner and mode of the image's directory, if it is empty. */
export async function fillVolume(filling: Filling): Promise<void> {
  const { dir, mount, image, isReader, isShared } = filling;
  const data = dataDirOf(dir, mount);
  if (mount !== null && !isShared) noteOwner(data, { isFromImage: false });
  const ifShared = isReader ? 'none' : 'of-image';
  takeImageOwner(data, image, { replaces: mount !== null || isShared ? ifShared : 'any' });
  if (mount !== null) return fillIfUnused(filling, { data: data.path, note: join(dir, 'filling') });
  if (listDirSync(data.path).length > 0) return;
  // NOTE: the directory itself stays. Another container may have mounted it, and a restore knows it by its inode.
  await copyUp(image, { dir, to: join(dir, '_data.fill') });
  await moveFill(join(dir, '_data.fill'), data.path);
}

/** The same for a subpath, which is mounted at `pinAt`. The rest of the volume doesn't change. */
export async function fillSubpath(
  filling: Filling,
  { subpath, pinAt }: { readonly subpath: string; readonly pinAt: string },
): Promise<void> {
  const { dir, mount, image, isReader } = filling;
  if (statFileSync(pinAt)?.isDirectory !== true) return;
  const tag = createHash('sha256').update(subpath).digest('hex').slice(0, 16);
  const pinned = { path: pinAt, notePath: join(dir, `owner-${tag}`), fixed: [] };
  takeImageOwner(pinned, image, { replaces: isReader ? 'none' : 'of-image' });
  if (mount !== null) return fillIfUnused(filling, { data: pinAt, note: join(dir, `filling-${tag}`) });
  // NOTE: files can't be renamed into another mount, such as `pinAt`.
  const data = openRootfs(join(dir, '_data'));
  const fd = openDirInside(data, subpath);
  closeRootfs(data);
  if (fd === null) return;
  try {
    const [fill, path] = [join(dir, `_data.fill-${tag}`), `/proc/self/fd/${fd}`];
    if (statFileSync(fill) === null && listDirSync(path).length === 0)
      await copyUp(image, { dir, to: fill });
    await moveFill(fill, path);
  } finally {
    closeFd(fd);
  }
}

/** NOTE: a running container could redirect the copy with links, and it already uses the volume as it is. */
async function fillIfUnused(
  { image, isInUse }: Filling,
  place: { readonly data: string; readonly note: string },
): Promise<void> {
  if (!isInUse) await fillMounted(image, place);
}

/** A tmpfs keeps its mode, which by default lets everybody write, as with Docker. */
export function dataDirOf(dir: string, mount: VolumeMount | null): VolumeDir {
  const options = (mount?.data ?? '').split(',').map((one) => one.split('=')[0]);
  const fixed = (['uid', 'gid', 'mode'] as const).filter(
    (key) => options.includes(key) || (key === 'mode' && mount?.type === 'tmpfs'),
  );
  return { path: join(dir, '_data'), notePath: join(dir, 'owner'), fixed };
}
