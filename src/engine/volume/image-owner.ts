import { closeFd, getXattr, listXattrs, setXattr } from '../../os/fd-ops.ts';
import { errorName } from '../../os/libc.ts';
import { closeRootfs, openDirInside, openRootfs, type Rootfs } from '../../os/rootfs.ts';
import {
  listDirSync,
  ownerAndMode,
  readTextSync,
  replaceFileSync,
  setOwnerAndMode,
} from '../../os/sync-files.ts';

/** The directory that a container mounts: a volume, or a subpath of it. */
export type VolumeDir = {
  readonly path: string;
  /** A file outside of it, with the owner and mode that it had at first, or last got from an image. */
  readonly notePath: string;
  /** What mount options have decided, and an image doesn't change. */
  readonly fixed: readonly ('uid' | 'gid' | 'mode')[];
};

/** The image's directory that the volume hides. */
export type ImageDir = { readonly root: Rootfs; readonly target: string };

type Owner = { readonly uid: number; readonly gid: number; readonly mode: number };

const ofNewVolume = textOf({ uid: 0, gid: 0, mode: 0o755 });
const fromImage = ' from an image';

/**
 * Gives an empty directory the owner, mode and extended attributes of the image's directory. What a container has set
 * stays, for example with `chown` in a job that runs first. An ordinary directory of root takes the volume from nobody.
 * In: `replaces`. `of-image` also replaces the owner from another image. `any` is for a volume's only user.
 */
export function takeImageOwner(
  dir: VolumeDir,
  { root, target }: ImageDir,
  { replaces }: { readonly replaces: 'none' | 'of-image' | 'any' },
): void {
  const now = ownerAndMode(`${dir.path}/.`);
  if (now === null || listDirSync(dir.path).length > 0) return;
  const noted = readTextSync(dir.notePath) ?? ofNewVolume;
  const isFree = noted === textOf(now) || (replaces === 'of-image' && noted === textOf(now) + fromImage);
  if (!isFree && replaces !== 'any') return;
  const source = openDirInside(root, target);
  if (source === null) return;
  try {
    const path = `/proc/self/fd/${source}/.`;
    const wanted = ownerAndMode(path) ?? now;
    const isClaim = replaces === 'any' || textOf(wanted) !== ofNewVolume;
    if (!isClaim && textOf(now) !== ofNewVolume) return;
    const pick = (key: keyof Owner): number => (dir.fixed.includes(key) ? now : wanted)[key];
    copyXattrs(path, dir.path);
    ifSupported(() => setOwnerAndMode(dir.path, { uid: pick('uid'), gid: pick('gid') }, pick('mode')));
    if (isClaim) noteOwner(dir, { isFromImage: true });
  } finally {
    closeFd(source);
  }
}

/** Notes the present owner and mode as not set by a container. */
export function noteOwner(dir: VolumeDir, { isFromImage }: { readonly isFromImage: boolean }): void {
  const now = ownerAndMode(`${dir.path}/.`);
  if (now === null) return;
  const text = textOf(now) + (isFromImage && textOf(now) !== ofNewVolume ? fromImage : '');
  if (text !== (readTextSync(dir.notePath) ?? ofNewVolume)) replaceFileSync(dir.notePath, text);
}

function textOf({ uid, gid, mode }: Owner): string {
  return `${uid}:${gid} ${mode.toString(8)}`;
}

function copyXattrs(source: string, targetPath: string): void {
  const dir = openRootfs(targetPath);
  const target = openDirInside(dir, '.');
  closeRootfs(dir);
  if (target === null) return;
  try {
    for (const name of listXattrs(Buffer.from(source))) {
      const value = getXattr(source, name);
      if (value !== null) ifSupported(() => setXattr(target, Buffer.from(name, 'latin1'), value));
    }
  } finally {
    closeFd(target);
  }
}

/** Some file systems decide on owners and attributes themselves: FAT, SMB, NFS with `root_squash`. */
function ifSupported(change: () => void): void {
  try {
    change();
  } catch (error) {
    if (!['EPERM', 'EACCES', 'ENOTSUP', 'EOPNOTSUPP'].includes(errorName(error) ?? '')) throw error;
  }
}
