import { registryDigestOf } from '../../agent/named-image.ts';
import { isAppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { ImageStore } from '../../engine/engine.ts';
import type { ImageInfo } from '../../model/container.ts';
import { type Disk, isBelow } from '../../model/free-space.ts';

export type ImageCleanerParts = {
  readonly images: Pick<ImageStore, 'list' | 'remove'>;
  /** The IDs of the images of this node's containers, running or not. */
  readonly usedImages: () => ReadonlySet<string>;
  /** The disk after the build cache has given way: the cache goes first, and it may hold the layers of an image. */
  readonly diskSpace: () => Promise<Disk>;
  /** Asks the leader which of these no revision needs. */
  readonly findUnneeded: (images: readonly ImageInfo[]) => Promise<readonly string[]>;
  /** A worker only gets copies of what is deployed already. */
  readonly isWorker: boolean;
  /** A single machine keeps every image that has a name, as Docker does. */
  readonly isSingle: boolean;
  readonly clock: Pick<Clock, 'after' | 'monotonicMs'>;
  readonly log: Log;
};

const lookEveryMs = 5_000;
/** The leader is asked about the same images no more often. */
const askAgainMs = 5 * 60_000;
/** An image that has just arrived may be about to be deployed. */
const graceMs = 2 * 60_000;

/**
 * Removes images that no container and no revision needs from a node: copies that have lost their name at
 * once, and others when the disk runs low, the oldest first. Named images that may exist only here stay.
 */
export class ImageCleaner {
  readonly #parts: ImageCleanerParts;
  /** When each image's grace ends. */
  #safeUntilMs = new Map<string, number>();
  #asked = { key: '', atMs: 0 };

  constructor(parts: ImageCleanerParts) {
    this.#parts = parts;
  }

  /** Returns the function that ends it. */
  start(): () => void {
    const { clock, log } = this.#parts;
    let isEnded = false;
    const round = async (): Promise<void> => {
      if (isEnded) return;
      // Without the leader's answer, nothing is removed.
      await this.look().catch((error: unknown) =>
        log.debug('images.not-cleaned', { error: String(error) }),
      );
      clock.after(lookEveryMs, () => void round(), true);
    };
    clock.after(lookEveryMs, () => void round(), true);
    return () => void (isEnded = true);
  }

  async look(): Promise<void> {
    const { images, usedImages, findUnneeded, isWorker, isSingle, clock, log } = this.#parts;
    const [all, used, nowMs] = [await images.list(), usedImages(), clock.monotonicMs()];
    this.#safeUntilMs = new Map(
      all.map(({ id, isCopy }) => [
        id,
        used.has(id) || (isWorker && isCopy === true)
          ? 0
          : (this.#safeUntilMs.get(id) ?? nowMs + graceMs),
      ]),
    );
    const largestBytes = isSingle ? 0 : Math.max(0, ...all.map((one) => one.sizeBytes));
    const isLow = await this.#isLow(largestBytes);
    const candidates = all
      .filter(
        (one) => !used.has(one.id) && (!isSingle || one.tags.length + one.repoDigests.length === 0),
      )
      .filter(
        (one) =>
          isLeftOver(one) ||
          (isLow && isReplaceable(one) && (this.#safeUntilMs.get(one.id) ?? 0) <= nowMs),
      )
      .sort((a, b) => a.createdMs - b.createdMs);
    const key = [...candidates.map((one) => one.id), all.length].join();
    if (candidates.length === 0 || (key === this.#asked.key && nowMs - this.#asked.atMs < askAgainMs))
      return;
    const unneeded = new Set(await findUnneeded(candidates));
    this.#asked = { key, atMs: nowMs };
    for (const image of candidates.filter((one) => unneeded.has(one.id))) {
      if (!isLeftOver(image) && !(await this.#isLow(largestBytes))) continue;
      // NOTE: `force`, which an image with several names needs, would also take it from a stopped container.
      if (usedImages().has(image.id)) continue;
      try {
        await images.remove(image.id, { force: true });
        log.info('images.cleaned', { image: image.id, names: image.tags.join(' ') });
      } catch (error) {
        if (!isAppError(error)) throw error;
      }
    }
  }

  /** A pull needs room for an image both compressed and unpacked. */
  async #isLow(largestBytes: number): Promise<boolean> {
    const disk = await this.#parts.diskSpace();
    return isBelow('low', disk) || disk.freeBytes < 3 * largestBytes;
  }
}

function isLeftOver({ isCopy, tags }: ImageInfo): boolean {
  return isCopy === true && tags.length === 0;
}

/** It came from another node, or from the registry of each of its names. */
function isReplaceable(image: ImageInfo): boolean {
  return image.isCopy === true || image.tags.every((tag) => registryDigestOf(image, tag) !== null);
}
