import { isAppError } from '../../base/app-error.ts';
import { randomHexId } from '../../base/ids.ts';
import type { ImageInfo } from '../../model/container.ts';
import type { BaseImage } from '../../model/build-plan.ts';
import { packFolder } from '../../os/pack-folder.ts';
import type { SyncQueue } from '../../os/sync-queue.ts';
import { SharedWork } from '../../base/shared-work.ts';
import type { BuildNetwork, BuildParts, BuildRequest } from './build-context.ts';
import type { BuildStore, BuiltLayer } from './build-store.ts';
import { readCacheSteps } from './cache-image.ts';
import { createCacheMounts } from './cache-mounts.ts';
import { type CommitRequest, committer } from './commit.ts';
import { createContexts } from './contexts.ts';
import type { Contexts } from './contexts.ts';
import { type FileProcess, startFileProcess } from './file-process.ts';
import { keepSpaceFree } from './give-way.ts';
import { explainFullDisk } from './full-disk.ts';
import { readBaseImage } from './image-document.ts';
import { pruneCache } from './prune-cache.ts';
import type { Pruned, PruneRequest } from './prune-cache.ts';
import { publish, publishCache } from './publish.ts';
import { buildLabel } from './run-spec.ts';
import { Solver } from './solve.ts';
import { guardSpace, type SpaceGuard } from './space-guard.ts';
import { createSpareProcess } from './spare-process.ts';

/** Builds images on this node; they can be used here immediately. */
export type Builder = {
  /** Errors: ENGINE_BUILD_* with the position of the failed instruction. A failed build leaves nothing. */
  readonly build: (request: BuildRequest) => Promise<ImageInfo>;
  /** The properties of a local image that plans need. */
  readonly baseImage: (reference: string) => Promise<BaseImage>;
  readonly contexts: Contexts;
  /** Lends the process that copies files, which has been started when the context arrived. */
  readonly withFileProcess: <T>(work: (files: FileProcess) => Promise<T>) => Promise<T>;
  /**
   * Adds the cached steps that an image on this node carries to the build cache, and returns their number.
   * NOTE: later builds use them, too, so the image has to be trusted.
   */
  readonly importCache: (reference: string) => Promise<number>;
  /** Creates an image from a container. Nobody may write to its files meanwhile. */
  readonly commit: (request: CommitRequest) => Promise<ImageInfo>;
  /** An image's files as a tar archive. */
  readonly files: (reference: string) => AsyncIterable<Uint8Array>;
  /** Removes entries from the build cache. */
  readonly prune: (request: PruneRequest) => Promise<Pruned>;
  /** Removes entries from the build cache while the disk is low. The builder also does so by itself. */
  readonly giveWay: () => Promise<void>;
  readonly close: () => Promise<void>;
};

/** The minimum interval between checks of the cache size. */
const checkIntervalMs = 60_000;

export async function openBuilder(
  options: BuildParts & {
    readonly network: BuildNetwork;
    readonly cacheBytesMax: number;
    readonly syncQueue: SyncQueue;
  },
): Promise<Builder> {
  const { clock, containers, images, log, network, store } = options;
  // If the daemon crashed during a RUN instruction, its container still exists.
  for (const one of containers.list().filter((each) => Object.hasOwn(each.labels, buildLabel))) {
    log.info('engine.build-left-over', { container: one.id });
    await containers.remove(one.id, { force: true, volumes: true });
    await network.leave(one.id);
  }
  const caches = createCacheMounts(store);
  const spare = createSpareProcess({ clock, start: startFileProcess });
  const pruning = { store, caches, layersOfImages: () => images.layersOfImages() };
  const sweep = async (): Promise<void> => {
    await images.sweep();
    // NOTE: the deleted files of a step keep their space until this queue has ended their mount.
    await options.syncQueue.flush();
  };
  const freeSpace = keepSpaceFree({ ...pruning, sweep, clock, log });
  const guard = (): Promise<SpaceGuard> => guardSpace({ ...freeSpace, clock });
  const contexts = createContexts({
    ...options,
    guard,
    onArrival: (path) => spare.prepare(path),
    onFailure: () => spare.close(),
  });
  const shared = new SharedWork<BuiltLayer | null, never>();
  const publishing = new Map<string, Promise<void>>();
  const stampedDigests = new Map<string, string>();
  const turn = createTurn({ store, contexts });
  const prune = async (request: PruneRequest): Promise<Pruned> => {
    const pruned = await pruneCache(request, pruning);
    await images.sweep();
    return pruned;
  };
  let limiting: Promise<void> = Promise.resolve();
  let checkedMs = Number.NEGATIVE_INFINITY;
  let isClosed = false;
  /** Keeps the cache below its limit, in the background. */
  const limitCache = (): void => {
    if (clock.monotonicMs() - checkedMs < checkIntervalMs) return;
    checkedMs = clock.monotonicMs();
    limiting = prune({ areAll: true, untilMs: null, keepBytes: options.cacheBytesMax }).then(
      ({ steps, reclaimedBytes }) => {
        if (steps > 0) log.info('engine.build-cache-pruned', { steps, reclaimedBytes });
      },
      (error: unknown) => log.warn('engine.build-cache-not-pruned', { error: String(error) }),
    );
  };
  const withFileProcess: Builder['withFileProcess'] = async (work) => {
    const files = spare.take();
    try {
      return await work(files);
    } finally {
      files.close();
      if (!isClosed) spare.expect();
    }
  };
  return {
    withFileProcess,
    build: async (request) => {
      using space = await guard();
      const done = await turn.begin();
      const stop = new AbortController();
      const signal = AbortSignal.any([request.signal, stop.signal, space.signal]);
      const files = spare.take();
      space.writers.add(files);
      space.signal.addEventListener('abort', files.close);
      const parts = {
        ...options,
        space,
        files,
        caches,
        contexts,
        shared,
        publishing,
        stampedDigests,
        request: { ...request, signal },
      };
      const solver = new Solver(parts);
      try {
        const { target, keys } = await solver.solve(request.plan);
        await space.check();
        const release = await images.hold();
        try {
          const image = await publish(parts, target);
          await publishCache(parts, keys);
          return image;
        } finally {
          release();
        }
      } catch (error) {
        stop.abort(error);
        const isLateEffect = space.signal.aborted && !isAppError(error, 'ENGINE_DISK_FULL');
        throw isLateEffect ? space.signal.reason : explainFullDisk(error);
      } finally {
        await solver.close();
        files.close();
        await contexts.release([...request.contexts.values()]);
        await done();
        if (!isClosed) spare.expect();
        await freeSpace.giveWay();
        limitCache();
      }
    },
    prune,
    giveWay: freeSpace.giveWay,
    baseImage: async (reference) => readBaseImage(await images.document(reference)),
    contexts,
    importCache: async (reference) => {
      const steps = readCacheSteps(await images.document(reference), clock.nowMs());
      for (const step of steps) if (store.find(step.key) === null) store.keep(step);
      return steps.length;
    },
    commit: committer(options),
    files: (reference) => imageFiles(reference, options),
    close: async () => {
      isClosed = true;
      spare.close();
      await shared.close();
      await limiting;
      await freeSpace.close();
    },
  };
}

async function* imageFiles(
  reference: string,
  { images, snapshots, random }: Pick<BuildParts, 'images' | 'snapshots' | 'random'>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const layers = (await images.diffIds(reference)).map((diffId) => images.layerFiles(diffId));
  const release = await images.hold();
  const id = randomHexId(random);
  try {
    await snapshots.prepare(id, layers, { isForFiles: true });
    const { rootfs } = await snapshots.mount(id, { hasDevices: false, changes: 'temporary' });
    yield* packFolder(rootfs, { isImage: true });
  } finally {
    await snapshots.remove(id);
    release();
  }
}

/**
 * Counts running builds: after the last one, temporary files are removed, and the next build waits for that.
 */
function createTurn({ store, contexts }: { readonly store: BuildStore; readonly contexts: Contexts }): {
  readonly begin: () => Promise<() => Promise<void>>;
} {
  let active = 0;
  let clearing: Promise<void> = Promise.resolve();
  return {
    begin: async () => {
      active += 1;
      await clearing;
      return async () => {
        active -= 1;
        if (active > 0) return;
        clearing = store.clearWork(contexts.waiting());
        await clearing;
      };
    },
  };
}
