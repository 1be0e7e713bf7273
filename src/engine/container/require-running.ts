import { AppError } from '../../base/app-error.ts';
import { openRootfs, type Rootfs } from '../../os/rootfs.ts';
import type { ContainerInfo } from '../../model/container.ts';

/** Errors: ENGINE_CONTAINER_NOT_RUNNING, ENGINE_CONTAINER_PAUSED. */
export function requireRunning({ name, state }: Pick<ContainerInfo, 'name' | 'state'>): void {
  if (state === 'paused')
    throw new AppError({
      code: 'ENGINE_CONTAINER_PAUSED',
      message: `container ${name} is paused`,
      fact: { kind: 'container-paused', name },
      hint: `flotilla unpause ${name}`,
    });
  if (state !== 'running') throw notRunning(name);
}

/** The process may have ended before the engine has noticed. Errors: ENGINE_CONTAINER_NOT_RUNNING. */
export function openRootOfProcess(name: string, pid: number): Rootfs {
  try {
    return openRootfs(`/proc/${pid}/root/.`);
  } catch (error) {
    const isGone =
      error instanceof Error && 'code' in error && (error.code === 'ENOENT' || error.code === 'ESRCH');
    throw isGone ? notRunning(name) : error;
  }
}

export function notRunning(name: string): AppError {
  return new AppError({
    code: 'ENGINE_CONTAINER_NOT_RUNNING',
    message: `container ${name} is not running`,
  });
}
