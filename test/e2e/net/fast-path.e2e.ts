import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../src/base/log.ts';
import { checkState } from '../../../src/net/checked-state.ts';
import { kernelNames } from '../../../src/net/link-names.ts';
import { createFastPath } from '../../../src/net/overlay/fast-path.ts';
import { clusterState, containerIp, openNodes, startPeers } from './nodes.ts';
import type { ClusterOptions, Nodes, TestNode } from './nodes.ts';
import type { Order, Peer } from './lab.ts';

// Network A asks for no encryption, network B is encrypted.
const numbers = [1, 2, 3];
const service = {
  networkId: 'a',
  ip: '10.1.255.1',
  ip6: null,
  names: ['web'],
  tasksName: 'tasks.web',
  reverseName: 'web.a',
  members: [{ ip: containerIp('a', 2), ip6: null }],
  whenEmpty: 'refuse' as const,
};
let cluster: Nodes;
let peers: ReadonlyMap<string, Peer>;
let options: ClusterOptions;

const node = (n: number): TestNode => cluster.nodes.get(n) ?? expect.unreachable();
const ask = (name: string, order: Order): Promise<string> =>
  (peers.get(name) ?? expect.unreachable()).do(order);
const apply = (n: number, more: Partial<ClusterOptions> = {}): Promise<unknown> =>
  node(n).apply(clusterState(n, { ...options, ...more }));

/**
 * How the packets of port 81 came to container a2 or b2 since the last call. The rules forward packets on both nodes,
 * which takes 2 from their TTL of 64; those of the fast path keep it. So do the node's own packets that reset a
 * connection, but they have SYN or RST, which never take the fast path.
 */
const arrived = (name = 'a2'): { fast: number; ruled: number; raw: number } => {
  const text = cluster.lab.run('nft reset counters table inet count', node(2).containerPath(name));
  const packets = (counter: string): number =>
    Number(new RegExp(`counter ${counter} \\{\\s+packets (\\d+)`).exec(text)?.[1]);
  return { fast: packets('fast'), ruled: packets('ruled'), raw: packets('raw') };
};
const until = async (isTrue: () => boolean): Promise<void> => {
  await expect.poll(isTrue, { timeout: 30_000, interval: 50 }).toBe(true);
};
/** A connection that has been admitted on both nodes, by default from container a1 to a2. */
const talk = async (
  fromPort: number,
  { from = 'a1', to = 'a2', host = containerIp('a', 2) } = {},
): Promise<{ result: Promise<string>; hangUp: () => Promise<string> }> => {
  arrived(to);
  const result = ask(from, { op: 'talk', host, port: 81, fromPort });
  const hangUp = async (): Promise<string> => {
    await ask(from, { op: 'hangUp', fromPort });
    return result;
  };
  await until(() => arrived(to).fast > 0);
  return { result, hangUp };
};

beforeAll(async () => {
  cluster = openNodes(numbers);
  const keys = new Map<number, string>();
  for (const n of numbers) {
    const { publicKey } = (await node(n).ask({ op: 'support' })) as { publicKey: string };
    keys.set(n, publicKey);
  }
  options = { numbers, keys, isEncrypted: (letter) => letter === 'b', services: [service] };
  for (const n of numbers) await apply(n);
  peers = await startPeers(cluster);
  for (const name of ['a2', 'b2'])
    cluster.lab.run(
      `nft 'table inet count {
         counter fast { }; counter ruled { }; counter raw { };
         chain in {
           type filter hook input priority 0;
           tcp dport 81 ip dscp 42 counter name raw drop;
           tcp dport 81 ip ttl 64 tcp flags & (syn | rst) == 0 counter name fast;
           tcp dport 81 ip ttl 62 counter name ruled;
         }
       }'`,
      node(2).containerPath(name),
    );
});
afterAll(() => cluster.clean());
beforeEach(() => {
  arrived();
});

describe('the fast path between nodes', () => {
  test.for([
    ['a container', 41_000, {}],
    ['a service', 41_001, { host: service.ip }],
    ['a container of an encrypted network', 41_002, { from: 'b1', to: 'b2', host: containerIp('b', 2) }],
  ] as const)('is taken by long-lived connections to %s', async ([, fromPort, ends]) => {
    const { hangUp } = await talk(fromPort, ends);
    expect(await hangUp()).toMatch(/^\d+$/);
    // Both nodes have seen how it ended.
    for (const n of [1, 2])
      expect(node(n).run('conntrack -L -p tcp --dport 81 2>/dev/null || true')).not.toMatch(
        /ESTABLISHED/,
      );
  });

  test('is counted in the statistics of the container', async () => {
    const received = (): number =>
      Number(
        /eth0: *(\d+)/.exec(cluster.lab.run('cat /proc/net/dev', node(2).containerPath('a2')))?.[1],
      );
    const before = received();
    const { hangUp } = await talk(41_003);
    const count = Number(await hangUp());
    expect(received() - before).toBeGreaterThan(count * 60);
  });

  test('is not taken by short connections', async () => {
    for (let i = 0; i < 100; i += 1)
      await ask('a1', {
        op: 'echo',
        host: containerIp('a', 2),
        port: 81,
        bytes: 1000,
        timeoutMs: 1000,
      });
    expect(arrived()).toMatchObject({ fast: 0 });
  });

  test('is left and taken again while rules change, without losing data', async () => {
    const { hangUp } = await talk(40_001);
    for (let i = 0; i < 3; i += 1) {
      for (const n of [1, 2]) await apply(n, { entrancePorts: [1000 + i] });
      await until(() => arrived().ruled > 0);
      await until(() => arrived().fast > 0);
    }
    expect(await hangUp()).toMatch(/^\d+$/);
    for (const n of [1, 2]) await apply(n);
  });

  test('is closed to packets that others send in the name of an admitted container', async () => {
    const fromPort = 40_002;
    const { hangUp } = await talk(fromPort);
    const order = {
      op: 'rawTcp',
      from: containerIp('a', 1),
      fromPort,
      host: containerIp('a', 2),
    } as const;
    await ask('a1', { ...order, port: 81 });
    expect(arrived().raw).toBe(1);
    // Another container of the same node, a container of another node, and another node itself.
    for (const name of ['b1', 'a3', 'n3']) await ask(name, { ...order, port: 81 });
    expect(arrived().raw).toBe(0);
    expect(await hangUp()).toMatch(/^\d+$/);
  });

  test('is closed at once to a container that was removed', async () => {
    const { result } = await talk(40_003);
    const state = clusterState(2, options);
    await node(2).apply({ ...state, endpoints: state.endpoints.filter((one) => one.id !== 'a2') });
    arrived();
    expect(await result).toMatch(/^FAILED/);
    expect(arrived()).toMatchObject({ fast: 0, ruled: 0 });
    await apply(2);
  });

  test('is closed at once to a node that has left', async () => {
    const { result } = await talk(40_004);
    await apply(2, { numbers: [2, 3] });
    arrived();
    expect(await result).toMatch(/^FAILED/);
    expect(arrived()).toMatchObject({ fast: 0, ruled: 0 });
    await apply(2);
  });

  test("is closed to the direction that the host's own rules reject", async () => {
    const ends = { from: containerIp('a', 1), host: containerIp('a', 2) };
    await ask('a1', { op: 'hold', host: ends.host, port: 81, count: 1 });
    const held = cluster.lab.run('ss -Htn state established dport = :81', node(1).containerPath('a1'));
    const fromPort = Number(/:(\d+) /.exec(held)?.[1]);
    const send = async (): Promise<number> => {
      arrived();
      await ask('a1', { op: 'rawTcp', ...ends, fromPort, port: 81 });
      return arrived().raw;
    };
    for (arrived(); arrived().fast === 0;)
      for (let i = 0; i < 100; i += 1) await ask('a1', { op: 'askHeld', timeoutMs: 1000 });
    expect(await send()).toBe(1);
    node(2).run(
      `nft 'table inet user {
         chain own {
           type filter hook forward priority -1;
           ip saddr ${ends.from} ip daddr ${ends.host} drop;
         }
       }'`,
    );
    try {
      await expect.poll(send, { timeout: 5000 }).toBe(0);
      const answer = { from: ends.host, fromPort: 81, host: ends.from, port: fromPort };
      for (let i = 0; i < 300; i += 1) await ask('a2', { op: 'rawTcp', ...answer });
      for (let i = 0; i < 10; i += 1) {
        expect(await send()).toBe(0);
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
    } finally {
      node(2).run('nft delete table inet user');
      await apply(2);
    }
  });

  test('is closed to connections that new rules of iptables-legacy reject', async () => {
    const { result } = await talk(40_006);
    const rule = `FORWARD -s ${containerIp('a', 1)} -d ${containerIp('a', 2)} -p tcp --sport 40006 -j DROP`;
    node(2).run(`iptables-legacy -A ${rule}`);
    try {
      const arrivals = (): number => {
        const { fast, ruled } = arrived();
        return fast + ruled;
      };
      await expect.poll(arrivals, { timeout: 5000, interval: 200 }).toBe(0);
      expect(await result).toMatch(/^FAILED/);
    } finally {
      node(2).run(`iptables-legacy -D ${rule}`);
    }
  });

  test('stays open while the daemon restarts', async () => {
    const { hangUp } = await talk(40_005);
    await node(2).stop();
    await until(() => arrived().fast > 0);
    await apply(2);
    await until(() => arrived().fast > 0);
    expect(await hangUp()).toMatch(/^\d+$/);
  });

  test('leaves no programs on the links of a node that leaves the cluster', async () => {
    const { hangUp } = await talk(40_007);
    expect(node(2).run('tc qdisc')).toMatch(/clsact/);
    await hangUp();
    const { overlay, ...alone } = clusterState(2, options);
    expect(overlay?.nodeNumber).toBe(2);
    await node(2).apply(alone);
    expect(node(2).run('tc qdisc')).not.toMatch(/clsact/);
    // It may join again.
    await apply(2);
    const { hangUp: hangUpAgain } = await talk(40_008);
    expect(await hangUpAgain()).toMatch(/^\d+$/);
  });
});

test('without BPF in the kernel, the rules handle all connections', () => {
  let attempts = 0;
  const fastPath = createFastPath(kernelNames('none'), {
    log: silentLog,
    links: () => [],
    load: () => {
      attempts += 1;
      throw new Error('bpf: EPERM');
    },
  });
  for (let i = 0; i < 3; i += 1) {
    fastPath.reset();
    fastPath.admit(checkState(clusterState(1, options)), () => true);
  }
  expect(attempts).toBe(1);
  fastPath.close();
});
