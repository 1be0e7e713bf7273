import { randomUUID } from 'node:crypto';
import { createClient } from '../api/client.ts';
import { admitNode, clusterCa, locateLeader } from '../api/membership.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import { featureLevelOwn } from '../manager/store/store-state.ts';
import { caOf, createKeyPair } from '../trust/certificate.ts';
import { type JoinToken, parseToken } from '../trust/join-token.ts';
import { addressText, nodeTransport } from '../wire/node-tls.ts';
import { addressesTowards, managerAddress } from './addresses.ts';
import { askLeader } from './ask-leader.ts';
import { managerClient } from './managers.ts';
import { accessIn, type Membership, ownStores } from './membership.ts';
import { reachManager } from './reach-manager.ts';

/** Certificates are valid from an hour before now: this leaves some of it for the transfer. */
const clockMsMax = 50 * 60_000;

export type JoinOptions = {
  readonly token: string;
  /** Tried in order until one responds. */
  readonly managers: readonly string[];
  readonly hostname: string;
  readonly listenAddress: string;
  readonly advertiseAddress: string;
  /** The user has given the advertised address. */
  readonly isChosen?: boolean;
  readonly hostSubnets: readonly string[];
  readonly clock: Clock;
};

/**
 * Requests admission from a manager. The token's secret is only sent after the manager has proven that it
 * holds the key in the token.
 * Errors: TRUST_BAD_TOKEN, WIRE_NO_MANAGER, WIRE_NOT_TRUSTED, DAEMON_CLOCKS_DIFFER, MANAGER_JOIN_REFUSED,
 * DAEMON_SUBNET_OVERLAP, DAEMON_NODE_UNREACHABLE.
 */
export async function askToJoin(options: JoinOptions): Promise<Membership> {
  const token = parseToken(options.token);
  const word = randomUUID();
  using _ =
    token.role === 'manager'
      ? await (await import('./call-back.ts')).awaitCallBack(options.listenAddress, word)
      : null;
  return await askWithToken(token, options, (manager) =>
    askManager(manager, { ...options, token, word }),
  );
}

type ProvenManager = {
  readonly address: string;
  /** That of its CA. */
  readonly certificate: string;
  readonly clusterId: string;
};

/** Asks the leader, after it has shown the CA of the token. Other managers say where it may answer. */
export function askWithToken<T>(
  token: JoinToken,
  { managers, clock }: Pick<JoinOptions, 'managers' | 'clock'>,
  use: (manager: ProvenManager) => Promise<T>,
): Promise<T> {
  const otherAddresses = new Map<string, readonly string[]>();
  const ask = async (address: string): Promise<T> => {
    const manager = await reachManager({
      addresses: [address, ...(otherAddresses.get(address) ?? [])],
      clock,
      ask: (one, signal) => caAt(one, token, { clock, signal }),
    });
    return use(manager).catch(async (error: unknown) => {
      if (isAppError(error, 'MANAGER_NOT_LEADER') && error.at?.kind === 'object')
        otherAddresses.set(error.at.object, await leaderAddresses(manager, token));
      throw error;
    });
  };
  return askLeader({ managers: () => managers, clock, ask, nextIf: 'lost' });
}

/** None if the manager is older, or rejects the token. The leader then has the last word. */
function leaderAddresses(
  { address, certificate: ca, clusterId }: ProvenManager,
  token: JoinToken,
): Promise<readonly string[]> {
  return managerClient(address, { clusterId, credentials: { ca } })
    .call(locateLeader, { body: { tokenId: token.id, secret: token.secret.reveal() } })
    .catch(() => []);
}

/** The leader may advertise an address that this node can't reach, so the node keeps the one that has worked. */
export function managersAfterJoin(
  managers: readonly string[],
  used: string,
): Pick<Membership, 'managers' | 'otherAddresses'> {
  return { managers, otherAddresses: { [managers[0] ?? '']: [addressText(managerAddress(used))] } };
}

async function askManager(
  { address, certificate: ca, clusterId }: ProvenManager,
  options: Omit<JoinOptions, 'token'> & { readonly token: JoinToken; readonly word: string },
): Promise<Membership> {
  const {
    listenAddress,
    advertiseAddress,
    hostname,
    hostSubnets,
    token,
    word,
    isChosen = false,
  } = options;
  const { publicKey, privateKey } = createKeyPair();
  const client = managerClient(address, { clusterId, credentials: { ca } });
  const admitted = await client.call(admitNode, {
    body: {
      tokenId: token.id,
      secret: token.secret.reveal(),
      hostname,
      publicKey,
      address: advertiseAddress,
      featureLevel: featureLevelOwn,
      stores: ownStores,
      hostSubnets,
      leaderAddress: (await addressesTowards(managerAddress(address))).other,
      callBack: { word, isChosen },
    },
  });
  return {
    identity: {
      clusterId,
      nodeId: admitted.nodeId,
      role: admitted.role,
      memberId: admitted.store?.memberId ?? null,
    },
    credentials: { certificate: admitted.certificate, privateKey, ca },
    listenAddress,
    advertiseAddress: admitted.address ?? advertiseAddress,
    ...managersAfterJoin(admitted.managers, address),
    store: admitted.store,
    ...accessIn(admitted),
  };
}

/**
 * NOTE: the server is not authenticated yet; nothing in its response is used before the token has confirmed
 * it.
 */
async function caAt(
  address: string,
  token: JoinToken,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<ProvenManager> {
  const unverified = nodeTransport({
    address: managerAddress(address),
    credentials: {},
    refusal: () => null,
  });
  const { certificate, nowMs } = await createClient(unverified).call(clusterCa, {}, signal);
  const found = caOf(certificate, token.caDigest);
  if (found === null)
    throw new AppError({
      code: 'WIRE_NOT_TRUSTED',
      message: `the manager at ${address} does not have the key in the join token`,
      hint: 'the token is for another cluster, or another machine responds at this address',
    });
  const aheadMs = clock.nowMs() - nowMs;
  if (Math.abs(aheadMs) > clockMsMax)
    throw new AppError({
      code: 'DAEMON_CLOCKS_DIFFER',
      message:
        `the clock of this machine is ${Math.round(Math.abs(aheadMs) / 60_000)} minutes ` +
        `${aheadMs > 0 ? 'ahead of' : 'behind'} that of the manager at ${address}`,
      hint: 'synchronize both clocks: timedatectl set-ntp true',
    });
  return { ...found, address };
}
