import type { Operation } from '../api/operation.ts';
import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import { remoteLeaderOf, requireLeadership, untilAccepted, waitForLeader } from './leader.ts';
import { askLeader, leaderTransport, managerTransport, managerTrust } from './managers.ts';
import type { OwnMembership } from './membership.ts';
import type { NodeCalls } from './node-calls.ts';
import type { Quorum } from './quorum.ts';
import { type Send, sendOver } from './send.ts';

/** How this node reaches the others. */
export type Links = {
  /**
   * Makes a call on the leader, again if no leader has accepted it. `attempt` gets null if this node is the leader.
   * Errors: those of the last attempt; MANAGER_NO_QUORUM.
   */
  readonly toLeader: <T>(operation: Operation, attempt: (send: Send | null) => Promise<T>) => Promise<T>;
  /** `hostname`: for errors. */
  readonly toNode: (nodeId: string, hostname: string) => Send;
  /** The error of calls that need a quorum, if that was missing a moment ago. */
  readonly lostQuorum: () => AppError | null;
  /** Waits for the end of an election. Errors: MANAGER_NOT_LEADER, MANAGER_NO_LEADER. */
  readonly requireLeadership: () => Promise<void>;
};

export function managerLinks(parts: {
  readonly store: ManagerStore;
  readonly membership: OwnMembership;
  readonly clock: Clock;
  readonly quorum: Pick<Quorum, 'during' | 'lost'>;
  readonly calls: NodeCalls;
}): Links {
  const { store, clock, quorum, calls } = parts;
  return {
    toLeader: (operation, attempt) => {
      const once = async (): Promise<Awaited<ReturnType<typeof attempt>>> => {
        await waitForLeader(store, clock);
        const leader = remoteLeaderOf(store);
        return await attempt(
          leader === null ? null : sendOver(leaderTransport(leader, parts), { name: nameOf(leader) }),
        );
      };
      return quorum.during(() => (isRepeatable(operation) ? untilAccepted(clock, once) : once()));
    },
    toNode: (nodeId, hostname) => {
      const [leader, name] = [remoteLeaderOf(store), `node ${hostname}`];
      // Only the leader has sessions with the nodes.
      return leader === null
        ? sendOver(calls.to(nodeId, hostname), { name })
        : sendOver(leaderTransport(leader, parts), { name, onNode: nodeId });
    },
    lostQuorum: () => quorum.lost(),
    requireLeadership: async () => {
      await waitForLeader(store, clock);
      requireLeadership(store);
    },
  };
}

/** A worker only calls the leader, with the token of its user. */
export function workerLinks(membership: Pick<OwnMembership, 'now'>): Links {
  const refuse = (): Promise<never> =>
    Promise.reject(new AppError({ code: 'DAEMON_NOT_MANAGER', message: 'this node is a worker' }));
  return {
    toLeader: (operation, attempt) => {
      const { managers } = membership.now;
      const trust = managerTrust(membership.now);
      // NOTE: the leader is the first one.
      return askLeader(isRepeatable(operation) ? managers : managers.slice(0, 1), (address) =>
        attempt(sendOver(managerTransport(address, trust), { name: nameOf(address), hasToken: true })),
      );
    },
    toNode: () => refuse,
    lostQuorum: () => null,
    requireLeadership: refuse,
  };
}

/** A stream can only be sent once. */
function isRepeatable({ body }: Operation): boolean {
  return body.kind === 'message' || body.kind === 'nothing';
}

function nameOf(address: string): string {
  return `the manager at ${address}`;
}
