import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Agent } from '../../src/agent/agent.ts';
import type { Clock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { put } from '../../src/cluster/decide/draft.ts';
import { newNode } from '../../src/cluster/decide/node-facts.ts';
import { createManager, type Manager } from '../../src/manager/manager.ts';
import type { NodeNetworkState } from '../../src/model/node-network.ts';
import { memorySession } from '../../src/wire/session.ts';
import { node } from '../cluster/world.ts';
import { type FakeEngine, fakeEngine } from '../fakes/fake-engine.ts';
import { createFakeNet, type FakeNet } from '../fakes/fake-net.ts';
import { memoryStore, type MemoryStore } from '../fakes/memory-store.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { steppedClock } from '../fakes/stepped-clock.ts';

export const nodeIds = ['a', 'b', 'c'] as const;
export type NodeId = (typeof nodeIds)[number];

export type TestNode = {
  readonly engine: FakeEngine;
  readonly net: FakeNet;
  readonly state: () => NodeNetworkState;
  /** Network changes wait from now on; the returned function lets them continue. */
  readonly holdNetwork: () => () => void;
  /** Ends the agent, and starts another one without a manager. */
  readonly restartAlone: () => Promise<void>;
};

export type ThreeNodes = {
  readonly clock: Clock;
  readonly store: MemoryStore;
  readonly manager: Manager;
  readonly nodes: Readonly<Record<NodeId, TestNode>>;
  /** Repeats the check until it passes. */
  readonly eventually: (check: () => void) => Promise<void>;
  readonly close: () => Promise<void>;
};

/** A manager and three agents over engines and networks in memory. */
export async function startThreeNodes(
  publicKeys: Partial<Record<NodeId, string | null>> = {},
): Promise<ThreeNodes> {
  const folder = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'nodes-'));
  const clock = steppedClock(10, 10);
  const store = memoryStore({ nowMs: clock.nowMs });
  await store.propose(nodeIds.map((id) => put(newNode(id, 'worker'))));
  const random = seededRandom(1);
  const manager = createManager({ store, clock, random, log: silentLog, addressPools: [] });
  const agents = new Map<NodeId, Agent>();
  const startNode = async (id: NodeId): Promise<TestNode> => {
    const engine = fakeEngine({ clock });
    engine.addImage('busybox');
    const { [id]: publicKey = `key-${id}` } = publicKeys;
    const net = createFakeNet({ overlay: { publicKey, acceptsDirect: publicKey !== null } });
    let held: Promise<void> = Promise.resolve();
    const heldNet: FakeNet = {
      ...net,
      apply: async (state) => {
        await held;
        await net.apply(state);
      },
    };
    const start = async (isAlone: boolean): Promise<void> => {
      const session = memorySession(queueMicrotask);
      if (!isAlone) manager.connectAgent(session.manager);
      const agent = await Agent.start({
        engine,
        net: heldNet,
        clock,
        random,
        log: silentLog,
        session: session.agent,
        facts: { ...node, nodeId: id, hostname: id, address: `192.0.2.${nodeIds.indexOf(id) + 1}` },
        defer: (callback) => void setImmediate(callback),
        hostNames: () => ({
          hostResolvConf: 'nameserver 1.1.1.1\n',
          hostsFileOfHost: '127.0.0.1 localhost\n',
        }),
        dataDir: join(folder, id, 'data'),
        runDir: join(folder, id, 'run'),
        requestImage: null,
      });
      agents.set(id, agent);
    };
    await start(false);
    return {
      engine,
      net,
      state: () => net.state() ?? { networks: [], endpoints: [], services: [], publishedPorts: [] },
      holdNetwork: () => {
        const { promise, resolve } = Promise.withResolvers<void>();
        held = promise;
        return resolve;
      },
      restartAlone: async () => {
        await agents.get(id)?.close();
        await net.purge();
        await start(true);
      },
    };
  };
  const nodes = { a: await startNode('a'), b: await startNode('b'), c: await startNode('c') };
  const eventually: ThreeNodes['eventually'] = async (check) => {
    for (const endMs = clock.monotonicMs() + 15_000; ; await clock.sleep(10)) {
      try {
        return check();
      } catch (error) {
        if (clock.monotonicMs() > endMs) throw error;
      }
    }
  };
  return {
    clock,
    store,
    manager,
    nodes,
    eventually,
    close: async () => {
      for (const agent of agents.values()) await agent.close();
      await manager.close();
      clock[Symbol.dispose]();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
