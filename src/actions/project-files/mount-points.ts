import { join } from 'node:path';
import { isWithin, relativePath, withParents } from '../../base/absolute-path.ts';
import { cleanPath } from '../../base/clean-path.ts';
import type { Engine } from '../../engine/engine.ts';

/**
 * Lists the entries of a host path on which containers mount something else, with their parents.
 * NOTE: the kernel lets the host remove such an entry, and then takes the mount away from the running container.
 */
export function mountPointsIn({ containers }: Engine, path: string): Set<string> {
  const points = containers.list().flatMap(({ id }) => {
    const mounts = containers.mounts(id);
    const targets = [...mounts, ...(containers.spec(id)?.files ?? [])].map((one) =>
      cleanPath(one.target),
    );
    return mounts.flatMap((outer) => {
      if (outer.kind !== 'bind') return [];
      const top = cleanPath(outer.target);
      return targets
        .filter((one) => one !== top && isWithin(top, one))
        .map((one) => join(outer.source, relativePath(top, one)));
    });
  });
  return new Set(
    points.flatMap((one) => (isWithin(path, one) ? withParents(relativePath(path, one)) : [])),
  );
}
