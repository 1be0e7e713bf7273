import type { ProgressEvent } from './progress.ts';

type Layer = Pick<ProgressEvent, 'id' | 'currentBytes' | 'totalBytes'> & { readonly status: string };

/** The progress of an image in a pull or a push. */
export function imageEvent(
  reference: string,
  status: ProgressEvent['status'],
  text: string,
  details?: string,
): ProgressEvent {
  const id = `Image ${reference}`;
  return { kind: 'progress', id, status, text, ...(details !== undefined && { details }) };
}

/** The same for one of its layers. */
export function layerEvent(parentId: string, one: Layer, text: string): ProgressEvent {
  const isDone = ['exists', 'complete', 'pulled', 'mounted', 'pushed'].includes(one.status);
  return {
    kind: 'progress',
    id: one.id,
    parentId,
    status: isDone ? 'done' : 'working',
    text,
    ...(one.currentBytes === undefined ? {} : { currentBytes: one.currentBytes }),
    ...(one.totalBytes === undefined ? {} : { totalBytes: one.totalBytes }),
  };
}
