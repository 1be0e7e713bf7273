import { messageOf } from '../../base/app-error.ts';
import type { Controller } from '../../manager/runner.ts';
import { type LoneImage, loneImages } from '../../manager/protection.ts';
import type { Protection } from '../../model/backups/protection.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { ManagerContext } from '../context.ts';
import { copyFromAnyNode, whileUp } from './node-images.ts';
import { type FormerImage, formerImagesOf } from '../../cluster/decide/lone-images.ts';
import { findImageOn, holdersIn } from './former-images.ts';

// A failover must need no registry, so the image of a service that runs on one node is also kept on a second one.
// The same holds for the images of the revision to which a rollback would return.

/** Changes within this time are looked at together. */
const settleMs = 1_000;
const retryMs = 60_000;
/** Somebody may have removed a copy. */
const checkAgainMs = 10 * 60_000;

/** Copies one image at a time, so that deployments keep most of the network. */
export function spareImages(context: ManagerContext): Controller {
  const { records, clock, log } = context;
  /** By the keys of `keyOf`: until when a copy is assumed to be there, or is not tried again. Monotonic. */
  let restUntilMs = new Map<string, number>();
  let hasNews = true;
  let nextMs = Infinity;
  /** The images for rollbacks, cached because finding them compares the files of revisions. null: find them again. */
  let former: readonly FormerImage[] | null = null;
  return {
    name: 'spare images',
    concerns: ({ events }) => {
      const kinds = new Set(events.map(({ object }) => object.kind));
      if (kinds.has('revision') || kinds.has('node')) former = null;
      return (hasNews ||= former === null || kinds.has('task'));
    },
    due: () => {
      if (hasNews) return [{ key: 'all', basis: 'news', delayMs: settleMs }];
      return nextMs === Infinity
        ? []
        : [{ key: 'all', basis: String(nextMs), delayMs: nextMs - clock.monotonicMs() }];
    },
    run: async (_, signal) => {
      hasNews = false;
      const next = new Map<string, number>();
      former ??= formerImagesOf(records.read());
      for (const image of [...loneImages(records), ...former]) {
        const key = keyOf(image);
        let untilMs = next.get(key) ?? restUntilMs.get(key) ?? 0;
        if (untilMs <= clock.monotonicMs()) {
          const restMs = await keepCopy(context, image, signal).then(
            () => checkAgainMs,
            (error: unknown) => {
              signal.throwIfAborted();
              log.warn('cluster.image-not-copied', { image: image.id, error: messageOf(error) });
              return retryMs;
            },
          );
          untilMs = clock.monotonicMs() + restMs;
        }
        next.set(key, untilMs);
      }
      restUntilMs = next;
      nextMs = Math.min(...next.values());
      return settleMs;
    },
  };
}

/** A node that has booted may have an older disk. */
function keyOf(image: LoneImage | FormerImage): string {
  const nodes = 'nodes' in image ? image.nodes : image.others;
  return [image.id, ...nodes.map((one) => `${one.id}/${one.bootId}`)].join(' ');
}

/** Errors: those of the last node that was tried. */
async function keepCopy(
  context: ManagerContext,
  image: LoneImage | FormerImage,
  signal: AbortSignal,
): Promise<void> {
  const { id } = image;
  const among = await holdersOf(context, image);
  if (among.length !== 1) return;
  const others = 'nodes' in image ? image.nodes.filter((one) => !among.includes(one)) : image.others;
  for (const target of others) {
    using up = whileUp(context.queries, target.id);
    try {
      const either = AbortSignal.any([signal, up]);
      await copyFromAnyNode(context, { id, node: target.id, among, signal: either });
      return context.log.info('cluster.image-copied', { image: id, node: target.hostname });
    } catch (error) {
      if (signal.aborted || target === others.at(-1)) throw error;
    }
  }
}

async function holdersOf(
  context: ManagerContext,
  image: LoneImage | FormerImage,
): Promise<NodeObject[]> {
  if ('nodes' in image) return holdersIn(await findImageOn(context, image));
  return [image.node, ...holdersIn(await findImageOn(context, { id: image.id, nodes: image.others }))];
}

/** The nodes that an application can't do without, because no second node has an image yet. */
export async function imageRisks(
  context: ManagerContext,
  projectName: string,
): Promise<Protection['risks']> {
  const risks = loneImages(context.records, projectName).map(async (image) =>
    (await holdersOf(context, image)).length > 1
      ? []
      : {
          node: image.node.hostname,
          cause: `${image.service.name} needs its registry, because no other node has its image yet`,
          remedy: "wait for the copy; if that fails, the leader's log says why",
          defeatsFailover: false,
        },
  );
  return (await Promise.all(risks)).flat();
}
