import { pruneBuildCache } from '../../api/builds.ts';
import { listImages, removeImage } from '../../api/images.ts';
import type { NodeImages } from '../../api/storage.ts';
import { diskUsage } from '../../api/system.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { compareText } from '../../base/compare-text.ts';
import { counted } from '../../base/units.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { askNodes } from '../ask-nodes.ts';
import type { ManagerContext } from '../context.ts';
import type { Node } from '../node.ts';
import { neededImages } from '../../cluster/decide/revisions.ts';

type Stored = { readonly images: NonNullable<NodeImages['images']>; readonly cacheBytes: number };
type Choice = { readonly node: string; readonly images: readonly string[]; readonly withCache: boolean };

const answerMsMax = 25_000;
const silent = { images: null, cacheBytes: 0 };

/** Sorted by hostname. */
export async function listImagesOfNodes(
  context: ManagerContext,
  signal: AbortSignal,
): Promise<NodeImages[]> {
  const results = await askNodes(context, {
    nodes: context.queries.all('node').toSorted((a, b) => compareText(a.hostname, b.hostname)),
    msMax: answerMsMax,
    signal,
    ask: (node, late) => storedOn(context, node, late),
  });
  return results.map((one) => ({
    node: one.node.id,
    hostname: one.node.hostname,
    ...(one.kind === 'answer' ? one.answer : silent),
  }));
}

/** A node that fails doesn't stop the others. Errors: at the end, with a line for each such node. */
export async function* freeSpaceOfNodes(
  context: ManagerContext,
  choices: readonly Choice[],
  signal: AbortSignal,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const failures: AppError[] = [];
  for (const choice of choices) {
    let id = `Node ${choice.node}`;
    try {
      const node = context.node(context.queries.node(choice.node).id);
      id = `Node ${node.hostname}`;
      yield { kind: 'progress', id, status: 'working', text: 'Removing' };
      const text = yield* freeSpaceOn(context, node, { choice, signal });
      yield { kind: 'progress', id, status: 'done', text };
    } catch (error) {
      if (signal.aborted || !isAppError(error)) throw error;
      failures.push(new AppError({ ...error.toJSON(), message: `${id}: ${error.message}` }));
      yield { kind: 'progress', id, status: 'error', text: 'Failed' };
    }
  }
  const [first] = failures;
  if (first !== undefined)
    throw new AppError({ ...first.toJSON(), message: failures.map((one) => one.message).join('\n') });
  yield { kind: 'done' };
}

/** Removes only what the caller has seen as unused, and what still is. Out: what it has removed, in words. */
async function* freeSpaceOn(
  context: ManagerContext,
  node: Node,
  { choice, signal }: { readonly choice: Choice; readonly signal: AbortSignal },
): AsyncGenerator<ChangeEvent, string, undefined> {
  const { images } = await storedOn(context, node, signal);
  let count = 0;
  for (const image of images.filter((one) => choice.images.includes(one.id))) {
    const names = image.tags.length > 0 ? image.tags : [image.id];
    if (image.use !== 'unused' || neededImages(context.queries.view()).has(image.id)) {
      const message = `kept ${names.join(', ')} on ${node.hostname}, because it is in use`;
      yield { kind: 'warning', code: 'ENGINE_IMAGE_IN_USE', message };
      continue;
    }
    for (const name of names) await node.call(removeImage, { name }, signal);
    count += 1;
  }
  if (choice.withCache)
    await node.call(pruneBuildCache, { body: { areAll: true, untilMs: null, keepBytes: null } }, signal);
  return `Removed ${counted(count, 'image')}${choice.withCache ? ' and the build cache' : ''}`;
}

/** Only the leader knows which images of a worker are still needed. */
async function storedOn({ queries }: ManagerContext, node: Node, signal: AbortSignal): Promise<Stored> {
  const [images, usage] = await Promise.all([
    node.call(listImages, {}, signal),
    node.call(diskUsage, {}, signal),
  ]);
  const kept = neededImages(queries.view());
  return {
    images: images.map(({ id, tags, createdMs, sizeBytes }) => {
      const found = usage.images.items.find((one) => one.id === id);
      const use = (found?.containerCount ?? 0) > 0 ? 'used' : kept.has(id) ? 'kept' : 'unused';
      return { id, tags, createdMs, sizeBytes, ownBytes: found?.uniqueBytes ?? sizeBytes, use };
    }),
    cacheBytes: usage.buildCache.reclaimableBytes,
  };
}
