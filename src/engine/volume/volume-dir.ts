import { join } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { dirPathInside } from '../../os/rootfs.ts';
import { normalizePath } from '../container/process.ts';
import type { Engine } from '../engine.ts';
import { anonymousLabel } from './local-volumes.ts';

/** A directory in a volume. NOTE: open `dir` inside of `mountpoint`, because containers can put links there. */
export type VolumeDir = { readonly mountpoint: string; readonly dir: string };

/** Finds a container's directory in the local volume that has it. null: none has, or it is a named volume already. */
export async function volumeDirAt(engine: Engine, id: string, path: string): Promise<VolumeDir | null> {
  const [nearest] = engine.containers
    .mounts(id)
    .map((one) => ({ ...one, target: normalizePath(one.target) }))
    .filter((one) => isWithin(one.target, path))
    .sort((a, b) => b.target.length - a.target.length);
  if (nearest?.kind !== 'volume') return null;
  const volume = await engine.volumes.get(nearest.volumeName);
  if (volume === null || Object.keys(volume.options).length > 0) return null;
  if (nearest.target === path && !(anonymousLabel in volume.labels)) return null;
  const dir = join('/', nearest.subpath ?? '', path.slice(nearest.target.length));
  return dirPathInside(volume.mountpoint, dir) === null ? null : { mountpoint: volume.mountpoint, dir };
}
