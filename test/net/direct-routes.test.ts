import { expect, test } from 'vitest';
import { formatCidr, formatIp, ipFromBytes, parseCidr } from '../../src/base/cidr.ts';
import { type OverlayPeer, overlayPortsDefault } from '../../src/model/node-network.ts';
import { type CheckedState, checkState } from '../../src/net/checked-state.ts';
import { kernelNames } from '../../src/net/link-names.ts';
import { findDirectRoutes } from '../../src/net/overlay/direct-routes.ts';
import {
  buildWireguardPeers,
  planWireguard,
  surplusAllowedIps,
} from '../../src/net/overlay/encryption-rules.ts';
import { buildOverlay } from '../../src/net/overlay/overlay-routes.ts';
import { directTable } from '../../src/net/overlay/ways.ts';
import type { WireguardPeer, WireguardState } from '../../src/os/wireguard.ts';
import { attachment, endpoint, network, stateOf } from '../e2e/net/lab.ts';

// This node has the network `n`, 10.77.1.0/24.
const names = kernelNames('golden');
const networkIds = new Set(['n']);

function peer(nodeNumber: number, subnets: string[], more: Partial<OverlayPeer> = {}): OverlayPeer {
  return {
    nodeId: `id${nodeNumber}`,
    hostname: `node${nodeNumber}`,
    nodeNumber,
    ip: `192.0.2.${nodeNumber}`,
    publicKey: `key${nodeNumber}`,
    isDirect: true,
    subnets: subnets.map((subnet) => ({
      networkId: subnet.startsWith('10.77.1.') ? 'n' : 'elsewhere',
      subnet,
      isEncrypted: true,
    })),
    ...more,
  };
}

function stateWith(peers: readonly OverlayPeer[], ips: readonly string[] = []): CheckedState {
  const endpoints = ips.map((ip, i) => endpoint(`c${i}`, [attachment('n', ip)]));
  const overlay = { nodeNumber: 1, ports: overlayPortsDefault, peers, endpoints: [], entrances: [] };
  return checkState({ ...stateOf([network('n', 1)], endpoints), overlay });
}

/** The rules that lead to the table of direct routes, and these. */
function directOf(state: CheckedState, canEncrypt = true): string[] {
  const overlay = state.overlay ?? expect.unreachable();
  const direct = findDirectRoutes(overlay, state);
  const paths = { canEncrypt, mtuOf: () => 1500 };
  const { rules, routes } = buildOverlay(overlay, names, {
    ...paths,
    families: [4],
    networkIds,
    direct,
  });
  return [
    ...rules.flatMap(({ source, target }) =>
      source && target ? [`from ${formatCidr(source)} to ${formatCidr(target)}`] : [],
    ),
    ...routes
      .filter((one) => one.table === directTable(names))
      .map(({ target, prefix, kind, via, tunnel }) => {
        const subnet = `${formatIp(ipFromBytes(target) ?? expect.unreachable())}/${prefix}`;
        return tunnel ? `${subnet} ${via} mtu ${tunnel.mtu}` : `${subnet} ${kind}`;
      }),
  ];
}

const wireguardPeers = (peers: readonly OverlayPeer[]): WireguardPeer[] =>
  buildWireguardPeers(stateWith(peers).overlay ?? expect.unreachable(), networkIds);
const block = '10.77.1.32/28';
const plain = { subnets: [{ networkId: 'n', subnet: block, isEncrypted: false }] };

test("only packets within this node's networks skip VXLAN", () => {
  expect(directOf(stateWith([peer(2, [block, '10.77.2.32/28'])]))).toEqual([
    'from 10.77.1.0/24 to 10.77.1.0/24',
    '10.77.1.32/28 wireguard mtu 1404',
  ]);
});

test.for<[string, Partial<OverlayPeer>, boolean]>([
  ['the other node needs it', { isDirect: false }, true],
  ['the other node has no key', { publicKey: null }, true],
  ['the network is not encrypted', plain, true],
  ['this node has no WireGuard', {}, false],
])('no packet skips VXLAN if %s', ([, more, canEncrypt]) => {
  expect(directOf(stateWith([peer(2, [block], more)]), canEncrypt)).toEqual([]);
});

test("fixed addresses in a node's block keep their route if they are here, or on a node that needs VXLAN", () => {
  const peers = [
    peer(2, [block]),
    peer(3, ['10.77.1.33/32'], { isDirect: false }),
    peer(4, ['10.77.1.34/32']),
  ];
  expect(directOf(stateWith(peers, ['10.77.1.2', '10.77.1.35'])).slice(1)).toEqual([
    '10.77.1.32/28 wireguard mtu 1404',
    '10.77.1.33/32 throw',
    '10.77.1.34/32 wireguard mtu 1404',
    '10.77.1.35/32 throw',
  ]);
});

test('WireGuard accepts the encrypted subnets of shared networks, each from one node', () => {
  const peers = [
    peer(2, ['10.77.1.16/28', '10.77.1.99/32', '10.77.2.16/28']),
    peer(3, ['10.77.1.99/32'], { isDirect: false }),
    peer(4, [], plain),
  ];
  expect(wireguardPeers(peers).map((one) => one.allowedIps.map(formatCidr))).toEqual([
    ['169.254.208.2/32', '10.77.1.16/28'],
    ['169.254.208.3/32', '10.77.1.99/32'],
    ['169.254.208.4/32'],
  ]);
});

test('a subnet is added to its peer, moved, or removed, without touching the others', () => {
  const before = wireguardPeers([peer(2, [block, '10.77.1.99/32']), peer(3, [])]);
  const now: WireguardState = {
    publicKey: 'public',
    port: 2377,
    peers: before.map((one) => ({ ...one, allowedIps: one.allowedIps.toReversed(), lastHandshakeS: 1 })),
  };
  const changeTo = (...list: OverlayPeer[]): unknown[] => {
    const [peers, key] = [wireguardPeers(list), { privateKey: 'private', publicKey: 'public' }];
    const change = planWireguard({ now, peers, before, port: 2377, key, epochS: 2 });
    return [change?.set.map((one) => one.publicKey) ?? [], surplusAllowedIps(now, peers)];
  };
  expect(changeTo(peer(2, [block, '10.77.1.99/32']), peer(3, []))).toEqual([[], []]);
  expect(changeTo(peer(2, [block]), peer(3, ['10.77.1.99/32']))).toEqual([['key3'], []]);
  expect(changeTo(peer(2, [block]), peer(3, []))).toEqual([[], [parseCidr('10.77.1.99/32')]]);
});
