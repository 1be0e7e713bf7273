import { readmitNode } from '../api/membership.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import type { Authority } from '../model/assignment.ts';
import { featureLevelOwn } from '../manager/store/store-state.ts';
import { createKeyPair } from '../trust/certificate.ts';
import { parseToken } from '../trust/join-token.ts';
import { askWithToken, type JoinOptions, managersAfterJoin } from './join.ts';
import { managerClient } from './managers.ts';
import { accessIn, type Membership, ownStores } from './membership.ts';
import { lostAddressOf } from './own-place.ts';

/**
 * Asks the leader to take this node back, with its ID and its containers. The token does what
 * certificates may not be able to: they may have expired, or be from a CA that is newer than the backup.
 * Out: null if the join is only repeated: the node is a member with this role and these addresses.
 * Errors: DAEMON_IN_CLUSTER if the token is for another cluster; those of `askToJoin` and `decideReturn`.
 */
export async function askToReturn(
  now: Membership,
  follows: Authority | null,
  options: Omit<JoinOptions, 'hostSubnets'>,
): Promise<Membership | null> {
  const { hostname, listenAddress, advertiseAddress } = options;
  const token = parseToken(options.token);
  const { nodeId, clusterId } = now.identity;
  const { incarnation = 0, revision = 0 } = follows ?? {};
  const { publicKey, privateKey } = createKeyPair();
  const hasJoined = now.identity.role === 'worker' || now.store !== null;
  const isRepeated =
    hasJoined &&
    token.role === now.identity.role &&
    (lostAddressOf(now) !== null ||
      (advertiseAddress === now.advertiseAddress && listenAddress === now.listenAddress));
  const admitted = await askWithToken(token, options, async ({ address, ...ca }) => {
    if (ca.clusterId !== clusterId) throw inCluster();
    const credentials = { ...now.credentials, ca: ca.certificate };
    const asked = managerClient(address, { clusterId, credentials }).call(readmitNode, {
      body: {
        tokenId: token.id,
        secret: token.secret.reveal(),
        hostname,
        publicKey,
        nodeId,
        address: advertiseAddress,
        featureLevel: featureLevelOwn,
        stores: ownStores,
        follows: { incarnation, revision },
      },
    });
    return asked
      .then((answer) => ({ ...answer, address }))
      .catch((error: unknown) => {
        if (isRepeated && isAppError(error, 'DAEMON_IN_CLUSTER')) return null;
        throw error;
      });
  });
  if (admitted === null) return null;
  const { role, certificate, ca, managers, store } = admitted;
  return {
    identity: { clusterId, nodeId, role, memberId: store?.memberId ?? null },
    credentials: { certificate, privateKey, ca },
    listenAddress,
    advertiseAddress,
    ...managersAfterJoin(managers, admitted.address),
    store,
    ...accessIn(admitted),
    formerManagers: [],
    incarnation: admitted.incarnation,
    isRestored: undefined,
    wasRemoved: undefined,
  };
}

export function inCluster(
  hint: string = 'to leave it and join another one: flotilla swarm leave',
): AppError {
  return new AppError({
    code: 'DAEMON_IN_CLUSTER',
    message: 'this node is already part of a swarm',
    hint,
  });
}
