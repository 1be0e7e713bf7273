import { dirname, join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { VolumeInfo } from '../../model/container.ts';
import { ensureDir, listDir, removeTree, renameDurable } from '../../os/files.ts';
import { mountFlags } from '../../os/mount.ts';
import type { Rootfs } from '../../os/rootfs.ts';
import { setOwnerAndMode, statFileSync } from '../../os/sync-files.ts';
import { keyedLock } from '../container/keyed-lock.ts';
import type { Volumes } from '../engine.ts';
import { moveFill } from './copy-up.ts';
import { dataDirOf, fillSubpath, fillVolume } from './fill-volume.ts';
import { type ImageDir, noteOwner, takeImageOwner } from './image-owner.ts';
import { volumeMount } from './mount-options.ts';
import { pinSubpath } from './pinned-mount.ts';
import { mountOnce, unmountVolume } from './remote-mounts.ts';
import {
  checkVolumeName,
  installNotesName,
  isVolumeName,
  type StoredVolume,
  type VolumeFiles,
  volumeFiles,
} from './volume-files.ts';
import { firstStartNotes } from './first-start-notes.ts';

/** The volumes of one node, and what containers need from them. */
export type LocalVolumes = Volumes & {
  /**
   * Returns the path to mount. Creates the volume if it does not exist, mounts it if its options require
   * that, and fills an empty one with the image's files at `target` (`root` is the container's file system;
   * null: don't fill it). Called at the start of each container, when its dependencies have written their
   * files. A subpath is mounted at `pinAt`, which the caller has to unmount (pinned-mount.ts).
   */
  readonly use: (
    name: string,
    options: VolumeUse,
  ) => Promise<{ readonly path: string; readonly readOnly: boolean }>;
  /**
   * Gives an empty volume that has no owner yet that of the image's directory. Called when a container is created, so
   * that it also applies if one that starts earlier writes to the volume.
   */
  readonly offerOwner: (name: string, image: ImageDir) => Promise<void>;
  /** Unmounts a volume with mount options once no container uses it. */
  readonly release: (name: string) => Promise<void>;
  /** Finishes or removes incomplete operations. */
  readonly recover: () => Promise<void>;
};

export type VolumeUse = {
  readonly root: Rootfs | null;
  readonly target: string;
  readonly subpath: string | null;
  readonly pinAt: string;
  readonly readOnly: boolean;
};

type NewVolume = Parameters<Volumes['create']>[0];

export const anonymousLabel = 'com.docker.volume.anonymous';
/** On containers and their anonymous volumes: identifies the slot, whose next container may use them. */
export const slotLabel = 'io.flotilla.slot';
/** On anonymous volumes: where they were mounted. */
export const targetLabel = 'io.flotilla.target';
/** On anonymous volumes of services: `PROJECT/SERVICE/SLOT`, which still says whose they were after `down`. */
export const ownerLabel = 'io.flotilla.slot-owner';

/**
 * Volumes are in dataRoot/volumes/<name>/volume.json and /_data. `_data.new` is a copy in progress,
 * `_data.fill` a complete copy that is being moved into `_data`, `.<name>.gone` a removal in progress.
 * `owner` is the note of image-owner.ts, and `first-start` that of first-start-notes.ts.
 * `usersOf` returns the names of containers that mount a volume.
 */
export function localVolumes(options: {
  readonly root: string;
  readonly clock: Clock;
  readonly usersOf: (name: string) => readonly string[];
  /** Whether a running container mounts it. */
  readonly isInUse: (name: string) => boolean;
}): LocalVolumes {
  const locked = keyedLock();
  const files = volumeFiles(options.root);
  const { dirOf, dataOf, read } = files;
  const toInfo = (name: string, stored: StoredVolume): VolumeInfo => ({
    name,
    mountpoint: dataOf(name),
    labels: stored.labels,
    options: stored.options,
    createdMs: stored.createdMs,
  });
  const createVolume = async (wanted: NewVolume): Promise<StoredVolume> =>
    (await findVolume(files, wanted)) ?? (await writeVolume(files, wanted, options.clock.nowMs()));
  const unmountUnused = async (name: string): Promise<void> => {
    const isPlain = Object.keys((await read(name))?.options ?? {}).length === 0;
    if (!isPlain && options.usersOf(name).length === 0) await unmountVolume(dataOf(name), options.clock);
  };

  return {
    create: async (wanted) =>
      await locked(wanted.name, async () => toInfo(wanted.name, await createVolume(wanted))),
    get: async (name) => {
      const stored = await read(name);
      return stored === null ? null : toInfo(name, stored);
    },
    isEmpty: (name) => isEmpty(files, name),
    firstStart: firstStartNotes(files),
    isUnchangedSince: async (data, sinceMs, signal) => {
      const { isUnchangedSince } = await import('../../os/unchanged-tree.ts');
      if ('source' in data) return isUnchangedSince(data.source, sinceMs, signal);
      // What its options mount may not be mounted now.
      const isPlain = Object.keys((await read(data.volumeName))?.options ?? {}).length === 0;
      return isPlain && isUnchangedSince(dataOf(data.volumeName), sinceMs, signal);
    },
    list: async () => {
      const found: VolumeInfo[] = [];
      for (const name of await listDir(options.root)) {
        const stored = await read(name);
        if (stored !== null) found.push(toInfo(name, stored));
      }
      return found;
    },
    remove: async (name) => {
      // A volume with an invalid name can't exist, so there is nothing to remove.
      if (!isVolumeName(name)) return;
      await locked(name, async () => {
        refuseUsers(name, options.usersOf(name));
        await unmountUnused(name);
        await files.discard(name);
      });
    },
    rename: async ({ name, createdMs }, to) =>
      await locked(name, async () => {
        const stored = await read(name);
        if (stored?.createdMs !== createdMs) return;
        checkVolumeName(to.name);
        refuseUsers(name, options.usersOf(name));
        await files.write(name, { ...stored, labels: to.labels });
        await renameDurable(dirOf(name), dirOf(to.name));
      }),
    transfers: async () =>
      (await import('./volume-transfers.ts')).volumeTransfers({
        root: options.root,
        files,
        locked,
        nowMs: () => options.clock.nowMs(),
      }),
    use: async (name, { root, target, subpath, pinAt, readOnly }) =>
      await locked(name, async () => {
        const stored =
          (await read(name)) ?? (await createVolume({ name, driver: 'local', labels: {}, options: {} }));
        const [dir, wanted] = [dirOf(name), volumeMount(name, stored.options)];
        const isReadOnly = wanted !== null && (wanted.flags & mountFlags.readOnly) !== 0;
        if (wanted === null) await moveFill(join(dir, '_data.fill'), dataOf(name));
        else if (await mountOnce(dataOf(name), wanted, options.clock))
          noteOwner(dataDirOf(dir, wanted), { isFromImage: false });
        const isWhole = subpath === null || subpath === '';
        if (!isWhole) pinSubpath(name, { data: dataOf(name), subpath, pinAt });
        if (root !== null && !isReadOnly) {
          const filling = {
            dir,
            mount: wanted,
            image: { root, target },
            isReader: readOnly,
            isShared: options.usersOf(name).length > 1,
            isInUse: options.isInUse(name),
          };
          await (isWhole ? fillVolume(filling) : fillSubpath(filling, { subpath, pinAt }));
        }
        // NOTE: a read-only volume must also be read-only in the container, because bind mounts don't inherit
        // this option.
        return { path: isWhole ? dataOf(name) : pinAt, readOnly: isReadOnly };
      }),
    offerOwner: async (name, image) =>
      await locked(name, async () => {
        const stored = await read(name);
        // NOTE: what the options mount may not exist before the start.
        if (stored !== null && volumeMount(name, stored.options) === null)
          takeImageOwner(dataDirOf(dirOf(name), null), image, { replaces: 'none' });
      }),
    release: (name) => locked(name, () => unmountUnused(name)),
    usersOf: options.usersOf,
    recover: async () => {
      for (const name of await listDir(options.root)) {
        if (name.startsWith('.') && name !== installNotesName)
          await removeTree(join(options.root, name));
        else if (isVolumeName(name) && statFileSync(dirOf(name))?.isDirectory === true)
          await recoverVolume(files, name, options.clock.nowMs());
      }
    },
  };
}

/** Finishes what a crash has interrupted. Files whose document is missing or damaged become a plain volume. */
async function recoverVolume(files: VolumeFiles, name: string, nowMs: number): Promise<void> {
  const [dir, data] = [files.dirOf(name), files.dataOf(name)];
  const stored = await files.read(name);
  // NOTE: what its options have mounted may not answer.
  if (Object.keys(stored?.options ?? {}).length > 0) return ensureMountPoint(dir, data);
  if (stored === null) {
    if (await isEmpty(files, name)) return files.discard(name);
    await writeVolume(files, { name, driver: 'local', labels: {}, options: {} }, nowMs);
  }
  await removeTree(join(dir, '_data.new'));
  if (statFileSync(data) === null) await ensureDir(data, 0o755);
  await moveFill(join(dir, '_data.fill'), data);
}

async function ensureMountPoint(dir: string, data: string): Promise<void> {
  if (!(await listDir(dir)).includes('_data')) await ensureDir(data, 0o755);
}

/** The existing volume of this name; null if there is none. Errors: if it can't be what is wanted. */
async function findVolume(files: VolumeFiles, wanted: NewVolume): Promise<StoredVolume | null> {
  checkVolumeName(wanted.name);
  if (wanted.driver !== 'local' && wanted.driver !== '')
    throw new AppError({
      code: 'ENGINE_VOLUME_DRIVER',
      message: `volume ${wanted.name}: there is no driver ${JSON.stringify(wanted.driver)}`,
      hint: 'the only supported driver is "local"',
    });
  volumeMount(wanted.name, wanted.options);
  const found = await files.read(wanted.name);
  if (found !== null && !sameOptions(found.options, wanted.options))
    throw new AppError({
      code: 'ENGINE_VOLUME_DRIVER',
      message: `volume ${wanted.name} exists with other driver options`,
      hint: 'remove it first, or use another name',
    });
  return found;
}

async function writeVolume(
  files: VolumeFiles,
  { name, labels, options }: NewVolume,
  createdMs: number,
): Promise<StoredVolume> {
  const stored: StoredVolume = {
    version: 1,
    driver: 'local',
    labels,
    options,
    createdMs,
    isFilled: false,
  };
  await ensureDir(dirname(files.dirOf(name)), 0o711);
  await ensureDir(files.dirOf(name), 0o711);
  await ensureDir(files.dataOf(name), 0o755);
  if (await isEmpty(files, name)) setOwnerAndMode(files.dataOf(name), { uid: 0, gid: 0 }, 0o755);
  await files.write(name, stored);
  return stored;
}

async function isEmpty(files: VolumeFiles, name: string): Promise<boolean> {
  return (await listDir(files.dataOf(name))).length === 0;
}

function refuseUsers(name: string, users: readonly string[]): void {
  if (users.length > 0)
    throw new AppError({
      code: 'ENGINE_VOLUME_IN_USE',
      message: `remove ${name}: volume is in use by ${users.join(', ')}`,
      hint: 'remove these containers first',
    });
}

function sameOptions(a: Readonly<Record<string, string>>, b: Readonly<Record<string, string>>): boolean {
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key]);
}

/** The anonymous volumes that the next containers of these slots get: the newest one for each target. */
export function volumesOfSlots<T extends Pick<VolumeInfo, 'labels' | 'createdMs'>>(
  all: readonly T[],
  slots: readonly string[],
): T[] {
  const own = all
    .filter(({ labels }) => slots.includes(labels[slotLabel] ?? ''))
    .sort((a, b) => a.createdMs - b.createdMs);
  return [
    ...new Map(own.map((one) => [`${one.labels[slotLabel]} ${one.labels[targetLabel]}`, one])).values(),
  ];
}
