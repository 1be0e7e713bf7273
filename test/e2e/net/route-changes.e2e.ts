import { afterAll, beforeAll, expect, test } from 'vitest';
import { askMany, clusterState, containerIp, openNodes, underlay4 } from './nodes.ts';

// Node 1 forwards a published port to containers on the nodes 2 and 4, while its routes to them change.
const plain = { numbers: [1, 2, 4], isEncrypted: () => false, entrancePorts: [80] };
let cluster, client;

beforeAll(async () => {
  cluster = openNodes(plain.numbers);
  client = await cluster.lab.peer(cluster.clientPath);
  for (const n of [2, 4]) {
    const node = cluster.nodes.get(n);
    await node.apply(clusterState(n, plain));
    const server = await cluster.lab.peer(node.containerPath(`a${n}`));
    await server.do({ op: 'listenTcp', host: '::', port: 80, text: 'served' });
  }
});
afterAll(() => cluster.clean());

/** A node with a container on the network has routes to the blocks of the other nodes. */
function onNetwork(numbers: number[]) {
  const targets = numbers.map((n) => ({ ip: containerIp('a', n), port: 80 }));
  const state = clusterState(1, {
    ...plain,
    publishedPorts: [
      { hostIp: '0.0.0.0', hostPort: 8080, protocol: 'tcp', targets, whenEmpty: 'refuse' },
    ],
  });
  const peers = state.overlay?.peers.map((peer) =>
    numbers.includes(peer.nodeNumber) ? peer : { ...peer, subnets: [] },
  );
  return { ...state, overlay: { ...state.overlay, peers, endpoints: [] } };
}

/** Any other node only has a route to each target. */
function offNetwork(numbers: number[]) {
  const state = onNetwork(numbers);
  const peers = state.overlay?.peers.map((peer) => ({
    ...peer,
    subnets: numbers
      .filter((n) => n === peer.nodeNumber)
      .map((n) => ({ networkId: 'a', subnet: `${containerIp('a', n)}/32`, isEncrypted: false })),
  }));
  return { ...state, networks: [], endpoints: [], overlay: { ...state.overlay, peers } };
}

function withoutNode4() {
  const state = onNetwork([2]);
  return { ...state, overlay: { ...state.overlay, peers: state.overlay.peers?.slice(0, 1) } };
}

test.for([
  ['joins the network', offNetwork([2, 4]), onNetwork([2, 4])],
  ['leaves the network', onNetwork([2, 4]), offNetwork([2, 4])],
  ['learns of a container that is already serving', onNetwork([2]), onNetwork([2, 4])],
  // A node that is removed together with its subnets would have their connections reset.
  ['learns of a node together with its container', onNetwork([2]), withoutNode4(), onNetwork([2, 4])],
])('no connection fails while a node %s', async ([, ...states]) => {
  const after = states.pop();
  const node = cluster.nodes.get(1);
  const order = { op: 'tcp', host: underlay4(1), port: 8080, timeoutMs: 20_000 } as const;
  const answers = new Set();
  for (let round = 0; round < 15; round += 1) {
    for (const before of states) await node.apply(before);
    const change = { isDone: false };
    const ask = async () => {
      while (!change.isDone) for (const one of await askMany(client, order, 10)) answers.add(one);
    };
    await Promise.all([ask(), ask(), node.apply(after).finally(() => (change.isDone = true))]);
  }
  expect([...answers]).toEqual(['served to 198.51.100.10']);
});
