import { join } from 'node:path';
import { AppError, isAppError, nullIfRefused } from '../../base/app-error.ts';
import { randomHexId } from '../../base/ids.ts';
import {
  type BuildPlan,
  type CopyItem,
  type CopyStep,
  type FolderStep,
  type PlannedStage,
  type PlannedStep,
  readsOf,
  type StepRead,
  type StepState,
  type TreeSource,
} from '../../model/build-plan.ts';
import type { SharedWork } from '../../base/shared-work.ts';
import type { BuildNetwork, BuildParts } from './build-context.ts';
import type { BuiltLayer } from './build-store.ts';
import type { CacheMounts } from './cache-mounts.ts';
import { isEmptyChain, keyOf } from './chain.ts';
import type { Chain } from './chain.ts';
import { fetchGit } from './fetch-git.ts';
import { fetchUrl } from './fetch-source.ts';
import type { CopyPlace, FileItem } from './file-job.ts';
import type { RunOptions } from './run-options.ts';
import { makeRun, runKey } from './run-step.ts';
import { type SourceTreeOptions, SourceTrees } from './source-trees.ts';
import type { SpaceGuard } from './space-guard.ts';
import { isUnchanged } from './written.ts';

export type SolveOptions = BuildParts &
  SourceTreeOptions & {
    readonly network: BuildNetwork;
    readonly caches: CacheMounts;
    readonly space: SpaceGuard;
    /** Steps that several builds need at the same time: only one executes them. */
    readonly shared: SharedWork<BuiltLayer | null, never>;
  };

/** The key of a step, and how to execute it. */
type Prepared = {
  readonly key: string;
  readonly make: (signal: AbortSignal) => Promise<BuiltLayer | null>;
};

/**
 * Executes the steps of a plan. Independent stages are built concurrently. A step with the same files below
 * it and the same sources is taken from the cache.
 */
export class Solver {
  readonly #options: SolveOptions;
  readonly #stages = new Map<number, Promise<Chain>>();
  readonly #trees: SourceTrees;
  /** The keys of the steps that were found in the cache before any has run. */
  readonly #cachedKeys = new Map<PlannedStep, string>();
  readonly #mounted: string[] = [];
  readonly #making: Promise<unknown>[] = [];
  #count = 0;

  constructor(options: SolveOptions) {
    this.#options = options;
    this.#trees = new SourceTrees(options, {
      chainOf: (source) => this.#base(source),
      mount: (chain) => this.#mount(chain),
    });
  }

  /**
   * Returns the target, and the keys of all stages, that of the target first. Errors: ENGINE_BUILD_*, with the
   * position of the instruction.
   */
  async solve(plan: BuildPlan): Promise<{ readonly target: Chain; readonly keys: readonly string[] }> {
    if (this.#options.request.listed.size > 0) {
      await this.#trees.completeListings(
        plan.stages.flatMap(({ base, steps }) => [...readsOfBase(base), ...steps.flatMap(readsOf)]),
      );
      await this.#trees.fetchFiles(await this.#uncachedReads(plan));
    }
    const all = plan.stages.map((_, index) => this.#stage(index));
    // The first failure counts; the signal stops the others.
    const chains = await Promise.all(all);
    const target = await this.#stage(plan.target);
    return { target, keys: [...new Set([target, ...chains].map((one) => one.key))] };
  }

  /** Waits for running steps, including those of other builds, and unmounts what was mounted for reading. */
  async close(): Promise<void> {
    await Promise.allSettled([...this.#stages.values(), ...this.#making]);
    for (const id of this.#mounted) await this.#options.snapshots.remove(id);
  }

  /** Follows each stage as far as the cache has its steps, and returns what the other steps read. */
  async #uncachedReads({ stages }: BuildPlan): Promise<StepRead[]> {
    const cachedStages = new Set<number>();
    const areCached = (indexes: readonly number[]): boolean =>
      indexes.every((one) => cachedStages.has(one));
    const reads: StepRead[] = [];
    for (const [index, { base, steps, ignoreCache }] of stages.entries()) {
      reads.push(...readsOfBase(base));
      const mayBeCached = !ignoreCache && base.kind !== 'context' && areCached(stagesAmong([base]));
      let chain = mayBeCached ? await this.#base(base) : null;
      for (const step of steps) {
        chain =
          chain !== null && areCached(stagesReadBy(step)) ? await this.#afterCached(step, chain) : null;
        if (chain === null) reads.push(...readsOf(step));
      }
      if (chain !== null) cachedStages.add(index);
    }
    return reads;
  }

  /** The chain with the key of a step that the cache has, which keeps it from now on; otherwise null. */
  async #afterCached(step: PlannedStep, chain: Chain): Promise<Chain | null> {
    if (isDownloading(step)) return null;
    // If this fails for more than a lack of files, the step itself reports it.
    const prepared = await this.#prepare(step, chain, 0).catch(nullIfRefused);
    if (prepared === null || this.#options.store.find(prepared.key) === null) return null;
    this.#cachedKeys.set(step, prepared.key);
    return { ...chain, key: prepared.key };
  }

  #stage(index: number): Promise<Chain> {
    const known = this.#stages.get(index);
    if (known !== undefined) return known;
    const stage = this.#options.request.plan.stages[index];
    if (stage === undefined) throw new Error(`the plan has no stage ${index}`);
    const made = this.#solveStage(stage);
    made.catch(() => undefined);
    this.#stages.set(index, made);
    return made;
  }

  async #solveStage(stage: PlannedStage): Promise<Chain> {
    let chain = await this.#base(stage.base);
    const name = this.#options.request.plan.stages.length === 1 ? '' : `${stage.name} `;
    const offset = stage.base.kind === 'image' ? 1 : 0;
    const count = stage.steps.length + offset;
    for (const [index, step] of stage.steps.entries()) {
      const title = `[${name}${index + 1 + offset}/${count}] ${step.title}`;
      chain = await this.#placed(
        step,
        async () => await this.#step(step, chain, { title, ignoreCache: stage.ignoreCache }),
      );
    }
    return chain;
  }

  async #placed<T>(step: PlannedStep, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (!isAppError(error) || error.at !== undefined) throw error;
      const { code, message, hint, fact } = error;
      throw new AppError({
        code,
        message,
        hint,
        fact,
        at: { kind: 'file', file: this.#options.request.plan.file, line: step.line, column: 1 },
        cause: error,
      });
    }
  }

  async #base(source: TreeSource): Promise<Chain> {
    const { images, request, store } = this.#options;
    // NOTE: SOURCE_DATE_EPOCH changes the times of files, so such builds have a separate cache.
    const { epochSeconds, cacheScope } = request;
    const epoch = cacheScope === undefined ? epochSeconds : [epochSeconds, cacheScope];
    if (source.kind === 'stage') return await this.#stage(source.index);
    if (source.kind === 'scratch')
      return { key: keyOf('scratch', epoch), below: [], steps: [], timesMs: [] };
    if (source.kind === 'image') {
      const release = await images.hold();
      const below = await images.diffIds(request.imageIdOf(source)).then(store.pin).finally(release);
      return { key: keyOf('image', below, epoch), below, steps: [], timesMs: [] };
    }
    const copy: CopyStep = {
      kind: 'copy',
      items: [{ kind: 'tree', from: source, path: '/', unpack: false }],
      target: '/',
      chown: null,
      chmod: null,
      exclude: [],
      link: false,
      parents: false,
      line: 0,
      endLine: 0,
      title: `FROM ${source.name}`,
    };
    return await this.#step(
      copy,
      { key: keyOf('scratch', epoch), below: [], steps: [], timesMs: [] },
      { title: `[context ${source.name}] load`, ignoreCache: false },
    );
  }

  async #step(
    step: PlannedStep,
    chain: Chain,
    { title, ignoreCache }: { readonly title: string; readonly ignoreCache: boolean },
  ): Promise<Chain> {
    const { store, clock, request, shared } = this.#options;
    // Before the step is reported: it neither runs nor fails while it waits for other stages.
    await Promise.all(stagesReadBy(step).map((index) => this.#stage(index)));
    const id = (this.#count += 1);
    const startedMs = clock.monotonicMs();
    const report = (state: StepState, key: string = chain.key): void =>
      request.onEvent({
        kind: 'step',
        id,
        title,
        line: step.line,
        key,
        state,
        tookMs: clock.monotonicMs() - startedMs,
      });
    report('started');
    try {
      const { key, make } = await this.#prepare(step, chain, id);
      const known = ignoreCache ? null : store.find(key);
      const layer =
        known !== null
          ? known.layer
          : await shared.run(ignoreCache ? `${key} ${randomHexId(this.#options.random)}` : key, {
              signal: request.signal,
              work: async (signal) => {
                const creating = make(signal);
                this.#making.push(creating);
                const made = await creating;
                const nowMs = clock.nowMs();
                const createdMs = made?.createdMs ?? nowMs;
                store.keep({ key, parent: chain.key, layer: made, title, createdMs, usedMs: nowMs });
                return made;
              },
            });
      report(known === null ? 'done' : 'cached', key);
      const ranMs = layer?.createdMs ?? store.find(key)?.createdMs ?? 0;
      return {
        key,
        below: chain.below,
        steps: [...chain.steps, layer],
        timesMs: [...chain.timesMs, ranMs],
      };
    } catch (error) {
      // The signal stops the others after the first failure.
      report(request.signal.aborted ? 'canceled' : 'failed');
      throw error;
    }
  }

  async #prepare(step: PlannedStep, chain: Chain, id: number): Promise<Prepared> {
    const cachedKey = this.#cachedKeys.get(step);
    if (cachedKey !== undefined)
      return {
        key: cachedKey,
        make: () => Promise.reject(new Error('the cache has lost a step in use')),
      };
    const { epochSeconds } = this.#options.request;
    if (step.kind === 'folder')
      return {
        key: keyOf(chain.key, 'folder', step.path, step.user),
        make: async () => await this.#makeFolder(step, chain),
      };
    if (step.kind === 'run') {
      const options: RunOptions = {
        ...this.#options,
        step,
        id,
        chain,
        dirs: (one) => this.#dirs(one),
        sourceOf: async (source) => await this.#mountOf(source),
        digestOf: async (source, path) => await this.#digestAt(source, path),
      };
      return { key: await runKey(options), make: async (signal) => await makeRun(options, signal) };
    }
    const items = await Promise.all(step.items.map((item) => this.#item(item)));
    const sources = { items, parents: step.parents, exclude: step.exclude };
    const from = step.items.map((item) => (item.kind === 'tree' ? item.from : null));
    const digest = await this.#trees.digestOf(from, sources);
    const key = keyOf(chain.key, 'copy', digest, step.target, step.chown, step.chmod);
    return {
      key,
      make: async () =>
        await this.#written(chain, { isCopy: items.every(isPlainCopy) }, async (root, newLayer) => {
          // If the digest was cached, the tree has not been opened yet.
          for (const read of readsOf(step)) await this.#trees.open(read.from);
          await this.#options.files.ask({
            kind: 'copy',
            ...sources,
            root,
            newLayer,
            target: step.target,
            owner: step.chown ?? '',
            mode: step.chmod,
            isEmptyBase: isEmptyChain(chain),
            modifiedSeconds: epochSeconds,
          });
          return true;
        }),
    };
  }

  async #makeFolder(step: FolderStep, chain: Chain): Promise<BuiltLayer | null> {
    const { files, request } = this.#options;
    return await this.#written(
      chain,
      { isCopy: false },
      async (root) =>
        (
          await files.ask({
            kind: 'folder',
            root,
            path: step.path,
            owner: step.user,
            isEmptyBase: isEmptyChain(chain),
            modifiedSeconds: request.epochSeconds,
          })
        ).hasChanged,
    );
  }

  async #digestAt(from: TreeSource, path: string): Promise<string> {
    const item = { kind: 'tree', from, path, unpack: false } as const;
    return await this.#trees.digestOf([from], {
      items: [await this.#item(item)],
      parents: false,
      exclude: [],
    });
  }

  async #item(item: CopyItem): Promise<FileItem> {
    const { store, random, request } = this.#options;
    switch (item.kind) {
      case 'text':
        return item;
      case 'tree':
        return {
          kind: 'tree',
          tree: await this.#trees.nameOf(item.from),
          path: item.path,
          unpack: item.unpack,
        };
      case 'url': {
        const found = await fetchUrl(item, {
          dir: store.workDir(randomHexId(random)),
          proxies: this.#options.proxies,
          signal: request.signal,
        });
        return { kind: 'file', ...found, unpack: item.unpack };
      }
      case 'git': {
        const dir = await fetchGit(item, {
          proxies: this.#options.proxies,
          dir: store.workDir(randomHexId(random)),
          signal: request.signal,
          sshSocket: request.sshSockets.get('default') ?? null,
        });
        await this.#options.files.ask({ kind: 'open', tree: dir, from: 'disk', path: dir });
        return { kind: 'tree', tree: dir, path: '/', unpack: false };
      }
    }
  }

  /** For a mount of a RUN: a separate directory with the source's files. */
  async #mountOf(source: TreeSource): Promise<{ readonly root: string } | { readonly tree: string }> {
    if (source.kind !== 'context') return { root: await this.#mount(await this.#base(source)) };
    return { tree: await this.#trees.open(source) };
  }

  async #mount(chain: Chain): Promise<string> {
    const { snapshots, random } = this.#options;
    const id = randomHexId(random);
    this.#mounted.push(id);
    await snapshots.prepare(id, this.#dirs(chain), { isForFiles: true });
    return (await snapshots.mount(id, { hasDevices: false, changes: 'temporary' })).rootfs;
  }

  #dirs({ below, steps }: Chain): readonly string[] {
    const { images, store } = this.#options;
    return [
      ...below.map((diffId) => images.layerFiles(diffId)),
      ...steps.flatMap((layer) =>
        layer === null
          ? []
          : [
              layer.diffId === null
                ? join(store.layerDir(layer), 'files')
                : images.layerFiles(layer.diffId),
            ],
      ),
    ];
  }

  /**
   * Runs a function that writes files on top of the chain, and keeps them as a layer. It returns whether
   * there is anything to keep. With `isCopy`, it gets the directory of the new layer itself, because an overlay
   * takes twice as long to create files.
   */
  async #written(
    chain: Chain,
    { isCopy }: { readonly isCopy: boolean },
    write: (root: string, newLayer?: CopyPlace['newLayer']) => Promise<boolean>,
  ): Promise<BuiltLayer | null> {
    const { snapshots, random, store } = this.#options;
    const id = randomHexId(random);
    try {
      const dirs = this.#dirs(chain);
      await snapshots.prepare(id, dirs, { isForFiles: true });
      const { rootfs } = await snapshots.mount(id, {
        hasDevices: false,
        changes: isCopy ? 'none' : 'temporary',
      });
      const { layer, dir } = store.newLayer();
      const hasWritten = isCopy
        ? await write(snapshots.upperDir(id), { id: layer.id, below: rootfs })
        : await write(rootfs);
      if (!hasWritten) return null;
      snapshots.takeChanges(id, join(dir, 'files'));
      return isUnchanged(join(dir, 'files')) ? null : layer;
    } finally {
      await snapshots.remove(id);
    }
  }
}

/** Whether it only copies files: an archive is unpacked into an overlay. */
function isPlainCopy(item: FileItem): boolean {
  return item.kind === 'text' || !item.unpack;
}

function readsOfBase(base: TreeSource): readonly StepRead[] {
  return base.kind === 'context' ? [{ from: base, path: '/', parents: false }] : [];
}

function stagesAmong(sources: readonly TreeSource[]): readonly number[] {
  return sources.flatMap((one) => (one.kind === 'stage' ? [one.index] : []));
}

function stagesReadBy(step: PlannedStep): readonly number[] {
  return stagesAmong(readsOf(step).map((one) => one.from));
}

/** Its key depends on files that have to be downloaded first. */
function isDownloading(step: PlannedStep): boolean {
  return step.kind === 'copy' && step.items.some(({ kind }) => kind === 'url' || kind === 'git');
}
