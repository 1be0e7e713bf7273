import type { Log } from '../base/log.ts';
import type { Manager } from '../manager/manager.ts';
import type { NodeObject } from '../model/objects.ts';
import type { RemoteAgent } from '../wire/manager-end.ts';

/**
 * Gives all nodes certificates of the cluster's new CA, one node after the other, the leader last. Once each has
 * one, the old CA is no longer trusted, and the nodes learn that in the same way. All of its state is in the
 * store, so the next leader continues. The returned function takes the next step. Call it after each commit, and
 * when a session is opened, because a node that has not changed writes nothing.
 */
export function caRotation(options: {
  readonly manager: Pick<Manager, 'admission' | 'queries'>;
  readonly sessions: ReadonlySet<RemoteAgent>;
  readonly isLeader: () => boolean;
  /** This node. */
  readonly nodeId: string;
  readonly log: Log;
}): () => void {
  const { manager, sessions, isLeader, nodeId, log } = options;
  const { admission, queries } = manager;
  /** What each session was told to trust: it is told once, because the node retries by itself. */
  const told = new WeakMap<RemoteAgent, string>();
  let isWriting = false;
  const goOn = async (): Promise<void> => {
    isWriting = true;
    try {
      await admission.continueRotation();
      log.info('cluster.ca-rotation', { step: 'next' });
    } catch (error) {
      isWriting = false;
      // The next commit tries again.
      return log.warn('cluster.ca-rotation-late', { error: String(error) });
    }
    isWriting = false;
    step();
  };
  const step = (): void => {
    if (isWriting || !isLeader() || !admission.isRotating()) return;
    const digest = admission.trustDigest();
    const next = nextNode(queries.all('node'), digest, nodeId);
    if (next === null) return void goOn();
    const session = [...sessions].find((one) => one.peer.nodeId === next.id);
    if (session === undefined || told.get(session) === digest) return;
    told.set(session, digest);
    session.tellRole();
  };
  return step;
}

/**
 * The next node that needs a certificate; null if all have one. A node that is down is next when no other is
 * left: without a certificate of the new CA, it could never come back.
 */
export function nextNode(
  nodes: readonly NodeObject[],
  trustDigest: string,
  leaderId: string,
): NodeObject | null {
  const rankOf = (one: NodeObject): number => (one.status !== 'ready' ? 2 : one.id === leaderId ? 1 : 0);
  const outdated = nodes.filter((one) => one.trustDigest !== trustDigest);
  return outdated.toSorted((a, b) => rankOf(a) - rankOf(b) || (a.id < b.id ? -1 : 1))[0] ?? null;
}
