import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Net } from '../../../src/net/net.ts';
import { closeFd } from '../../../src/os/fd-ops.ts';
import { checked, libcFunction } from '../../../src/os/libc.ts';
import { inNetworkNamespace } from '../../../src/os/netns.ts';
import { attachment, endpoint, network, openLab, stateOf } from './lab.ts';
import type { Lab } from './lab.ts';

// Frames that a container with NET_RAW writes to its own link. `a` pretends to be `b`, which talks to `c`.
const hosts = { a: 2, b: 3, c: 4 };
type Name = keyof typeof hosts;
const ipOf = (name: Name): number[] => [10, 77, 1, hosts[name]];
const macOf = (name: Name): number[] => [2, 0, 0, 0, 0, hosts[name]];
const word = (value: number): number[] => [value >> 8, value & 0xff];

let lab: Lab;
let net: Net;
const pathOf = (name: Name): string => `${lab.runRoot}/netns/${name}`;

beforeAll(async () => {
  lab = openLab();
  net = lab.newNet();
  const endpoints = Object.entries(hosts).map(([name, host]) =>
    endpoint(name, [attachment('front', `10.77.1.${host}`, { mac: `02:00:00:00:00:0${host}` })]),
  );
  for (const one of endpoints) await net.createNamespace(one.id);
  await net.apply(stateOf([network('front', 1)], endpoints));
});
afterAll(async () => {
  await net.purge();
  await lab.clean();
});

function checksummed(bytes: number[], at: number): number[] {
  const sum = bytes.reduce((total, byte, index) => total + (index % 2 === 0 ? byte << 8 : byte), 0);
  return bytes.toSpliced(at, 2, ...word(0xffff - (sum % 0xffff || 0xffff)));
}

function packet(
  from: Name,
  to: Name,
  protocol: number,
  data: number[],
  fragment = [0, 0, 0, 0],
): number[] {
  const head = [
    0x45,
    0,
    ...word(20 + data.length),
    ...fragment,
    64,
    protocol,
    0,
    0,
    ...ipOf(from),
    ...ipOf(to),
  ];
  return [...checksummed(head, 10), ...data];
}

const datagram = (port: number): number[] => [
  ...word(port),
  ...word(port),
  0,
  16,
  0,
  0,
  ...Buffer.from('8 bytes.'),
];

/** Writes a frame to the link of a container; by default, an IPv4 packet from its own MAC address to the host's. */
function send(
  name: Name,
  payload: number[],
  { mac = macOf(name), type = [8, 0], to = Array(6).fill(0xee) } = {},
): void {
  const index = Number.parseInt(lab.run('ip -o link show eth0', pathOf(name)));
  const socket = libcFunction('int socket(int domain, int type, int protocol)');
  const sendTo = libcFunction(
    'long sendto(int fd, const uint8_t *bytes, size_t size, int flags, const uint8_t *to, uint32_t toSize)',
  );
  const fd = inNetworkNamespace(pathOf(name), () => checked('socket', socket(17, 3, 0)));
  const address = Buffer.alloc(20);
  address.writeUInt16LE(17);
  address.writeInt32LE(index, 4);
  const frame = Buffer.from([...to, ...mac, ...type, ...payload]);
  checked('sendto', sendTo(fd, frame, frame.length, 0, address, address.length));
  closeFd(fd);
}

/** How many of the packets that `work` sends to a container match: counted when a later one has arrived. */
async function arrivals(name: Name, match: string, work: () => void): Promise<number> {
  const rules = `type filter hook input priority 0; ${match} counter; udp dport 7 counter;`;
  lab.run(`nft flush ruleset; nft 'table inet spy { chain in { ${rules} }; }'`, pathOf(name));
  work();
  send('a', packet('a', name, 17, datagram(7)));
  const counts = (): number[] =>
    [...lab.run('nft list table inet spy', pathOf(name)).matchAll(/packets (\d+)/g)].map((one) =>
      Number(one[1]),
    );
  await expect.poll(() => counts()[1]).toBe(1);
  return counts()[0] ?? Number.NaN;
}

test.for([
  ['its own address', 'a', {}, 1],
  ['its own address and the VLAN tag 0', 'a', { type: [0x81, 0, 0, 0, 8, 0] }, 1],
  ["another one's address", 'b', {}, 0],
  ["another one's address and MAC address", 'b', { mac: macOf('b') }, 0],
  ["the receiver's MAC address as its target", 'b', { to: macOf('c') }, 0],
  ['a broadcast as its target', 'b', { to: Array(6).fill(0xff) }, 0],
  ["another one's address and the VLAN tag 0", 'b', { type: [0x81, 0, 0, 0, 8, 0] }, 0],
  ["another one's address and two tags", 'b', { type: [0x88, 0xa8, 0, 0, 0x81, 0, 0, 0, 8, 0] }, 0],
  ['the tag of a VLAN', 'a', { type: [0x81, 0, 0, 5, 8, 0] }, 0],
] as const)('a frame with %s', async ([, from, frame, expected]) => {
  const work = (): void => send('a', packet(from, 'c', 17, datagram(9)), structuredClone<object>(frame));
  expect(await arrivals('c', 'udp dport 9', work)).toBe(expected);
});

test("ARP can't claim the address of another container or of the gateway", async () => {
  const neighbours = (): string[] => [
    lab.run('ip neigh show nud all'),
    lab.run('ip neigh show nud all', pathOf('c')),
  ];
  const before = neighbours();
  const work = (): void => {
    for (const operation of [1, 2])
      for (const claimed of [ipOf('b'), [10, 77, 1, 1]])
        for (const asked of [claimed, ipOf('c'), [10, 77, 1, 1]])
          send(
            'a',
            [0, 1, 8, 0, 6, 4, 0, operation, ...macOf('a'), ...claimed, ...macOf('a'), ...asked],
            { type: [8, 6], to: Array(6).fill(0xff) },
          );
    send('c', packet('c', 'b', 17, datagram(9)));
  };
  expect(await arrivals('b', 'udp dport 9', work)).toBe(1);
  expect(neighbours()).toEqual(before);
});

test.for([
  ['b', 1],
  ['a', 0],
] as const)("a fragment from %s in b's datagram", async ([sender, expected]) => {
  const [id, whole] = [word(hosts[sender]), datagram(9)];
  const work = (): void => {
    send(sender, packet('b', 'c', 17, whole.slice(8), [...id, 0, 1]));
    send('b', packet('b', 'c', 17, whole.slice(0, 8), [...id, 0x20, 0]));
  };
  expect(await arrivals('c', 'udp dport 9', work)).toBe(expected);
});

test.for([
  ['c', 1],
  ['a', 0],
] as const)("an ICMP error from %s about b's flow to c", async ([sender, expected]) => {
  const flow = packet('b', 'c', 17, datagram(11));
  const work = (): void => {
    send('b', flow);
    send(sender, packet(sender, 'b', 1, checksummed([11, 0, 0, 0, 0, 0, 0, 0, ...flow], 2)));
  };
  expect(await arrivals('b', 'icmp type time-exceeded', work)).toBe(expected);
});
