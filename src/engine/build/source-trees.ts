import { AppError } from '../../base/app-error.ts';
import type { StepRead, TreeSource } from '../../model/build-plan.ts';
import type { BuildParts, BuildRequest, WantedFiles } from './build-context.ts';
import { type Chain, filesKeyOf, keyOf } from './chain.ts';
import type { Contexts } from './contexts.ts';
import type { Sources } from './file-job.ts';
import type { FileProcess } from './file-process.ts';

export type SourceTreeOptions = Pick<BuildParts, 'store'> & {
  readonly request: BuildRequest;
  readonly files: FileProcess;
  readonly contexts: Contexts;
  /** The digests of contents by those of stamps, for all builds of this daemon. The last used one comes last. */
  readonly stampedDigests: Map<string, string>;
};

type Stages = {
  readonly chainOf: (source: TreeSource) => Promise<Chain>;
  readonly mount: (chain: Chain) => Promise<string>;
};

const stampedDigestsMax = 2_000;
/** Instead of more paths than this, the whole context is asked for. */
const wantedPathsMax = 1_000;

/** The trees that one build copies from, as its file process knows them: contexts, stages and images. */
export class SourceTrees {
  readonly #options: SourceTreeOptions;
  readonly #stages: Stages;
  readonly #opened = new Map<string, Promise<unknown>>();
  /** The names of the contexts of which only the listing has arrived. */
  readonly #listings: Set<string>;

  constructor(options: SourceTreeOptions, stages: Stages) {
    this.#options = options;
    this.#stages = stages;
    this.#listings = new Set(options.request.listed);
  }

  async nameOf(source: TreeSource): Promise<string> {
    return source.kind === 'context'
      ? `context ${source.name}`
      : filesKeyOf(await this.#stages.chainOf(source));
  }

  /** Opens a tree unless it is open, and returns its name. */
  async open(source: TreeSource): Promise<string> {
    const name = await this.nameOf(source);
    const opening = this.#opened.get(name) ?? this.#openNew(source, name);
    this.#opened.set(name, opening);
    await opening;
    return name;
  }

  /**
   * The digest of what a step copies. `from`: the tree of each item; null for one that has none.
   * Errors: ENGINE_BUILD_FILES, also if a listing is not enough to tell.
   */
  async digestOf(from: readonly (TreeSource | null)[], sources: Sources): Promise<string> {
    const trees = from.filter((one) => one !== null);
    const read = async (kind: 'digest' | 'stamps'): Promise<string> => {
      for (const tree of trees) await this.open(tree);
      if (
        kind === 'digest' &&
        trees.some((one) => one.kind === 'context' && this.#listings.has(one.name))
      )
        throw new AppError({
          code: 'ENGINE_BUILD_FILES',
          message: 'the files of the context were not sent',
        });
      return (await this.#options.files.ask({ kind, ...sources })).digest;
    };
    if (from.every((one) => one !== null && one.kind !== 'context'))
      return await this.#digestOfStages(trees, sources, () => read('digest'));
    const isListed = (one: TreeSource | null, index: number): boolean =>
      sources.items[index]?.kind === 'text' ||
      (one?.kind === 'context' && this.#options.request.listed.has(one.name));
    const stamps = trees.length > 0 && from.every(isListed) ? await read('stamps') : '';
    return stamps === ''
      ? await read('digest')
      : await this.#digestOfStamps(stamps, () => read('digest'));
  }

  /** Extends each listing by the top directories that these steps read, also through links. */
  async completeListings(reads: readonly StepRead[]): Promise<void> {
    for (const context of this.#listings) {
      let listed: ReadonlySet<string> = new Set();
      for (;;) {
        const tops = (await this.#pathsRead(context, reads))?.map((path) => path.split('/', 1).join());
        if (tops?.every((one) => listed.has(one)) === true) break;
        listed = listed.union(new Set(tops));
        await this.#replace({ context, isListing: true, paths: tops && [...listed] });
        if (tops === undefined) break;
      }
    }
  }

  /** Replaces each listing by the files that these steps read, all at once, so that they are of one moment. */
  async fetchFiles(reads: readonly StepRead[]): Promise<void> {
    for (const context of this.#listings) {
      if (readsIn(context, reads).length === 0) continue;
      await this.#replace({ context, isListing: false, paths: await this.#pathsRead(context, reads) });
      this.#listings.delete(context);
    }
  }

  /** undefined: the whole context. */
  async #pathsRead(name: string, reads: readonly StepRead[]): Promise<readonly string[] | undefined> {
    const tree = await this.open({ kind: 'context', name });
    const { paths } = await this.#options.files.ask({
      kind: 'paths',
      tree,
      reads: readsIn(name, reads),
    });
    return paths.includes('') || paths.length > wantedPathsMax ? undefined : paths;
  }

  async #replace(wanted: WantedFiles): Promise<void> {
    const { contexts, files, request } = this.#options;
    const tree = await this.nameOf({ kind: 'context', name: wanted.context });
    await files.ask({ kind: 'close', tree });
    const arrival = contexts.filesOfListing(this.#idOf(wanted.context), {
      signal: request.signal,
      onArrival: (path) => void files.ask({ kind: 'arrive', path }).catch(() => undefined),
    });
    request.onFilesWanted(wanted);
    await files.ask({ kind: 'open', tree, ...(await arrival) });
  }

  /** The files of stages and images don't change, so their digests are stored. */
  async #digestOfStages(
    trees: readonly TreeSource[],
    { items, parents, exclude }: Sources,
    calculate: () => Promise<string>,
  ): Promise<string> {
    const { store } = this.#options;
    const key = keyOf(
      await Promise.all(trees.map((one) => this.nameOf(one))),
      items.map((item) => (item.kind === 'tree' ? [item.path, item.unpack] : [])),
      parents,
      exclude,
    );
    const known = await store.digest(key);
    if (known !== null) return known;
    const digest = await calculate();
    store.keepDigest(key, digest);
    return digest;
  }

  /** NOTE: a client could claim any stamps, so what is known about them stays within its scope. */
  async #digestOfStamps(stamps: string, calculate: () => Promise<string>): Promise<string> {
    const { request, stampedDigests } = this.#options;
    const key = keyOf(stamps, request.cacheScope ?? null);
    const digest = stampedDigests.get(key) ?? (await calculate());
    stampedDigests.delete(key);
    stampedDigests.set(key, digest);
    const [oldest = ''] = stampedDigests.keys();
    if (stampedDigests.size > stampedDigestsMax) stampedDigests.delete(oldest);
    return digest;
  }

  async #openNew(source: TreeSource, tree: string): Promise<void> {
    const { contexts, files } = this.#options;
    const { chainOf, mount } = this.#stages;
    const place =
      source.kind === 'context'
        ? contexts.files(this.#idOf(source.name))
        : { from: 'disk' as const, path: await mount(await chainOf(source)) };
    await files.ask({ kind: 'open', tree, ...place });
  }

  #idOf(name: string): string {
    const id = this.#options.request.contexts.get(name);
    if (id !== undefined) return id;
    throw new AppError({
      code: 'ENGINE_BUILD_FILES',
      message: `the build context ${name} was not sent`,
    });
  }
}

function readsIn(context: string, reads: readonly StepRead[]): readonly StepRead[] {
  return reads.filter(({ from }) => from.kind === 'context' && from.name === context);
}
