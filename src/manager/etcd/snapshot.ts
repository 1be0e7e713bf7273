import { randomBytes } from 'node:crypto';
import { encodeContent, encodeMeta, StateDecoder } from '../store/state-codec.ts';
import { appliedIndex, featureLevelOwn, type StoreState } from '../store/store-state.ts';
import type { EtcdConnection } from './connection.ts';
import { damaged } from './errors.ts';
import { type Compare, isPresent, type Operation, put } from './messages.ts';
import { encodeJson, type Position, type SnapshotHead, type ValueSealer } from './records.ts';

const chunkBytesMax = 512 * 1024;
/** The event loop continues after each slice. */
const sliceBytes = 256 * 1024;

export type NewSnapshot = {
  readonly sealer: ValueSealer;
  readonly state: StoreState;
  readonly position: Position;
  /** The ID of the snapshot that it replaces; empty if there is none. */
  readonly formerId: string;
  /** Must hold for every write: the former snapshot is still the current one. */
  readonly guard: Compare;
  /** Done in the transaction that makes it the current one. */
  readonly operations: readonly Operation[];
};

/**
 * Writes the chunks, and then replaces the former snapshot in one transaction. The first write deletes the chunks of
 * all unfinished snapshots, whose writers notice that by their chunk 0. Returns false if another writer came between.
 */
export async function writeSnapshot(etcd: EtcdConnection, snapshot: NewSnapshot): Promise<boolean> {
  const { sealer, state, position, guard } = snapshot;
  const { keys } = etcd;
  const id = randomBytes(8).toString('hex');
  const sealed = (key: string, plain: Uint8Array): Operation => put(key, sealer.seal(key, plain));
  const removeAllBut = (kept: string): Operation[] =>
    keys.otherChunks(kept).map((remove) => ({ remove }));
  const write = async (compare: readonly Compare[], success: readonly Operation[]): Promise<boolean> =>
    (await etcd.txn({ compare, success })).isDone;

  if (!(await write([guard], removeAllBut(snapshot.formerId)))) return false;
  if (!(await write([guard], [sealed(keys.chunk(id, 0), Buffer.from(encodeMeta(state)))]))) return false;
  const isIntact = [guard, isPresent(keys.chunk(id, 0))];
  let [chunks, sizeBytes] = [1, 0];
  for (const slice of encodeContent(state.view, sliceBytes)) {
    for (let at = 0; at < slice.length; at += chunkBytesMax, chunks += 1)
      if (
        !(await write(isIntact, [
          sealed(keys.chunk(id, chunks), slice.subarray(at, at + chunkBytesMax)),
        ]))
      )
        return false;
    sizeBytes += slice.length;
  }
  const head: SnapshotHead = {
    id,
    chunks,
    sizeBytes,
    index: appliedIndex(state),
    term: state.term,
    timeMs: state.view.timeMs,
    position,
  };
  return await write(isIntact, [
    sealed(keys.snapshot, encodeJson(head)),
    ...removeAllBut(id),
    ...snapshot.operations,
  ]);
}

/** Errors: MANAGER_ETCD_DAMAGED, MANAGER_FEATURE_LEVEL, MANAGER_REVISION_COMPACTED. */
export async function readSnapshot(
  etcd: EtcdConnection,
  {
    head,
    sealer,
    revision,
  }: { readonly head: SnapshotHead; readonly sealer: ValueSealer; readonly revision: number },
): Promise<StoreState> {
  const chunk = async (number: number): Promise<Uint8Array> => {
    const key = etcd.keys.chunk(head.id, number);
    const found = await etcd.get(key, revision);
    if (found === null) throw damaged(`${key} is missing`);
    return sealer.mustOpen(found);
  };
  const meta = Buffer.from(await chunk(0)).toString();
  const decoder = new StateDecoder({
    meta,
    index: head.index,
    term: head.term,
    featureLevelMax: featureLevelOwn,
  });
  for (let number = 1; number < head.chunks; number += 1) decoder.take(await chunk(number));
  return decoder.finish();
}
