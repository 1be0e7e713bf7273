import { isWithin } from '../../base/absolute-path.ts';

/** What a container has written outside of its mounts. Neither a backup nor an import from Docker takes that along. */

/** In: the paths that differ from the image, with their parents. Out: those without a changed path below, sorted. */
export function ownFiles(changed: readonly string[], mountTargets: readonly string[]): string[] {
  const parents = new Set(changed.map((one) => one.slice(0, one.lastIndexOf('/'))));
  const isOwn = (path: string): boolean =>
    !parents.has(path) && !mountTargets.some((target) => isWithin(target, path));
  return changed.filter(isOwn).sort();
}

export function isScratchPath(path: string): boolean {
  return /^\/(run|tmp)(\/|$)|\/__pycache__\//.test(path);
}

/** SQLite and DuckDB keep their newest rows in a log beside the database, which a mount of that file leaves out. */
export function isLogOfMountedFile(path: string, mountTargets: readonly string[]): boolean {
  return /[-.]wal$/.test(path) && mountTargets.includes(path.slice(0, -4));
}

export function logAdvice(path: string): string {
  return `${path} has the newest rows of ${path.slice(0, -4)}, so mount the database's directory instead of its file`;
}
