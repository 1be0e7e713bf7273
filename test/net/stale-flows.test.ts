import { describe, expect, test } from 'vitest';
import { runAtOnce } from '../../src/base/pacer.ts';
import type { NodeNetworkState } from '../../src/model/node-network.ts';
import { checkState } from '../../src/net/checked-state.ts';
import { buildBalanced, buildElements, encodeElement } from '../../src/net/element-rules.ts';
import type { Balanced } from '../../src/net/balance.ts';
import { balancedId, createBalancer, elementKey } from '../../src/net/balanced-elements.ts';
import { settleDatagrams, vipVerdict } from '../../src/net/datagram-sets.ts';
import { datagramIdsMax } from '../../src/net/filter-rules.ts';
import { kernelNames } from '../../src/net/link-names.ts';
import type { Flow } from '../../src/os/netlink-conntrack.ts';
import type { NftElement } from '../../src/os/netlink-nft.ts';
import { createMemberIndex, staleFlows } from '../../src/net/stale-flows.ts';
import { state } from './example-state.ts';

describe('tracked connections that a change makes invalid', () => {
  const ip = (text: string): Buffer => Buffer.from(text.split('.').map(Number));
  const port = (...targets: readonly string[]): NodeNetworkState['publishedPorts'][number] => ({
    hostIp: '0.0.0.0',
    hostPort: 53,
    protocol: 'udp',
    targets: targets.map((one) => ({ ip: one, port: 5353 })),
    whenEmpty: 'refuse',
  });
  const service = (...members: readonly string[]): NodeNetworkState['services'][number] => ({
    networkId: 'n1',
    ip: '10.201.1.200',
    ip6: null,
    names: ['dns'],
    tasksName: 'tasks.dns',
    reverseName: 'dns.front',
    members: members.map((one) => ({ ip: one, ip6: null })),
    whenEmpty: 'refuse',
  });
  const balancedOf = (
    ports: NodeNetworkState['publishedPorts'],
    services: NodeNetworkState['services'],
  ): readonly Balanced[] => buildBalanced(checkState({ ...state, publishedPorts: ports, services }));
  const membersOf = (balanced: readonly Balanced[]) => createMemberIndex()(balanced);
  const elementsOf = (balanced: readonly Balanced[]) =>
    runAtOnce(createBalancer()(balanced, new Map()))
      .flat()
      .map(([, one]) => one);
  const flow = (
    protocol: number,
    target: string,
    targetPort: number,
    answeredBy: string,
    answerPort: number,
  ): Flow => ({
    original: { source: ip('192.0.2.7'), target: ip(target), protocol, sourcePort: 9, targetPort },
    reply: {
      source: ip(answeredBy),
      target: ip('192.0.2.7'),
      protocol,
      sourcePort: answerPort,
      targetPort: 9,
    },
    raw: { family: 2, original: Buffer.alloc(0), id: undefined },
  });
  const own = {
    hostAddresses: () => new Set([ip('192.0.2.1').toString('hex')]),
    datagramIds: () => new Set([balancedId({ kind: 'vip', family: 0 }, ip('10.201.1.200'))]),
  };

  test('of a published port: those to removed members, and those from before it was published', () => {
    const now = balancedOf([port('10.201.1.3', '10.201.1.4')], []);
    const isStale = staleFlows({ removed: [], added: elementsOf(now) }, membersOf(now), own);
    const stale = [
      flow(17, '192.0.2.1', 53, '10.201.1.2', 5353),
      flow(17, '192.0.2.1', 53, '10.201.1.3', 5353),
      flow(17, '192.0.2.1', 53, '192.0.2.1', 53),
      // An application's own query to an external server.
      flow(17, '198.51.100.1', 53, '198.51.100.1', 53),
      flow(6, '192.0.2.1', 53, '10.201.1.2', 5353),
      flow(17, '192.0.2.1', 54, '10.201.1.2', 5353),
    ].map((one) => isStale?.(one));
    expect(stale).toEqual([true, false, true, false, false, false]);
  });

  test('of a port that is no longer published: all', () => {
    expect(
      staleFlows(
        { removed: elementsOf(balancedOf([port('10.201.1.3')], [])), added: [] },
        new Map(),
        own,
      )?.(flow(17, '192.0.2.1', 53, '10.201.1.3', 5353)),
    ).toBe(true);
  });

  test('of a virtual address: those to removed members, whatever their port', () => {
    const now = balancedOf([], [service('10.201.1.3')]);
    const isStale = staleFlows({ removed: [], added: elementsOf(now) }, membersOf(now), own);
    expect(
      ['10.201.1.2', '10.201.1.3'].map((one) => isStale?.(flow(17, '10.201.1.200', 4000, one, 4000))),
    ).toEqual([true, false]);
  });

  test('are not searched for if a service only gets more members', () => {
    const [few, many] = [['10.201.1.3'], ['10.201.1.3', '10.201.1.4']].map((ips) =>
      balancedOf([], [service(...ips)]),
    );
    const change = (from: readonly Balanced[] = [], to: readonly Balanced[] = []) =>
      staleFlows({ removed: elementsOf(from), added: elementsOf(to) }, membersOf(to), own);
    expect(change(few, many)).toBeNull();
    expect(change(many, few)).not.toBeNull();
  });

  test('are not searched for if a service that only had TCP connections loses a member', () => {
    const [few, many] = [['10.201.1.3'], ['10.201.1.3', '10.201.1.4']].map((ips) =>
      balancedOf([], [service(...ips)]),
    );
    const changed = { removed: elementsOf(many ?? []), added: elementsOf(few ?? []) };
    expect(
      staleFlows(changed, membersOf(few ?? []), { ...own, datagramIds: () => new Set() }),
    ).toBeNull();
  });

  test('are not searched for if only containers or TCP ports have changed', () => {
    const elements = [
      ...buildElements(checkState(state), kernelNames('golden')).map(encodeElement),
      ...elementsOf(balancedOf([{ ...port('10.201.1.3'), protocol: 'tcp' }], [])),
    ];
    expect(staleFlows({ removed: elements, added: elements }, new Map(), own)).toBeNull();
  });
});

describe('the set of virtual addresses that have had datagrams', () => {
  const address = (n: number): Buffer => Buffer.from([10, 201, n >> 8, n & 255]);
  const noted = (n: number): NftElement => ({
    set: 'datagrams4',
    key: address(n),
    keyEnd: null,
    data: null,
  });
  const tableOf = (...addresses: readonly number[]): ReadonlyMap<string, NftElement> =>
    new Map(addresses.map((n) => vipVerdict(0, address(n))).map((one) => [elementKey(one), one]));
  const full = Array.from({ length: datagramIdsMax }, (_, n) => noted(n));

  test('loses those that no longer exist', () => {
    expect(settleDatagrams(0, [noted(1), noted(2)], tableOf(2, 3))).toEqual({
      remove: [noted(1)],
      add: [],
    });
  });

  test('gets all others before it has room again, because it may lack some', () => {
    const others = [datagramIdsMax, datagramIdsMax + 1];
    const all = full.map((_, n) => n);
    expect(settleDatagrams(0, full, tableOf(...all.slice(2), ...others))).toEqual({
      remove: [noted(0), noted(1)],
      add: others.map(noted),
    });
    expect(settleDatagrams(0, full, tableOf(...all.slice(1), ...others))).toEqual({
      remove: [noted(0)],
      add: [noted(datagramIdsMax)],
    });
    expect(settleDatagrams(0, full, tableOf(...all, ...others))).toEqual({ remove: [], add: [] });
  });
});
