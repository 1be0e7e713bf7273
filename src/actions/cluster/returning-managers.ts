import { AppError, isAppError } from '../../base/app-error.ts';
import { changeMembers } from '../../membership/leader.ts';
import type { NodeIdentity } from '../../trust/certificate.ts';
import type { ManagerContext } from '../context.ts';

// What the leader does for a manager that returns with an older disk, or with an empty one.

/**
 * Gives a manager a new member ID if it lacks what its member has acknowledged. It either says so (`hasLostLog`), or
 * its certificate is from before it became that member. The write needs a quorum without this manager, which proves
 * that the others have the state. Errors: MANAGER_MEMBER_REFUSED while that member still answers.
 */
export async function renewOutdatedMember(
  { admission, store, etcd, clock, log }: ManagerContext,
  caller: NodeIdentity,
  { hasLostLog }: { readonly hasLostLog: boolean },
): Promise<void> {
  const { nodeId, memberId } = admission.identityNow(caller);
  if (memberId === null || etcd !== undefined) return;
  const member = store.status().members.find((one) => one.id === memberId);
  const hasAcknowledged =
    member === undefined ? store.wasRemoved(memberId) : member.role === 'voter' || member.matchIndex > 0;
  const isSameMember = caller.memberId === memberId;
  if (isSameMember ? !hasLostLog : !hasAcknowledged) return;
  // NOTE: the caller may be a copy of a manager that is running.
  if (member?.isReachable === true)
    throw new AppError({
      code: 'MANAGER_MEMBER_REFUSED',
      message: `the store of node ${nodeId} still answers, so it keeps its place`,
    });
  // The member that the certificate names is removed when the node takes its role.
  if (!isSameMember) await changeMembers(store, { kind: 'remove', memberId }, clock);
  await admission.renewMemberId(nodeId, memberId);
  log.warn('cluster.member-renewed', { node: nodeId, formerMember: memberId });
}

/**
 * Removes the members that had the address of a joining manager: those of its failed attempts, and that of the machine
 * before it was reinstalled. Their nodes go too if they have its name.
 */
export async function removeFormerSelves(
  { store, queries, control, clock, log }: ManagerContext,
  { hostname, address }: { readonly hostname: string; readonly address: string },
): Promise<void> {
  for (const { id: memberId, role, isReachable, ...member } of store.status().members) {
    const node = queries.all('node').find((one) => one.memberId === memberId);
    const hasSameName = node?.hostname === hostname;
    const isFormerSelf = role === 'learner' ? hasSameName : !isReachable;
    if (node === undefined || member.address !== address || !isFormerSelf) continue;
    await changeMembers(store, { kind: 'remove', memberId }, clock);
    log.warn('cluster.former-member-removed', { node: node.id, hostname: node.hostname, address });
    // Another machine may have had the address. If that one returns, it does so as a worker.
    await control.updateNode(node.id, { role: 'worker' });
    if (!hasSameName) continue;
    await control.removeNode(node.id, { isForced: false, hasLeft: true }).catch((error: unknown) => {
      // A node with data stays until the user lets the new node take that over.
      if (!isAppError(error, 'CLUSTER_NODE_NEEDED')) throw error;
    });
  }
}
