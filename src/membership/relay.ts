import { once } from 'node:events';
import { connect } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import { createClient } from '../api/client.ts';
import { answerCall, openSession, relayToLeader } from '../api/membership.ts';
import type { Clock } from '../base/clock.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import type { HttpTransport } from '../wire/http-client.ts';
import { overWebSocket } from '../wire/web-socket.ts';
import { managerAddress } from './addresses.ts';
import { noLeader } from './ask-leader.ts';
import { remoteLeaderOf } from './leader.ts';
import { dialLeader, managerClient, managerTransport, managerTrust, withinTime } from './managers.ts';
import type { Membership } from './membership.ts';

// Containers with data can't move, and sole writers stop without a leader. So if only the link between the leader and
// their node is broken, that node connects through another manager.

const directMs = 1_500;
const stepMsMax = 3_000;

export type Dialled = Awaited<ReturnType<typeof dialLeader>> & { readonly isRelayed?: boolean };

/** Errors: as `dialLeader`. */
export async function dialOrRelay(
  membership: Membership,
  clock: Clock,
  given: AbortSignal,
): Promise<Dialled> {
  const [dropDirect, dropRelay] = [new AbortController(), new AbortController()];
  const direct = dialLeader(membership, clock, AbortSignal.any([given, dropDirect.signal]));
  const signal = AbortSignal.any([given, dropRelay.signal]);
  const failed = direct.then(
    () => dropRelay.abort(),
    () => undefined,
  );
  await Promise.race([failed, clock.sleep(directMs)]);
  const transport = signal.aborted
    ? null
    : await openTunnel(membership, clock, signal).catch(() => null);
  if (transport === null || signal.aborted) return direct;
  dropDirect.abort();
  const connection = await withinTime({ clock, signal: given, ms: stepMsMax }, (limit) =>
    createClient(overWebSocket(transport)).connect(openSession, {}, limit),
  );
  return { ...connection, address: '', isRelayed: true };
}

/** In place of `dialForCall`, while the session is relayed. */
export async function relayForCall(
  membership: Membership,
  callId: string,
  clock: Clock,
): Promise<Duplex> {
  const transport = await openTunnel(membership, clock, new AbortController().signal);
  const { socket, head } = await createClient(transport).connect(answerCall, { callId });
  if (head.length > 0) socket.unshift(head);
  return socket;
}

/** Asks all other managers. Uses the first tunnel that opens. */
function openTunnel(
  membership: Membership,
  clock: Clock,
  signal: AbortSignal,
): Promise<HttpTransport<Duplex>> {
  const trust = managerTrust(membership);
  const others = [...new Set(membership.managers)].filter((one) => one !== membership.advertiseAddress);
  let isOpen = false;
  return Promise.any(
    others.map(async (address) => {
      const { socket } = await withinTime({ clock, signal, ms: stepMsMax }, (limit) =>
        managerClient(address, trust).connect(relayToLeader, {}, limit),
      );
      if (isOpen) socket.destroy();
      isOpen = true;
      return managerTransport(address, { ...trust, tunnel: socket });
    }),
  );
}

/** The manager's side. Errors: MANAGER_NO_LEADER, also if this is the leader, or can't reach it. */
export async function serveRelay(
  store: ManagerStore,
  signal: AbortSignal,
): Promise<(socket: Duplex) => Promise<void>> {
  const address = remoteLeaderOf(store);
  if (address === null) throw noLeader();
  const leader = connect({ ...managerAddress(address), noDelay: true }).on('error', () => undefined);
  await once(leader, 'connect', { signal }).catch(() => {
    leader.destroy();
    throw noLeader();
  });
  return (socket) => new Promise((resolve) => void pipeline(socket, leader, socket, () => resolve()));
}
