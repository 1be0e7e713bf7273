// What daemons get instead of the functions that reach paths of the real host. Simulated paths have no links, and
// hold no files of a project: test/operators/mounts judges those.

export function guardOwnDir(): void {}

export function ownDirOf(): null {
  return null;
}

export function resolveHostPath(path: string): string {
  return path;
}

export async function receiveFiles(): Promise<object> {
  return { wasEmpty: true, written: [], removed: [], differing: [] };
}

export const receiveUnpacked = receiveFiles;
