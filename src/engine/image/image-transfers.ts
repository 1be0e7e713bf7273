import { parsePlatform } from './platform.ts';
import type { ImageStore } from '../engine.ts';
import type { ImageCleanup } from './image-cleanup.ts';
import type { ImageCore } from './image-core.ts';
import { imageDiskUsage, imageHistory, inspectImage, storedBytes } from './image-facts.ts';
import { importLayer } from './import-image.ts';
import { loadImages } from './load-images.ts';
import { planPrune } from './prune-images.ts';
import { pushes } from './push-image.ts';
import { checkRegistryLogin } from './registry-requests.ts';
import type { RequestOptions } from './registry-requests.ts';
import { saveImages } from './save-images.ts';

type Transfers = Pick<
  ImageStore,
  | 'push'
  | 'save'
  | 'send'
  | 'load'
  | 'import'
  | 'history'
  | 'inspect'
  | 'usage'
  | 'prune'
  | 'checkLogin'
  | 'layerIds'
>;

export type TransferOptions = {
  readonly requests: RequestOptions;
  readonly usersOf: (imageId: string) => readonly string[];
  readonly add: (
    document: Uint8Array,
    references: readonly string[],
  ) => ReturnType<ImageStore['import']>;
  readonly remove: ImageStore['remove'];
  readonly sweep: ImageCleanup['sweep'];
};

/** Operations of the image store besides pulling and tagging: push, save, load, import, and queries. */
export function imageTransfers(
  core: ImageCore,
  { requests, usersOf, add, remove, sweep }: TransferOptions,
): Transfers {
  const isUsed = (imageId: string): boolean => usersOf(imageId).length > 0;
  return {
    push: pushes(requests, core),
    checkLogin: async (registry, credentials, signal) =>
      await checkRegistryLogin(requests, registry, credentials, signal),
    save: (references, signal) => saveImages(core, references, signal),
    send: async function* (reference, options) {
      yield* (await import('./send-image.ts')).sendImage(core, reference, options);
    },
    load: (stream, options) => loadImages(core, stream, options),
    import: async (stream, { references, platform, ...options }) => {
      const release = await core.hold();
      try {
        return await add(
          await importLayer(core, stream, {
            ...options,
            platform: platform === null ? null : parsePlatform(platform),
          }),
          references,
        );
      } finally {
        release();
      }
    },
    history: async (reference) => await imageHistory(core, core.need(reference)),
    inspect: async (reference) => await inspectImage(core, core.need(reference)),
    usage: async (keptIds = new Set()) => await imageDiskUsage(core, usersOf, keptIds),
    layerIds: async () =>
      new Set([...core.index.state().images.values()].flatMap((image) => image.diffIds)),
    prune: async (filters, kept) => {
      const before = await storedBytes(core);
      const untagged: string[] = [];
      const deleted: string[] = [];
      const unused = planPrune(core.index.state(), isUsed, filters);
      for (const image of unused.filter(({ id }) => !kept.has(id))) {
        const gone = await remove(image.id, { force: true });
        untagged.push(...gone.untagged);
        deleted.push(...gone.deleted);
      }
      await sweep({ partials: true });
      const after = await storedBytes(core);
      return {
        untagged,
        deleted,
        kept: unused.flatMap(({ id }) => (kept.has(id) ? [id] : [])),
        reclaimedBytes: Math.max(0, before - after),
      };
    },
  };
}
