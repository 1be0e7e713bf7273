import type { Operation } from '../api/operation.ts';
import { AppError } from '../base/app-error.ts';
import { explainRefusal } from '../model/problems/refusals.ts';
import type { NodeIdentity } from '../trust/certificate.ts';
import { isOutOfDate } from '../wire/node-tls.ts';
import type { Caller } from './caller.ts';
import type { NodeParts } from './context.ts';

type Parts = Pick<NodeParts, 'queries' | 'clock' | 'manager'>;

/**
 * Refuses a call that its node may not make; access/user-calls.ts checks the rights of users.
 * Errors: DAEMON_NOT_ADMITTED.
 */
export function admitCaller(parts: Parts, operation: Operation, caller: Caller): void {
  // NOTE: the leader can run any container on any node, so a list of operations would keep nothing from it.
  if (caller.via === 'direct') return;
  if (caller.onNode !== null) return requireManager(parts, caller);
  switch (operation.callers) {
    case 'users':
      return caller.via === 'socket' ? undefined : permitPeer(parts, operation, caller);
    case 'managers':
      return requireManager(parts, caller);
    case 'nodes':
      noteWrongDates(parts, caller);
      return void provenNode(caller);
    case 'returningNodes':
      return void returningNode(caller, parts.clock.nowMs());
    case 'anyone':
      if (caller.peer === null) throw notAdmitted('this operation is only served to other machines');
  }
}

/** Only the dates of such a certificate are wrong: the cluster's CA has signed it. */
function noteWrongDates({ manager }: Parts, { peer }: Caller): void {
  if (peer?.identity == null || peer.problem === null || !isOutOfDate(peer.problem)) return;
  const reason = peer.problem === 'CERT_HAS_EXPIRED' ? 'expired' : 'early';
  manager?.gate.noteRefusal({ nodeId: peer.identity.nodeId, address: peer.address, reason });
}

/** Another manager needs no token. A worker's certificate permits nothing: only its user's token does. */
function permitPeer(parts: Parts, { runsOn }: Operation, caller: Caller): void {
  if (caller.token === null) return requireManager(parts, caller);
  if (parts.queries.get('node', provenNode(caller).nodeId) === null)
    throw notAdmitted('this node was removed from the cluster');
  if (runsOn === 'here' || runsOn === 'thisManager')
    throw notAdmitted("this operation is only served on the node's own socket");
}

function requireManager({ queries }: Parts, caller: Caller): void {
  const { role, nodeId } = provenNode(caller);
  // NOTE: the certificate of a node that was demoted or removed is still valid for a while.
  const node = queries.get('node', nodeId);
  if (role === 'manager' && node?.role === 'manager') return;
  if (role !== 'manager' || node === null) throw notAdmitted('only managers may ask for this');
  throw new AppError({
    code: 'DAEMON_NOT_ADMITTED',
    message: 'this node was demoted, and is about to become a worker',
    hint:
      'run this command on a manager; if this takes longer than a minute, a manager that is down prevents ' +
      'the change: demote that one, too',
  });
}

/** A node that was off for longer than this has to join again. */
const expiredMsMax = 90 * 24 * 60 * 60 * 1000;

/**
 * A node whose certificate may have expired while it was off, or may be from a clock that was ahead.
 * Errors: DAEMON_NOT_ADMITTED.
 */
export function returningNode(caller: Caller, nowMs: number): NodeIdentity {
  const identity = provenNode(caller, isOutOfDate);
  if (caller.peer?.problem === null || nowMs - (caller.peer?.untilMs ?? 0) < expiredMsMax)
    return identity;
  throw new AppError({
    code: 'DAEMON_NOT_ADMITTED',
    message: 'the certificate of this node expired more than 90 days ago, and can no longer be renewed',
    hint: explainRefusal('expired').fix,
  });
}

/** The node that calls. `isTolerated`: for a problem with its certificate. Errors: DAEMON_NOT_ADMITTED. */
export function provenNode({ peer }: Caller, isTolerated?: (problem: string) => boolean): NodeIdentity {
  const { identity = null, problem = null } = peer ?? {};
  if (identity !== null && (problem === null || isTolerated?.(problem) === true)) return identity;
  throw notAdmitted(
    `only nodes of the cluster may call this operation${problem === null ? '' : ` (${problem})`}`,
  );
}

export function notAdmitted(message: string): AppError {
  return new AppError({ code: 'DAEMON_NOT_ADMITTED', message, hint: 'flotilla swarm join' });
}
