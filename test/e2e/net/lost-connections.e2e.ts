import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeNetworkState } from '../../../src/model/node-network.ts';
import type { Peer } from './lab.ts';
import {
  clusterState,
  containerIp,
  containerIp6,
  keysOf,
  type Nodes,
  openNodes,
  startPeers,
  underlay4,
  underlay6,
} from './nodes.ts';

// Node 2 is lost, as node 1 sees it. Node 4 stays. The tests build on each other.
const numbers = [1, 2, 4];
const vip = { ip: '10.1.255.1', ip6: 'fd00:a::ff:1' };
let cluster: Nodes;
let keys: ReadonlyMap<number, string>;
let peers: ReadonlyMap<string, Peer>;
const peer = (name: string): Peer => peers.get(name) ?? expect.unreachable();
const node = (n: number) => cluster.nodes.get(n) ?? expect.unreachable();
const patiently = { timeout: 15_000 };

/** In: the node with the service's container; null: the replacement is not ready. */
function stateOf(
  n: number,
  serving: number | null,
  more: { lostIps?: string[]; numbers?: number[] } = {},
): NodeNetworkState {
  const members =
    serving === null ? [] : [{ ip: containerIp('a', serving), ip6: containerIp6('a', serving) }];
  const names = { names: ['echo'], tasksName: 'tasks.echo', reverseName: 'echo.a' };
  const state = clusterState(n, {
    numbers: more.numbers ?? numbers,
    isEncrypted: () => true,
    keys,
    entrancePorts: [81],
    services: [{ networkId: 'a', ...vip, ...names, members, whenEmpty: 'hold' }],
    publishedPorts: (['ip', 'ip6'] as const).map((family) => ({
      hostIp: family === 'ip' ? '0.0.0.0' : '::',
      hostPort: 8081,
      protocol: 'tcp',
      targets: members.map((one) => ({ ip: one[family], port: 81 })),
      whenEmpty: 'hold',
    })),
  });
  return {
    ...state,
    overlay: { ...(state.overlay ?? expect.unreachable()), lostIps: more.lostIps ?? [] },
  };
}

const ways = [
  ['a1', vip.ip, 81],
  ['a1', vip.ip6, 81],
  ['a1', containerIp('a', 2), 81],
  ['a1', containerIp6('a', 2), 81],
  ['b1', underlay4(1), 8081],
  ['client', underlay4(1), 8081],
  ['client', underlay6(1), 8081],
  ['n1', underlay4(1), 8081],
  ['n1', '127.0.0.1', 8081],
] as const;

function statesOf(isAsking: boolean): Promise<string[]> {
  return Promise.all(
    ways.map(
      async ([from, name]) =>
        `${from} to ${name}: ${await peer(from).do({ op: 'stateOf', name, isAsking })}`,
    ),
  );
}
const allAre = (state: string): string[] => ways.map(([from, name]) => `${from} to ${name}: ${state}`);
const other = (isAsking = true): Promise<string> =>
  peer('a1').do({ op: 'stateOf', name: 'other', isAsking });
const accepted = (): string =>
  cluster.lab.run('ss -Htn state established sport = :81', node(1).containerPath('a1'));

beforeAll(async () => {
  cluster = openNodes(numbers);
  keys = await keysOf(cluster);
  await Promise.all(numbers.map((n) => node(n).apply(stateOf(n, 2))));
  peers = await startPeers(cluster);
  for (const [from, host, port] of ways) await peer(from).do({ op: 'open', name: host, host, port });
  await peer('a1').do({ op: 'open', name: 'other', host: containerIp('a', 4), port: 81 });
  await peer('a2').do({ op: 'open', name: 'inward', host: containerIp('a', 1), port: 81 });
});
afterAll(() => cluster.clean());

test('connections stay with a container that only leaves its service', async () => {
  await node(1).apply(stateOf(1, 4));
  expect(await statesOf(true)).toEqual(allAre('open'));
  await node(1).apply(stateOf(1, 2));
});

test('idle and busy connections of a lost container are reset, before its replacement is ready', async () => {
  const udp = { op: 'udp', host: vip.ip, port: 80, flow: 'same', timeoutMs: 5000 } as const;
  expect(await peer('a1').do(udp)).toMatch(/^a2 /);
  await peer('a1').do({ op: 'open', name: 'busy', host: vip.ip, port: 81 });
  expect(accepted()).toContain(containerIp('a', 2));
  cluster.lab.run('ip link set node2 nomaster');
  const busy = peer('a1').do({ op: 'stateOf', name: 'busy', isAsking: true });
  const lostIps = [containerIp('a', 2), containerIp6('a', 2)];
  await node(1).apply(stateOf(1, null, { lostIps }));
  expect(await busy).toBe('ECONNRESET');
  await expect.poll(() => statesOf(false), patiently).toEqual(allAre('ECONNRESET'));
  await expect.poll(accepted, patiently).toBe('');
  await node(1).apply(stateOf(1, 4, { lostIps }));
  expect(await peer('a1').do(udp)).toMatch(/^a4 /);
  expect(await other()).toBe('open');
});

test('so are those of a node that is removed from the cluster', async () => {
  cluster.lab.run('ip link set node4 nomaster');
  await node(1).apply(stateOf(1, null, { numbers: [1, 2] }));
  await expect.poll(() => other(false), patiently).toBe('ECONNRESET');
});
