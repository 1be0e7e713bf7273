import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { NodeNetworkState } from '../../../src/model/node-network.ts';
import type { Order, Peer } from './lab.ts';
import { clusterState, containerIp, containerIp6, openNodes, startPeers, underlay4 } from './nodes.ts';
import type { ClusterOptions, Nodes, TestNode } from './nodes.ts';

// Network A is encrypted, network B asks for no encryption.
const numbers = [1, 2, 3];
const publishedPorts: NodeNetworkState['publishedPorts'] = ['a', 'b'].map((letter, i) => ({
  hostIp: '0.0.0.0',
  hostPort: 8080 + i,
  protocol: 'tcp',
  targets: [{ ip: containerIp(letter === 'a' ? 'a' : 'b', 2), port: 80 }],
  whenEmpty: 'refuse',
}));
let cluster: Nodes;
let peers: ReadonlyMap<string, Peer>;
let options: ClusterOptions;

const node = (n: number): TestNode => cluster.nodes.get(n) ?? expect.unreachable();
const ask = (name: string, order: Order): Promise<string> =>
  (peers.get(name) ?? expect.unreachable()).do(order);
const applyAll = (more: Partial<ClusterOptions> = {}): Promise<unknown> =>
  Promise.all(numbers.map((n) => node(n).apply(clusterState(n, { ...options, ...more }))));
const keyOf = async (n: number): Promise<string> => {
  const { publicKey } = (await node(n).ask({ op: 'support' })) as { publicKey: string };
  return publicKey;
};

beforeAll(async () => {
  cluster = openNodes(numbers);
  const keys = new Map<number, string>();
  for (const n of numbers) keys.set(n, await keyOf(n));
  options = {
    numbers,
    isEncrypted: (letter) => letter === 'a',
    keys,
    publishedPorts,
    entrancePorts: [80],
  };
  await applyAll();
  peers = await startPeers(cluster);
});
afterAll(() => cluster.clean());

test('each node keeps its own key, which only root can read', async () => {
  expect(new Set(options.keys?.values()).size).toBe(3);
  await node(3).stop();
  expect(await keyOf(3)).toBe(options.keys?.get(3));
  await applyAll();
  const file = node(3).containerPath('').replace('netns/', 'key');
  expect(cluster.lab.run(`stat -c %a ${file}`).trim()).toBe('600');
});

describe('an encrypted network', () => {
  /** Bytes that leave node 1 for each UDP port, while `work` runs. */
  const sentWhile = async (
    work: () => Promise<unknown>,
  ): Promise<{ plain: number; encrypted: number }> => {
    node(1).run(
      `nft 'table inet wire {
         counter plain { };
         counter encrypted { };
         chain out {
           type filter hook postrouting priority 300;
           oifname eth0 udp dport 4790 counter name plain;
           oifname eth0 udp dport 2377 counter name encrypted;
         };
       }'`,
    );
    await work();
    const text = node(1).run('nft list counters table inet wire; nft delete table inet wire');
    const [encrypted, plain] = ['encrypted', 'plain'].map((name) =>
      Number(new RegExp(`counter ${name} \\{\\s+packets \\d+ bytes (\\d+)`).exec(text)?.[1]),
    );
    return { plain: plain ?? -1, encrypted: encrypted ?? -1 };
  };

  test('connects containers, and no packet is sent unencrypted', async () => {
    const sent = await sentWhile(async () => {
      for (const host of [containerIp('a', 2), containerIp6('a', 2)]) {
        expect(await ask('a1', { op: 'tcp', host, port: 80 })).toMatch(/^a2 to /);
        const bytes = 3_000_000;
        expect(await ask('a1', { op: 'echo', host, port: 81, bytes, timeoutMs: 15_000 })).toBe(
          `${bytes}`,
        );
      }
    });
    expect(sent).toEqual({ plain: 0, encrypted: expect.any(Number) });
    expect(sent.encrypted).toBeGreaterThan(6_000_000);
  });

  test("also encrypts connections to published ports, which show the client's address", async () => {
    const sent = await sentWhile(async () => {
      for (const n of numbers)
        expect(await ask('client', { op: 'tcp', host: underlay4(n), port: 8080 })).toBe(
          'a2 to 198.51.100.10',
        );
    });
    expect(sent.plain).toBe(0);
    expect(sent.encrypted).toBeGreaterThan(300);
  });

  test('is as separate from other networks as without encryption', async () => {
    expect(await ask('a1', { op: 'tcp', host: containerIp('b', 2), port: 80 })).toBe('ECONNREFUSED');
    expect(await ask('b1', { op: 'tcp', host: containerIp('a', 2), port: 80 })).toBe('ECONNREFUSED');
  });

  test('accepts no unencrypted packets, not even from a node', async () => {
    const link = /^\d+: (fl\w+vx):/m.exec(node(1).run('ip -o link'))?.[1] ?? '';
    const order = { op: 'tcp', host: containerIp('a', 2), port: 80, timeoutMs: 500 } as const;
    node(1).run(`ip route add table 77 10.1.2.10/32 encap ip id 1 dst 192.0.2.2 dev ${link}`);
    node(1).run('ip rule add pref 1 to 10.1.2.10 lookup 77');
    const answer = await ask('a1', order);
    node(1).run('ip rule del pref 1; ip route flush table 77');
    expect(answer).toBe('ETIMEDOUT');
    expect(await ask('a1', order)).toBe('a2 to 10.1.1.10');
  });
});

test('a network without encryption uses VXLAN alone, also for published ports', async () => {
  expect(await ask('b1', { op: 'tcp', host: containerIp('b', 2), port: 80 })).toBe('b2 to 10.2.1.10');
  expect(await ask('client', { op: 'tcp', host: underlay4(1), port: 8081 })).toBe('b2 to 198.51.100.10');
});

describe('WireGuard', () => {
  const works = async (): Promise<string> =>
    ask('a1', { op: 'tcp', host: containerIp('a', 2), port: 80, timeoutMs: 500 });

  test('keeps running while no daemon does', async () => {
    await node(1).stop();
    expect(await works()).toBe('a2 to 10.1.1.10');
    await node(1).apply(clusterState(1, options));
    expect(await node(1).ask({ op: 'status' })).toMatchObject({ repairs: 0 });
  });

  test('is restored within seconds if its link is removed', async () => {
    const link = /^\d+: (fl\w+wg):/m.exec(node(1).run('ip -o link'))?.[1] ?? '';
    node(1).run(`ip link del ${link}`);
    expect(await works()).not.toMatch(/^a2/);
    await expect.poll(works, { timeout: 8000 }).toBe('a2 to 10.1.1.10');
  });

  test('reaches a node behind a NAT, once that has sent a packet', async () => {
    const { lab } = cluster;
    const nat = lab.space();
    const moved = node(3);
    // Node 3 gets a private address behind 198.51.100.40, and its provider translates it.
    lab.run(`ip link set node3 netns ${nat}; ip link add nat type veth peer name eth0 netns ${nat}`);
    lab.run('ip addr add 203.0.113.254/24 dev nat; ip link set nat up');
    lab.run(
      `sysctl -qw net.ipv4.ip_forward=1
       ip addr add 192.168.4.254/24 dev node3
       ip link set node3 up
       ip addr add 203.0.113.40/24 dev eth0
       ip link set eth0 up
       ip route add default via 203.0.113.254
       nft 'table ip nat { chain o { type nat hook postrouting priority 100; oifname eth0 masquerade random; }; }'`,
      nat,
    );
    moved.run(
      'ip -4 addr flush dev eth0; ip addr add 192.168.4.3/24 dev eth0; ip route replace default via 192.168.4.254',
    );
    await applyAll();
    const order = { op: 'tcp', port: 80, timeoutMs: 1000 } as const;
    await expect
      .poll(() => ask('a3', { ...order, host: containerIp('a', 1) }), { timeout: 30_000 })
      .toBe('a1 to 10.1.3.10');
    expect(await ask('a1', { ...order, host: containerIp('a', 3) })).toBe('a3 to 10.1.1.10');
  });

  test('reaches a node within seconds after its address has changed', async () => {
    node(3).run(
      'ip addr flush dev eth0; ip addr add 192.168.4.33/24 dev eth0; ip route replace default via 192.168.4.254',
    );
    const order = { op: 'tcp', port: 80, timeoutMs: 1000, host: containerIp('a', 3) } as const;
    await expect.poll(() => ask('a1', order), { timeout: 10_000 }).toBe('a3 to 10.1.1.10');
  });
});

test('a node without WireGuard says so, and sends nothing unencrypted', async ({ skip }) => {
  const { lab } = cluster;
  const kernel = lab.run('ip link add wgtry type wireguard 2>&1 && ip link del wgtry || true');
  skip(kernel === '', 'the kernel has WireGuard');
  await node(1).ask({ op: 'purge' });
  await node(1).stop();
  lab.run('mount --bind /dev/null $(command -v wireguard-go)');
  const state = clusterState(1, options);
  await expect(node(1).apply(state)).rejects.toThrow(/^NET_NO_ENCRYPTION .*no WireGuard/);
  expect(await node(1).ask({ op: 'support' })).toMatchObject({ publicKey: null });
  expect(node(1).run('ip route')).not.toMatch(/10\.1\.2\.0.* encap/);
  expect(node(1).run('ip route')).toMatch(/10\.2\.2\.0.* encap/);
});
