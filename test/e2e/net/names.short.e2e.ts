import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';
import { encode, decode, streamEncode, streamDecode } from 'dns-packet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Net } from '../../../src/net/net.ts';
import { signalIfThere } from '../../processes.ts';
import { attachment, endpoint, network, openLab, stateOf } from './lab.ts';
import type { Lab, Order, Peer } from './lab.ts';

let lab: Lab;
let net: Net;
const peers: Record<string, Peer> = {};
const at = (name: string): Peer => peers[name] ?? expect.unreachable(name);
const asked: string[] = [];

const networks = [
  network('front', 1, { subnet6: 'fd77:1::/64', gateway6: 'fd77:1::1' }),
  network('back', 2),
  network('inside', 3, { isInternal: true }),
];
const named = (
  networkId: string,
  ip: string,
  name: string,
  more: object = {},
): ReturnType<typeof attachment> =>
  attachment(networkId, ip, {
    names: ['web', 'tasks.web', name],
    reverseName: `${name}.${networkId}`,
    ...more,
  });
const endpoints = [
  endpoint('a', [named('front', '10.77.1.2', 'web-1', { ip6: 'fd77:1::2' })]),
  endpoint('b', [named('front', '10.77.1.3', 'web-2')]),
  endpoint('c', [attachment('back', '10.77.2.2', { names: ['db'], reverseName: 'db-1.back' })]),
  endpoint('i', [
    attachment('inside', '10.77.3.2', { names: ['quiet'], reverseName: 'quiet-1.inside' }),
  ]),
];

beforeAll(async () => {
  lab = openLab();
  await lab.neighbour();
  net = lab.newNet();
  for (const one of endpoints) peers[one.id] = await lab.peer((await net.createNamespace(one.id)).path);
  peers['host'] = await lab.peer();
  await net.apply(stateOf(networks, endpoints));
  // The host's resolver on loopback: an independent implementation.
  const answer = (query: Buffer): Buffer => {
    const message = decode(query);
    const question = message.questions?.[0];
    asked.push(question?.name ?? '');
    const isKnown = /\.|^printer$/.test(question?.name ?? '');
    const count = !isKnown ? 0 : question?.name.startsWith('big') === true ? 200 : 1;
    return encode({
      type: 'response',
      id: message.id ?? 0,
      flags: isKnown ? 0x180 : 0x183,
      questions: message.questions ?? [],
      answers: Array.from({ length: count }, (_, i) => ({
        type: 'A',
        name: question?.name ?? '',
        ttl: 9,
        data: `203.0.${i >> 8}.${i & 255}`,
      })),
    });
  };
  const udp = createSocket('udp4');
  udp.on('message', (query, from) => {
    const whole = answer(query);
    const cut = encode({
      type: 'response',
      id: decode(query).id ?? 0,
      flags: 0x380,
      questions: decode(query).questions ?? [],
    });
    udp.send(whole.length > 512 ? cut : whole, from.port, from.address);
  });
  await new Promise<void>((resolve) => udp.bind(53, '127.0.0.1', resolve));
  const tcp = createServer((socket) =>
    socket.on('data', (bytes) => {
      const message = streamDecode(bytes);
      socket.write(streamEncode(decode(answer(encode(message)))));
    }),
  );
  await new Promise<void>((resolve) => tcp.listen(53, '127.0.0.1', resolve));
  // The DNS server may still be starting; the first query waits for it.
  await at('a').do({ op: 'names', server: '10.77.1.1', name: 'web-1', type: 'A', timeoutMs: 10_000 });
});
afterAll(async () => {
  await net.purge();
  await lab.clean();
});

type Type = Extract<Order, { op: 'names' }>['type'];
const ask = (
  who: string,
  name: string,
  type: Type = 'A',
  server = who === 'c' ? '10.77.2.1' : who === 'i' ? '10.77.3.1' : '10.77.1.1',
): Promise<string> => at(who).do({ op: 'names', server, name, type, timeoutMs: 600 });

describe('DNS names', () => {
  test.for([
    ['a', 'web-2', 'A', '["10.77.1.3"]'],
    ['a', 'WEB-2', 'A', '["10.77.1.3"]'],
    ['a', 'web-2.front', 'A', '["10.77.1.3"]'],
    ['b', 'web-1', 'AAAA', '["fd77:1::2"]'],
    ['a', 'web-2', 'AAAA', 'ENODATA'],
    ['a', 'web-2', 'TXT', 'ENODATA'],
    ['a', 'db', 'A', 'ENOTFOUND'],
    ['c', 'web', 'A', 'ENOTFOUND'],
    ['c', 'db', 'A', '["10.77.2.2"]'],
    ['a', '10.77.1.3', 'PTR', '["web-2.front"]'],
    ['a', 'fd77:1::2', 'PTR', '["web-1.front"]'],
    ['a', '10.77.1.99', 'PTR', 'ENOTFOUND'],
  ] as const)('%s asks %s %s', async ([who, name, type, answer]) => {
    expect(await ask(who, name, type)).toBe(answer);
  });

  test('a shared name resolves to all its containers; for one of them, its own address is first', async () => {
    for (let i = 0; i < 3; i += 1) {
      expect(await ask('a', 'tasks.web')).toBe('["10.77.1.2","10.77.1.3"]');
      expect(await ask('b', 'tasks.web')).toBe('["10.77.1.3","10.77.1.2"]');
    }
  });

  test('a container that is out of rotation loses shared names, but keeps its own', async () => {
    await net.apply(
      stateOf(
        networks,
        endpoints.map((one) =>
          one.id === 'b'
            ? endpoint('b', [named('front', '10.77.1.3', 'web-2', { isInRotation: false })])
            : one,
        ),
      ),
    );
    expect(await ask('a', 'web')).toBe('["10.77.1.2"]');
    expect(await ask('a', 'web-2')).toBe('["10.77.1.3"]');
    await net.apply(stateOf(networks, endpoints));
  });

  test('are also served over IPv6', async () => {
    expect(await ask('a', 'web-2', 'A', '[fd77:1::1]')).toBe('["10.77.1.3"]');
  });
});

test('the number of DNS connections per container is limited', async () => {
  const hold = (from: string): Promise<string> =>
    at(from).do({ op: 'tcp', host: '10.77.1.1', port: 53, timeoutMs: 3000 });
  const held = await Promise.all([...Array.from({ length: 40 }, () => hold('a')), hold('b')]);
  // A connection that is accepted stays silent until the timeout.
  expect(held.slice(0, 40).filter((one) => one === 'ETIMEDOUT')).toHaveLength(32);
  expect(held.at(-1)).toBe('ETIMEDOUT');
});

describe('names that no network knows', () => {
  test("are looked up by the host's resolvers, including those on loopback", async () => {
    expect(await ask('a', 'www.example.org')).toBe('["203.0.0.0"]');
    expect(asked).toContain('www.example.org');
  });

  test('are all answered if a container asks for 1,000 at once', async () => {
    const one = (_: unknown, index: number): Promise<string> =>
      at('a').do({
        op: 'names',
        server: '10.77.1.1',
        name: `n${index}.example.org`,
        type: 'A',
        timeoutMs: 5000,
      });
    expect(new Set(await Promise.all(Array.from({ length: 1000 }, one)))).toEqual(
      new Set(['["203.0.0.0"]']),
    );
  });

  test('return large responses completely over TCP', async () => {
    expect(JSON.parse(await ask('a', 'big.example.org'))).toHaveLength(200);
  });

  test('are also forwarded if they have one label, but not if the client only has internal networks', async () => {
    expect(await ask('a', 'printer')).toBe('["203.0.0.0"]');
    expect(await ask('i', 'leak.example.org')).toBe('ESERVFAIL');
    expect(await ask('i', 'leak')).toBe('ENOTFOUND');
    expect(asked.filter((one) => one.startsWith('leak'))).toEqual([]);
  });

  test("are looked up by the container's own DNS servers, if configured", async () => {
    await at('c').do({ op: 'listenUdp', host: '0.0.0.0', port: 53, text: 'no dns' });
    await net.apply(
      stateOf(
        networks,
        endpoints.map((one) =>
          one.id === 'a' ? { ...one, dnsServers: ['10.77.2.2', '127.0.0.1'] } : one,
        ),
      ),
    );
    expect(
      await at('a').do({
        op: 'names',
        server: '10.77.1.1',
        name: 'www.example.net',
        type: 'A',
        timeoutMs: 4000,
      }),
    ).toBe('["203.0.0.0"]');
    await net.apply(stateOf(networks, endpoints));
  });
});

test('only our containers get responses', async () => {
  expect(
    await at('host').do({
      op: 'names',
      server: '10.77.1.1:453',
      name: 'web',
      type: 'A',
      timeoutMs: 300,
    }),
  ).toBe('ETIMEOUT');
});

test('a DNS server that exits during an update is replaced', async () => {
  const pids = execFileSync('pgrep', ['-f', `${lab.runRoot}/names/socket`], { encoding: 'utf8' });
  const signal = (name: 'SIGSTOP' | 'SIGKILL'): void =>
    pids
      .trim()
      .split('\n')
      .forEach((pid) => signalIfThere(Number(pid), name));
  signal('SIGSTOP');
  const more = endpoint('c', [
    attachment('back', '10.77.2.2', { names: ['db', 'late'], reverseName: 'db-1.back' }),
  ]);
  const applied = net.apply(stateOf(networks, [...endpoints.filter((one) => one.id !== 'c'), more]));
  await new Promise((resolve) => setTimeout(resolve, 500));
  signal('SIGKILL');
  await applied;
  expect(
    await at('c').do({ op: 'names', server: '10.77.2.1', name: 'late', type: 'A', timeoutMs: 4000 }),
  ).toBe('["10.77.2.2"]');
});
