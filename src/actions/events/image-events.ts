import type { EventMessage } from '../../api/events.ts';
import type { ImageStore } from '../../engine/engine.ts';
import { pruneEvent } from './prune-event.ts';

export function imageEvent(
  action: string,
  { id, name }: Record<'id' | 'name', string>,
  timeMs: number,
): EventMessage {
  return {
    timeMs,
    type: 'image',
    action,
    id,
    projectName: null,
    serviceName: null,
    attributes: { name },
  };
}

/** Reports what happens to the images of this node, with the actions of `docker events`. */
export function withImageEvents(
  images: ImageStore,
  options: { readonly nowMs: () => number; readonly add: (event: EventMessage) => void },
): ImageStore {
  const report = (action: string, id: string, name: string): void =>
    options.add(imageEvent(action, { id, name }, options.nowMs()));
  const reportRemoved = (removed: {
    readonly untagged: readonly string[];
    readonly deleted: readonly string[];
  }): void => {
    for (const name of removed.untagged) report('untag', name, name);
    for (const id of removed.deleted) report('delete', id, id);
  };
  return {
    ...images,
    pull: async (request) => {
      const image = await images.pull(request);
      report('pull', request.reference, request.reference);
      return image;
    },
    push: async (request) => {
      const pushed = await images.push(request);
      report('push', request.reference, request.reference);
      return pushed;
    },
    tag: async (source, target) => {
      await images.tag(source, target);
      report('tag', (await images.get(target))?.id ?? target, target);
    },
    remove: async (reference, settings) => {
      const removed = await images.remove(reference, settings);
      reportRemoved(removed);
      return removed;
    },
    prune: async (filters, kept) => {
      const removed = await images.prune(filters, kept);
      reportRemoved(removed);
      options.add(pruneEvent('image', options.nowMs(), removed.reclaimedBytes));
      return removed;
    },
    import: async (stream, settings) => {
      const image = await images.import(stream, settings);
      report('import', image.id, image.tags[0] ?? image.id);
      return image;
    },
    save: async function* (references, signal) {
      yield* images.save(references, signal);
      for (const name of references) report('save', (await images.get(name))?.id ?? name, name);
    },
    load: async function* (stream, settings) {
      for await (const image of images.load(stream, settings)) {
        report('load', image.id, image.names[0] ?? image.id);
        yield image;
      }
    },
  };
}
