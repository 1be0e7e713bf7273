import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Manager } from '../manager/manager.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import type { NodeObject } from '../model/objects.ts';
import type { NodeIdentity } from '../trust/certificate.ts';
import type { SwitchedConnection } from '../wire/http-client.ts';
import { managerEnd, type RemoteAgent } from '../wire/manager-end.ts';
import type { KnownManagers } from '../wire/session-shape.ts';
import { caRotation } from './ca-rotation.ts';
import { managersOf, otherManagerAddresses } from './leader.ts';
import type { NodeCalls } from './node-calls.ts';
import { SessionTurns } from './session-turns.ts';

/** The connections that nodes open to the leader. */
export type AgentSessions = {
  /** Serves the session of a node's agent. */
  readonly open: (peer: NodeIdentity, connection: SwitchedConnection, address?: string) => void;
  readonly answerCall: NodeCalls['answer'];
};

/** Also keeps the nodes informed: of the managers, of their own role, and of a new CA. */
export function agentSessions({
  manager,
  store,
  calls,
  nodeId,
  clock,
  log,
}: {
  readonly manager: Pick<Manager, 'admission' | 'connectAgent' | 'needsHeld' | 'queries'>;
  readonly store: ManagerStore;
  readonly calls: NodeCalls;
  /** This node. */
  readonly nodeId: string;
  readonly clock: Clock;
  readonly log: Log;
}): AgentSessions {
  const { admission, queries } = manager;
  const sessions = new Set<RemoteAgent>();
  const turns = new SessionTurns(clock);
  const told = new WeakSet<RemoteAgent>();
  const isLeader = (): boolean => store.leadership().isLeader;
  const rotate = caRotation({ manager, sessions, isLeader, nodeId, log });
  const knownManagers = (): KnownManagers => ({
    managers: managersOf(store),
    otherAddresses: otherManagerAddresses(store, queries.all('node')),
    formerManagers: admission.formerManagers(store.addresses().map((one) => one.id)),
  });
  let known = '';
  const check = (session: RemoteAgent): void => {
    const node = queries.get('node', session.peer.nodeId);
    if (node === null) return session.close();
    // NOTE: once for each session, because the node retries by itself.
    if (hasRoleOf(session.peer, node) || told.has(session)) return;
    told.add(session);
    session.tellRole();
  };
  const announceManagers = (): void => {
    const next = knownManagers();
    if (JSON.stringify(next) === known) return;
    known = JSON.stringify(next);
    for (const one of sessions) one.tellManagers(next);
  };
  queries.onCommit((events) => {
    // NOTE: a node that was removed is disconnected immediately.
    if (events.some(({ object }) => object.kind === 'node')) for (const one of sessions) check(one);
    rotate();
    announceManagers();
  });
  return {
    open: (peer, connection, address) => {
      let leave = (): void => undefined;
      const end = managerEnd({
        connection,
        peer,
        clock,
        log,
        whenToRead: (read) => void (leave = turns.take(peer.nodeId, read)),
      });
      // NOTE: a change of the store's members is no commit, but a node with a new role connects again.
      announceManagers();
      end.tellManagers({ ...knownManagers(), needsHeld: manager.needsHeld(peer) });
      const greeting = known;
      end.onClose(() => {
        sessions.delete(end);
        leave();
      });
      manager.connectAgent({
        ...end,
        address,
        admit: () => {
          calls.add(end);
          sessions.add(end);
          if (known !== greeting) end.tellManagers(knownManagers());
          check(end);
          rotate();
        },
        refuse: (reason) => {
          leave();
          end.refuse?.(reason);
        },
        onMessage: (listener) =>
          end.onMessage((message) => {
            // Only the list of what it holds is large.
            if (message.kind === 'hello' && message.held === null) turns.end(peer.nodeId);
            listener(message);
          }),
        send: (message) => {
          end.send(message);
          if (message.kind === 'update' || message.kind === 'assignment') turns.end(peer.nodeId);
        },
      });
    },
    answerCall: (...answer) => calls.answer(...answer),
  };
}

/** NOTE: a manager that is demoted and promoted again becomes another member of the store. */
export function hasRoleOf(
  peer: Pick<NodeIdentity, 'role' | 'memberId'>,
  { role, memberId }: Pick<NodeObject, 'role' | 'memberId'>,
): boolean {
  return (
    peer.role === role && (role === 'worker' || memberId === undefined || memberId === peer.memberId)
  );
}
