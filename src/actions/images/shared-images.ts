import {
  findImageOnNode,
  loadImageOnNode,
  saveImageOnNode,
  shareImages,
} from '../../api/image-transfers.ts';
import { AppError } from '../../base/app-error.ts';
import { humanSize } from '../../base/units.ts';
import type { ImageStore } from '../../engine/engine.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { type Action, action } from '../action.ts';
import type { Context } from '../context.ts';
import { EventQueue } from '../event-queue.ts';
import { TagLookups } from '../projects/tag-lookups.ts';
import { isNewer } from './node-tags.ts';
import { type CopiedImage, copyImage, imagesOn, whileUp } from './node-images.ts';

export const sharedImageActions: readonly Action[] = [
  action(shareImages, async function* (context, { body }, { signal, nodeId: source }) {
    const names = await withoutOutdated(context, { names: body.names, source, signal });
    yield* share(context, { names, source, signal });
  }),
  action(findImageOnNode, async (context, { node, name, body }) => {
    const images = imagesOf(context, node);
    const [image, known] = await Promise.all([images.get(name), images.layerIds()]);
    const present = body.layers.filter((one) => known.has(one));
    if (image === null) return { id: null, layers: [], present };
    return { id: image.id, layers: (await images.inspect(image.id)).diffIds, present };
  }),
  action(saveImageOnNode, (context, { node, name, body }, { signal }) =>
    imagesOf(context, node).send(name, { without: new Set(body.without), signal }),
  ),
  action(loadImageOnNode, (context, { node, id, names = [], body }, { signal }) =>
    imagesOf(context, node).load(body, { as: null, only: { id, names }, signal }),
  ),
];

function imagesOf({ engine, nodeId }: Context, node: string): ImageStore {
  if (node === nodeId) return engine.images;
  throw new AppError({ code: 'DAEMON_BAD_REQUEST', message: `this is node ${nodeId}, not ${node}` });
}

type Sharing = {
  readonly names: readonly string[];
  readonly source: string;
  readonly signal: AbortSignal;
};

/** A node may have an older build than the deployed one. On the managers, a copy of it would count as a new build. */
async function withoutOutdated(
  context: Context,
  { names, source, signal }: Sharing,
): Promise<readonly string[]> {
  if (context.manager === null) return names;
  const lookups = new TagLookups(context, { logins: [], signal });
  const services = context.queries.all('service');
  const kept = names.map(async (reference) => {
    const [deployed] = services
      .flatMap(({ spec, image }) => (spec.image === reference ? (image ?? []) : []))
      .sort((a, b) => (b.chosenMs ?? 0) - (a.chosenMs ?? 0));
    const own = deployed === undefined ? null : await lookups.onNode(source, { reference });
    const isOutdated =
      own !== null && own.id !== deployed?.id && !isNewer(own, deployed ?? null, context.clock.nowMs());
    return isOutdated ? [] : [reference];
  });
  return (await Promise.all(kept)).flat();
}

/**
 * Images that were built in the cluster are in no registry: all managers get a copy, so that they aren't lost with the
 * node that built them (decision 0234). That is `source`: this one, or the worker whose user called.
 */
export async function* share(
  { queries, manager, links, node: nodeOf }: Context,
  { names, source, signal }: Sharing,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const others = queries.all('node').filter(({ id }) => id !== source);
  if (manager === null || links === null) {
    if (others.length > 0)
      yield notShared(names, 'on a worker, this requires an access token; or build them on a manager');
    return yield { kind: 'done' };
  }
  const queue = new EventQueue<ChangeEvent>(1000);
  const copy = async (
    { id: node, hostname }: NodeObject,
    name: string,
    copySignal: AbortSignal,
  ): Promise<void> => {
    const id = `Image ${name} on ${hostname}`;
    let shownBytes = 0;
    const onSent = (currentBytes: number): void => {
      if (currentBytes - shownBytes < shownEveryBytes) return;
      // The log of a push leaves out the events that count bytes.
      if (shownBytes === 0)
        void queue.push({ kind: 'progress', id, status: 'working', text: 'Copying' });
      shownBytes = currentBytes;
      void queue.push({ kind: 'progress', id, status: 'working', text: 'Copying', currentBytes });
    };
    const copied = await copyImage({
      from: imagesOn(nodeOf(source)),
      to: imagesOn(nodeOf(node)),
      name,
      names: [name],
      signal: copySignal,
      onSent,
    });
    if (copied === null || copied.sentBytes === 0) return;
    const details = detailsOf(copied);
    void queue.push({ kind: 'progress', id, status: 'done', text: 'Copied', details });
  };
  const copyAll = async (node: NodeObject): Promise<void> => {
    using up = whileUp(queries, node.id);
    try {
      for (const name of names) await copy(node, name, AbortSignal.any([signal, up]));
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      void queue.push(notShared(names, `${node.hostname}: ${reason}`));
    }
  };
  // NOTE: a manager that is down gets them when one of its containers needs them.
  const managers = others.filter(({ role, status }) => role === 'manager' && status !== 'down');
  const work = Promise.all(managers.map(copyAll)).then(() => queue.end());
  yield* queue;
  await work;
  yield { kind: 'done' };
}

const shownEveryBytes = 1_000_000;

function detailsOf({ layerCount, sentLayerCount, sentBytes }: CopiedImage): string {
  return `${sentLayerCount} of ${layerCount} layers, ${humanSize(sentBytes)}`;
}

function notShared(names: readonly string[], reason: string): ChangeEvent {
  return {
    kind: 'warning',
    code: 'DAEMON_IMAGES_NOT_SHARED',
    message: `${names.join(', ')} could not be copied to other managers: ${reason}`,
  };
}
