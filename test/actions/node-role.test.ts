import { expect, test } from 'vitest';
import { listProjects } from '../../src/api/projects.ts';
import { hasRoleOf } from '../../src/membership/agent-sessions.ts';
import { managerLinks } from '../../src/membership/links.ts';
import { releaseManager } from '../../src/membership/role.ts';
import type { Queries } from '../../src/manager/queries.ts';
import type { OpenedStore } from '../../src/manager/store/opened-store.ts';
import type { NodeObject } from '../../src/model/objects.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { fakeNode } from '../fakes/fake-node.ts';

/** NOTE: only these fields are used. */
function storeOf(reachable: Readonly<Record<string, boolean>>): OpenedStore {
  const members = Object.entries(reachable).map(([id, isReachable]) => ({
    id,
    isReachable,
    role: 'voter',
  }));
  return {
    status: () => ({ members }),
    leadership: () => ({ isLeader: true }),
  } as unknown as OpenedStore;
}

const embedded = { clock: realClock, isOnEtcd: false };

test("a manager can't be demoted if the remaining ones have no majority", async () => {
  const node = { memberId: 'm1', status: 'ready', hostname: 'one' } as NodeObject;
  await releaseManager(storeOf({ m1: true, m2: true, m3: true }), node, embedded);
  await expect(
    releaseManager(storeOf({ m1: true, m2: true, m3: false }), node, embedded),
  ).rejects.toMatchObject({ code: 'MANAGER_QUORUM_AT_RISK' });
});

test('with etcd, a manager can be demoted if one other is reachable', async () => {
  const node = { memberId: 'm1', status: 'ready', hostname: 'one' } as NodeObject;
  const onEtcd = { clock: realClock, isOnEtcd: true };
  await releaseManager(storeOf({ m1: true, m2: true, m3: false }), node, onEtcd);
  await expect(releaseManager(storeOf({ m1: true, m2: false }), node, onEtcd)).rejects.toThrow(
    'and one is needed',
  );
});

/** Another manager sends a call to this one. */
function callFromManager(store: OpenedStore, queries: unknown): Promise<unknown> {
  const links = managerLinks({ store, clock: realClock } as Parameters<typeof managerLinks>[0]);
  const identity = { clusterId: 'c', role: 'manager', nodeId: 'n2', memberId: 'm2' } as const;
  const all = [{ operation: listProjects, run: async () => 1 }];
  return fakeNode({ queries, links, manager: {} }, { all, direct: [] }).call(
    listProjects,
    {},
    { via: 'peer', peer: { address: '10.0.0.2', identity, problem: null, untilMs: 0 } },
  );
}

test.for([
  ['manager', null],
  ['worker', 'this node was demoted, and is about to become a worker'],
  [null, 'only managers may ask for this'],
] as const)(
  'a node with a manager certificate and the role %s in the store is rejected because: %s',
  async ([role, reason]) => {
    const queries = { get: () => (role === null ? null : { role }) } as unknown as Queries;
    const reply = callFromManager(storeOf({ m1: true }), queries);
    if (reason === null) expect(await reply).toBe(1);
    else await expect(reply).rejects.toMatchObject({ code: 'DAEMON_NOT_ADMITTED', message: reason });
  },
);

test('a call that another manager passes on during an election waits for its end', async () => {
  let isLeader = false;
  const listeners: (() => void)[] = [];
  const store = {
    leadership: () => ({ isLeader, leaderId: null }),
    identity: () => ({ memberId: 'm1', knownPeers: [] }),
    addresses: () => [],
    onLeadership: (listener: () => void) => (listeners.push(listener), () => undefined),
  } as unknown as OpenedStore;
  const queries = { get: () => ({ role: 'manager' }) } as unknown as Queries;
  const reply = callFromManager(store, queries);
  isLeader = true;
  for (const listener of listeners) listener();
  expect(await reply).toBe(1);
});

test('a manager that was demoted and promoted again has to take its role once more', () => {
  const peer = { role: 'manager', memberId: 'm1' } as const;
  expect(hasRoleOf(peer, { role: 'manager', memberId: 'm1' })).toBe(true);
  expect(hasRoleOf(peer, { role: 'manager', memberId: 'm2' })).toBe(false);
  expect(hasRoleOf(peer, { role: 'worker' })).toBe(false);
  expect(hasRoleOf({ role: 'worker', memberId: null }, { role: 'worker', memberId: 'm1' })).toBe(true);
});
