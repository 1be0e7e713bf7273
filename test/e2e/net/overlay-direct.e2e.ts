import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeNetworkState, RemoteSubnet } from '../../../src/model/node-network.ts';
import { attachment, endpoint, type Order, type Peer } from './lab.ts';
import {
  clusterState,
  containerIp,
  containerIp6,
  keysOf,
  openNodes,
  startPeers,
  underlay4,
} from './nodes.ts';
import type { ClusterOptions, Nodes, TestNode } from './nodes.ts';

// Both networks are encrypted. Nodes 1 and 2 send packets directly; node 4 sends and gets only VXLAN.
const numbers = [1, 2, 4];
const vip = '10.1.255.1';
const targets = [containerIp('a', 2), containerIp6('a', 2)];
const patience = { timeoutMs: 15_000 };
let cluster: Nodes;
let peers: ReadonlyMap<string, Peer>;
let options: ClusterOptions;

const node = (n: number): TestNode => cluster.nodes.get(n) ?? expect.unreachable();
const ask = (name: string, order: Order): Promise<string> =>
  (peers.get(name) ?? expect.unreachable()).do(order);
const who = (name: string, host: string, port = 80): Promise<string> =>
  ask(name, { op: 'tcp', host, port, ...patience });
const applyAll = (more: Partial<ClusterOptions> = {}): Promise<unknown> =>
  Promise.all(numbers.map((n) => node(n).apply(clusterState(n, { ...options, ...more }))));
const linkOf = (n: number): string =>
  /^\d+: (fl\w+wg):/m.exec(node(n).run('ip -o link'))?.[1] ?? expect.unreachable();

/** The packets that match a rule in a namespace while `work` runs. */
async function countWhile(
  path: string,
  hook: string,
  match: string,
  work: () => unknown,
): Promise<number> {
  const { run } = cluster.lab;
  run(
    `nft 'table inet count { chain c { type filter hook ${hook} priority 300; ${match} counter; }; }'`,
    path,
  );
  await work();
  return Number(
    /packets (\d+)/.exec(run('nft list table inet count; nft delete table inet count', path))?.[1],
  );
}
const wrappedWhile = (work: () => unknown): Promise<number> =>
  countWhile(node(1).path, 'postrouting', 'udp dport 4790', work);

/** Node `n` also has this address of network A, as the other nodes see it. */
function withSingle(state: NodeNetworkState, n: number, ip: string): NodeNetworkState {
  const overlay = state.overlay ?? expect.unreachable();
  const single: RemoteSubnet = { networkId: 'a', subnet: `${ip}/32`, isEncrypted: true };
  const others = overlay.peers.map((one) =>
    one.nodeNumber === n ? { ...one, subnets: [...one.subnets, single] } : one,
  );
  return { ...state, overlay: { ...overlay, peers: others } };
}

beforeAll(async () => {
  cluster = openNodes(numbers);
  const names = { names: ['web'], tasksName: 'tasks.web', reverseName: 'web.a' };
  const members = [{ ip: containerIp('a', 2), ip6: null }];
  const port = { hostIp: '0.0.0.0', hostPort: 8080, protocol: 'tcp', whenEmpty: 'refuse' } as const;
  options = {
    numbers,
    isEncrypted: () => true,
    keys: await keysOf(cluster),
    vxlanOnly: [4],
    services: [{ networkId: 'a', ip: vip, ip6: null, ...names, members, whenEmpty: 'refuse' }],
    publishedPorts: [{ ...port, targets: [{ ip: containerIp('a', 2), port: 80 }] }],
    entrancePorts: [80],
  };
  await applyAll();
  peers = await startPeers(cluster);
});
afterAll(() => cluster.clean());

test('containers of one network need no VXLAN, also through a service or a published port', async () => {
  const wrapped = await wrappedWhile(async () => {
    expect(await who('a1', vip)).toBe('a2 to 10.1.1.10');
    expect(await who('a1', underlay4(1), 8080)).toBe('a2 to 10.1.1.10');
    for (const host of targets) {
      expect(await ask('a1', { op: 'udp', host, port: 80, ...patience })).toMatch(/^a2 to /);
      expect(await ask('a1', { op: 'echo', host, port: 81, bytes: 1e6, ...patience })).toBe('1000000');
    }
  });
  expect(wrapped).toBe(0);
});

test('all other packets use VXLAN', async () => {
  for (const [name, host, port, answer] of [
    ['a1', containerIp('a', 4), 80, 'a4 to 10.1.1.10'],
    ['b1', underlay4(1), 8080, 'a2 to 10.2.1.10'],
    ['n1', containerIp('a', 2), 80, 'a2 to 169.254.208.1'],
    ['client', underlay4(1), 8080, 'a2 to 198.51.100.10'],
  ] as const)
    expect(
      await wrappedWhile(async () => expect(await who(name, host, port)).toBe(answer)),
    ).toBeGreaterThan(0);
});

test('no packet is cut into fragments between the nodes', async () => {
  const fragments = await countWhile(
    node(2).path,
    'ingress device eth0',
    'ip frag-off & 0x3fff != 0',
    () => {
      for (const host of targets) {
        // Each of the two containers may lose one packet, for which it is told the size that fits.
        const command = [0.3, 0.3, 15]
          .map((waitS) => `ping -c 1 -W ${waitS} -s 1400 ${host}`)
          .join(' || ');
        expect(cluster.lab.run(command, node(1).containerPath('a1'))).toContain(' 0% packet loss');
      }
    },
  );
  expect(fragments).toBe(0);
});

test("a firewall's strict check of the reverse path accepts direct packets", async () => {
  const check = 'iifname "fl*wg" fib saddr . mark . iif oif missing';
  const refused = await countWhile(node(2).path, 'prerouting', check, async () => {
    for (const host of targets) expect(await who('a1', host)).toMatch(/^a2 to /);
  });
  expect(refused).toBe(0);
});

test.for<[string, string, string, number]>([
  ['its own block, which arrives', '10.1.1.77', '10.1.2.10', 1],
  ['its own IPv6 block, which arrives', 'fd00:a::1:77', 'fd00:a::2:10', 1],
  ["another node's block, in vain", '10.1.4.77', '10.1.2.10', 0],
  ["another node's IPv6 block, in vain", 'fd00:a::4:77', 'fd00:a::2:10', 0],
  ['another network, in vain', '10.2.1.77', '10.1.2.10', 0],
  ['another IPv6 network, in vain', 'fd00:b::1:77', 'fd00:a::2:10', 0],
  ["a client's address, in vain", '198.51.100.77', '10.1.2.10', 0],
])('through WireGuard alone, a node sends from %s', async ([, from, host, count]) => {
  const [ip, link] = [host.includes(':') ? 'ip -6' : 'ip', linkOf(1)];
  node(1).run(
    `${ip} addr add ${from} dev lo
     ${ip} route add table 77 default dev ${link}
     ${ip} rule add pref 1 from ${from} lookup 77`,
  );
  const arrived = await countWhile(node(2).containerPath('a2'), 'input', 'udp dport 9999', async () => {
    await ask('n1', { op: 'udp', host, port: 9999, from, timeoutMs: 50 });
    await who('a1', host);
  });
  node(1).run(`${ip} rule del pref 1; ${ip} route flush table 77; ${ip} addr flush dev lo to ${from}`);
  expect(arrived).toBe(count);
});

test('a connection continues while one node after the other changes between VXLAN and direct routes', async () => {
  const talked = ask('a1', { op: 'talk', host: containerIp('a', 2), port: 81, fromPort: 41_000 });
  for (const vxlanOnly of [numbers, [4]])
    for (const n of [1, 2]) {
      await node(n).apply(clusterState(n, { ...options, vxlanOnly }));
      for (const host of targets) expect(await who('a1', host)).toMatch(/^a2 to /);
    }
  await ask('a1', { op: 'hangUp', fromPort: 41_000 });
  expect(await talked).toMatch(/^\d+$/);
});

test("a fixed address in another node's block is reached from everywhere, until it is removed", async () => {
  const ip = '10.1.2.99';
  const own = clusterState(1, options);
  await node(1).apply({
    ...own,
    endpoints: [...own.endpoints, endpoint('fixed', [attachment('a', ip)])],
  });
  for (const n of [2, 4]) await node(n).apply(withSingle(clusterState(n, options), 1, ip));
  const fixed = await cluster.lab.peer(node(1).containerPath('fixed'));
  await fixed.do({ op: 'listenTcp', host: ip, port: 80, text: 'fixed' });
  for (const n of numbers) expect(await who(`a${n}`, ip)).toBe(`fixed to 10.1.${n}.10`);

  await node(2).apply(clusterState(2, options));
  const arrived = await countWhile(node(2).containerPath('a2'), 'input', `ip saddr ${ip}`, async () => {
    await fixed.do({ op: 'udp', host: containerIp('a', 2), port: 80, timeoutMs: 50 });
    expect(await who('a1', containerIp('a', 2))).toBe('a2 to 10.1.1.10');
  });
  expect(arrived).toBe(0);
});

test('a node that is purged has no route or rule left', async () => {
  const routes = (): string => node(1).run('ip rule; ip -6 rule; ip route show table all proto 98');
  expect(routes()).toMatch(/^throw 10\.1\.2\.99 /m);
  await node(1).ask({ op: 'purge' });
  expect(routes()).not.toMatch(/proto 98|throw|10\.1\./);
  await node(1).stop();
});

test("without WireGuard's link, nothing is sent unencrypted", async () => {
  await node(2).stop();
  node(2).run(`ip link del ${linkOf(2)}`);
  const sent = await countWhile(
    node(2).path,
    'postrouting',
    'oifname eth0 meta l4proto udp',
    async () => {
      for (const n of [1, 4])
        await ask('a2', { op: 'udp', host: containerIp('a', n), port: 80, timeoutMs: 50 });
    },
  );
  expect(sent).toBe(0);
});
