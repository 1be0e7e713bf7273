import { dirname } from 'node:path';
import { isUp } from '../model/container.ts';
import type { CacheUsage, DiskShare, DiskUsage, VolumeUsage } from '../model/disk-usage.ts';
import type { DiskUser, UnusedData } from '../model/problems/node-report.ts';
import { statFileSync } from '../os/sync-files.ts';
import { measureTrees, treeSizes } from '../os/tree-size.ts';
import type { BuildStore } from './build/build-store.ts';
import type { Engine, KeptByPrune } from './engine.ts';
import type { Images } from './image/open-images.ts';
import type { Snapshots } from './snapshot/overlay.ts';

type Parts = Pick<Engine, 'containers' | 'volumes'> & {
  readonly images: Images;
  readonly snapshots: Snapshots;
  readonly store: BuildStore;
};

/** The disk usage of the engine, and how much of it is unused. */
export async function diskUsage(parts: Parts, kept: KeptByPrune): Promise<DiskUsage> {
  const { images, containers, snapshots, store } = parts;
  const all = containers.list();
  const sizes = await treeSizes(all.map(({ id }) => snapshots.upperDir(id)));
  const written = all.map((one) => ({
    id: one.id,
    sizeBytes: sizes.get(snapshots.upperDir(one.id)) ?? 0,
    isUsed: isUp(one),
    isKept: kept.hasContainer(one.id),
  }));
  const volumes = await volumeUsage(parts);
  const keptVolumes = new Set(
    (await parts.volumes.list()).filter(kept.hasVolume).map((one) => one.name),
  );
  const cache = await cacheUsage(store, await images.layerIds());
  const { cachedCopies } = await import('./volume/cached-copies.ts');
  return {
    images: await images.usage(kept.imageIds),
    containers: {
      ...shareOf(written),
      items: written.map(({ id, sizeBytes }) => ({ id, sizeBytes })),
    },
    volumes: {
      ...shareOf(
        volumes.map((one) => ({
          ...one,
          isUsed: one.containerCount > 0,
          isKept: keptVolumes.has(one.name),
        })),
      ),
      items: volumes,
    },
    // The sizes of layers that also belong to images are counted there.
    buildCache: {
      ...shareOf(
        cache.map((one) => ({ sizeBytes: one.isShared ? 0 : one.sizeBytes, isUsed: one.isShared })),
      ),
      items: cache,
    },
    cachedCopies: cachedCopies.usage(),
  };
}

/** A volume with options is left out, because its files are on another file system. */
export async function diskUsers(
  parts: Parts,
  keptImages: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<(DiskUser | UnusedData)[]> {
  const { containers, volumes, snapshots } = parts;
  const places = [
    ...containers.list().flatMap(({ id: containerId, name }) => [
      { dir: dirname(containers.paths(containerId).log), kind: 'log' as const, name, containerId },
      { dir: snapshots.upperDir(containerId), kind: 'container' as const, name, containerId },
    ]),
    ...(await volumes.list())
      .filter((one) => Object.keys(one.options).length === 0)
      .map(({ name, mountpoint }) => ({ dir: mountpoint, kind: 'volume' as const, name })),
  ];
  const sizes = await measureTrees(
    places.map((one) => one.dir),
    signal,
  );
  const users = places.map(({ dir, ...user }) => {
    const { sizeBytes = 0, fileCount = 0 } = sizes.get(dir) ?? {};
    return { ...user, sizeBytes, fileCount };
  });
  return [...users, ...(await unusedData(parts, keptImages, signal))];
}

async function unusedData(
  { images, store }: Parts,
  keptImages: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<UnusedData[]> {
  const ofImages = await images.layerIds();
  const layerDirs = store.records().flatMap(({ layer }) => {
    if (layer === null) return [];
    if (layer.diffId === null) return store.layerDir(layer);
    return ofImages.has(layer.diffId) ? [] : images.layerFiles(layer.diffId);
  });
  const dirs = new Set([...layerDirs, ...(await store.cacheNames()).map(store.cacheDir)]);
  const cache = [...(await measureTrees([...dirs], signal)).values()];
  return [
    {
      kind: 'cache',
      sizeBytes: cache.reduce((sum, one) => sum + one.sizeBytes, 0),
      fileCount: cache.reduce((sum, one) => sum + one.fileCount, 0),
    },
    { kind: 'images', sizeBytes: (await images.usage(keptImages)).reclaimableBytes, fileCount: 0 },
  ];
}

function shareOf(
  items: readonly { readonly sizeBytes: number; readonly isUsed: boolean; readonly isKept?: boolean }[],
): DiskShare {
  const sum = (some: typeof items): number => some.reduce((total, one) => total + one.sizeBytes, 0);
  return {
    totalCount: items.length,
    activeCount: items.filter((one) => one.isUsed).length,
    sizeBytes: sum(items),
    reclaimableBytes: sum(items.filter((one) => !one.isUsed && one.isKept !== true)),
  };
}

async function volumeUsage({ containers, volumes }: Parts): Promise<readonly VolumeUsage[]> {
  const mounted = containers
    .list()
    .map(
      (one) =>
        new Set(
          containers
            .mounts(one.id)
            .flatMap((mount) => (mount.kind === 'volume' ? [mount.volumeName] : [])),
        ),
    );
  const all = await volumes.list();
  const sizes = await treeSizes(all.map((one) => one.mountpoint));
  return all.map(({ name, mountpoint }) => ({
    name,
    containerCount: mounted.filter((names) => names.has(name)).length,
    sizeBytes: sizes.get(mountpoint) ?? 0,
  }));
}

async function cacheUsage(
  store: BuildStore,
  ofImages: ReadonlySet<string>,
): Promise<readonly CacheUsage[]> {
  const layers = new Map<string, CacheUsage>();
  for (const { layer, title, usedMs } of store.records()) {
    if (layer === null) continue;
    const { id, diffId, sizeBytes, createdMs } = layer;
    const isShared = diffId !== null && ofImages.has(diffId);
    const lastMs = Math.max(usedMs, layers.get(id)?.usedMs ?? 0);
    layers.set(id, { id, kind: 'regular', title, sizeBytes, createdMs, usedMs: lastMs, isShared });
  }
  const names = await store.cacheNames();
  const sizes = await treeSizes(names.map((name) => store.cacheDir(name)));
  const mounts = names.map((name): CacheUsage => ({
    id: name,
    kind: 'exec.cachemount',
    title: 'the directory of a cache mount',
    sizeBytes: sizes.get(store.cacheDir(name)) ?? 0,
    createdMs: null,
    usedMs: statFileSync(store.cacheDir(name))?.modifiedMs ?? 0,
    isShared: false,
  }));
  return [...layers.values(), ...mounts];
}
