import { AppError } from '../../base/app-error.ts';
import { mountPointsOf } from '../../os/mount.ts';
import { ownDirOf } from '../../os/paths/own-dir.ts';
import { unpin } from '../volume/pinned-mount.ts';
import type { EngineContext } from './engine-context.ts';
import type { ManagedContainer } from './managed-container.ts';
import type { OciConfig } from './oci-types.ts';

/**
 * Removes what was pinned for a launch: the container has its own mounts now, or does not need
 * them.
 */
export function unpinMounts({ layout }: EngineContext, container: ManagedContainer): void {
  container.spec.mounts.forEach((mount, index) => {
    const hasSubpath = 'subpath' in mount && mount.subpath !== null && mount.subpath !== '';
    if (hasSubpath || (mount.kind === 'bind' && ownDirOf(mount.source) !== null))
      unpin(layout.mount(container.id, index));
  });
}

/**
 * Rejects a container before its first program runs if its mounts are not where they should be. If a mount
 * point is inside another mount, whoever can write there can replace it with a link, which the runtime
 * follows inside the container, for example to /proc, which it trusts.
 * Errors: ENGINE_MOUNT_TARGET.
 */
export function checkPlaces(container: ManagedContainer, config: OciConfig, pid: number): void {
  const binds = config.mounts.filter((one) => one.type === 'bind').map((one) => `${one.destination}/`);
  const inner = config.mounts
    .map((one) => one.destination)
    .filter((target) => binds.some((outer) => target.startsWith(outer)));
  if (inner.length === 0) return;
  const found = new Set(mountPointsOf(pid));
  const astray = inner.find((target) => !found.has(target));
  if (astray === undefined) return;
  throw new AppError({
    code: 'ENGINE_MOUNT_TARGET',
    message:
      `container ${container.spec.name}: ${astray} was replaced by a symbolic link while it was ` +
      'being mounted',
    hint:
      'another container with write access to the volume did that: investigate before you start ' +
      'this one again',
  });
}
