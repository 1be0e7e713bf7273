import * as api from '../../api/storage.ts';
import { type Action, action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import type { Context } from '../context.ts';
import { withStorage } from '../data-steps/named-storage.ts';
import type { Node } from '../node.ts';
import { repositoryToRestore } from '../volume-data/scheduled-repository.ts';

/** What is on the disks of all nodes. The code is loaded by the first call. */
export const storageActions: readonly Action[] = [
  action(api.listVolumeFiles, async (context, input, caller) => {
    const home = homeOf(context, input, caller);
    if (!home.isHere) return home.call(api.listVolumeFiles, input, caller.signal);
    return (await import('./volume-files.ts')).listFiles(context, input);
  }),
  action(api.downloadFromVolume, async (context, input, caller) => {
    const home = homeOf(context, input, caller);
    const chunks = home.isHere
      ? (await import('./volume-files.ts')).readContent(context, input)
      : home.bytes(api.downloadFromVolume, input, caller.signal);
    return begun(chunks, caller.signal);
  }),
  action(api.listVolumeSnapshots, async (context, { name, body }, caller) => {
    const home = homeOf(context, { name }, caller);
    const repository =
      caller.via === 'direct'
        ? body.repository
        : repositoryToRestore(
            context.queries,
            name,
            withStorage(context.queries, body, caller.user).repository,
          );
    // A repository can be a path on the volume's node.
    if (!home.isHere)
      return home.call(api.listVolumeSnapshots, { name, body: { repository } }, caller.signal);
    return (await import('./snapshots.ts')).snapshotsOf(context, { name, repository }, caller);
  }),
  managerAction(api.listClusterImages, async (context, _, { signal }) =>
    (await import('./cluster-images.ts')).listImagesOfNodes(context, signal),
  ),
  managerAction(api.freeSpace, async (context, { body }, { signal }) =>
    (await import('./cluster-images.ts')).freeSpaceOfNodes(context, body.nodes, signal),
  ),
];

/** Reads the first chunk ahead, because a browser can't read an error that comes after the response has begun. */
async function begun(
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<AsyncIterable<Uint8Array>> {
  const rest = chunks[Symbol.asyncIterator]();
  const first = await rest.next();
  // The stream holds open files, also if nobody begins to read it.
  const close = (): void => void rest.return?.().catch(() => undefined);
  if (signal.aborted) close();
  signal.addEventListener('abort', close, { once: true });
  return (async function* () {
    try {
      for (let next = first; next.done !== true; next = await rest.next()) yield next.value;
      signal.throwIfAborted();
    } finally {
      signal.removeEventListener('abort', close);
      close();
    }
  })();
}

/** The node that the caller names, or else the one with the volume's data. A worker only reaches itself. */
function homeOf(
  { queries, node, manager }: Context,
  wanted: { readonly name: string; readonly node?: string | undefined },
  { via }: Caller,
): Node {
  if (via === 'direct' || (manager === null && wanted.node === undefined)) return node(null);
  if (wanted.node !== undefined) return node(queries.node(wanted.node).id);
  const record = queries
    .all('volume')
    .find((one) => one.name === wanted.name && one.desired === 'present');
  return node(record?.nodeId ?? null);
}
