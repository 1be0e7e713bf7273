import { AppError, isAppError } from '../../base/app-error.ts';
import { volumesOf } from '../../cluster/decide/locations/groups.ts';
import { tasksOfGroup } from '../../cluster/decide/locations/move.ts';
import type { NextCopy } from '../../cluster/decide/standby/companions.ts';
import {
  endangeredVolumes,
  forgottenPaths,
  originalsOf,
  type Standby,
  standbysOf,
} from '../../cluster/decide/standby/groups.ts';
import { judgeCopy, type Measured, replacedVolumesOf } from '../../cluster/decide/standby/last-copy.ts';
import { afterRound, requireNoRestore, standbyNode } from '../../cluster/decide/standby/rounds.ts';
import { statusesOf } from '../../cluster/decide/standby/status.ts';
import { putRecord, recordOf, removeRecord } from '../../cluster/state/records.ts';
import { allOf, get } from '../../cluster/state/view.ts';
import { copyLabels } from '../../model/data/data-hold.ts';
import { type CopiedVolume, type StandbyRecord, standbyRecords } from '../../model/standby/standby.ts';
import type { ScheduleParts } from '../schedules/parts.ts';
import type { Kept, StandbyNodes } from './parts.ts';
import { stoppedForShutdownMs } from '../../cluster/decide/standby/handover.ts';

export type RoundParts = ScheduleParts & { readonly nodes: StandbyNodes; readonly signal: AbortSignal };

const messageLengthMax = 1_000;
const longerPauseHint =
  'raise `max_pause` in `x-standby`, and deploy again; ' +
  'for a large database, see "What a copy costs" in docs/standby.md';

/** Makes a copy. The former one is only removed when the store names the new one. Errors: why there is none. */
export async function makeCopy(parts: RoundParts, standby: NextCopy): Promise<void> {
  const { store, clock, nodes, signal } = parts;
  const { volume, group, policy, record } = standby;
  const { id } = volume;
  const isJoint = standby.joining.length > 0;
  // NOTE: read before the round, because the writers may stop while it is under way.
  const shutdownMs = stoppedForShutdownMs(store.view(), standby);
  let toNodeId: string | undefined;
  let sizes: Measured['sizes'] = {};
  try {
    // A round that would be refused again need not pause the containers.
    if (record.emptied !== undefined) await protectCopy(parts, standby, []);
    const to = standbyNode(store.view(), standby, clock.nowMs());
    // The last round may have failed because the directory of a volume is gone.
    if (record.failure !== undefined) await protectCopy(parts, standby, []);
    toNodeId = to.id;
    await update(parts, id, (now) => ({
      ...now,
      nodeIds: [...new Set([...now.nodeIds, group.nodeId, to.id])],
    }));
    const round = {
      id,
      generation: Math.max(Math.round(clock.nowMs()), (record.copy?.generation ?? 0) + 1),
      fromNodeId: group.nodeId,
      toNodeId,
      names: volumesOf(store.view(), group).map((one) => one.name),
      slots: group.slots,
      tasks: tasksOfGroup(store.view(), group),
      pauseMsMax: policy.pauseMsMax,
      beforeSending: async (volumes: readonly CopiedVolume[]) => {
        for (const one of standby.joining)
          if (one.record.copy !== undefined) await protectCopy(parts, one, volumes);
        sizes = await protectCopy(parts, standby, volumes);
      },
    };
    const copy = {
      ...(await nodes.copy(round, signal)),
      sizes,
      ...(shutdownMs !== undefined && { shutdownMs }),
    };
    await update(parts, id, ({ apart, ...now }) =>
      afterRound({ ...now, ...(apart && !isJoint && { apart }) }, { copy }),
    );
  } catch (error) {
    await noteFailure(parts, id, { error, nodeId: toNodeId });
    // Any other single failure may be chance.
    const isLasting =
      isAppError(error, 'ENGINE_PAUSE_EXCEEDED') || (record.failure ?? record.apart) !== undefined;
    if (isJoint && isLasting && !signal.aborted)
      await update(parts, id, (now) => ({
        ...now,
        apart: { ...reasonOf(error), timeMs: clock.nowMs() },
      }));
    throw error;
  }
  const done = standbysOf(store.view()).find((one) => one.volume.id === id);
  const copy = done?.record.copy;
  if (done === undefined || copy === undefined) return;
  const statuses = statusesOf(store.view(), done, clock.nowMs());
  await tidyNodes(parts, id, {
    [copy.nodeId]: { generation: copy.generation },
    [group.nodeId]: { statuses },
  });
}

export async function noteFailure(
  parts: RoundParts,
  id: string,
  { error, nodeId }: { readonly error: unknown; readonly nodeId?: string | undefined },
): Promise<void> {
  if (parts.signal.aborted) return;
  const failure = { ...reasonOf(error), ...(nodeId === undefined ? {} : { nodeId }) };
  await update(parts, id, (now) => afterRound(now, { failure }));
}

function reasonOf(error: unknown): { readonly message: string; readonly hint?: string } {
  const { message, hint: given } = isAppError(error)
    ? error
    : { message: String(error), hint: undefined };
  const hint = isAppError(error, 'ENGINE_PAUSE_EXCEEDED') ? longerPauseHint : given;
  return { message: message.slice(0, messageLengthMax), ...(hint === undefined ? {} : { hint }) };
}

/** Removes the files of an obsolete record, and then the record. Nodes that are down are waited for. */
export async function removeCopies(parts: RoundParts, id: string): Promise<void> {
  const view = parts.store.view();
  // The removal of one volume must not take the last data of the others in its copy.
  const record = recordOf(view, standbyRecords, id)?.value ?? { nodeIds: [] };
  // Nor does it help to set a volume aside on a node that is down, or after it was emptied.
  const setAside = allOf(view, 'volume').filter(
    ({ labels, nodeId }) =>
      copyLabels.removedId in labels &&
      (record.emptied !== undefined || get(view, 'node', nodeId ?? '')?.status !== 'ready'),
  );
  await keepParts(parts, id, [
    ...endangeredVolumes(view, record),
    ...forgottenPaths(view, record),
    ...setAside.map(({ labels }) => ({ name: labels[copyLabels.of] ?? '' })),
  ]);
  // If `x-standby` returns meanwhile, the record must not name a copy that is gone.
  await update(parts, id, ({ nodeIds }) => ({ nodeIds }));
  await tidyNodes(parts, id, {});
  await parts.records.write((view) => {
    const isDone = recordOf(view, standbyRecords, id)?.value.nodeIds.length === 0;
    return { changes: isDone ? [removeRecord(standbyRecords, id)] : [], result: undefined };
  });
}

/** For a copy that no other will follow. Once the record no longer names it, its files are obsolete. */
export async function releaseCopy(parts: RoundParts, standby: Standby): Promise<void> {
  await protectCopy(parts, standby, []);
  await update(parts, standby.volume.id, ({ nodeIds }) => ({ nodeIds }));
}

/**
 * Measures the volumes before their copy is replaced or removed. `copied`: those of the next copy, also anonymous ones.
 * Errors: CLUSTER_STANDBY_FAILED if the copy has to stay.
 */
async function protectCopy(
  parts: RoundParts,
  standby: Standby,
  copied: readonly CopiedVolume[],
): Promise<Measured['sizes']> {
  const { store, nodes, signal } = parts;
  const { volume, group, record } = standby;
  const names = [...volumesOf(store.view(), group), ...originalsOf(store.view(), record)].flatMap(
    (one) => (one.nodeId === group.nodeId ? one.name : []),
  );
  const { volumes, sizes } = await nodes.measure(group.nodeId, [...new Set(names)], signal);
  // A restore has kept the files that the copy was made from, so these show whether data was lost before it.
  const formerSizes = { ...sizes };
  for (const [name, kept] of replacedVolumesOf(store.view(), standby))
    formerSizes[name] = (await nodes.measure(group.nodeId, [kept], signal)).sizes[kept] ?? {
      sizeBytes: 0,
    };
  // A restore may have begun since the start of the round.
  requireNoRestore(store.view(), group);
  const latest = {
    ...standby,
    record: recordOf(store.view(), standbyRecords, volume.id)?.value ?? record,
  };
  const { emptied, toKeep } = judgeCopy(store.view(), latest, {
    volumes: [...copied, ...volumes],
    sizes: formerSizes,
  });
  if (emptied.length > 0) {
    await update(parts, volume.id, (now) => ({ ...now, emptied }));
    throw new AppError({
      code: 'CLUSTER_STANDBY_FAILED',
      message: `nearly all former data is gone from ${emptied.join(', ')}, so the last copy stays`,
      hint: 'flotilla status',
    });
  }
  await keepParts(parts, volume.id, toKeep);
  await update(parts, volume.id, ({ emptied: _emptied, ...rest }) => rest);
  return sizes;
}

/** Makes volumes of these parts of a copy. If its node is down, this fails until that has returned or is removed. */
async function keepParts(
  parts: RoundParts,
  id: string,
  kept: readonly { readonly name: string }[],
): Promise<void> {
  const { store, nodes, signal } = parts;
  const copy = recordOf(store.view(), standbyRecords, id)?.value.copy;
  if (copy === undefined || kept.length === 0 || get(store.view(), 'node', copy.nodeId) === undefined)
    return;
  const volumes = copy.volumes.filter(({ name }) => kept.some((one) => one.name === name));
  await nodes.keep(id, { ...copy, volumes }, signal);
  await update(parts, id, ({ copy: _copy, emptied: _emptied, ...rest }) => rest);
}

/** In: what some nodes keep, by their IDs. The others remove everything, and leave the record. */
async function tidyNodes(
  parts: RoundParts,
  id: string,
  kept: Readonly<Record<string, Kept>>,
): Promise<void> {
  const { store, nodes, signal } = parts;
  for (const nodeId of recordOf(store.view(), standbyRecords, id)?.value.nodeIds ?? []) {
    const node = get(store.view(), 'node', nodeId);
    if (node?.status === 'ready') await nodes.tidy(nodeId, { id, ...kept[nodeId] }, signal);
    else if (node !== undefined) continue;
    if (kept[nodeId] === undefined)
      await update(parts, id, (now) => ({
        ...now,
        nodeIds: now.nodeIds.filter((one) => one !== nodeId),
      }));
  }
}

function update(
  { records, signal }: RoundParts,
  id: string,
  change: (now: StandbyRecord) => StandbyRecord,
): Promise<void> {
  return records.write((view) => {
    signal.throwIfAborted();
    const now = recordOf(view, standbyRecords, id)?.value ?? { nodeIds: [] };
    const next = change(now);
    const isSame = JSON.stringify(next) === JSON.stringify(now);
    return { changes: isSame ? [] : [putRecord(standbyRecords, id, next)], result: undefined };
  });
}
