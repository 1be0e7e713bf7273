import type { Duplex } from 'node:stream';
import { type Client, createClient } from '../api/client.ts';
import { answerCall, openSession, openVersion01Session, provideImage } from '../api/membership.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import { limits } from '../base/limits.ts';
import { identityOf } from '../trust/certificate.ts';
import type { HttpTransport, SwitchedConnection } from '../wire/http-client.ts';
import { type NodeCredentials, nodeTransport, tlsOptionsOf } from '../wire/node-tls.ts';
import type { PeerSecurity } from '../wire/peer-transport.ts';
import { overWebSocket } from '../wire/web-socket.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { managerAddress } from './addresses.ts';
import { managersOf, untilAccepted } from './leader.ts';
import type { Membership, OwnMembership } from './membership.ts';
import { namingOutdated } from './peer-version.ts';

const dialMsMax = 5_000;

type ManagerTrust = {
  readonly clusterId: string;
  readonly credentials: Partial<NodeCredentials>;
  readonly formerManagers?: readonly string[] | undefined;
  /** As in `Membership`. */
  readonly advertiseAddress?: string;
  readonly loopbackAddress?: string | undefined;
  /** As in `nodeTransport`. */
  readonly abandon?: AbortSignal;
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
      address === own.advertiseAddress ? (own.loopbackAddress ?? address) : address,
    ),
    credentials,
    abandon,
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
      return { ...tlsOptionsOf(membership.now.credentials), checkServerIdentity: () => undefined };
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
    const transport = managerTransport(address, managerTrust(membership));
    const connection = await withinTime({ clock, signal: ended, ms: dialMsMax }, (limit) =>
      createClient(overWebSocket(transport))
        .connect(openSession, {}, limit)
        .catch((error: unknown) => {
          // Version 0.1 refuses the unknown route at once, and logs nothing.
          if (!isAppError(error, 'DAEMON_NODE_OUTDATED')) throw error;
          return createClient(transport).connect(openVersion01Session, {}, limit);
        }),
    );
    return { ...connection, address };
  };
  return firstLeader({ managers: membership.managers, clock, signal, ask: dial });
}

/** Opens the connection that the leader has requested for a call to this node. */
export async function dialForCall(membership: Membership, callId: string): Promise<Duplex> {
  const { socket, head } = await askLeader(membership.managers, (address) =>
    managerClient(address, managerTrust(membership)).connect(answerCall, {
      callId,
    }),
  );
  if (head.length > 0) socket.unshift(head);
  return socket;
}

/** Asks the leader to copy an image to this node. Errors: those of `provideImage`. */
export function imageRequests({
  store,
  membership,
  clock,
}: {
  /** null on a worker. */
  readonly store: ManagerStore | null;
  readonly membership: Pick<OwnMembership, 'now'>;
  readonly clock: Clock;
}): (imageId: string, signal: AbortSignal) => Promise<void> {
  return async (id, signal) => {
    await untilAccepted(clock, () => {
      const { now } = membership;
      const managers = store === null ? now.managers : [...managersOf(store), ...now.managers];
      return askLeader(managers, (address) =>
        managerClient(address, managerTrust(now)).call(provideImage, { id }, signal),
      );
    });
  };
}

type Asking<T> = {
  readonly managers: readonly string[];
  readonly clock: Pick<Clock, 'after'>;
  readonly signal: AbortSignal;
  /** `ended`: another manager was faster. */
  readonly ask: (address: string, ended: AbortSignal) => Promise<T>;
};

const nextAfterMs = 250;

/**
 * Like `askLeader`, but also asks the next manager if one has not responded after a moment. Only for calls that have
 * no effect if they are cancelled.
 */
export function firstLeader<T>({ managers, clock, signal, ask }: Asking<T>): Promise<T> {
  const waiting = [...managers];
  const asked = new Map<string, AbortController>();
  let [openCount, isDone] = [0, false];
  let cancelNext = (): void => undefined;
  let failure: unknown = noManagerKnown();
  return new Promise((resolve, reject) => {
    const finish = (winner: string | null): void => {
      isDone = true;
      cancelNext();
      for (const [address, controller] of asked) if (address !== winner) controller.abort();
    };
    const fail = (error: unknown): void => {
      finish(null);
      reject(error);
    };
    const askOne = async (address: string, ended: AbortController): Promise<void> => {
      openCount += 1;
      try {
        const result = await ask(address, AbortSignal.any([signal, ended.signal]));
        if (isDone) return;
        finish(address);
        resolve(result);
      } catch (error) {
        openCount -= 1;
        if (isDone) return;
        if (signal.aborted || !othersMayAnswer(error)) return fail(error);
        failure = error;
        waiting.unshift(...leaderNamedBy(error));
        askNext();
      }
    };
    const askNext = (): void => {
      cancelNext();
      const address = waiting.find((one) => !asked.has(one));
      if (address === undefined) return openCount === 0 ? fail(failure) : undefined;
      const ended = new AbortController();
      asked.set(address, ended);
      cancelNext = clock.after(nextAfterMs, askNext, true);
      void askOne(address, ended);
    };
    askNext();
  });
}

function noManagerKnown(): AppError {
  return new AppError({ code: 'WIRE_NO_MANAGER', message: 'no manager of the cluster is known' });
}

/**
 * Tries the managers in turn until one responds; a manager that is not the leader names the leader.
 * Errors: that of the last manager; immediately, an error that every manager would return.
 */
export async function askLeader<T>(
  managers: readonly string[],
  ask: (address: string) => Promise<T>,
): Promise<T> {
  const waiting = [...managers];
  const tried = new Set<string>();
  let failure = noManagerKnown();
  for (let address = waiting.shift(); address !== undefined; address = waiting.shift()) {
    if (tried.has(address)) continue;
    tried.add(address);
    try {
      return await ask(address);
    } catch (error) {
      if (!othersMayAnswer(error)) throw error;
      failure = error;
      waiting.unshift(...leaderNamedBy(error));
    }
  }
  throw failure;
}

function othersMayAnswer(error: unknown): error is AppError {
  const codes = ['WIRE_NO_MANAGER', 'WIRE_LOST', 'MANAGER_NOT_LEADER', 'MANAGER_NO_LEADER'];
  return isAppError(error) && codes.includes(error.code);
}

/** Its address; empty if the error doesn't name it. */
function leaderNamedBy({ code, at }: AppError): readonly string[] {
  return code === 'MANAGER_NOT_LEADER' && at?.kind === 'object' ? [at.object] : [];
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
  const late = new AbortController();
  const cancel = clock.after(
    ms,
    () =>
      late.abort(
        new AppError({ code: 'WIRE_NO_MANAGER', message: 'the manager did not respond in time' }),
      ),
    true,
  );
  try {
    return await run(AbortSignal.any([signal, late.signal]));
  } finally {
    cancel();
  }
}
