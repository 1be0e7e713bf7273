import { isIP } from 'node:net';
import type { ProxyOptions } from '../ingress/proxy.ts';
import { clusterPort } from '../membership/addresses.ts';
import type { OwnMembership } from '../membership/membership.ts';
import type { NodeObjects } from '../model/assignment.ts';
import type { Net } from '../net/net.ts';
import { parseNodeAddress } from '../wire/node-tls.ts';

type Parts = {
  readonly paths: Net['paths'];
  readonly objects: () => NodeObjects;
  /** See `SessionEnd.silentMs`. */
  readonly silentMs: () => number | null;
};

/** What the health path has to know about the cluster. */
export function clusterOfProxy(
  membership: OwnMembership | null,
  { paths, objects, silentMs }: Parts,
): ProxyOptions['cluster'] {
  if (membership === null) return undefined;
  return {
    surroundings: () => ({
      nodeId: membership.now.identity.nodeId,
      objects: objects(),
      // A session ends after three missed heartbeats.
      hasLeader: silentMs() !== Infinity,
      reachedCount: paths.reachedNodes().length,
      isReachable: paths.isReachable,
    }),
    otherManagers: () => {
      const { managers, advertiseAddress, detours } = membership.now;
      return managers
        .filter((one) => one !== advertiseAddress)
        .flatMap((one) => [...new Set([one, detours?.get(one) ?? one])])
        .flatMap((one) => parseNodeAddress(one, clusterPort) ?? [])
        .filter((one) => isIP(one.host) !== 0);
    },
  };
}
