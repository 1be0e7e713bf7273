import { isAppError, messageOf } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import type { Controller } from '../../manager/runner.ts';
import { type LoneImage, loneImages } from '../../manager/protection.ts';
import type { Protection } from '../../model/backups/protection.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { ManagerContext } from '../context.ts';
import { copyFromAnyNode, imagesOn, whileUp } from './node-images.ts';

// A failover must need no registry, so the image of a service that runs on one node is also kept on a second one.

const answerMsMax = 3_000;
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
  return {
    name: 'spare images',
    concerns: ({ events }) =>
      (hasNews ||= events.some(({ object }) => object.kind === 'task' || object.kind === 'node')),
    due: () => {
      if (hasNews) return [{ key: 'all', basis: 'news', delayMs: settleMs }];
      return nextMs === Infinity
        ? []
        : [{ key: 'all', basis: String(nextMs), delayMs: nextMs - clock.monotonicMs() }];
    },
    run: async (_, signal) => {
      hasNews = false;
      const next = new Map<string, number>();
      for (const image of loneImages(records)) {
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
function keyOf({ id, others }: LoneImage): string {
  return [id, ...others.map((one) => `${one.id}/${one.bootId}`)].join(' ');
}

/** Errors: those of the last node that was tried. */
async function keepCopy(context: ManagerContext, image: LoneImage, signal: AbortSignal): Promise<void> {
  if (await hasCopy(context, image)) return;
  const { id, others } = image;
  for (const target of others) {
    using up = whileUp(context.queries, target.id);
    try {
      const either = AbortSignal.any([signal, up]);
      await copyFromAnyNode(context, { id, node: target.id, among: [image.node], signal: either });
      return context.log.info('cluster.image-copied', { image: id, node: target.hostname });
    } catch (error) {
      if (signal.aborted || target === others.at(-1)) throw error;
    }
  }
}

async function hasCopy({ node, clock }: ManagerContext, { id, others }: LoneImage): Promise<boolean> {
  using late = timeout(clock, answerMsMax);
  const isOn = async (one: NodeObject): Promise<boolean> => {
    try {
      return (await imagesOn(node(one.id)).find(id, [], late)).id === id;
    } catch (error) {
      if (!late.aborted && !isAppError(error)) throw error;
      return false;
    }
  };
  return (await Promise.all(others.map(isOn))).includes(true);
}

/** The nodes that an application can't do without, because no second node has an image yet. */
export async function imageRisks(
  context: ManagerContext,
  projectName: string,
): Promise<Protection['risks']> {
  const risks = loneImages(context.records, projectName).map(async (image) =>
    (await hasCopy(context, image))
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
