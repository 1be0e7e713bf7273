import { AppError } from '../../base/app-error.ts';
import { shareableAnnotation } from '../../model/container-spec.ts';
import { mountMemory } from '../../os/memory-dir.ts';
import { makeDirSync, pathExistsSync } from '../../os/sync-files.ts';
import type { EngineContext } from './engine-context.ts';
import type { ManagedContainer } from './managed-container.ts';
import { defaultShmBytes } from './oci-spec.ts';

/** Returns a container if it is running. */
export type RunningContainer = (containerId: string) => ManagedContainer | null;

/**
 * The directory on the host that becomes a container's /dev/shm; null if it has one that nobody can share. That of a
 * shareable container is mounted here, and lasts until its run is cleared. Errors: ENGINE_NAMESPACE.
 */
export function provideSharedMemory(
  { layout }: EngineContext,
  { id, spec }: ManagedContainer,
  running: RunningContainer,
): string | null {
  const { ipc } = spec.namespaces;
  if (ipc.kind !== 'container') {
    if (spec.annotations[shareableAnnotation] !== 'true') return null;
    makeDirSync(layout.sharedMemory(id));
    mountMemory(layout.sharedMemory(id), {
      mode: 0o1777,
      sizeBytesMax: spec.shmSizeBytes ?? defaultShmBytes,
    });
    return layout.sharedMemory(id);
  }
  let owner = running(ipc.containerId);
  // A container only joins one that exists, so this ends.
  while (owner?.spec.namespaces.ipc.kind === 'container')
    owner = running(owner.spec.namespaces.ipc.containerId);
  if (owner?.spec.namespaces.ipc.kind === 'host') return '/dev/shm';
  if (owner !== null && pathExistsSync(layout.sharedMemory(owner.id)))
    return layout.sharedMemory(owner.id);
  throw new AppError({
    code: 'ENGINE_NAMESPACE',
    message:
      `container ${spec.name}: ` +
      `the IPC namespace of ${owner?.spec.name ?? 'a stopped container'} can't be shared`,
    hint: 'recreate that container with `ipc: shareable` (--ipc shareable)',
  });
}
