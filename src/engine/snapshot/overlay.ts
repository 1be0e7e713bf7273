import { join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { closeFd } from '../../os/fd-ops.ts';
import { rootless } from '../../os/rootless/user-namespace.ts';
import type { SyncQueue } from '../../os/sync-queue.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { ensureDir, listDir, removeTree } from '../../os/files.ts';
import { errorName } from '../../os/libc.ts';
import {
  isMountPoint,
  mount,
  mountDataBytesMax,
  mountFlags,
  unmountAll,
  unmountOverlay,
} from '../../os/mount.ts';
import {
  makeDirExact,
  pathExistsSync,
  readTextSync,
  removeEmptyDirSync,
  removeTreeSync,
  renamePathSync,
  replaceFileSync,
} from '../../os/sync-files.ts';
import { fileChanges, type FileChange } from './changes.ts';
import { makePlaces } from './places.ts';
import { dirModeIn, makeTopLayer } from './top-layer.ts';

export type MountOptions = {
  /** Whether device nodes in it can be opened. */
  readonly hasDevices: boolean;
  /**
   * `temporary`: they don't have to survive a crash of the machine, so nothing waits for the disk, not even a
   * program that syncs its files. `none`: it is read-only.
   */
  readonly changes: 'durable' | 'temporary' | 'none';
  /** Whether it has /.dockerenv and /etc/mtab: containers do, the steps of builds don't. */
  readonly hasMarkers?: boolean;
};

/** The writable file systems of containers: overlayfs on top of an image's layers, by container ID. */
export type Snapshots = {
  /** Whether it exists. */
  readonly has: (containerId: string) => boolean;
  /**
   * Creates the directories for the mount, if necessary. `layers` are directories, the lowest first; the
   * layer of makePlaces is added below them, unless the file system is only used to read or write files.
   * Returns the path of the future root.
   */
  readonly prepare: (
    containerId: string,
    layers: readonly string[],
    options?: { readonly isForFiles: boolean },
  ) => Promise<{ readonly rootfs: string }>;
  /**
   * Mounts it if necessary: when the container is created, and after a reboot. Takes about 0.1 ms. Errors:
   * ENGINE_SNAPSHOT_FAILED.
   */
  readonly mount: (containerId: string, options: MountOptions) => Promise<{ readonly rootfs: string }>;
  readonly unmount: (containerId: string) => void;
  /**
   * Unmounts it and moves the changes to `target`, a new path on the same disk. The rest has to be removed
   * afterwards.
   */
  readonly takeChanges: (containerId: string, target: string) => void;
  /** Like `takeChanges`, to a directory of this name among the kept ones. That needs no space, and can be repeated. */
  readonly keepChanges: (containerId: string, name: string) => void;
  readonly keptChanges: () => Promise<string[]>;
  /** Unmounts and removes it with the container's changes, if it exists. */
  readonly remove: (containerId: string) => Promise<void>;
  readonly list: () => Promise<readonly string[]>;
  /** The directory with the container's changes. */
  readonly upperDir: (containerId: string) => string;
  /** The directories of its mount. */
  readonly mountDirs: (containerId: string) => OverlayDirs;
  /** The mode of a directory in its image; null if there is none. `path` has no links. */
  readonly imageDirMode: (containerId: string, path: string) => number | null;
  /** Compares them with the image; empty if the container has no file system yet. */
  readonly changes: (containerId: string) => AsyncIterable<FileChange>;
  /** All layer directories that containers use. */
  readonly layersInUse: () => Promise<ReadonlySet<string>>;
};

/** `lower`: the highest layer first, as in the options of the mount. */
export type OverlayDirs = {
  readonly lower: readonly string[];
  readonly upper: string;
  readonly work: string;
  readonly merged: string;
};

type Paths = {
  readonly dir: string;
  readonly top: string;
  readonly upper: string;
  readonly work: string;
  readonly rootfs: string;
  readonly record: string;
};

/**
 * Opens the file systems below `root`, and removes incomplete ones. Creating one is synchronous: five small
 * operations take a fifth of the time that they would take in the thread pool.
 */
export async function openSnapshots(root: string, disk: SyncQueue): Promise<Snapshots> {
  const { containers, trash, places, nothing, kept } = await makeFolders(root);

  const pathsOf = (containerId: string): Paths => {
    if (!/^[A-Za-z0-9][A-Za-z0-9_.-]*$/.test(containerId))
      throw new AppError({
        code: 'ENGINE_SNAPSHOT_FAILED',
        message: `'${containerId}' is not a valid container ID`,
      });
    const dir = join(containers, containerId);
    return {
      dir,
      top: join(dir, 'top'),
      upper: join(dir, 'upper'),
      work: join(dir, 'work'),
      rootfs: join(dir, 'rootfs'),
      record: join(dir, 'layers'),
    };
  };
  const layersOf = (paths: Paths): string[] | null => {
    const text = readTextSync(paths.record);
    return text === null || !isWhole(text) ? null : text.split('\n').filter((line) => line !== '');
  };
  /** With the layer of `makeTopLayer`, if it has one. */
  const allLayersOf = (paths: Paths): string[] => [
    ...(layersOf(paths) ?? []),
    ...(pathExistsSync(paths.top) ? [paths.top] : []),
  ];

  const remove = async (containerId: string): Promise<void> => {
    const paths = pathsOf(containerId);
    if (!pathExistsSync(paths.dir)) return;
    // Ended a moment later: otherwise, removing the container's files would have to wait for the disk, too.
    if (pathExistsSync(paths.rootfs)) disk.add([], unmountOverlay(paths.rootfs));
    // Renamed first, because a partially removed file system must never be mounted again.
    const aside = join(trash, containerId);
    try {
      if (pathExistsSync(aside)) await removeTree(aside);
      renamePathSync(paths.dir, aside);
    } catch (error) {
      if (errorName(error) === 'ENOENT') return;
      throw error;
    }
    // If the container has changed no files, these few directories take half the time without the thread pool.
    if (removeEmptyDirSync(join(aside, 'upper'))) removeTreeSync(aside);
    else await removeTree(aside);
  };

  const takeChanges = (containerId: string, target: string): void => {
    const paths = pathsOf(containerId);
    unmountAll(paths.rootfs);
    renamePathSync(paths.upper, target);
  };

  for (const name of await listDir(containers)) {
    if (layersOf(pathsOf(name)) === null) await remove(name);
  }

  return {
    has: (containerId) => layersOf(pathsOf(containerId)) !== null,
    prepare: async (containerId, layers, options) => {
      const paths = pathsOf(containerId);
      if (layersOf(paths) !== null) return { rootfs: paths.rootfs };
      makeDirExact(paths.dir, 0o711);
      checkLayer(layers.at(-1));
      // The root has the mode and owner of this directory. As in Docker, no layer changes them.
      makeDirExact(paths.upper, 0o755);
      makeDirExact(paths.work, 0o755);
      makeDirExact(paths.rootfs, 0o755);
      // NOTE: the record is written last: a directory with a record is complete.
      replaceFileSync(
        paths.record,
        `${[options?.isForFiles === true ? nothing : places, ...layers].map((layer) => `${layer}\n`).join('')}\n`,
      );
      if (options?.isForFiles !== true) disk.add([paths.record, paths.dir, containers]);
      return { rootfs: paths.rootfs };
    },
    mount: async (containerId, options) => {
      const paths = pathsOf(containerId);
      const layers = layersOf(paths);
      if (layers === null)
        throw new AppError({
          code: 'ENGINE_SNAPSHOT_FAILED',
          message: `the container ${containerId} has no file system on this node`,
          hint: 'remove the container and create it again',
        });
      const [only] = layers;
      // The kernel doesn't mount a single layer without a directory for changes.
      if (options.changes === 'none' && layers.length === 1 && only !== undefined)
        return { rootfs: only };
      if (!isMountPoint(paths.rootfs))
        mountOverlay(paths, layers.length === 0 ? [places] : layers, options);
      return { rootfs: paths.rootfs };
    },
    unmount: (containerId) => unmountAll(pathsOf(containerId).rootfs),
    takeChanges,
    keepChanges: (containerId, name) => {
      if (pathExistsSync(pathsOf(containerId).upper)) takeChanges(containerId, join(kept, name));
    },
    keptChanges: async () => (await listDir(kept)).map((name) => join(kept, name)),
    remove,
    list: async () => await listDir(containers),
    upperDir: (containerId) => pathsOf(containerId).upper,
    mountDirs: (containerId) => {
      const paths = pathsOf(containerId);
      const { upper, work, rootfs } = paths;
      return { lower: allLayersOf(paths).toReversed(), upper, work, merged: rootfs };
    },
    imageDirMode: (containerId, path) => dirModeIn(allLayersOf(pathsOf(containerId)).toReversed(), path),
    changes: async function* (containerId) {
      const paths = pathsOf(containerId);
      if (layersOf(paths) !== null) yield* fileChanges(paths.upper, allLayersOf(paths));
    },
    layersInUse: async () => {
      const used = new Set<string>();
      for (const name of await listDir(containers))
        for (const layer of layersOf(pathsOf(name)) ?? []) used.add(layer);
      used.delete(places);
      used.delete(nothing);
      return used;
    },
  };
}

async function makeFolders(
  root: string,
): Promise<Readonly<Record<'containers' | 'trash' | 'places' | 'nothing' | 'kept', string>>> {
  const folders = {
    containers: join(root, 'containers'),
    trash: join(root, 'trash'),
    places: join(root, 'places'),
    nothing: join(root, 'nothing'),
    kept: join(root, 'kept'),
  };
  await ensureDir(folders.containers, 0o711);
  await ensureDir(folders.trash);
  await ensureDir(folders.kept, 0o700);
  makePlaces(folders.places);
  makeDirExact(folders.nothing, 0o755);
  for (const name of await listDir(folders.trash)) await removeTree(join(folders.trash, name));
  return folders;
}

/**
 * A record ends with an empty line, because the machine may have crashed before all of it was on disk. NOTE:
 * records of older versions don't, but were synced to disk before they were renamed.
 */
function isWhole(record: string): boolean {
  return (
    record.endsWith('\n\n') ||
    record === '\n' ||
    (record.endsWith('\n') && record.length < olderRecordBytesMax)
  );
}

const olderRecordBytesMax = 4096;

function checkLayer(layer: string | undefined): void {
  if (layer !== undefined && !pathExistsSync(layer))
    throw new AppError({
      code: 'ENGINE_SNAPSHOT_FAILED',
      message: `a layer of the image is missing: ${layer}`,
      hint: 'pull the image again',
    });
}

function mountOverlay(
  paths: Paths,
  layers: readonly string[],
  { hasDevices, changes, hasMarkers = false }: MountOptions,
): void {
  // The kernel expects the top layer first, and no duplicates: if a layer occurs twice, only the upper one is
  // visible.
  const order = [...new Set([...layers].reverse())];
  // With `redirect_dir` or `metacopy`, the upper directory might not be a complete layer: it would refer to those
  // below. With `index`, a copy of the data directory would not mount. Some kernels enable them by default.
  const upper =
    changes === 'none'
      ? ''
      : `,upperdir=${escaped(paths.upper, ',')},workdir=${escaped(paths.work, ',')}`;
  // In a user namespace, `redirect_dir=off` may mean `follow`, which the kernel refuses there.
  const redirects = rootless() === null ? 'redirect_dir=off' : 'userxattr,redirect_dir=nofollow';
  // NOTE: without `volatile`, unmounting it writes everything to disk that any program has written.
  const rest = `${upper}${changes === 'temporary' ? ',volatile' : ''},${redirects},metacopy=off,index=off`;
  const fds: number[] = [];
  try {
    if (makeTopLayer(paths.top, order, hasMarkers)) order.unshift(paths.top);
    let data = `lowerdir=${order.map((layer) => escaped(layer, ',:')).join(':')}${rest}`;
    if (Buffer.byteLength(data) + 1 > mountDataBytesMax) {
      // The kernel truncates options after one page, so layers are referred to by descriptors, with about 12
      // bytes each.
      for (const layer of order) fds.push(fdFiles.openDir(layer));
      data = `lowerdir=${fds.map((fd) => `/dev/fd/${fd}`).join(':')}${rest}`;
    }
    mount({
      source: 'overlay',
      target: paths.rootfs,
      type: 'overlay',
      flags: hasDevices ? 0 : mountFlags.noDev,
      data,
    });
  } catch (error) {
    throw new AppError({
      code: 'ENGINE_SNAPSHOT_FAILED',
      message:
        `the file system of ${paths.dir} can't be mounted: ${errorName(error) ?? String(error)} ` +
        `(${order.length} layers)`,
      hint:
        errorName(error) === 'ENODEV'
          ? 'load the kernel module overlay: modprobe overlay'
          : errorName(error) === 'EPERM'
            ? 'run the daemon as root'
            : 'for details: dmesg | tail',
      cause: error,
    });
  } finally {
    for (const fd of fds) closeFd(fd);
  }
}

function escaped(path: string, special: string): string {
  return path.replace(/[\\,:]/g, (character) =>
    character === '\\' || special.includes(character) ? `\\${character}` : character,
  );
}
