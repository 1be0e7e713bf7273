import {
  buildImage,
  type BuildProgress,
  type ImageBuildRequest,
  sendBuildContext,
} from '../../api/builds.ts';
import { isAppError } from '../../base/app-error.ts';
import { ignorePatterns, type IgnoreRules } from '../../base/ignore.ts';
import { packFolder, type PackOptions, topPathsOf } from '../../os/pack-folder.ts';
import type { Access } from '../access.ts';
import { hasLargerArchive } from '../../os/paths/folder-size.ts';

export type Archive = Extract<ImageBuildRequest['contexts'][string], { kind: 'archive' }>;
type Pack = (options: PackOptions) => ReturnType<typeof packFolder>;
type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** Up to this size, sending everything is as fast as asking the daemon which files it needs. */
const smallBytesDefault = 8 * 1024 * 1024;

/**
 * The directories of one build. A small one is sent whole. Of a larger one, the daemon gets a listing of the top
 * level. It then asks for a listing of what the steps read, and for the files that the uncached steps read.
 */
export class FolderContexts {
  readonly #access: Access;
  readonly #isCheck: boolean;
  readonly #smallBytesMax: number;
  /** By the names of their contexts. */
  readonly #listed = new Map<string, Pack>();

  constructor(
    access: Access,
    {
      isCheck,
      smallBytesMax = smallBytesDefault,
    }: { readonly isCheck: boolean; readonly smallBytesMax?: number },
  ) {
    this.#access = access;
    this.#isCheck = isCheck;
    this.#smallBytesMax = smallBytesMax;
  }

  async send(name: string, folder: string, ignore: IgnoreRules | null): Promise<Archive> {
    const ignored = ignore === null ? {} : { ignored: ignorePatterns(ignore) };
    if (this.#isCheck) return { kind: 'archive', id: '', ...ignored };
    const pack: Pack = ({ stamps, paths }) => {
      // Every listing has the top level, where links and patterns may lead.
      const tops = stamps === 'listing' ? topPathsOf(folder) : [];
      return packFolder(folder, { stamps, paths: paths && [...paths, ...tops], ignore });
    };
    if (!hasLargerArchive(folder, this.#smallBytesMax, ignore))
      return { ...(await sendArchive(pack({}), this.#access)), ...ignored };
    this.#listed.set(name, pack);
    const listing = pack({ stamps: 'listing', paths: [] });
    return { ...(await sendArchive(listing, this.#access)), ...ignored, isListing: true };
  }

  /** Runs the build, and sends the files that it asks for. */
  async *build(order: ImageBuildRequest): AsyncGenerator<BuildProgress, void, undefined> {
    const { client, buildNode: node, signal } = this.#access;
    try {
      for await (const event of client.events(buildImage, { node, body: order }, signal)) {
        if (event.kind === 'files-wanted') await this.#sendWanted(order, event);
        else yield event;
      }
    } catch (error) {
      // Up to version 0.4, a daemon knows no listings.
      const isOutdated =
        isAppError(error, 'DAEMON_UNKNOWN_KEY') || isAppError(error, 'DAEMON_NODE_OUTDATED');
      if (!isOutdated || this.#listed.size === 0) throw error;
      yield* client.events(buildImage, { node, body: await this.#withWholeFolders(order) }, signal);
    }
  }

  async #sendWanted(
    { contexts }: ImageBuildRequest,
    { context, paths, isListing }: Extract<BuildProgress, { kind: 'files-wanted' }>,
  ): Promise<void> {
    const listing = contexts[context];
    const pack = this.#listed.get(context);
    if (listing?.kind !== 'archive' || pack === undefined) throw new Error(`${context} was not listed`);
    await sendArchive(
      pack({ stamps: isListing ? 'listing' : 'files', paths }),
      this.#access,
      listing.id,
    );
  }

  async #withWholeFolders(order: ImageBuildRequest): Promise<ImageBuildRequest> {
    const contexts = { ...order.contexts };
    for (const [name, pack] of this.#listed) {
      const listing = contexts[name];
      const ignored = listing?.kind === 'archive' ? listing.ignored : undefined;
      contexts[name] = { ...(await sendArchive(pack({}), this.#access)), ignored };
    }
    return { ...order, contexts };
  }
}

export async function sendArchive(
  chunks: Chunks,
  { client, buildNode: node, signal }: Access,
  listing?: string,
): Promise<Archive> {
  const body = (async function* (): AsyncGenerator<Uint8Array, void, undefined> {
    yield* chunks;
  })();
  return {
    kind: 'archive',
    id: (await client.call(sendBuildContext, { node, listing, body }, signal)).id,
  };
}
