import type { ClusterVolume } from '../../api/app-backups.ts';
import { listVolumes } from '../../api/volumes.ts';
import { compareText } from '../../base/compare-text.ts';
import { slotLabel, targetLabel, volumesOfSlots } from '../../engine/volume/local-volumes.ts';
import { lastBackupRecords } from '../../model/backups/records.ts';
import { type AnonymousVolume, keptUntilMs } from '../../model/data/data-hold.ts';
import { originOf } from '../../model/data/snapshots.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { Caller } from '../caller.ts';
import { answersOf, askNodes } from '../ask-nodes.ts';
import type { ManagerContext } from '../context.ts';
import { ask } from './backup-steps.ts';
import { anyReplica } from '../../model/backups/manifest.ts';
import { hasUsers } from '../../cluster/decide/users.ts';
import { standbyStatuses } from '../../cluster/decide/standby/status.ts';

type Found = Pick<ClusterVolume, 'name' | 'labels' | 'isInUse' | 'isKept' | 'sizeBytes'> & {
  readonly nodeId: string | null;
  /** Absent if its node has not answered. */
  readonly origin?: string;
};

const listMsMax = 10_000;
const measureMsMax = 60_000;

/** Those of these volumes that certainly exist nowhere. */
export async function absentVolumes(
  context: ManagerContext,
  names: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const { queries } = context;
  const unknown = names.filter((name) => !queries.all('volume').some((one) => one.name === name));
  const nodes = queries.all('node');
  if (unknown.length === 0 || nodes.some((one) => one.status !== 'ready')) return [];
  const lists = await listOn(context, nodes, signal);
  return unknown.filter((name) =>
    lists.every((list) => list.kind === 'answer' && !list.answer.some((one) => one.name === name)),
  );
}

/** `volume ls --all-nodes`. For a node that does not answer, the store tells what it has. */
export async function clusterVolumes(context: ManagerContext, caller: Caller): Promise<ClusterVolume[]> {
  const { queries } = context;
  const nodes = queries.all('node');
  const lists = await listOn(context, nodes, caller.signal);
  const silent = lists.flatMap((one) => (one.kind === 'answer' ? [] : one.node.hostname));
  if (silent.length > 0)
    caller.warn(
      `DAEMON_NODE_UNREACHABLE: no answer from ${silent.join(', ')}: anonymous volumes and sizes are missing`,
    );
  const found = await withSizes(context, lists, caller.signal);
  const records = queries.all('volume').filter((one) => one.desired === 'present');
  const unseen = records
    // A name with a template only defines the volumes of replicas.
    .filter(({ name }) => !name.includes('{{'))
    .filter(
      ({ name, nodeId }) =>
        !found.some((one) => one.name === name && one.nodeId === (nodeId ?? one.nodeId)),
    )
    .map(({ id, name, labels, nodeId }): Found => ({
      name,
      labels,
      nodeId,
      sizeBytes: null,
      isInUse: hasUsers(queries.view(), 'volumes', id),
    }));
  const backups = queries
    .records(lastBackupRecords)
    .map(({ key, value }) => ({ ...value, isRestored: key.startsWith('restored/') }))
    .toSorted((a, b) => b.timeMs - a.timeMs);
  const standbys = standbyStatuses(queries.view(), context.clock.nowMs());
  const all = [...found, ...unseen].map(({ nodeId, origin, ...one }): ClusterVolume => {
    const record = records.find(({ name }) => name === one.name);
    const owner = queries.get('service', one.labels[slotLabel]?.split('/')[0] ?? '');
    const ofName = backups.filter(({ origins }) => Object.hasOwn(origins, one.name));
    const backup = ofName.find(({ origins }) =>
      [anyReplica, origin ?? origins[one.name]].includes(origins[one.name]),
    );
    const standby = standbys.find(({ volume }) => volume === one.name && record?.nodeId === nodeId);
    return {
      ...one,
      projectName: record?.projectName ?? owner?.projectName ?? null,
      node: nodes.find(({ id }) => id === nodeId)?.hostname ?? null,
      keptUntilMs: record && keptUntilMs(record),
      lastBackupMs: backup?.timeMs ?? null,
      ...(backup?.isRestored === true ? { isRestored: true } : {}),
      ...(backup === undefined && ofName[0] !== undefined ? { formerBackupMs: ofName[0].timeMs } : {}),
      standby: standby === undefined ? null : { node: standby.node, timeMs: standby.timeMs },
    };
  });
  return all.sort((a, b) => compareText(a.name, b.name) || compareText(a.node ?? '', b.node ?? ''));
}

/** The anonymous volumes of these slots, on the nodes that answer. */
export async function anonymousVolumesOf(
  context: ManagerContext,
  slots: readonly { readonly nodeId: string; readonly source: string; readonly slot: number }[],
): Promise<AnonymousVolume[]> {
  const byNode = Map.groupBy(slots, (one) => one.nodeId);
  const nodes = [...byNode.keys()].flatMap((id) => context.queries.get('node', id) ?? []);
  return [...answersOf(await listOn(context, nodes))].flatMap(([nodeId, all]) => {
    const slotNames = (byNode.get(nodeId) ?? []).map((one) => `${one.source}/${one.slot}`);
    return volumesOfSlots(all, slotNames).map(({ name, createdMs, labels }) => ({
      name,
      createdMs,
      nodeId,
      slot: labels[slotLabel],
      target: labels[targetLabel] ?? '',
    }));
  });
}

function listOn(context: ManagerContext, nodes: readonly NodeObject[], signal?: AbortSignal) {
  return askNodes(context, {
    nodes,
    msMax: listMsMax,
    signal,
    ask: (node, late) => node.call(listVolumes, {}, late),
  });
}

async function withSizes(
  context: ManagerContext,
  lists: Awaited<ReturnType<typeof listOn>>,
  signal: AbortSignal,
): Promise<Found[]> {
  const measured = await askNodes(context, {
    nodes: lists.flatMap((one) => (one.kind === 'answer' ? one.node : [])),
    msMax: measureMsMax,
    signal,
    ask: (node, late) => ask({ signal: late, report: () => undefined }, node, { kind: 'measure' }),
  });
  const measures = answersOf(measured);
  return [...answersOf(lists)].flatMap(([nodeId, volumes]) => {
    const sizes = new Map(Object.entries(measures.get(nodeId)?.sizes ?? {}));
    return volumes.map(({ name, labels, isInUse, isKept, createdMs }) => ({
      name,
      labels,
      isInUse,
      ...(isKept === true && { isKept }),
      nodeId,
      sizeBytes: sizes.get(name) ?? null,
      origin: originOf({ labels, createdMs }),
    }));
  });
}
