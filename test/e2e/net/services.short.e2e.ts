import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createPacer } from '../../../src/base/pacer.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { parseIp } from '../../../src/base/cidr.ts';
import type { NodeNetworkState, VirtualService } from '../../../src/model/node-network.ts';
import { datagramIdsMax, setNames } from '../../../src/net/filter-rules.ts';
import { createFilter } from '../../../src/net/filter.ts';
import { kernelNames } from '../../../src/net/link-names.ts';
import type { Net } from '../../../src/net/net.ts';
import { attachment, endpoint, network, openLab, stateOf } from './lab.ts';
import type { Lab, Peer } from './lab.ts';

let lab: Lab;
let net: Net;
const peers = new Map<string, Peer>();
const front = network('front', 1, { subnet6: 'fd77:1::/64', gateway6: 'fd77:1::1' });
const back = network('back', 2);
const vip = '10.77.1.200';
const vip6 = 'fd77:1::200';
const place = (n: number): { ip: string; ip6: string } => ({ ip: `10.77.1.${n}`, ip6: `fd77:1::${n}` });
const endpoints = [
  endpoint('client', [attachment('front', '10.77.1.2', { ip6: 'fd77:1::2' })]),
  ...[3, 4, 5].map((n) =>
    endpoint(`web-${n}`, [attachment('front', place(n).ip, { ip6: place(n).ip6, names: [`web-${n}`] })]),
  ),
  endpoint('stranger', [attachment('back', '10.77.2.2')]),
];
const service = (members: readonly number[], more: Partial<VirtualService> = {}): VirtualService => ({
  networkId: 'front',
  ip: vip,
  ip6: vip6,
  names: ['web', 'www'],
  tasksName: 'tasks.web',
  reverseName: 'web.front',
  members: members.map(place),
  whenEmpty: 'refuse',
  ...more,
});
const publish = (
  members: readonly number[],
  whenEmpty: 'hold' | 'refuse' = 'refuse',
): NodeNetworkState['publishedPorts'] =>
  (['tcp', 'udp'] as const).map((protocol) => ({
    hostIp: '0.0.0.0',
    hostPort: 8080,
    protocol,
    targets: members.map((n) => ({ ip: place(n).ip, port: protocol === 'tcp' ? 80 : 81 })),
    whenEmpty,
  }));
const apply = (
  services: readonly VirtualService[],
  ports: NodeNetworkState['publishedPorts'] = [],
): Promise<void> => net.apply(stateOf([front, back], endpoints, ports, services));
const peer = (name: string): Peer => peers.get(name) ?? expect.unreachable();
const from = async (
  name: string,
  order: Parameters<Peer['do']>[0],
  times: number,
): Promise<string[]> => {
  const answers = await Promise.all(Array.from({ length: times }, () => peer(name).do(order)));
  return [...new Set(answers)].sort();
};

beforeAll(async () => {
  lab = openLab();
  net = lab.newNet('services');
  for (const one of endpoints) await net.createNamespace(one.id);
  await apply([service([3, 4, 5])]);
  for (const one of endpoints) peers.set(one.id, await lab.peer(`${lab.runRoot}/netns/${one.id}`));
  peers.set('host', await lab.peer());
  for (const n of [3, 4, 5]) {
    await peer(`web-${n}`).do({ op: 'listenTcp', host: '::', port: 80, text: `web-${n}` });
    await peer(`web-${n}`).do({ op: 'listenUdp', host: '0.0.0.0', port: 81, text: `web-${n}` });
  }
});
afterAll(async () => {
  await net.purge();
  await lab.clean();
});

describe("a service's virtual address", () => {
  test('reaches each member, over IPv4 and IPv6, TCP and UDP', async () => {
    await apply([service([3, 4, 5])]);
    expect(await from('client', { op: 'tcp', host: vip, port: 80 }, 40)).toEqual([
      'web-3 to 10.77.1.2',
      'web-4 to 10.77.1.2',
      'web-5 to 10.77.1.2',
    ]);
    expect(await from('client', { op: 'tcp', host: vip6, port: 80 }, 40)).toEqual([
      'web-3 to fd77:1::2',
      'web-4 to fd77:1::2',
      'web-5 to fd77:1::2',
    ]);
    expect(await from('client', { op: 'udp', host: vip, port: 81 }, 40)).toEqual([
      'web-3 to 10.77.1.2',
      'web-4 to 10.77.1.2',
      'web-5 to 10.77.1.2',
    ]);
  });

  test('also works for the members themselves', async () => {
    expect(await from('web-3', { op: 'tcp', host: vip, port: 80 }, 40)).toEqual([
      'web-3 to 10.77.1.1',
      'web-4 to 10.77.1.3',
      'web-5 to 10.77.1.3',
    ]);
  });

  test("is what the service's names resolve to", async () => {
    expect(await peer('client').do({ op: 'names', server: '10.77.1.1', name: 'WWW', type: 'A' })).toBe(
      `["${vip}"]`,
    );
    expect(
      await peer('client').do({ op: 'names', server: '10.77.1.1', name: 'web.front', type: 'AAAA' }),
    ).toBe(`["${vip6}"]`);
    expect(await peer('client').do({ op: 'names', server: '10.77.1.1', name: vip, type: 'PTR' })).toBe(
      '["web.front"]',
    );
  });

  test('is unreachable from other networks', async () => {
    expect(await peer('stranger').do({ op: 'tcp', host: vip, port: 80, timeoutMs: 500 })).not.toMatch(
      /web/,
    );
  });

  test('is where the connections of its callers come from, which outlast scaling', async () => {
    const [client, { ip: host, ip6 }] = [peer('client'), place(2)];
    await client.do({ op: 'listenTcp', host: '::', port: 90, text: 'client' });
    await client.do({ op: 'listenEcho', host: '::', port: 91 });
    const single = service([3], { callers: [3, 4].map(place) });
    await apply([single]);
    for (const name of ['web-3', 'web-4']) {
      expect(await peer(name).do({ op: 'tcp', host, port: 90 })).toBe(`client to ${vip}`);
      expect(await peer(name).do({ op: 'tcp', host: ip6, port: 90 })).toBe(`client to ${vip6}`);
    }
    expect(await client.do({ op: 'names', server: '10.77.1.1', name: 'web-3', type: 'AAAA' })).toBe(
      `["${vip6}"]`,
    );
    const opened = await peer('web-3').do({ op: 'open', name: 'single', host, port: 91 });
    await apply([service([3, 4])]);
    expect(await peer('web-3').do({ op: 'tcp', host, port: 90 })).toBe('client to 10.77.1.3');
    expect(await peer('web-3').do({ op: 'stateOf', name: 'single', isAsking: true })).toBe(opened);
    await peer('web-3').do({ op: 'open', name: 'scaled', host, port: 91 });
    await apply([single]);
    expect(await peer('web-3').do({ op: 'stateOf', name: 'scaled', isAsking: true })).toBe(opened);
  });

  test('ends the UDP flows of a former caller', async () => {
    const order = { op: 'udp', host: place(5).ip, port: 81, flow: 'caller' } as const;
    await apply([service([4], { callers: [3, 4].map(place) })]);
    expect(await peer('web-3').do(order)).toBe(`web-5 to ${vip}`);
    await apply([service([4], { callers: [place(4)] })]);
    expect(await peer('web-3').do(order)).toBe('web-5 to 10.77.1.3');
  });

  test('gets no new connections to removed members, as soon as the state is applied', async () => {
    await apply([service([4, 5])]);
    expect(await from('client', { op: 'tcp', host: vip, port: 80 }, 40)).toEqual([
      'web-4 to 10.77.1.2',
      'web-5 to 10.77.1.2',
    ]);
    await apply([service([3])]);
    expect(await from('client', { op: 'tcp', host: vip, port: 80 }, 20)).toEqual(['web-3 to 10.77.1.2']);
  });

  test('refuses or holds new connections while there are no members', async () => {
    await apply([service([])]);
    expect(await peer('client').do({ op: 'tcp', host: vip, port: 80 })).toBe('ECONNREFUSED');
    await apply([service([], { whenEmpty: 'hold' })]);
    const held = peer('client').do({ op: 'tcp', host: vip, port: 80, timeoutMs: 10_000 });
    expect(await peer('client').do({ op: 'tcp', host: vip, port: 80, timeoutMs: 300 })).toBe(
      'ETIMEDOUT',
    );
    await apply([service([5])]);
    expect(await held).toBe('web-5 to 10.77.1.2');
  });
});

describe('a published port', () => {
  const ask = (name: string, host: string): Promise<string[]> =>
    from(name, { op: 'tcp', host, port: 8080 }, 30);

  test('distributes connections in the same way, also from localhost', async () => {
    await apply([], publish([3, 4]));
    expect(await ask('host', '127.0.0.1')).toEqual(['web-3 to 10.77.1.1', 'web-4 to 10.77.1.1']);
    expect(await ask('client', '10.77.1.1')).toEqual(['web-3 to 10.77.1.2', 'web-4 to 10.77.1.2']);
    await apply([], publish([5]));
    expect(await ask('host', '127.0.0.1')).toEqual(['web-5 to 10.77.1.1']);
  });

  test('refuses or holds new connections while there are no members, also from localhost', async () => {
    await apply([], publish([]));
    expect(await ask('host', '127.0.0.1')).toEqual(['ECONNREFUSED']);
    expect(await ask('client', '10.77.1.1')).toEqual(['ECONNREFUSED']);
    await apply([], publish([], 'hold'));
    const held = ['host', 'client'].map((name) =>
      peer(name).do({
        op: 'tcp',
        host: name === 'host' ? '127.0.0.1' : '10.77.1.1',
        port: 8080,
        timeoutMs: 10_000,
      }),
    );
    expect(await peer('host').do({ op: 'tcp', host: '127.0.0.1', port: 8080, timeoutMs: 300 })).toBe(
      'ETIMEDOUT',
    );
    await apply([], publish([3]));
    expect(await Promise.all(held)).toEqual(['web-3 to 10.77.1.1', 'web-3 to 10.77.1.2']);
  });
});

test('a UDP flow stays with its member until that is removed', async () => {
  await apply([service([3, 4])], publish([3, 4]));
  const ask = (host: string, port: number, flow: string): Promise<string> =>
    peer('client').do({ op: 'udp', host, port, flow });
  const flows = [
    [vip, 81],
    ['10.77.1.1', 8080],
  ].flatMap(([host, port]) =>
    Array.from({ length: 8 }, (_, i) => ({
      host: String(host),
      port: Number(port),
      flow: `${host} ${i}`,
    })),
  );
  const askAll = (): Promise<string[]> =>
    Promise.all(flows.map((one) => ask(one.host, one.port, one.flow)));
  const before = await askAll();
  expect(new Set(before).size).toBe(2);
  await apply([service([3, 4, 5])], publish([3, 4, 5]));
  expect(await askAll()).toEqual(before);
  await apply([service([4, 5])], publish([4, 5]));
  const after = await askAll();
  expect(after.filter((_, i) => before[i]?.startsWith('web-4') === true)).toEqual(
    before.filter((one) => one.startsWith('web-4')),
  );
  expect(after.filter((one) => one.startsWith('web-3'))).toEqual([]);
});

test('a UDP flow leaves a removed member, even if the table was restored in the meantime', async () => {
  await apply([service([3])], []);
  const ask = (): Promise<string> => peer('client').do({ op: 'udp', host: vip, port: 81, flow: 'old' });
  expect(await ask()).toMatch(/^web-3/);
  const { repairs } = net.status();
  lab.run(`nft delete table inet ${/flotilla_\w+/.exec(lab.run('nft list tables'))?.[0] ?? ''}`);
  await expect.poll(() => net.status().repairs, { timeout: 8000 }).toBeGreaterThan(repairs);
  expect(await ask()).toMatch(/^web-3/);
  await apply([service([4])], []);
  expect(await ask()).toMatch(/^web-4/);
});

test('flushed elements are restored', async () => {
  await apply([service([3])], publish([3]));
  const table = /table inet (flotilla_\w+)/.exec(lab.run('nft list tables'))?.[1] ?? '';
  const { repairs } = net.status();
  lab.run(
    `nft flush map inet ${table} vip4; nft flush map inet ${table} vip_do4; nft flush map inet ${table} port4`,
  );
  await expect.poll(() => net.status().repairs, { timeout: 8000 }).toBeGreaterThan(repairs);
  expect(await from('client', { op: 'tcp', host: vip, port: 80 }, 5)).toEqual(['web-3 to 10.77.1.2']);
  expect(await from('host', { op: 'tcp', host: '127.0.0.1', port: 8080 }, 5)).toEqual([
    'web-3 to 10.77.1.1',
  ]);
});

describe('addresses that have had datagrams', () => {
  const tableNow = (): string => /table inet (flotilla_\w+)/.exec(lab.run('nft list tables'))?.[1] ?? '';
  const noted = (table: string, family: 4 | 6): string =>
    /elements = \{ ([^}]*) \}/.exec(lab.run(`nft list set inet ${table} datagrams${family}`))?.[1] ?? '';

  test('are forgotten when the service is removed, over IPv4 and IPv6', async () => {
    await apply([service([3])]);
    await peer('web-3').do({ op: 'listenUdp', host: '::', port: 82, text: 'web-3' });
    for (const host of [vip, vip6])
      expect(await peer('client').do({ op: 'udp', host, port: 82 })).toMatch(/^web-3/);
    const table = tableNow();
    await apply([service([4])]);
    expect([noted(table, 4), noted(table, 6)]).toEqual([vip, vip6]);
    const { repairs } = net.status();
    await apply([]);
    expect([noted(table, 4), noted(table, 6)]).toEqual(['', '']);
    await apply([service([3])]);
    expect(net.status().repairs).toBe(repairs);
  });

  test('are forgotten by the next daemon if the last one ended before, and if the set is full', async () => {
    const names = kernelNames('noted');
    const address = (n: number): string => `10.99.${n >> 8}.${n & 255}`;
    const balanced = [1, 2, 60_000].map((n) => ({
      kind: 'vip' as const,
      family: 0 as const,
      key: [{ kind: 'ip' as const, ip: parseIp(address(n)) ?? expect.unreachable() }],
      members: [],
      whenEmpty: 'refuse' as const,
    }));
    const note = (count: number): void => {
      const list = Array.from({ length: count }, (_, n) => address(n)).join(', ');
      writeFileSync(
        `${lab.runRoot}/noted.nft`,
        `add element inet ${names.table} datagrams4 { ${list} }\n`,
      );
      lab.run(`nft -f ${lab.runRoot}/noted.nft`);
    };
    const first = createFilter(names, createPacer(realClock));
    await first.make([], balanced, null);
    first.forgetDatagrams();
    first.close();
    note(3);
    const filter = createFilter(names, createPacer(realClock));
    try {
      await filter.make([], balanced, null);
      filter.forgetDatagrams();
      expect(filter.isUntouched()).toBe(true);
      expect(filter.datagramIds()?.size).toBe(2);
      note(datagramIdsMax);
      expect(filter.datagramIds()).toBeNull();
      await filter.make([], balanced.slice(1), null);
      filter.forgetDatagrams();
      expect(filter.isUntouched()).toBe(true);
      expect(noted(names.table, 4).split(/,\s+/).sort()).toEqual([address(2), address(60_000)].sort());
    } finally {
      filter.purge();
      filter.close();
    }
  });
});

test('a change of rules by others is noticed, even while elements change', async () => {
  const filter = createFilter(kernelNames('another'), createPacer(realClock));
  const key = [{ kind: 'family', family: 4 }] as const;
  const element = { set: setNames.guarded, key, data: null };
  const slowElement = {
    ...element,
    get key() {
      lab.run('nft add table inet foreign; nft delete table inet foreign');
      return key;
    },
  };
  try {
    await filter.make([], [], null);
    expect(filter.isUntouched()).toBe(true);
    await filter.make([[slowElement]], [], null);
    expect(filter.isUntouched()).toBe(false);
    await filter.make([[element]], [], null);
    await filter.make([], [], null);
    expect(filter.isUntouched()).toBe(true);
  } finally {
    filter.purge();
    filter.close();
  }
});

test('a new table holds back connections to a service until its members are there', async () => {
  const names = kernelNames('holding');
  const verdicts = (): string => lab.run(`nft list map inet ${names.table} vip_do4`);
  const seen: string[] = [];
  const filter = createFilter(names, async (step) => {
    seen.push(verdicts());
    return await step();
  });
  const address = (text: string) => [{ kind: 'ip', ip: parseIp(text) ?? expect.unreachable() }] as const;
  const members = [address('10.99.0.2')];
  try {
    const made = await filter.make(
      [],
      [{ kind: 'vip', family: 0, key: address('10.99.0.1'), members, whenEmpty: 'refuse' }],
      null,
    );
    expect(seen[0]).toMatch(/10\.99\.0\.1 : 0:ffff/);
    expect(verdicts()).toMatch(/10\.99\.0\.1 : 0:1\b/);
    expect(made).toMatchObject({ wasMade: true, removed: [] });
  } finally {
    filter.purge();
    filter.close();
  }
});
