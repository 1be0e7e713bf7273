import { closeFd, makeSymlinkAt } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import {
  makeDirExact,
  ownerAndMode,
  readTextSync,
  removeTreeSync,
  setOwnerAndMode,
  writeFresh,
} from '../../os/sync-files.ts';
import { impliedDirsFile } from '../image/layer-rules.ts';
import { lookBelow } from './changes.ts';

/** Names of directories, each with those in it. */
type Names = Map<string, Names>;

/**
 * Creates a layer for the top of an image, with what has to win over the image's own layers:
 * - Directories that a layer's archive only implies, with the owner and mode of the layer below that has an entry
 *   for them. Overlayfs would show those of the highest layer: /tmp would lose its 1777.
 * - `hasMarkers`: /.dockerenv, by which programs detect a container, and the link /etc/mtab.
 * In: the layers, the highest first. Out: whether the layer is needed. It is created anew for each mount, so it is not
 * synced to disk.
 * Source: moby, daemon/initlayer; containerd, archive.mkparent (behaviour).
 */
export function makeTopLayer(dir: string, layers: readonly string[], hasMarkers: boolean): boolean {
  const wanted: Names = new Map(hasMarkers ? [['etc', new Map()]] : []);
  const implied = new Set<string>();
  for (const layer of layers)
    for (const path of readTextSync(impliedDirsFile(layer))?.split('\0').slice(0, -1) ?? []) {
      implied.add(`${layer}/${path}`);
      let names = wanted;
      for (const name of path.split('/')) {
        const inner: Names = names.get(name) ?? new Map();
        names.set(name, inner);
        names = inner;
      }
    }
  if (wanted.size === 0) return false;
  removeTreeSync(dir);
  makeDirExact(dir, 0o755);
  const visit = (names: Names, at: string, below: readonly Buffer[]): void => {
    for (const [name, inner] of names) {
      const dirs = lookBelow(below, Buffer.from(name)) ?? [];
      const source = dirs.map(String).find((one) => !implied.has(one));
      const facts = source === undefined ? null : ownerAndMode(source);
      if (facts === null) continue;
      makeDirExact(`${at}/${name}`, facts.mode, facts);
      visit(inner, `${at}/${name}`, dirs);
    }
  };
  visit(
    wanted,
    dir,
    layers.map((one) => Buffer.from(one)),
  );
  if (hasMarkers) addMarkers(dir);
  return true;
}

function addMarkers(dir: string): void {
  writeFresh(`${dir}/.dockerenv`, '');
  setOwnerAndMode(`${dir}/.dockerenv`, { uid: 0, gid: 0 }, 0o755);
  if (ownerAndMode(`${dir}/etc`) === null) return;
  const etc = fdFiles.openDir(`${dir}/etc`);
  try {
    makeSymlinkAt(Buffer.from('/proc/mounts'), etc, Buffer.from('mtab'));
  } finally {
    closeFd(etc);
  }
}

/** The mode of a directory in these layers, the highest first; null if they have none. `path` has no links. */
export function dirModeIn(layers: readonly string[], path: string): number | null {
  let dirs: readonly Buffer[] = layers.map((one) => Buffer.from(one));
  for (const name of path.split('/')) if (name !== '') dirs = lookBelow(dirs, Buffer.from(name)) ?? [];
  return dirs[0] === undefined ? null : (ownerAndMode(String(dirs[0]))?.mode ?? null);
}
