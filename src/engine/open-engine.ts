import { join } from 'node:path';
import { canRun } from './image/platform.ts';
import { randomHexId } from '../base/ids.ts';
import { limits } from '../base/limits.ts';
import { hookLabel } from '../model/container-spec.ts';
import { openSyncQueue } from '../os/sync-queue.ts';
import { bootId } from '../os/machine.ts';
import { unmountAll } from '../os/mount.ts';
import { listDirSync, makeDirExact, pathExistsSync } from '../os/sync-files.ts';
import type { BuildNetwork } from './build/build-context.ts';
import { createBuildRoots } from './build/build-roots.ts';
import { openBuildStore } from './build/build-store.ts';
import { openBuilder } from './build/builder.ts';
import type { Builder } from './build/builder.ts';
import { buildLabel } from './build/run-spec.ts';
import type { Containers, Engine } from './engine.ts';
import { clearFormerBoot, hasRuns } from './container/former-boot.ts';
import { runLayoutOf } from './container/layout.ts';
import { openContainerEngine, type ContainerEngineOptions } from './container/open-containers.ts';
import type { CredentialSource } from '../os/registry-credentials.ts';
import type { RegistrySettings } from './image/registry-endpoints.ts';
import { imageLayout } from './image/image-layout.ts';
import { openImages } from './image/open-images.ts';
import { diskUsage, diskUsers } from './disk-usage.ts';
import { openSnapshots } from './snapshot/overlay.ts';
import { openKnownPaths } from './volume/known-paths.ts';
import { treeSizes } from '../os/tree-size.ts';
import { installNotesName } from './volume/volume-files.ts';

export type EngineOptions = Omit<ContainerEngineOptions, 'rootfs' | 'disk'> & {
  readonly registries: RegistrySettings;
  readonly credentials: CredentialSource;
  /** The network for RUN instructions. */
  readonly buildNetwork: BuildNetwork;
  /** The maximum size of layers and directories that only builds use. */
  readonly buildCacheBytesMax?: number;
};

/** Whether the run directory is still needed, after removing what is left from before a reboot. */
export function isRunRootInUse(runRoot: string, bootId: string): boolean {
  const run = runLayoutOf(runRoot);
  clearFormerBoot(run, bootId);
  if (hasRuns(run)) return true;
  // Unmounts a tmpfs whose secrets are all gone: the next mount would hide it.
  unmountAll(run.secretsRoot);
  return false;
}

/**
 * Opens the engine of this node: finishes or removes incomplete work, and adopts running containers.
 * Errors: ENGINE_RUNTIME_MISSING.
 */
export async function openEngine(
  options: EngineOptions,
): Promise<Engine & { readonly builder: Builder }> {
  const { dataRoot, clock, random, log } = options;
  // NOTE: otherwise, any user of the machine could run a setuid program that root has created in a container.
  makeDirExact(dataRoot, 0o700);
  const disk = openSyncQueue({ clock, log });
  const snapshots = await openSnapshots(join(dataRoot, 'snapshots'), disk);
  const boot = options.bootId ?? bootId();
  const layerFiles = imageLayout(join(dataRoot, 'images')).layerFiles;
  const store = await openBuildStore({
    root: join(dataRoot, 'build'),
    bootId: boot,
    clock,
    random,
    hasImageLayer: (diffId) => pathExistsSync(layerFiles(diffId)),
  });
  const roots = createBuildRoots();
  // Images need to know which containers use them, but containers are opened later. Until then, nothing can
  // be removed.
  let containers: Containers | null = null;
  const images = await openImages({
    root: join(dataRoot, 'images'),
    registries: options.registries,
    credentials: options.credentials,
    clock,
    random,
    log,
    usersOf: (imageId) =>
      (containers?.list() ?? []).filter((one) => one.imageId === imageId).map((one) => one.name),
    pinnedLayers: async () =>
      new Set([...(await snapshots.layersInUse()), ...store.layersInUse().map(layerFiles)]),
  });
  const opened = await openContainerEngine({
    ...options,
    disk,
    rootfs: {
      image: async (reference) => roots.image(reference) ?? (await images.get(reference)),
      mount: async (id, { imageId, hasDevices }) => {
        // NOTE: an image may be removed by force although a container uses it; its layers are kept for the
        // container.
        const ofBuild = roots.layers(imageId);
        if (!snapshots.has(id)) await snapshots.prepare(id, ofBuild ?? images.layersOf(imageId));
        // A build syncs its layers to disk at its end.
        const changes = ofBuild === null ? 'durable' : 'temporary';
        return (await snapshots.mount(id, { hasDevices, changes, hasMarkers: ofBuild === null })).rootfs;
      },
      imageDirMode: snapshots.imageDirMode,
      mountImage: async (id, { number, image }) => {
        const name = `${id}-image-${number}`;
        if (!snapshots.has(name)) {
          const layers = images.layersOf((await images.get(image))?.id ?? image);
          await snapshots.prepare(name, layers, { isForFiles: true });
        }
        return (await snapshots.mount(name, { hasDevices: false, changes: 'none' })).rootfs;
      },
      remove: async (id) => {
        let count = 0;
        while (snapshots.has(`${id}-image-${count}`)) count += 1;
        // The last one first, so that the others are still found after a crash.
        while (count > 0) await snapshots.remove(`${id}-image-${(count -= 1)}`);
        await snapshots.remove(id);
      },
      list: async () => await snapshots.list(),
    },
  });
  containers = opened.containers;
  const builder = await openBuilder({
    store,
    roots,
    images,
    snapshots,
    containers,
    clock,
    random,
    log,
    proxies: options.registries.proxies,
    network: options.buildNetwork,
    syncQueue: disk,
    cacheBytesMax: options.buildCacheBytesMax ?? limits.buildCacheBytesMax,
  });
  const diskParts = { images, containers: opened.containers, volumes: opened.volumes, snapshots, store };
  const engine: Engine & { readonly builder: Builder } = {
    images,
    diskUsage: async (kept) => await diskUsage(diskParts, kept),
    diskUsers: (keptImages, signal) => diskUsers(diskParts, keptImages, signal),
    writtenBytes: async (ids) => {
      const sizes = await treeSizes(ids.map((id) => snapshots.upperDir(id)));
      return new Map(ids.map((id) => [id, sizes.get(snapshots.upperDir(id)) ?? 0]));
    },
    paths: (id) => ({ ...opened.containers.paths(id), rootfs: snapshots.mountDirs(id) }),
    fileChanges: (id) => snapshots.changes(id),
    ownData: async (id, named = []) => (await import('./own-data.ts')).findOwnData(engine, id, named),
    saveOwnData: async (id, wanted) =>
      (await import('./save-own-data.ts')).saveOwnData({ engine, log }, id, wanted),
    keepChanges: snapshots.keepChanges,
    keptChanges: snapshots.keptChanges,
    withImageFiles: async (imageId, work) => {
      // After a crash, it is removed like that of an unknown container.
      const id = randomHexId(random);
      try {
        await snapshots.prepare(id, images.layersOf(imageId), { isForFiles: true });
        return await work((await snapshots.mount(id, { hasDevices: false, changes: 'none' })).rootfs);
      } finally {
        await snapshots.remove(id);
      }
    },
    // Containers of builds are only visible to the builder, and those of hooks to the agent.
    containers: {
      ...opened.containers,
      list: () =>
        opened.containers
          .list()
          .filter(
            ({ labels }) => !Object.hasOwn(labels, buildLabel) && !Object.hasOwn(labels, hookLabel),
          ),
    },
    builder,
    volumes: opened.volumes,
    knownPaths: openKnownPaths({ file: join(dataRoot, 'known-paths.json'), log }),
    info: () => opened.info,
    canRun,
    close: async () => {
      await builder.close();
      await opened.containers.close();
      await disk.flush();
      await images.close();
    },
  };
  if (listDirSync(join(dataRoot, 'volumes', installNotesName)).length > 0)
    await (await import('./volume/places/install.ts')).undoInterrupted(engine, log);
  return engine;
}
