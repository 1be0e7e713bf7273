import { createClient } from '../api/client.ts';
import { clusterCa } from '../api/membership.ts';
import { type Clock, timeout } from '../base/clock.ts';
import { explainRefusal } from '../model/problems/refusals.ts';
import { hasHostAddress } from '../os/host-addresses.ts';
import { identityOf, validityOf } from '../trust/certificate.ts';
import { nodeTransport } from '../wire/node-tls.ts';
import { managerAddress } from './addresses.ts';
import type { Membership, OwnMembership } from './membership.ts';

// Whether this machine still has its place in the cluster: its address, its identity and its session.

const originalMsMax = 1_000;

/** Updates `heldAddress` and `copyBootId`. Call it at the daemon's start, before this node listens. */
export async function checkOwnPlace(
  membership: OwnMembership,
  bootId: string,
  clock: Clock,
): Promise<void> {
  const { now } = membership;
  const isHeld = hasHostAddress(managerAddress(now.advertiseAddress).host);
  const heldAddress = isHeld ? now.advertiseAddress : now.heldAddress;
  // The copy of an only manager would be its own leader, so nobody would refuse it.
  const isCopy =
    now.copyBootId === bootId || (now.identity.role === 'manager' && (await isOriginalUp(now, clock)));
  const copyBootId = isCopy ? bootId : undefined;
  if (heldAddress !== now.heldAddress || copyBootId !== now.copyBootId)
    await membership.update({ heldAddress, copyBootId });
}

async function isOriginalUp(
  { advertiseAddress, otherAddresses, credentials, identity }: Membership,
  clock: Clock,
): Promise<boolean> {
  using late = timeout(clock, originalMsMax);
  const calls = [advertiseAddress, ...(otherAddresses?.[advertiseAddress] ?? [])]
    .map(managerAddress)
    .filter(({ host }) => !hasHostAddress(host))
    .map((address) => {
      const transport = nodeTransport({
        address,
        credentials,
        refusal: (subject) =>
          identityOf(subject)?.nodeId === identity.nodeId ? null : 'it is another node',
      });
      return createClient(transport).call(clusterCa, {}, late);
    });
  return (await Promise.allSettled(calls)).some((one) => one.status === 'fulfilled');
}

/** The advertised address, if this machine had it and has lost it. */
export function lostAddressOf({ advertiseAddress, heldAddress }: Membership): string | null {
  if (heldAddress !== advertiseAddress) return null;
  const { host } = managerAddress(advertiseAddress);
  return hasHostAddress(host) ? null : host;
}

/** Why this node has no session with the leader, and what to do; null if it has one. */
export function explainNoSession(
  { sessionProblem, now }: OwnMembership,
  nowMs: number,
): { readonly why: string; readonly fix: string } | null {
  if (sessionProblem === null) return null;
  if (now.copyBootId !== undefined) return explainRefusal('copy');
  if (sessionProblem.refusal !== undefined) return explainRefusal(sessionProblem.refusal);
  const { fromMs, untilMs } = validityOf(now.credentials.certificate);
  if (untilMs < nowMs) return explainRefusal('expired');
  if (fromMs > nowMs) return explainRefusal('early');
  return {
    why: sessionProblem.message,
    fix:
      `check that this machine reaches the managers (${now.managers.join(', ')}); ` +
      'if they have other addresses, run `flotilla swarm set-address MANAGER_ADDRESS`',
  };
}
