import type { Duplex } from 'node:stream';
import { type Client, createClient } from '../api/client.ts';
import { answerCall, openSession, openVersion01Session } from '../api/membership.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import { type Clock, timeout } from '../base/clock.ts';
import { limits } from '../base/limits.ts';
import { identityOf } from '../trust/certificate.ts';
import type { HttpTransport, SwitchedConnection } from '../wire/http-client.ts';
import { type NodeCredentials, nodeTransport, secureContextOf } from '../wire/node-tls.ts';
import type { PeerSecurity } from '../wire/peer-transport.ts';
import { overWebSocket } from '../wire/web-socket.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { managerAddress } from './addresses.ts';
import { askLeader } from './ask-leader.ts';
import type { Membership, OwnMembership } from './membership.ts';
import { namingOutdated } from './peer-version.ts';
import { reachManager } from './reach-manager.ts';

const dialMsMax = 5_000;

type ManagerTrust = {
  readonly clusterId: string;
  readonly credentials: Partial<NodeCredentials>;
  readonly formerManagers?: readonly string[] | undefined;
  /** As in `Membership`. */
  readonly advertiseAddress?: string;
  readonly loopbackAddress?: string | undefined;
  readonly detours?: ReadonlyMap<string, string> | undefined;
  /** As in `nodeTransport`. */
  readonly abandon?: AbortSignal;
  readonly tunnel?: Duplex;
};

/** How this node recognizes managers. */
export function managerTrust(membership: Membership): ManagerTrust {
  const { identity, credentials, formerManagers, advertiseAddress, loopbackAddress } = membership;
  return {
    clusterId: identity.clusterId,
    credentials,
    formerManagers,
    advertiseAddress,
    loopbackAddress,
    detours: membership.detours,
  };
}

/** Sends requests to a manager of the cluster, after authenticating it. */
export function managerClient(address: string, trust: ManagerTrust): Client<SwitchedConnection<Duplex>> {
  return createClient(managerTransport(address, trust));
}

export function managerTransport(
  address: string,
  { clusterId, credentials, formerManagers = [], abandon, ...own }: ManagerTrust,
): HttpTransport<Duplex> {
  const transport = nodeTransport({
    address: managerAddress(
      (address === own.advertiseAddress ? own.loopbackAddress : undefined) ??
        own.detours?.get(address) ??
        address,
    ),
    credentials,
    abandon,
    tunnel: own.tunnel,
    refusal: (subject) => {
      const identity = identityOf(subject);
      if (identity?.clusterId !== clusterId) return 'it belongs to another cluster';
      if (formerManagers.includes(identity.nodeId)) return 'it is no longer a manager';
      return identity.role === 'manager' ? null : 'it is a worker';
    },
  });
  return namingOutdated(
    { name: `the manager at ${address}`, errorBytesMax: limits.requestBytesMax },
    transport,
  );
}

/** A leader that has lost its leadership, but not its connections, gets this long to respond. */
const formerLeaderMsMax = 2_000;

/**
 * Sends requests to the leader at this address. If another manager takes over, the former one may be off, and a
 * connection to it would wait for minutes. Errors: WIRE_NO_MANAGER if nothing was sent; WIRE_LOST.
 */
export function leaderTransport(
  address: string,
  {
    store,
    membership,
    clock,
  }: {
    readonly store: Pick<ManagerStore, 'leadership' | 'onLeadership'>;
    readonly membership: Pick<OwnMembership, 'now'>;
    readonly clock: Pick<Clock, 'after'>;
  },
): HttpTransport {
  return async (request) => {
    const former = store.leadership().leaderId;
    const [unopened, unanswered] = [new AbortController(), new AbortController()];
    let cancel = (): void => undefined;
    const unsubscribe = store.onLeadership(({ leaderId }) => {
      if (leaderId === null || leaderId === former) return;
      unopened.abort();
      cancel = clock.after(formerLeaderMsMax, () => unanswered.abort(lostLeader(address)), true);
    });
    const { signal } = request;
    const signals = [unanswered.signal, ...(signal === undefined ? [] : [signal])];
    const trust = { ...managerTrust(membership.now), abandon: unopened.signal };
    try {
      return await managerTransport(address, trust)({ ...request, signal: AbortSignal.any(signals) });
    } finally {
      unsubscribe();
      cancel();
    }
  };
}

function lostLeader(address: string): AppError {
  return new AppError({
    code: 'WIRE_LOST',
    message: `the leader at ${address} was lost before it responded; another manager has taken over`,
    hint: 'the change may have been made: check it, and run the command again if it was not',
  });
}

/** For connections between the members of the store. Each one uses this node's current certificate. */
export function peerSecurity(membership: OwnMembership): PeerSecurity {
  return {
    server: {},
    get client() {
      return {
        secureContext: secureContextOf(membership.now.credentials),
        checkServerIdentity: () => undefined,
      };
    },
    memberOf: (socket) => {
      const identity = socket.authorized ? identityOf(socket.getPeerCertificate().subject) : null;
      const isOurs = identity?.clusterId === membership.now.identity.clusterId;
      return isOurs && identity.role === 'manager' ? identity.memberId : null;
    },
  };
}

/**
 * Opens the agent's session with the leader. A manager that is off doesn't respond at all, so the next one is asked
 * after a moment. Errors: as `askLeader`.
 */
export async function dialLeader(
  membership: Membership,
  clock: Clock,
  signal: AbortSignal,
): Promise<SwitchedConnection<Duplex> & { readonly address: string }> {
  const dial = async (address: string, ended: AbortSignal) => {
    const transport = managerTransport(address, { ...managerTrust(membership), detours: undefined });
    return withinTime({ clock, signal: ended, ms: dialMsMax }, (limit) =>
      createClient(overWebSocket(transport))
        .connect(openSession, {}, limit)
        .catch((error: unknown) => {
          // Version 0.1 refuses the unknown route at once, and logs nothing.
          if (!isAppError(error, 'DAEMON_NODE_OUTDATED')) throw error;
          return createClient(transport).connect(openVersion01Session, {}, limit);
        }),
    );
  };
  const { detours, otherAddresses, advertiseAddress, loopbackAddress } = membership;
  const ask = async (address: string, ended: AbortSignal) => {
    const others =
      address === advertiseAddress && loopbackAddress !== undefined
        ? []
        : (otherAddresses?.[address] ?? []);
    const connection = await reachManager({
      addresses: [detours?.get(address) ?? address, address, ...others],
      clock,
      signal: ended,
      ask: (one, limit) =>
        dial(one, limit).catch((error: unknown) => Promise.reject(unlessMistaken(error, address))),
      onAnswer: (used) => detours?.set(address, used),
    });
    return { ...connection, address };
  };
  return askLeader({ managers: () => membership.managers, clock, signal, ask, nextIf: 'slow' });
}

/** Whoever names this address as the leader's is not the manager that advertises it: addresses change hands. */
function unlessMistaken(error: unknown, address: string): unknown {
  const isAnother =
    isAppError(error, 'MANAGER_NOT_LEADER') &&
    error.at?.kind === 'object' &&
    error.at.object === address;
  return isAnother
    ? new AppError({
        code: 'WIRE_NO_MANAGER',
        message: `another manager responds instead of the one at ${address}`,
      })
    : error;
}

/** Opens the connection that the leader has requested for a call to this node. */
export async function dialForCall(
  membership: Membership,
  callId: string,
  clock: Clock,
): Promise<Duplex> {
  const { socket, head } = await askLeader({
    managers: () => membership.managers,
    clock,
    nextIf: 'lost',
    ask: (address) => managerClient(address, managerTrust(membership)).connect(answerCall, { callId }),
  });
  if (head.length > 0) socket.unshift(head);
  return socket;
}

/** A manager that accepts the connection and then stays silent counts as unreachable. */
export async function withinTime<T>(
  options: {
    readonly clock: Pick<Clock, 'after'>;
    readonly signal: AbortSignal;
    readonly ms: number;
  },
  run: (limit: AbortSignal) => Promise<T>,
): Promise<T> {
  const { clock, signal, ms } = options;
  using late = timeout(
    clock,
    ms,
    () => new AppError({ code: 'WIRE_NO_MANAGER', message: 'the manager did not respond in time' }),
  );
  return await run(AbortSignal.any([signal, late]));
}
