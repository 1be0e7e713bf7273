import { sendHeartbeat } from '../api/membership.ts';
import { assert } from '../base/assert.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Random } from '../base/random.ts';
import type { Manager } from '../manager/manager.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { explainRefusal } from '../model/problems/refusals.ts';
import { allHostAddresses } from '../os/host-addresses.ts';
import { type HeartbeatTargets, startHeartbeatThread } from '../wire/heartbeat-thread.ts';
import type { ApiServer } from '../wire/http-server.ts';
import { parseNodeAddress, tlsOptionsOf } from '../wire/node-tls.ts';
import { AgentLink } from '../wire/session-link.ts';
import { type AgentEnd, memorySession } from '../wire/session.ts';
import { clusterPort } from './addresses.ts';
import { managersOf, remoteLeaderOf } from './leader.ts';
import { dialForCall, dialLeader } from './managers.ts';
import type { Membership, OwnMembership } from './membership.ts';
import { type Dialled, dialOrRelay, relayForCall } from './relay.ts';

type SessionParts = {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly callServer: ApiServer;
  readonly hasData: () => boolean;
  /** null on a worker. */
  readonly store: ManagerStore | null;
  readonly takeRole: () => Promise<boolean>;
  /** The leader has said that another machine is this node. */
  readonly onCopy?: () => void;
};

/** On a laptop, the agent's session is with the manager in this process; in a cluster, with the leader. */
export function sessionOf(
  manager: Manager | null,
  membership: OwnMembership | null,
  parts: SessionParts,
): AgentEnd {
  if (membership !== null) return leaderSession(membership, parts);
  assert(manager !== null, 'only a node of a cluster has no manager of its own');
  const session = memorySession(queueMicrotask);
  manager.connectAgent(session.manager);
  return session.agent;
}

/** A session that follows the leadership. */
function leaderSession(membership: OwnMembership, parts: SessionParts): AgentLink {
  const { store, clock } = parts;
  let connectedTo: string | null = null;
  let callDialler = dialForCall;
  const link = new AgentLink({
    ...parts,
    dial: async (signal) => {
      const { now } = membership;
      // NOTE: the store of a new manager may not know the others yet.
      const managers = store === null ? now.managers : [...managersOf(store), ...now.managers];
      const dial = parts.hasData() ? dialOrRelay : dialLeader;
      const { address, isRelayed, ...connection }: Dialled = await dial(
        { ...now, managers },
        clock,
        signal,
      );
      callDialler = isRelayed === true ? relayForCall : dialForCall;
      connectedTo = address;
      return connection;
    },
    isCopy: membership.now.copyBootId !== undefined,
    hostAddresses: () => allHostAddresses().map((one) => one.address),
    onManagers: (known) => {
      const [leader = ''] = known.managers;
      const { detours } = membership.now;
      const used = detours?.get(connectedTo ?? '') ?? leader;
      // Only this node may know the address that leads to the leader, such as the name by which it has joined.
      const isOwnWay = !known.managers.includes(used);
      const others = [...new Set([used, ...(known.otherAddresses?.[leader] ?? [])])];
      if (isOwnWay) detours?.set(leader, used);
      void membership.update({
        ...known,
        otherAddresses: { ...known.otherAddresses, ...(isOwnWay && { [leader]: others }) },
      });
    },
    onProblem: (message) => {
      membership.sessionProblem = message === null ? null : { ...membership.sessionProblem, message };
    },
    onRefused: (refusal) => {
      parts.log.warn('session.refused', explainRefusal(refusal));
      membership.sessionProblem = { message: 'the leader refuses it', refusal };
      if (refusal === 'copy') parts.onCopy?.();
    },
    onCall: (callId) => void answerCall(callDialler(membership.now, callId, clock), parts),
    onRole: () =>
      void parts.takeRole().catch((error: unknown) => {
        parts.log.warn('cluster.role-not-changed', { error: String(error) });
      }),
  });
  // A former leader that is off never closes its sessions.
  store?.onLeadership(({ isLeader }) => {
    const leader = isLeader ? membership.now.advertiseAddress : remoteLeaderOf(store);
    if (leader !== null && leader !== connectedTo) link.reconnect();
  });
  link.onClose(startHeartbeatThread({ ...parts, targets: () => heartbeatTargets(membership.now) }));
  return link;
}

function heartbeatTargets({
  managers,
  advertiseAddress,
  credentials,
  detours,
  copyBootId,
}: Membership): HeartbeatTargets {
  return {
    managers: managers.flatMap((one) =>
      one === advertiseAddress || copyBootId !== undefined
        ? []
        : (parseNodeAddress(detours?.get(one) ?? one, clusterPort) ?? []),
    ),
    path: sendHeartbeat.path,
    tls: tlsOptionsOf(credentials),
  };
}

/** Only the leader waits for this connection, and it has a timeout. */
async function answerCall(
  dialling: ReturnType<typeof dialForCall>,
  { callServer, log }: SessionParts,
): Promise<void> {
  try {
    const socket = await dialling;
    callServer.accept(socket);
    // NOTE: the connection has been paused since its upgrade.
    socket.resume();
  } catch (error) {
    log.warn('cluster.call-not-answered', { error: String(error) });
  }
}
