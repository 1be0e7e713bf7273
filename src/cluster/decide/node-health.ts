import type { Change } from '../../model/transaction.ts';
import { allOf, get, type View } from '../state/view.ts';
import { patch } from './draft.ts';
import { shutdownOf } from '../../model/node-availability.ts';
import { isSameJson } from '../../base/record.ts';

/** Nodes send a heartbeat every second. A longer period only makes the leader wait longer for them. */
export function heartbeatMsOf(view: View): number {
  return allOf(view, 'cluster')[0]?.heartbeatMs ?? 1_000;
}

/** A node is down when it has missed three heartbeats, as in Swarm: after 3.5 s, unless the period was changed. */
export function downAfterMs(view: View): number {
  return 3 * heartbeatMsOf(view) + 500;
}

/** What a large cluster adds to `leaderGraceMs`: each node needs a TLS handshake, and an assignment of megabytes. */
export function crowdGraceMs(view: View): number {
  return 1_000 * Math.floor(view.tables.node.size / 20);
}

/** Nodes have this long to connect to a leader that is new or has stalled, so that it moves no tasks. */
export function leaderGraceMs(view: View): number {
  return downAfterMs(view) + 2_500 + crowdGraceMs(view);
}

/** A daemon that has announced its stop has this long to come back. Its containers keep running meanwhile. */
export const restartGraceMs = 30_000;

/** The announcement is stored, so that it also holds for the next leader. */
export function decideStop(view: View, nodeId: string, timeMs: number): Change[] {
  const node = get(view, 'node', nodeId);
  if (node?.status !== 'ready' || timeMs - (node.stoppedMs ?? -Infinity) < 1_000) return [];
  return [patch<'node'>(node, { stoppedMs: timeMs })];
}

/** How far a node has come with its shutdown. */
export type ShutdownStage = {
  readonly isStopping: boolean;
  readonly hasStoppedWriters?: boolean | undefined;
};

/** A machine that shuts down is drained until its next daemon connects. */
export function decideShutdown(
  view: View,
  nodeId: string,
  { timeMs, ...stage }: ShutdownStage & { readonly timeMs: number },
): Change[] {
  const node = get(view, 'node', nodeId);
  const known = shutdownOf(node);
  if (node?.status !== 'ready') return [];
  const shutdown = {
    ...(known ?? { bootId: node.bootId, sinceMs: timeMs, isStopping: false }),
    ...(stage.isStopping && { isStopping: true }),
    ...(stage.hasStoppedWriters === true && { hasStoppedWriters: true }),
  };
  return isSameJson(known, shutdown) ? [] : [patch<'node'>(node, { shutdown })];
}

/** A living member of the store responds to a new leader within this time. */
const memberResponseMs = 1_000;

/** The leader's contacts with its nodes. All times except `timeMs` are monotonic. */
export type Contacts = {
  readonly nowMs: number;
  /** No node is considered down before this time, because the leader itself may have been suspended. */
  readonly notBeforeMs: number;
  /** When its leadership began. */
  readonly leadsSinceMs: number;
  /** By node; Infinity for a node in the same process. */
  readonly heardMs: ReadonlyMap<string, number>;
  /**
   * When the stores of other managers were last heard from, by node: they connect to each other before the agents
   * do, so a new leader knows early that the former one is gone.
   */
  readonly membersMs: ReadonlyMap<string, number>;
  /** Wall clock. */
  readonly timeMs: number;
};

/**
 * A leader whose machine was rebooted, as after a power cut of the whole cluster: containers that ran before may be
 * gone, so nothing may rely on them until their nodes have connected. In: the leader's node.
 */
export function doubtStatuses(
  view: View,
  self: { readonly nodeId: string; readonly bootId: string },
): Change[] {
  const nodes = allOf(view, 'node');
  const own = nodes.find((one) => one.id === self.nodeId);
  if (nodes.length < 2 || own === undefined || own.bootId === self.bootId) return [];
  return nodes
    .filter((one) => one.status === 'ready' && one.isUnconfirmed !== true)
    .map((one) => patch<'node'>(one, { isUnconfirmed: true }));
}

/** Which nodes have been silent for too long, and when the next one could be; null: none can. */
export function decideNodeHealth(
  view: View,
  contacts: Contacts,
): { readonly changes: readonly Change[]; readonly wakeAtMs: number | null } {
  const { nowMs, notBeforeMs, leadsSinceMs, heardMs, timeMs } = contacts;
  const [silentMsMax, graceMs] = [downAfterMs(view), leaderGraceMs(view)];
  const graceUntilMs = (nodeId: string): number => {
    const memberMs = contacts.membersMs.get(nodeId) ?? Infinity;
    const silentUntilMs = Math.max(leadsSinceMs + memberResponseMs, memberMs + silentMsMax);
    return Math.min(leadsSinceMs + graceMs, silentUntilMs);
  };
  const changes: Change[] = [];
  let wakeAtMs = Infinity;
  for (const node of allOf(view, 'node')) {
    if (node.status !== 'ready') continue;
    const lastMs = heardMs.get(node.id);
    // NOTE: the clock of the former leader may have been ahead, so this one's own contacts limit the grace period.
    const stoppedMs = Math.min(
      nowMs - (timeMs - (node.stoppedMs ?? -Infinity)),
      Math.max(leadsSinceMs, lastMs ?? 0),
    );
    const dueMs = Math.max(
      notBeforeMs,
      stoppedMs + restartGraceMs,
      (lastMs ?? -Infinity) + silentMsMax,
      lastMs === undefined || lastMs < leadsSinceMs ? graceUntilMs(node.id) : 0,
    );
    const signMs = Math.max(lastMs ?? -Infinity, contacts.membersMs.get(node.id) ?? -Infinity);
    if (dueMs > nowMs) wakeAtMs = Math.min(wakeAtMs, dueMs);
    else
      changes.push(
        patch<'node'>(node, {
          status: 'down',
          // The former leader may have heard from it long after this manager has.
          lastContactMs: Math.round(timeMs - (nowMs - Math.max(lastMs ?? leadsSinceMs, leadsSinceMs))),
          ...(signMs > -Infinity && { lastHeardMs: Math.round(timeMs - (nowMs - signMs)) }),
        }),
      );
  }
  return { changes, wakeAtMs: wakeAtMs === Infinity ? null : wakeAtMs };
}
