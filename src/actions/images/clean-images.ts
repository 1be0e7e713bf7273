import type { Context } from '../context.ts';
import { ImageCleaner } from './image-cleaner.ts';
import { findUnneededImages } from '../../api/membership.ts';
import { timeout } from '../../base/clock.ts';
import type { ImageInfo } from '../../model/container.ts';
import { diskSpace } from '../../os/files.ts';
import { unneededImages } from '../../cluster/decide/unneeded-images.ts';

const answerMsMax = 30_000;
const batchSize = 50;

/** Starts the removal of old images. Returns the function that ends it. */
export function cleanImages(
  { engine, builder, membership, manager, queries, leader, clock, log }: Context,
  config: { readonly keepImages: boolean; readonly rootDir: string },
): () => void {
  if (config.keepImages) return () => undefined;
  const findUnneeded = async (all: readonly ImageInfo[]): Promise<readonly string[]> => {
    const unneeded: string[] = [];
    for (let at = 0; at < all.length; at += batchSize) {
      const images = all
        .slice(at, at + batchSize)
        .map(({ id, tags, repoDigests }) => ({ id, names: [...tags, ...repoDigests] }));
      if (membership === null) {
        unneeded.push(...unneededImages(queries.view(), images));
        continue;
      }
      const { ids } = await leader().call(
        findUnneededImages,
        { body: { images } },
        timeout(clock, answerMsMax),
      );
      unneeded.push(...ids);
    }
    return unneeded;
  };
  return new ImageCleaner({
    images: engine.images,
    usedImages: () => new Set(engine.containers.list().map((one) => one.imageId)),
    diskSpace: async () => {
      await builder.giveWay();
      return await diskSpace(`${config.rootDir}/engine`);
    },
    findUnneeded,
    isWorker: manager === null,
    isSingle: membership === null,
    clock,
    log,
  }).start();
}
