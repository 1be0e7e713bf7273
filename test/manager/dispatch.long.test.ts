import { describe, expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import type { Clock } from '../../src/base/clock.ts';
import { newNode } from '../../src/cluster/decide/node-facts.ts';
import { put } from '../../src/cluster/decide/draft.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { createManager } from '../../src/manager/manager.ts';
import type { AgentMessage, ManagerEnd, ManagerMessage, NodeFacts } from '../../src/wire/session.ts';
import { memorySession } from '../../src/wire/session.ts';
import { deployment, node, service, World } from '../cluster/world.ts';
import { memoryStore, type MemoryStore } from '../fakes/memory-store.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

type Hello = Extract<AgentMessage, { kind: 'hello' }>;

type Line = {
  /** The connection is interrupted without notice. */
  cut: () => void;
  readonly isClosed: () => boolean;
  readonly messages: readonly ManagerMessage[];
  readonly close: () => void;
};

type Setup = {
  readonly store: MemoryStore;
  /** A node's session over the network, as `peer` if its certificate names another node. */
  readonly connect: (
    nodeId: string,
    peer?: ManagerEnd['peer'],
    said?: Pick<NodeFacts, 'address' | 'overlay'> &
      Partial<Pick<Hello, 'held' | 'follows' | 'sections'>>,
  ) => Promise<Line>;
  readonly elapse: (ms: number) => Promise<void>;
  /** The process is suspended. */
  readonly freeze: (ms: number) => Promise<void>;
  /** The machine is suspended: only the wall clock goes on. */
  readonly suspend: (ms: number) => void;
  readonly setHeartbeat: (ms: number) => Promise<void>;
  readonly noteHeartbeat: (nodeId: string) => void;
  readonly status: (nodeId: string) => string | undefined;
};

/** A leading manager with a manual clock. */
async function setup(...nodeIds: readonly string[]): Promise<Setup> {
  let [nowMs, suspendedMs] = [0, 0];
  const timers = new Set<{ readonly atMs: number; readonly fn: () => void }>();
  const clock: Clock = {
    nowMs: () => 1_000_000 + nowMs + suspendedMs,
    monotonicMs: () => nowMs,
    sleep: () => new Promise(() => undefined),
    after: (ms, fn) => {
      const timer = { atMs: nowMs + ms, fn };
      timers.add(timer);
      return () => timers.delete(timer);
    },
  };
  const turn = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 0));
  const run = async (): Promise<void> => {
    for (const timer of [...timers]) if (timer.atMs <= nowMs && timers.delete(timer)) timer.fn();
    await turn();
  };
  const store = memoryStore({ nowMs: clock.nowMs });
  await store.propose(nodeIds.map((id) => put(newNode(id, 'worker'))));
  const manager = createManager({
    store,
    clock,
    random: seededRandom(1),
    log: silentLog,
    addressPools: [],
  });
  return {
    store,
    connect: async (
      nodeId,
      peer = { nodeId, role: 'worker' },
      { held = null, follows, sections, ...said } = {},
    ) => {
      const { agent, manager: end } = memorySession(queueMicrotask);
      let cutMs: number | null = null;
      let isClosed = false;
      const messages: ManagerMessage[] = [];
      agent.onMessage((message) => messages.push(message));
      agent.onClose(() => (isClosed = true));
      manager.connectAgent({ ...end, peer, silentMs: () => (cutMs === null ? 0 : nowMs - cutMs) });
      agent.send({ kind: 'hello', facts: { ...node, nodeId, ...said }, held, follows, sections });
      await turn();
      return { cut: () => void (cutMs = nowMs), isClosed: () => isClosed, messages, close: agent.close };
    },
    elapse: async (ms) => {
      for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 100) await run();
      await run();
    },
    freeze: async (ms) => {
      nowMs += ms;
      await run();
    },
    suspend: (ms) => void (suspendedMs += ms),
    setHeartbeat: async (heartbeatMs) => {
      await manager.admission.begin('', '');
      await manager.admission.update({ heartbeatMs });
    },
    noteHeartbeat: manager.noteHeartbeat,
    status: (nodeId) => get(store.view(), 'node', nodeId)?.status,
  };
}

describe('a node without contact', () => {
  test.for([1_500, 3_400])('for %i ms is still ready', async (ms) => {
    const one = await setup('a');
    (await one.connect('a')).cut();
    await one.elapse(ms);
    expect(one.status('a')).toBe('ready');
  });

  test('for 3.5 s is down, even if its connection was closed', async () => {
    const one = await setup('a', 'b');
    (await one.connect('a')).cut();
    (await one.connect('b')).close();
    await one.elapse(3_600);
    expect([one.status('a'), one.status('b')]).toEqual(['down', 'down']);
    await one.connect('a');
    expect([one.status('a'), one.status('b')]).toEqual(['ready', 'down']);
  });

  test('that reconnects in time is not down', async () => {
    const one = await setup('a');
    (await one.connect('a')).close();
    await one.elapse(3_000);
    await one.connect('a');
    await one.elapse(10_000);
    expect(one.status('a')).toBe('ready');
  });

  test('gets more time if the leader itself was suspended', async () => {
    const one = await setup('a');
    const line = await one.connect('a');
    line.cut();
    await one.freeze(20_000);
    expect(one.status('a')).toBe('ready');
    await one.elapse(5_900);
    expect(one.status('a')).toBe('ready');
    await one.elapse(200);
    expect(one.status('a')).toBe('down');
  });

  test('loses its session when it is down, so that it introduces itself again', async () => {
    const one = await setup('a');
    const line = await one.connect('a');
    line.cut();
    await one.elapse(3_400);
    expect(line.isClosed()).toBe(false);
    await one.elapse(200);
    expect([one.status('a'), line.isClosed()]).toEqual(['down', true]);
    const next = await one.connect('a');
    await one.elapse(10_000);
    expect([one.status('a'), next.isClosed()]).toEqual(['ready', false]);
  });

  test.for([2_600, 2_900, 3_400, 60_000])(
    'is not down because the leader stalled for %i ms before it read the next heartbeat',
    async (ms) => {
      const one = await setup('a');
      (await one.connect('a')).cut();
      await one.elapse(900);
      await one.freeze(ms);
      expect(one.status('a')).toBe('ready');
    },
  );
});

test('a new leader gives nodes time to connect', async () => {
  const one = await setup('a', 'b');
  const lines = [await one.connect('a'), await one.connect('b')];
  one.store.setLeader(false);
  for (const line of lines) line.close();
  await one.elapse(60_000);
  one.store.setLeader(true);
  await one.elapse(4_000);
  await one.connect('a');
  await one.elapse(1_500);
  expect([one.status('a'), one.status('b')]).toEqual(['ready', 'ready']);
  await one.elapse(1_000);
  expect([one.status('a'), one.status('b')]).toEqual(['ready', 'down']);
});

test('a new leader of many nodes waits as long as others arrive, but not for one that keeps connecting', async () => {
  const ids = Array.from({ length: 40 }, (_, index) => `n${index}`);
  const one = await setup(...ids);
  const lines = await Promise.all(ids.map((id) => one.connect(id)));
  one.store.setLeader(false);
  for (const line of lines) line.close();
  one.store.setLeader(true);
  for (const id of ids.slice(1, 13)) {
    await one.elapse(1_000);
    await one.connect(id);
  }
  await one.elapse(1_500);
  await one.connect('n1');
  expect(one.status('n0')).toBe('ready');
  await one.elapse(1_000);
  expect(one.status('n0')).toBe('down');
});

test('heartbeats outside of the session keep a node ready, also when the session ends', async () => {
  const one = await setup('a');
  const line = await one.connect('a');
  line.cut();
  for (let beats = 0; beats < 4; beats += 1) {
    await one.elapse(3_000);
    one.noteHeartbeat('a');
  }
  line.close();
  await one.elapse(3_400);
  expect(one.status('a')).toBe('ready');
  await one.elapse(100);
  expect(one.status('a')).toBe('down');
  one.noteHeartbeat('a');
  await one.elapse(1_000);
  expect(one.status('a')).toBe('down');
});

test('a leader whose machine was suspended gives nodes time to connect', async () => {
  const one = await setup('a');
  (await one.connect('a')).cut();
  await one.elapse(900);
  one.suspend(3 * 86_400_000);
  await one.elapse(5_900);
  expect(one.status('a')).toBe('ready');
  await one.elapse(700);
  expect(one.status('a')).toBe('down');
});

describe('with a heartbeat period of 5 s', () => {
  test('a node is down after 15.5 s, even if it was already silent when that was set', async () => {
    const one = await setup('a');
    (await one.connect('a')).close();
    await one.elapse(3_000);
    await one.setHeartbeat(5_000);
    await one.elapse(12_400);
    expect(one.status('a')).toBe('ready');
    await one.elapse(100);
    expect(one.status('a')).toBe('down');
  });

  test.for(['is new', 'has stalled'])('a leader that %s waits for 18 s', async (what) => {
    const one = await setup('a');
    (await one.connect('a')).close();
    await one.setHeartbeat(5_000);
    if (what === 'is new') one.store.setLeader(false);
    await one.freeze(60_000);
    if (what === 'is new') one.store.setLeader(true);
    await one.elapse(17_900);
    expect(one.status('a')).toBe('ready');
    await one.elapse(100);
    expect(one.status('a')).toBe('down');
  });

  test('a shorter period applies at once', async () => {
    const one = await setup('a');
    await one.setHeartbeat(5_000);
    (await one.connect('a')).cut();
    await one.elapse(5_000);
    await one.setHeartbeat(1_000);
    await one.elapse(500);
    expect(one.status('a')).toBe('down');
  });
});

describe('a session', () => {
  test('ends when its node starts another one, and has no further effect', async () => {
    const one = await setup('a');
    const [first, second] = [await one.connect('a'), await one.connect('a')];
    await one.elapse(10_000);
    expect([first.isClosed(), second.isClosed()]).toEqual([true, false]);
    expect(one.status('a')).toBe('ready');
  });

  test("is rejected for a node outside of the cluster, and for one with another node's certificate", async () => {
    const one = await setup('a', 'b');
    const unknown = await one.connect('c');
    const other = await one.connect('a', { nodeId: 'b', role: 'worker' });
    await one.elapse(100);
    expect([unknown.isClosed(), other.isClosed()]).toEqual([true, true]);
    expect([unknown.messages, other.messages]).toEqual([[], []]);
    expect(allOf(one.store.view(), 'node').map((two) => two.status)).toEqual(['unknown', 'unknown']);
  });

  test('is rejected if the address of the node is invalid: all others would reject it', async () => {
    const one = await setup('a', 'b');
    const peer = { nodeId: 'a', role: 'worker' } as const;
    const lines = [
      await one.connect('a', peer, { address: 'a.example.org' }),
      await one.connect('b', { ...peer, nodeId: 'b' }, { address: '2001:db8::1' }),
    ];
    await one.elapse(100);
    expect(lines.map((line) => line.isClosed())).toEqual([true, false]);
    expect(get(one.store.view(), 'node', 'a')?.address).toBeNull();
  });

  test('lets networks span a new node as soon as it is ready, and keeps a key that is newer', async () => {
    const one = await setup('a');
    const seen: unknown[] = [];
    one.store.onCommit(() => {
      const { status, overlay, number } = get(one.store.view(), 'node', 'a') ?? {};
      if (status === 'ready') seen.push({ overlay, number });
    });
    const peer = { nodeId: 'a', role: 'worker' } as const;
    await one.connect('a', peer, { address: '10.0.0.2', overlay: { publicKey: 'first' } });
    expect(seen[0]).toEqual({ overlay: { publicKey: 'first' }, number: 1 });
    await one.connect('a', peer, { address: '10.0.0.2', overlay: { publicKey: 'stale' } });
    expect(get(one.store.view(), 'node', 'a')?.overlay).toEqual({ publicKey: 'first' });
  });

  test('gets updates if the node names its sections, and assignments if it is of version 0.2', async () => {
    const one = await setup('a', 'b');
    const follows = { clusterId: 'former', incarnation: 1, term: 1, revision: 9 };
    const lines = [await one.connect('a', undefined, { sections: {}, follows }), await one.connect('b')];
    await one.elapse(100);
    expect(lines.map((line) => line.messages)).toMatchObject([
      [{ kind: 'update', update: { sequence: 0, succeeds: follows } }],
      [{ kind: 'assignment', assignment: { isWhole: true, nodeId: 'b', succeeds: null } }],
    ]);
  });

  test('of a demoted manager adds no containers, although its certificate is still valid', async () => {
    const world = new World();
    world.up(deployment({ own: service() }));
    const held = {
      ...assignmentOf(world.view, node.nodeId),
      authority: { clusterId: 'c', incarnation: 1, term: 1, revision: 1 },
      bootId: 'b',
    };
    const one = await setup('a', 'b');
    const { store } = one;
    await store.propose([put({ ...newNode('b', 'manager'), version: 1 })]);
    await one.connect('a', { nodeId: 'a', role: 'manager' }, { held });
    await one.elapse(100);
    expect(allOf(store.view(), 'service')).toEqual([]);
    await one.connect('b', { nodeId: 'b', role: 'manager' }, { held });
    await one.elapse(100);
    expect(allOf(store.view(), 'service').map((two) => two.name)).toEqual(['own']);
  });
});

describe('a machine with another boot ID', () => {
  test('does not displace a session that answers, and stays out while the original reconnects', async () => {
    const one = await setup('a');
    const original = await one.connect('a');
    const copy = await one.connect('a', undefined, { bootId: 'copy' });
    await one.elapse(2_000);
    expect([original.isClosed(), copy.isClosed(), copy.messages]).toEqual([false, true, []]);
    original.close();
    expect((await one.connect('a', undefined, { bootId: 'copy' })).isClosed()).toBe(true);
    expect(get(one.store.view(), 'node', 'a')?.bootId).toBe(node.bootId);
  });

  test('is the rebooted node if the session has fallen silent', async () => {
    const one = await setup('a');
    (await one.connect('a')).cut();
    await one.connect('a', undefined, { bootId: 'next' });
    await one.elapse(3_100);
    expect(get(one.store.view(), 'node', 'a')).toMatchObject({ bootId: 'next', status: 'ready' });
  });
});
