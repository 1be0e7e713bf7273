import { containerKeepsData, keepDataLabel } from '../../model/generated-keys.ts';
import { closeFd } from '../../os/fd-ops.ts';
import { closeRootfs, ensureTarget, openEntryInside, openRootfs, type Rootfs } from '../../os/rootfs.ts';
import { setOwnerAndMode } from '../../os/sync-files.ts';
import { userOfContainer } from './container-files.ts';
import type { EngineContext } from './engine-context.ts';
import { mountImage } from './image-mounts.ts';
import { rootfsOf } from './managed-container.ts';
import type { ManagedContainer } from './managed-container.ts';
import { mountable } from './prepare.ts';
import { normalizePath } from './process.ts';

/** NOTE: a launch mounts the volumes, so the container would not see the files that a restore puts in their place. */
export function canLaunchEarly(container: ManagedContainer): boolean {
  return container.state.anonymousVolumes.length === 0 && !dependsOnOthers(container);
}

/**
 * Whether a container depends on what happens before its start: on host files, on volumes that others use, on
 * devices, or on another container's processes. A container is created before the containers that it depends
 * on are ready, and these may create exactly the directory that it mounts. So none of this is checked or
 * created before the start, and volumes are not filled from the image.
 */
function dependsOnOthers(container: ManagedContainer): boolean {
  const { spec, state } = container;
  const isOwn = (volumeName: string): boolean => state.anonymousVolumes.includes(volumeName);
  return (
    spec.mounts.some(
      (mount) => mount.kind === 'bind' || (mount.kind === 'volume' && !isOwn(mount.volumeName)),
    ) ||
    state.imageVolumes.some((one) => !isOwn(one.volumeName)) ||
    spec.devices.length > 0 ||
    spec.privileged ||
    spec.namespaces.pid.kind === 'container' ||
    spec.namespaces.ipc.kind === 'container'
  );
}

/**
 * Prepares a container without a launch: creates its file system and volumes, and validates its spec. Unless it
 * depends on others, its volumes are filled from the image.
 */
export async function prepareEarly(context: EngineContext, container: ManagedContainer): Promise<void> {
  const { mounts, files } = container.spec;
  for (const { target } of [...mounts, ...files]) mountable(normalizePath(target));
  for (const mount of mounts) {
    if (mount.kind !== 'volume' || (await context.volumes.get(mount.volumeName)) !== null) continue;
    await context.volumes.create({ name: mount.volumeName, driver: 'local', labels: {}, options: {} });
  }
  for (const mount of mounts) if (mount.kind === 'image') await mountImage(context, container, mount);
  const root = openRootfs(await context.rootfs.mount(container.id, rootfsOf(container)));
  try {
    if (keepDataLabel in container.spec.labels || containerKeepsData(container.spec.labels)) {
      const user = await userOfContainer(context, container);
      for (const one of mounts)
        if (one.kind === 'volume' && !one.subpath) addOwnDir(root, normalizePath(one.target), user);
    }
    for (const mount of mounts)
      if (mount.kind === 'volume' && !mount.noCopy && (mount.subpath ?? '') === '')
        await context.volumes.offerOwner(mount.volumeName, { root, target: mount.target });
    if (dependsOnOthers(container)) return;
    const own = mounts.flatMap((one) => (one.kind === 'volume' && !one.noCopy ? one : []));
    for (const { volumeName, target } of [...own, ...container.state.imageVolumes])
      await context.volumes.use(volumeName, {
        root,
        target: normalizePath(target),
        subpath: null,
        pinAt: '',
        readOnly: false,
      });
  } finally {
    closeRootfs(root);
  }
}

/** Creates a directory that the image lacks for the container's user, so that a new volume there is writable. */
function addOwnDir(
  root: Rootfs,
  path: string,
  user: { readonly uid: number; readonly gid: number },
): void {
  const present = openEntryInside(root, path);
  const entry = present ?? openEntryInside(root, ensureTarget(root, path, 'dir'));
  if (entry === null) return;
  try {
    if (present === null) setOwnerAndMode(`/proc/self/fd/${entry.fd}/.`, user, 0o755);
  } finally {
    closeFd(entry.fd);
  }
}
