import { AppError } from '../../base/app-error.ts';
import { closeFd } from '../../os/fd-ops.ts';
import { errorName } from '../../os/libc.ts';
import { bindMount, unmountAll } from '../../os/mount.ts';
import { openHostPath } from '../../os/paths/own-dir.ts';
import { listDirSync, makeMountPoint, removeMountPoint, statFileSync } from '../../os/sync-files.ts';
import { closeRootfs, openEntryInside, openRootfs } from '../../os/rootfs.ts';

/**
 * Bind-mounts a volume's subpath at `pinAt`, using the descriptor that was resolved inside the volume. The
 * runtime mounts sources by path, later, and follows symlinks: if it got the subpath itself, another
 * container with write access to the volume could replace it with a link to any path on the host. Only root
 * has access to `pinAt`.
 * Source: CVE-2017-1002101, CVE-2021-25741. Errors: ENGINE_MOUNT_SOURCE.
 */
export function pinSubpath(
  volumeName: string,
  { data, subpath, pinAt }: { readonly data: string; readonly subpath: string; readonly pinAt: string },
): void {
  if (subpath.startsWith('/') || subpath.split('/').includes('..')) {
    throw new AppError({
      code: 'ENGINE_MOUNT_SOURCE',
      message: `volume ${volumeName}: the subpath ${JSON.stringify(subpath)} must stay inside the volume`,
    });
  }
  const root = openRootfs(data);
  try {
    const found = openEntryInside(root, subpath);
    if (found === null)
      throw new AppError({
        code: 'ENGINE_MOUNT_SOURCE',
        message: `volume ${volumeName} has no ${JSON.stringify(subpath)}`,
      });
    try {
      pinDescriptor(found.fd, pinAt);
    } finally {
      closeFd(found.fd);
    }
  } catch (error) {
    const name = error instanceof AppError ? null : errorName(error);
    if (name === null) throw error;
    throw new AppError({
      code: 'ENGINE_MOUNT_SOURCE',
      message: `volume ${volumeName}: ${JSON.stringify(subpath)} can't be mounted: ${name}`,
      cause: error,
    });
  } finally {
    closeRootfs(root);
  }
}

/** Pins a path in an application's own directory. Returns false if it is missing. Errors: ENGINE_MOUNT_SOURCE. */
export function pinOwnPath(path: string, pinAt: string, { creates = false } = {}): boolean {
  const fd = openHostPath(path, { creates });
  if (fd === null) return false;
  try {
    pinDescriptor(fd, pinAt);
    return true;
  } finally {
    closeFd(fd);
  }
}

function pinDescriptor(fd: number, pinAt: string): void {
  const source = `/proc/self/fd/${fd}`;
  unpin(pinAt);
  makeMountPoint(pinAt, statFileSync(source)?.isDirectory === true ? 'dir' : 'file');
  bindMount(source, pinAt, { isRecursive: true });
}

/**
 * Removes a pinned mount; a container that uses it keeps its own.
 * NOTE: a mount point is removed as an empty directory or file, never recursively: there may be user data in
 * it.
 */
export function unpin(pinAt: string): void {
  unmountAll(pinAt);
  removeMountPoint(pinAt);
}

/** Removes pinned mounts that a killed daemon has left in `dir`. */
export function unpinAll(dir: string): void {
  for (const name of listDirSync(dir)) unpin(`${dir}/${name}`);
}
