import { closeFd } from '../../os/fd-ops.ts';
import { attachMounts, copyMounts } from '../../os/isolation/mount-tree.ts';
import { closeRootfs, openEntryInside, openRootfs, type Rootfs } from '../../os/rootfs.ts';
import { makeMountPoint, statFileSync } from '../../os/sync-files.ts';
import { unpin } from '../volume/pinned-mount.ts';
import type { EngineContext } from './engine-context.ts';
import { type ManagedContainer, rootfsOf } from './managed-container.ts';
import type { ResolvedMount } from './oci-mounts.ts';
import { unpinMounts } from './placed-mounts.ts';
import { prepareMounts, prepareSystemDirs } from './prepare.ts';
import { normalizePath } from './process.ts';

/** `absent`: the targets of mounts that only exist while it runs, or whose source is missing. */
export type ContainerRoot = { readonly fd: number; readonly absent: readonly string[] };

/**
 * The files of a container without a process, with its volumes and bind mounts in their places. The mounts belong to
 * the descriptor, and end with it. As at the first start, empty volumes are filled from the image. The caller holds
 * the container's lock. Errors: ENGINE_MOUNT_*.
 */
export async function openStoppedRoot(
  context: EngineContext,
  container: ManagedContainer,
): Promise<ContainerRoot> {
  const path = await context.rootfs.mount(container.id, rootfsOf(container));
  const [present, absent] = presentMounts(container);
  const root = openRootfs(path);
  const at = `${context.layout.mounts}/${container.id}-root`;
  try {
    prepareSystemDirs(root);
    const mounts = await prepareMounts(context, present, root);
    makeMountPoint(at, 'dir');
    // `read_only` restricts the container's processes, and there are none.
    withRoot(at, (below) => attach(path, below.fd, { isRecursive: false, readOnly: false }));
    for (const mount of mounts)
      if (!withRoot(at, (view) => isAttached(view, mount))) absent.push(mount.target);
    return { fd: copyMounts(at, { isRecursive: true, readOnly: false }), absent };
  } finally {
    unpin(at);
    unpinMounts(context, present);
    closeRootfs(root);
  }
}

/** A source that is gone must not keep the other files from being copied. */
function presentMounts(container: ManagedContainer): readonly [ManagedContainer, string[]] {
  const { spec } = container;
  const gone = spec.mounts.filter(
    (one) => one.kind === 'bind' && !one.createHostPath && statFileSync(one.source) === null,
  );
  const mounts = spec.mounts.filter((one) => !gone.includes(one));
  return [
    { ...container, spec: { ...spec, mounts, init: false } },
    gone.map((one) => normalizePath(one.target)),
  ];
}

function isAttached(view: Rootfs, mount: ResolvedMount): boolean {
  // Secrets are lost in a reboot.
  if (mount.kind !== 'bind' || statFileSync(mount.source) === null) return false;
  const target = openEntryInside(view, mount.target);
  if (target === null) return false;
  try {
    attach(mount.source, target.fd, mount);
    return true;
  } finally {
    closeFd(target.fd);
  }
}

function attach(source: string, target: number, how: Parameters<typeof copyMounts>[1]): void {
  const copy = copyMounts(source, how);
  try {
    attachMounts(copy, target);
  } finally {
    closeFd(copy);
  }
}

function withRoot<T>(path: string, use: (root: Rootfs) => T): T {
  const root = openRootfs(path);
  try {
    return use(root);
  } finally {
    closeRootfs(root);
  }
}
