import { describe, expect, test } from 'vitest';
import { formatIp, ipFromBytes } from '../../src/base/cidr.ts';
import type { NodeNetworkState, Overlay, OverlayPeer } from '../../src/model/node-network.ts';
import { overlayPortsDefault } from '../../src/model/node-network.ts';
import { checkState } from '../../src/net/checked-state.ts';
import type { CheckedOverlay } from '../../src/net/overlay/checked-overlay.ts';
import type { WireguardChange, WireguardState } from '../../src/os/wireguard.ts';
import {
  buildWireguardPeers,
  peersToGreetLater,
  planWireguard,
} from '../../src/net/overlay/encryption-rules.ts';
import { formatElement } from '../../src/net/element-rules.ts';
import { buildFilterTable } from '../../src/net/filter-rules.ts';
import { kernelNames } from '../../src/net/link-names.ts';
import { buildOverlayElements } from '../../src/net/overlay/overlay-elements.ts';
import { buildOverlay, wireguardMtu } from '../../src/net/overlay/overlay-routes.ts';
import type { DesiredOverlay } from '../../src/net/overlay/overlay-routes.ts';
import { nodeIp } from '../../src/net/overlay/ways.ts';

const names = kernelNames('golden');
const peer = (nodeNumber: number, more: Partial<OverlayPeer> = {}): OverlayPeer => ({
  nodeId: `id${nodeNumber}`,
  hostname: `node${nodeNumber}`,
  nodeNumber,
  ip: `192.0.2.${nodeNumber}`,
  publicKey: `key${nodeNumber}`,
  subnets: [
    { networkId: 'n1', subnet: `10.201.1.${nodeNumber * 16}/28`, isEncrypted: true },
    { networkId: 'n1', subnet: `fd00:1::${nodeNumber}:0/112`, isEncrypted: true },
  ],
  ...more,
});
const overlayOf = (peers: readonly OverlayPeer[], more: Partial<Overlay> = {}): Overlay => ({
  nodeNumber: 1,
  ports: overlayPortsDefault,
  peers,
  endpoints: [],
  entrances: [],
  ...more,
});
const stateOf = (overlay: Overlay): NodeNetworkState => ({
  networks: [
    {
      id: 'n1',
      name: 'front',
      subnet: '10.201.1.0/24',
      gateway: '10.201.1.1',
      subnet6: 'fd00:1::/64',
      gateway6: 'fd00:1::1',
      isInternal: false,
      mtu: null,
    },
  ],
  endpoints: [],
  services: [],
  publishedPorts: [],
  overlay,
});
const checked = (overlay: Overlay): CheckedOverlay =>
  checkState(stateOf(overlay)).overlay ?? expect.unreachable();
const elementsOf = (overlay: Overlay): string[] =>
  buildOverlayElements(checked(overlay), checkState(stateOf(overlay)).networks, names).map((one) =>
    formatElement(one, names.table).replace(`add element inet ${names.table} `, ''),
  );
const built = (overlay: Overlay, canEncrypt = true): DesiredOverlay =>
  buildOverlay(checked(overlay), names, {
    canEncrypt,
    mtuOf: () => 1500,
    families: [4, 6],
    networkIds: new Set(['n1']),
    direct: { networks: [], targets: [] },
  });
const routesOf = (overlay: Overlay, canEncrypt = true): string[] =>
  built(overlay, canEncrypt).routes.map(({ target, prefix, table, kind, tunnel }) => {
    const ip = (bytes: Uint8Array): string => formatIp(ipFromBytes(bytes) ?? expect.unreachable());
    const way = tunnel?.ip ? `to ${ip(tunnel.ip)} mtu ${tunnel.mtu}` : kind;
    return `${table === 254 ? 'main' : `0x${table.toString(16)}`} ${ip(target)}/${prefix} ${way}`;
  });

const mixed = overlayOf(
  [
    peer(2),
    peer(3, {
      ip: '2001:db8::3',
      subnets: [{ networkId: 'n2', subnet: '10.201.2.48/28', isEncrypted: false }],
    }),
  ],
  {
    entrances: [
      { ip: '10.201.1.20', port: 80, protocol: 'tcp', isEncrypted: true },
      { ip: 'fd00:1::14', port: 53, protocol: 'udp', isEncrypted: false },
    ],
  },
);

describe('a node of a cluster', () => {
  test('has these rules in addition', async () => {
    const alone = new Set(buildFilterTable(names).split('\n'));
    const text = buildFilterTable(names, overlayPortsDefault)
      .split('\n')
      .filter((line) => !alone.has(line) || /^\t(chain|})/.test(line))
      .join('\n')
      .replaceAll(/\tchain \w+ \{\n\t\}\n/g, '');
    await expect(`${text}\n`).toMatchFileSnapshot('golden/overlay-table.nft');
  });

  test('has these elements and routes in addition', async () => {
    const { rules } = built(mixed);
    const text = [
      '# elements',
      ...elementsOf(mixed),
      '',
      '# routes',
      ...routesOf(mixed),
      '',
      '# policy rules for IPv4',
      ...rules
        .filter((rule) => rule.family === 4)
        .map(({ priority, isInverted, mark, mask, action }) => {
          const marks = `${isInverted ? 'not ' : ''}0x${mark.toString(16)}/0x${mask.toString(16)}`;
          return `${priority} ${marks} ${Object.values(action).join(' ')}`;
        }),
    ];
    await expect(`${text.join('\n')}\n`).toMatchFileSnapshot('golden/overlay.txt');
  });
});

describe('encrypted networks', () => {
  test.for<[string, OverlayPeer, boolean]>([
    ['this node has no WireGuard', peer(2), false],
    ['the other node has no key', peer(2, { publicKey: null }), true],
  ])('have no route if %s, and nothing is sent by another way', ([, one, canEncrypt]) => {
    expect(routesOf(overlayOf([one]), canEncrypt)).toEqual([]);
    // This node has no route to other networks, either.
    const subnets = [{ networkId: 'elsewhere', subnet: '10.201.9.32/28', isEncrypted: true }];
    expect(routesOf(overlayOf([{ ...one, subnets }]), canEncrypt)).toEqual([
      'main 10.201.9.32/28 unreachable',
    ]);
  });

  test('accept no unencrypted packets: no address of a node is known for them', () => {
    const elements = elementsOf(overlayOf([peer(2)]));
    expect(elements.filter((one) => /^peers/.test(one))).toEqual([]);
    expect(elements.filter((one) => /^encrypted_peers/.test(one))).toHaveLength(1);
  });
});

test('of two nodes with one address, unencrypted packets come from the newer one', () => {
  const subnets = [{ networkId: 'n1', subnet: '10.201.1.32/28', isEncrypted: false }];
  const peers = [peer(2), peer(3, { ip: '192.0.2.2', subnets })];
  const sets = (overlay: Overlay): string[] =>
    elementsOf(overlay).filter((one) => /^(peers4|zones)/.test(one));
  const alone = sets(overlayOf(peers.slice(1)));
  expect(alone.filter((one) => one.startsWith('peers4'))).toHaveLength(1);
  expect(sets(overlayOf(peers)).filter((one) => one.startsWith('peers4'))).toEqual(
    alone.filter((one) => one.startsWith('peers4')),
  );
});

describe('the WireGuard peers', () => {
  const key = { privateKey: 'private', publicKey: 'public' };
  const epochS = 1_000_000;
  const peersAt = (ip: string) =>
    buildWireguardPeers(checked(overlayOf([peer(2, { ip }), peer(3)])), new Set(['n1']));
  const peers = peersAt('192.0.2.2');
  const now: WireguardState = {
    publicKey: 'public',
    port: 2377,
    peers: peers.map((one) => ({ ...one, lastHandshakeS: epochS - 30 })),
  };
  const roamed: WireguardState = {
    ...now,
    peers: now.peers.map((one) => ({
      ...one,
      endpoint: { ip: nodeIp(9, overlayPortsDefault), port: 9 },
    })),
  };
  const plan = (more: Partial<Parameters<typeof planWireguard>[0]>): WireguardChange | null =>
    planWireguard({ now, peers, before: peers, port: 2377, key, epochS, ...more });

  test('are not touched if nothing has changed, also after a restart', () => {
    expect(plan({})).toBeNull();
    expect(plan({ before: null })).toBeNull();
  });

  test('get the key and the port of a new link', () => {
    const empty: WireguardState = { publicKey: null, port: 0, peers: [] };
    expect(plan({ now: empty })).toEqual({ privateKey: 'private', port: 2377, set: peers, remove: [] });
  });

  test('keep an address that they have moved to, for example behind a NAT', () => {
    expect(plan({ now: roamed })).toBeNull();
  });

  test('are contacted later by the node with the higher number, if they are new', () => {
    const overlay = checked(overlayOf([peer(1), peer(3), peer(5)], { nodeNumber: 4 }));
    expect(peersToGreetLater(overlay, { ...now, peers: [] })).toEqual(['key1', 'key3']);
    expect(peersToGreetLater(overlay, now)).toEqual(['key1']);
  });

  test('get another address if the cluster has one', () => {
    const moved = peersAt('192.0.2.99');
    expect(plan({ peers: moved })).toEqual({ set: [moved[0]], remove: [] });
  });

  test('are removed with their node', () => {
    expect(plan({ peers: peers.slice(1) })).toEqual({ set: [], remove: ['key2'] });
  });
});

test('a subnet inside another one of the same node is left out, as the kernel rejects overlaps', () => {
  const subnets = ['10.201.1.33/32', '10.201.1.32/28', '10.201.1.32/28', '10.201.1.99/32'].map(
    (subnet) => ({ networkId: 'n1', subnet, isEncrypted: true }),
  );
  const blocks = elementsOf(overlayOf([peer(2, { subnets })])).filter((one) => /^blocks/.test(one));
  expect(blocks.map((one) => /\. (\S+)/.exec(one)?.[1])).toEqual(['10.201.1.32/28', '10.201.1.99/32']);
});

test.for([
  [1500, 4, 1440],
  [1500, 6, 1408],
  [1400, 4, 1328],
] as const)(
  'WireGuard sends packets of a path of %i bytes over IPv%i in one piece',
  ([path, family, mtu]) => {
    expect(wireguardMtu(path, family)).toBe(mtu);
  },
);

test('nodes have different addresses, also in clusters that share a machine', () => {
  const texts = [1, 255, 256, 4094].flatMap((n) =>
    [4790, 4791, 4792, 4793].map((port) => formatIp(nodeIp(n, { ...overlayPortsDefault, plain: port }))),
  );
  expect(new Set(texts).size).toBe(16);
  expect(texts.filter((one) => !/^169\.254\.(1[789]|2[0-3])\d\.\d+$/.test(one))).toEqual([]);
});

test('instances on one machine have different marks and policy rules', () => {
  const all = Array.from({ length: 20 }, (_, i) => kernelNames(`instance ${i}`));
  expect(new Set(all.map((one) => one.mark)).size).toBe(20);
  expect(new Set(all.map((one) => one.rulePriority)).size).toBeGreaterThan(18);
  for (const one of all) expect(one.mark & 0xc000).toBe(0);
});

test.for<[string, Overlay, RegExp]>([
  ['two nodes with one number', overlayOf([peer(2), peer(2)]), /node number 2 is given twice/],
  ['the own number twice', overlayOf([peer(1)]), /node number 1 is given twice/],
  ['a number above the last', overlayOf([peer(4095)]), /4095/],
  ['an invalid address', overlayOf([peer(2, { ip: 'node2' })]), /node2: "node2" is not an address/],
])('%s is refused', ([, overlay, words]) => {
  expect(() => checkState(stateOf(overlay))).toThrow(words);
});

test('a replaced node and its successor with the same address have no overlapping ranges', () => {
  const at = (nodeNumber: number, subnet: string): OverlayPeer =>
    peer(nodeNumber, { ip: '192.0.2.9', subnets: [{ networkId: 'n1', subnet, isEncrypted: true }] });
  const elements = elementsOf(overlayOf([at(2, '10.201.1.41/32'), at(3, '10.201.1.32/28')]));
  expect(elements.filter((one) => one.startsWith('home4'))).toEqual([
    expect.stringContaining('10.201.1.32/28'),
  ]);
  expect(elements.filter((one) => one.startsWith('blocks4'))).toHaveLength(2);
});
