import { hostPaths } from './memory-files.ts';

// What daemons get instead of the functions that reach paths of the real host. Simulated paths have no links, and
// hold no files of a project: test/operators/mounts judges those.

export function guardOwnDir(): void {}

export function ownDirOf(): null {
  return null;
}

export const untrustedPaths = (): never[] => [];

export const ownDirNames = (): never[] => [];

export const measureOwnDir = async (): Promise<object> => ({ fileCount: 0, sizeBytes: 0 });

export async function removeOwnDir(): Promise<void> {}

export function resolveHostPath(path: string): string {
  return path;
}

export function pathVolume(name: string): object | null {
  const exists = hostPaths.getStore()?.has(name) === true;
  return exists ? { name, mountpoint: name, labels: {}, options: {}, createdMs: 0 } : null;
}

export const steadyPlaceOf = resolveHostPath;

export const placeToRead = resolveHostPath;

export function wrapFile(path: string): never {
  throw new Error(`${path} is a directory, like every simulated path`);
}

export async function receiveFiles(): Promise<object> {
  return { wasEmpty: true, written: [], removed: [], differing: [] };
}

export const receiveUnpacked = receiveFiles;
