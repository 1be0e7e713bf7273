import { AppError } from '../../base/app-error.ts';
import type { ClusterRestore } from '../../model/data/cluster-restore.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { Change } from '../../model/transaction.ts';
import { allOf, get, type View } from '../state/view.ts';
import { patch, put } from './draft.ts';
import { newNode } from './node-facts.ts';

/** Long enough for nodes that find the new manager by themselves, and for a script that tells the others. */
export const restoreWaitMsUsual = 15_000;

type RestoreOptions = {
  /** The node that becomes the only manager; null if it is not known yet. */
  readonly own: { readonly nodeId: string; readonly hostname: string } | null;
  /** Its ID in the new store. */
  readonly memberId: string;
  /** Of the store that the state is from: its incarnation, and the addresses of its members by ID. */
  readonly incarnation: number;
  readonly addresses: ReadonlyMap<string, string>;
  readonly waitMs: number;
  readonly nowMs: number;
};

/**
 * Makes an older state that of a cluster with one manager. All other nodes are workers that are awaited: nothing that
 * the state says about them is certain, and their tasks stay where they are until they connect or the wait is over.
 */
export function decideRestore(view: View, options: RestoreOptions): Change[] {
  const [cluster] = allOf(view, 'cluster');
  if (cluster === undefined) return [];
  const { own, incarnation, addresses, waitMs, nowMs } = options;
  const others = allOf(view, 'node').filter((one) => one.id !== own?.nodeId);
  const restore: ClusterRestore = {
    timeMs: nowMs,
    incarnation,
    revision: view.revision,
    waitMs,
    nodeIds: allOf(view, 'node').map((one) => one.id),
    stillAwaitedIds: allOf(view, 'node').flatMap((one) => (one.isAwaited === true ? one.id : [])),
    specHashes: Object.fromEntries(allOf(view, 'service').map((one) => [one.id, one.specHash])),
    managers: others.flatMap(({ id, memberId = '' }) => {
      const address = addresses.get(memberId) ?? '';
      return address === '' ? [] : [{ nodeId: id, address }];
    }),
  };
  // Join tokens may have been revoked since.
  const trust = cluster.trust === undefined ? {} : { trust: { ...cluster.trust, tokens: [] } };
  return [
    patch<'cluster'>(cluster, { restore, ...trust }),
    ...others.map((node) =>
      patch<'node'>(node, {
        role: 'worker',
        status: node.status === 'down' || waitMs === 0 ? 'down' : 'unknown',
        lastContactMs: node.lastContactMs ?? view.timeMs,
        isAwaited: true,
        isUnconfirmed: true,
      }),
    ),
    ...(own === null ? [] : [firstManager(view, own, options.memberId)]),
  ];
}

function firstManager(view: View, own: NonNullable<RestoreOptions['own']>, memberId: string): Change {
  const node = get(view, 'node', own.nodeId) ?? {
    ...newNode(own.nodeId, 'manager'),
    hostname: own.hostname,
  };
  const member = isSwarm(view) ? { memberId } : {};
  return put({ ...node, role: 'manager', isAwaited: true, ...member });
}

/** Whether this is the state of a swarm. A machine that has left its swarm still has the CA, but no address. */
export function isSwarm(view: View): boolean {
  const isAlone = ({ role, status, address }: NodeObject): boolean =>
    role === 'manager' && status === 'ready' && address === null;
  return allOf(view, 'cluster')[0]?.trust !== undefined && !allOf(view, 'node').some(isAlone);
}

/**
 * Which awaited nodes are down after waiting this long, and after how long the next ones are; null: there are none.
 * Former managers get the usual time at most: their loss is the reason for most restores.
 */
export function decideAwaited(
  view: View,
  waitedMs: number,
): { readonly changes: readonly Change[]; readonly nextMs: number | null } {
  const { waitMs = 0, managers = [] } = allOf(view, 'cluster')[0]?.restore ?? {};
  const dueMs = ({ id }: NodeObject): number =>
    managers.some((one) => one.nodeId === id) ? Math.min(waitMs, restoreWaitMsUsual) : waitMs;
  const awaited = allOf(view, 'node').filter(
    (one) => one.isAwaited === true && one.status === 'unknown' && one.role === 'worker',
  );
  const later = awaited.map(dueMs).filter((ms) => ms > waitedMs);
  return {
    changes: awaited
      .filter((one) => dueMs(one) <= waitedMs)
      .map((one) => patch<'node'>(one, { status: 'down' })),
    nextMs: later.length === 0 ? null : Math.min(...later),
  };
}

/** A node that comes back may add services, so a join token alone only permits that for a week. */
const returnMsMax = 7 * 24 * 60 * 60 * 1000;

/** What a node of this cluster says when it comes with a join token. */
export type ReturningNode = {
  readonly nodeId: string;
  readonly hostname: string;
  /** The last state that it followed. */
  readonly follows: { readonly incarnation: number; readonly revision: number };
  /** Whether it has a valid certificate for this ID. It has none if the CA was replaced after the backup. */
  readonly isProven: boolean;
  /** It has a certificate for this ID whose only fault is its age. */
  readonly hasExpired?: boolean;
};

/**
 * Takes a node back under its ID. Without a certificate, only an awaited node can come back, or one that joined after
 * the backup. `memberId`: it becomes a manager. `incarnation`: the current one.
 * Errors: MANAGER_NODE_NOT_KNOWN if it was removed; DAEMON_IN_CLUSTER if there is nothing to come back from.
 */
export function decideReturn(
  view: View,
  { nodeId, hostname, follows, isProven, hasExpired = false }: ReturningNode,
  { memberId, incarnation }: { readonly memberId: string | null; readonly incarnation: number },
): Change[] {
  const [cluster] = allOf(view, 'cluster');
  const restore = cluster?.restore;
  const isRecent = restore !== undefined && view.timeMs - restore.timeMs < returnMsMax;
  const role = memberId === null ? {} : ({ role: 'manager', memberId } as const);
  const node = get(view, 'node', nodeId);
  if (node !== undefined) {
    const hasMoved = restore !== undefined || follows.incarnation !== incarnation;
    const isMissed = (isRecent && node.isAwaited === true) || (hasExpired && node.status !== 'ready');
    if (node.role === 'worker' && (isProven ? hasMoved : isMissed)) return [patch<'node'>(node, role)];
    throw new AppError({
      code: 'DAEMON_IN_CLUSTER',
      message: 'this node is already part of this swarm',
      hint: "if flotilla node ls on a manager doesn't show it as Ready: flotilla swarm leave --force, then join again",
    });
  }
  if (
    cluster === undefined ||
    restore === undefined ||
    !isRecent ||
    !isNewer(restore, { nodeId, follows }, incarnation)
  )
    throw new AppError({
      code: 'MANAGER_NODE_NOT_KNOWN',
      message: `node ${hostname} (${nodeId}) was removed from this swarm, or is unknown there`,
      hint: 'flotilla swarm leave --force removes its containers and keeps its volumes; then join again',
    });
  return [
    put({ ...newNode(nodeId, 'worker'), hostname, isAwaited: true, ...role }),
    patch<'cluster'>(cluster, { restore: { ...restore, nodeIds: [...restore.nodeIds, nodeId] } }),
  ];
}

/** Whether a node that is missing in the store joined between the backup and the restore. */
function isNewer(
  restore: ClusterRestore,
  { nodeId, follows }: Pick<ReturningNode, 'nodeId' | 'follows'>,
  incarnation: number,
): boolean {
  if (restore.nodeIds.includes(nodeId) || follows.incarnation === incarnation) return false;
  return follows.incarnation === restore.incarnation
    ? follows.revision > restore.revision
    : follows.incarnation > restore.incarnation;
}

/** The restore that this node has not connected since; null if there is none. */
export function restoreAwaiting(view: View, nodeId: string): ClusterRestore | null {
  return get(view, 'node', nodeId)?.isAwaited === true
    ? (allOf(view, 'cluster')[0]?.restore ?? null)
    : null;
}

/** A former manager that connects as a node has given up its store. */
export function noteReturn(view: View, nodeId: string): Change[] {
  const [cluster] = allOf(view, 'cluster');
  const managers = cluster?.restore?.managers.filter((one) => one.nodeId !== nodeId) ?? [];
  if (cluster?.restore === undefined || managers.length === cluster.restore.managers.length) return [];
  return [patch<'cluster'>(cluster, { restore: { ...cluster.restore, managers } })];
}
