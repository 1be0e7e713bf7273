import { isWithin } from '../../base/absolute-path.ts';
import { pathsOf } from '../data/mount-kinds.ts';
import { writtenBy } from './data-alone.ts';
import type { Manifest, Part } from './manifest.ts';

/**
 * A backup has the paths that services only read, as they were on the disk. They belong to the revision, and are no
 * data. The backup also has the revision's older copies of them, and a separate part for each writable path in them.
 */

export function readOnlyParts({ deployment, parts }: Pick<Manifest, 'deployment' | 'parts'>): Part[] {
  const { paths } = writtenBy(deployment.project);
  const mounted = Object.values(deployment.project.services).flatMap(pathsOf);
  return parts.filter(
    ({ kind, name }) => kind === 'path' && mounted.includes(name) && !paths.includes(name),
  );
}

export function withoutReadOnlyParts(backup: Manifest): Manifest {
  const readOnly = readOnlyParts(backup);
  return { ...backup, parts: backup.parts.filter((one) => !readOnly.includes(one)) };
}

/** The backup without the copies and the parts that its read-only paths contain. */
export function withReadOnlyParts(backup: Manifest): Manifest {
  const readOnly = readOnlyParts(backup);
  if (readOnly.length === 0) return backup;
  const { files = {}, loadedFrom } = backup.deployment;
  const isCovered = (path: string): boolean => readOnly.some(({ name }) => isWithin(name, path));
  const needed = Object.entries(files).filter(([path]) => !isCovered(path) || !loadedFrom?.copies[path]);
  return {
    ...backup,
    deployment: { ...backup.deployment, files: Object.fromEntries(needed) },
    parts: backup.parts.filter(
      (one) => one.kind !== 'path' || readOnly.includes(one) || !isCovered(one.name),
    ),
  };
}
