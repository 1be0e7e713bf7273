import { expect, test } from 'vitest';
import { ipToBytes, parseIp } from '../../src/base/cidr.ts';
import { type NodeNetworkState, overlayPortsDefault } from '../../src/model/node-network.ts';
import { newlyLost } from '../../src/net/overlay/lost-flows.ts';

function stateOf(
  subnets: Readonly<Record<string, readonly string[]>>,
  lostIps: readonly string[] = [],
  bootIds: Readonly<Record<string, string>> = {},
): Pick<NodeNetworkState, 'overlay' | 'endpoints'> {
  const peers = Object.entries(subnets).map(([nodeId, all], index) => ({
    nodeId,
    hostname: nodeId,
    nodeNumber: index + 2,
    ip: '192.0.2.2',
    publicKey: null,
    bootId: bootIds[nodeId],
    subnets: all.map((subnet) => ({ networkId: 'a', subnet, isEncrypted: true })),
  }));
  const overlay = {
    nodeNumber: 1,
    ports: overlayPortsDefault,
    peers,
    endpoints: [],
    entrances: [],
    lostIps,
  };
  return { overlay, endpoints: [] };
}

const both = { two: ['10.1.2.0/24'], three: ['10.1.3.0/24', '10.1.2.7/32'] };
const addresses = ['10.1.2.5', '10.1.2.6', '10.1.2.7', '10.1.3.5', 'fd00::5'];

test.for([
  ['nothing changes', stateOf(both), stateOf(both), null],
  [
    'a container is lost',
    stateOf(both),
    stateOf(both, ['10.1.2.5', 'fd00:0::5']),
    ['10.1.2.5', 'fd00::5'],
  ],
  ['it stays lost', stateOf(both, ['10.1.2.5']), stateOf(both, ['10.1.2.5']), null],
  [
    'another one follows',
    stateOf(both, ['10.1.2.5']),
    stateOf(both, ['10.1.2.5', '10.1.2.6']),
    ['10.1.2.6'],
  ],
  ['the daemon was down meanwhile', null, stateOf(both, ['10.1.2.5']), ['10.1.2.5']],
  ['a node is removed', stateOf(both), stateOf({ three: both.three }), ['10.1.2.5', '10.1.2.6']],
  [
    'a node has booted',
    stateOf(both, [], { two: 'a', three: 'a' }),
    stateOf(both, [], { two: 'b', three: 'a' }),
    ['10.1.2.5', '10.1.2.6'],
  ],
  [
    'a node with a single address has booted',
    stateOf(both, [], { two: 'a', three: 'a' }),
    stateOf(both, [], { two: 'a', three: 'b' }),
    ['10.1.2.7', '10.1.3.5'],
  ],
  ['an upgraded leader names the boots', stateOf(both), stateOf(both, [], { two: 'a' }), null],
  ['an older leader takes over', stateOf(both, [], { two: 'a' }), stateOf(both), null],
  ['a node gives a block back', stateOf(both), stateOf({ ...both, two: [] }), null],
] as const)('the addresses whose connections are reset if %s', ([, before, now, expected]) => {
  const isLost = newlyLost(before, now);
  const bytesOf = (text: string): Buffer =>
    Buffer.from(ipToBytes(parseIp(text) ?? expect.unreachable()));
  expect(isLost && addresses.filter((one) => isLost(bytesOf(one)))).toEqual(expected);
});
