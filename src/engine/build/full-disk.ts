import { AppError } from '../../base/app-error.ts';
import { isDiskFull } from '../../os/disk-full.ts';

/** The build cache has given way already. */
export const freeSpaceHint =
  'flotilla system df shows what uses the disk, and flotilla image prune -a removes unused images';

/** Names the reason if a step failed because the disk is full. Returns other errors unchanged. */
export function explainFullDisk(error: unknown): unknown {
  if (!isDiskFull(error)) return error;
  return new AppError({
    code: 'ENGINE_DISK_FULL',
    message: 'the disk is full: the build needs more space than is available',
    hint: freeSpaceHint,
    cause: error,
  });
}
