import { findImageOnNode, loadImageOnNode, saveImageOnNode } from '../../api/image-transfers.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { ValueOf } from '../../base/shape.ts';
import type { LoadedImage } from '../../model/image-facts.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { Context } from '../context.ts';
import type { Node } from '../node.ts';

type FoundImage = ValueOf<(typeof findImageOnNode)['response']['shape']>;

/** The images of one node, this one or another. Layers are named by their diff IDs. */
export type NodeImages = {
  readonly find: (name: string, layers: readonly string[], signal: AbortSignal) => Promise<FoundImage>;
  readonly save: (
    name: string,
    without: readonly string[],
    signal: AbortSignal,
  ) => AsyncIterable<Uint8Array>;
  readonly load: (
    archive: AsyncIterable<Uint8Array>,
    image: { readonly id: string; readonly names: readonly string[] },
    signal: AbortSignal,
  ) => AsyncIterable<LoadedImage>;
};

export function imagesOn({ id: node, call, bytes, events }: Node): NodeImages {
  return {
    find: (name, layers, signal) => call(findImageOnNode, { node, name, body: { layers } }, signal),
    save: (name, without, signal) => bytes(saveImageOnNode, { node, name, body: { without } }, signal),
    load: (archive, { id, names }, signal) =>
      events(loadImageOnNode, { node, id, names, body: archive }, signal),
  };
}

type Copying = {
  readonly from: NodeImages;
  readonly to: NodeImages;
  /** Of the image in `from`. If `to` has the same image with this name, nothing is copied. */
  readonly name: string;
  /** The names that it gets in `to`. */
  readonly names: readonly string[];
  readonly signal: AbortSignal;
  readonly onSent?: (sentBytes: number) => void;
};

export type CopiedImage = {
  readonly layerCount: number;
  readonly sentLayerCount: number;
  readonly sentBytes: number;
};

/**
 * Copies an image without the layers that the other node has. That node trusts nothing it gets: the
 * configuration has to match the image's ID, and the layers their diff IDs in it. Returns null if `from` does not
 * have the image.
 */
export async function copyImage(copying: Copying): Promise<CopiedImage | null> {
  const { from, to, name, names, signal, onSent } = copying;
  const { id, layers } = await from.find(name, [], signal);
  if (id === null) return null;
  const there = await to.find(name, layers, signal);
  const layerCount = layers.length;
  if (there.id === id) return { layerCount, sentLayerCount: 0, sentBytes: 0 };
  let sentBytes = 0;
  const archive = async function* (): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const piece of from.save(id, there.present, signal)) {
      sentBytes += piece.length;
      onSent?.(sentBytes);
      yield piece;
    }
  };
  for await (const _ of to.load(archive(), { id, names }, signal));
  return { layerCount, sentLayerCount: layerCount - there.present.length, sentBytes };
}

/**
 * Copies an image to a node that needs it, from the first node that has it. Asks this node first, then other
 * managers, because `up` copies images to them. `among`: the only nodes to ask.
 * Errors: DAEMON_IMAGE_NOT_FOUND; those of the last attempt.
 */
export async function copyFromAnyNode(
  { node: nodeOf, queries, nodeId, clock }: Pick<Context, 'node' | 'queries' | 'nodeId' | 'clock'>,
  wanted: {
    readonly id: string;
    readonly node: string;
    readonly among?: readonly NodeObject[] | undefined;
    readonly signal: AbortSignal;
  },
): Promise<void> {
  const { id, node, among = queries.all('node'), signal } = wanted;
  const order = (one: NodeObject): number => (one.id === nodeId ? 0 : one.role === 'manager' ? 1 : 2);
  const sources = among
    .filter((one) => one.id !== node && one.status !== 'down')
    .toSorted((a, b) => order(a) - order(b));
  let failure: unknown = new AppError({
    code: 'DAEMON_IMAGE_NOT_FOUND',
    message: `no node that can be reached has the image ${id}`,
  });
  const to = imagesOn(nodeOf(node));
  for (const { id: source, hostname } of sources) {
    try {
      const from = onlyImage(imagesOn(nodeOf(source)), { id, hostname, clock });
      if ((await copyImage({ from, to, name: id, names: [], signal })) !== null) return;
    } catch (error) {
      // NOTE: the disk of the node that needs it: the same would happen with every other source.
      if (signal.aborted || isAppError(error, 'ENGINE_DISK_FULL')) throw error;
      failure = error;
    }
  }
  throw failure;
}

/** Aborted when a node goes down. It takes the kernel many minutes to notice that nobody receives what it sends. */
export function whileUp(queries: Context['queries'], nodeId: string): AbortSignal & Disposable {
  const down = new AbortController();
  const unsubscribe = queries.onCommit(() => {
    if (queries.get('node', nodeId)?.status === 'down') down.abort(new Error('the node is down'));
  });
  return Object.assign(down.signal, { [Symbol.dispose]: unsubscribe });
}

/** A node that has sent nothing for so long is given up. */
const silenceMsMax = 20_000;
/** A layer that was created on the node is compressed before it is sent for the first time, which can take minutes. */
const compressionMsMax = 600_000;

/**
 * An image of a node that may be hostile or damaged: neither another image, silence, nor an error of this node, such as
 * a full disk, may keep others from being asked.
 */
function onlyImage(
  images: NodeImages,
  { id, hostname, clock }: { readonly id: string; readonly hostname: string; readonly clock: Timer },
): NodeImages {
  const answered = <T>(answer: Promise<T>, msMax: number): Promise<T> =>
    new Promise((resolve, reject) => {
      const giveUp = (): void => reject(new Error(`no answer in ${msMax / 1000} s`));
      const cancel = clock.after(msMax, giveUp, true);
      answer.then(resolve, reject).finally(cancel);
    });
  const failed = (cause: unknown): AppError => {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `node ${hostname} can't provide the image ${id}: ${reason}`;
    return new AppError({ code: 'DAEMON_IMAGE_NOT_FOUND', message, cause });
  };
  return {
    ...images,
    find: async (name, layers, signal) => {
      const ended = new AbortController();
      try {
        const both = AbortSignal.any([signal, ended.signal]);
        const found = await answered(images.find(name, layers, both), silenceMsMax);
        return found.id === id ? found : { ...found, id: null };
      } catch (error) {
        throw failed(error);
      } finally {
        ended.abort();
      }
    },
    save: async function* (name, without, signal) {
      const ended = new AbortController();
      try {
        const both = AbortSignal.any([signal, ended.signal]);
        const pieces = images.save(name, without, both)[Symbol.asyncIterator]();
        for (let msMax = compressionMsMax; ; msMax = silenceMsMax) {
          const next = await answered(pieces.next(), msMax);
          if (next.done === true) return;
          yield next.value;
        }
      } catch (error) {
        throw failed(error);
      } finally {
        ended.abort();
      }
    },
  };
}

type Timer = Pick<Clock, 'after'>;
