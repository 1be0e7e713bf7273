import { isWithin } from '../base/absolute-path.ts';
import { sha256Hex } from '../base/sha256.ts';
import type { ContainerInfo } from '../model/container.ts';
import { keptName } from '../model/data/data-hold.ts';
import { headBytes, withoutLog } from '../model/data/database-files.ts';
import { type DataPlace, ownDataPlaces, parentOf } from '../model/data/find-own-data.ts';
import type { OwnData } from '../model/data/own-data.ts';
import { containerKeepsData, isDatabaseName, volumeKeyOf } from '../model/generated-keys.ts';
import { openLiveTree } from './build/live-tree.ts';
import { toLatin1, type Tree, type TreeNode } from './build/tree.ts';
import type { Engine } from './engine.ts';
import { type VolumeDir, volumeDirAt } from './volume/volume-dir.ts';

export type OwnPlace = DataPlace & { readonly inVolume?: VolumeDir };

/** A report looks no further. Saving looks at all files. */
const changesMax = 50_000;
const placesMax = 20;
/** A directory with more files than this has no database that only its first bytes reveal. */
const headsInDirMax = 50;
/** One look compares no more than this with the image, because it blocks the daemon meanwhile. */
const comparedBytesMax = 20_000_000;

/** The databases and uploads that a container has written outside of its mounts. A `named` path may be in a volume. */
export async function findOwnData(
  engine: Engine,
  id: string,
  named: readonly string[],
): Promise<OwnData[]> {
  const container = engine.containers.get(id);
  if (container?.startedMs == null) return [];
  const places = await placesOf(engine, id, { named, limit: named.length > 0 ? Infinity : changesMax });
  return places.slice(0, placesMax).map((one) => described(container, one));
}

export function described(
  { id, name, labels, startedMs }: ContainerInfo,
  { path, form, files, isUnknown }: DataPlace,
): OwnData {
  const {
    'com.docker.compose.project': projectName = '',
    'com.docker.compose.service': serviceName = '',
  } = labels;
  const volume = `${projectName}_${volumeKeyOf(serviceName, path)}`;
  return {
    containerId: id,
    containerName: name,
    projectName,
    serviceName,
    path,
    form,
    example: files.find(isDatabaseName) ?? files[0] ?? path,
    ...(isUnknown === true && { isUnknown }),
    isKept: containerKeepsData(labels),
    keptAs: keptName(volume, {
      verb: 'written',
      nowMs: startedMs ?? 0,
      id: sha256Hex(`${id} ${startedMs} ${path}`),
    }),
  };
}

export async function placesOf(
  engine: Engine,
  id: string,
  { named, limit }: { readonly named: readonly string[]; readonly limit: number },
): Promise<OwnPlace[]> {
  const targets = [...engine.containers.mounts(id), ...(engine.containers.spec(id)?.files ?? [])].map(
    (one) => one.target,
  );
  const { upper, lower } = engine.paths(id).rootfs;
  const trees: Tree[] = [];
  const open = (dir: string): Tree => {
    const tree = openLiveTree(dir);
    trees.push(tree);
    return tree;
  };
  try {
    const [own, layers] = [open(upper), lower.map(open)];
    const isOfImage = imageCopies(own, layers);
    const [heads, counts, added] = [
      new Map<string, string>(),
      new Map<string, number>(),
      new Set<string>(),
    ];
    for await (const { kind, path } of engine.fileChanges(id)) {
      const node = own.node(toLatin1(path.slice(1)));
      if (node?.kind === 'dir' && kind === 'added') added.add(path);
      if (node?.kind !== 'file' || targets.some((one) => isWithin(one, withoutLog(path)))) continue;
      if (!named.some((one) => isWithin(one, path)) && isOfImage(node)) continue;
      const count = (counts.get(parentOf(path)) ?? 0) + 1;
      counts.set(parentOf(path), count);
      heads.set(path, count > headsInDirMax ? '' : headOf(own, node.path));
      if (heads.size >= limit) break;
    }
    const listed = new Map<string, string[]>();
    const namesInImage = (dir: string): string[] | null => {
      if (added.has(dir)) return null;
      const path = toLatin1(dir.slice(1));
      const names =
        listed.get(dir) ??
        layers.flatMap((one) => (one.node(path)?.kind === 'dir' ? one.names(path) : []));
      listed.set(dir, names);
      return names;
    };
    const inVolumes = await Promise.all(
      named.map(async (path) => {
        const inVolume = await volumeDirAt(engine, id, path);
        return inVolume === null ? [] : ({ path, form: 'directory', files: [], inVolume } as const);
      }),
    );
    const written = { files: [...heads.keys()], headOf: (file: string) => heads.get(file) ?? '' };
    return [...inVolumes.flat(), ...ownDataPlaces({ ...written, namesInImage, named })];
  } finally {
    for (const tree of trees) tree.close();
  }
}

/** Returns a test for the files that are only copies of the image's, as after a build at the start. */
function imageCopies(own: Tree, layers: readonly Tree[]): (file: TreeNode) => boolean {
  let leftBytes = comparedBytesMax;
  const contentOf = (tree: Tree, path: string): Buffer =>
    Buffer.concat(Array.from(tree.content(path), (piece) => Buffer.from(piece)));
  return ({ path, sizeBytes }) => {
    try {
      const layer = layers.find((one) => one.node(path) !== null);
      const original = layer?.node(path);
      if (layer === undefined || original?.kind !== 'file' || original.sizeBytes !== sizeBytes)
        return false;
      leftBytes -= sizeBytes;
      return leftBytes >= 0 && contentOf(own, path).equals(contentOf(layer, path));
    } catch {
      // The container has just removed or replaced the file.
      return false;
    }
  };
}

function headOf(tree: Tree, path: string): string {
  try {
    const [first = []] = tree.content(path);
    return String.fromCharCode(...first.slice(0, headBytes));
  } catch {
    // The container has just removed or replaced the file.
    return '';
  }
}
