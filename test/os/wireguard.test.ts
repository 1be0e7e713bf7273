import { expect, test } from 'vitest';
import { parseCidr, parseIp } from '../../src/base/cidr.ts';
import { decodeAttributes } from '../../src/os/netlink-message.ts';
import { changeAttributes, readState } from '../../src/os/wireguard-kernel.ts';
import { formatChange, parseState } from '../../src/os/wireguard-program.ts';
import { makeWireguardKey, publicKeyOf } from '../../src/os/wireguard.ts';
import type { WireguardChange, WireguardPeer } from '../../src/os/wireguard.ts';

const ip = (text: string) => parseIp(text) ?? expect.unreachable();
const cidr = (text: string) => parseCidr(text) ?? expect.unreachable();
const keyOf = (byte: number): string => Buffer.alloc(32, byte).toString('base64');
const peers: readonly WireguardPeer[] = [
  {
    publicKey: keyOf(1),
    endpoint: { ip: ip('192.0.2.2'), port: 2377 },
    allowedIps: [cidr('169.254.208.2/32')],
    keepaliveS: 25,
  },
  {
    publicKey: keyOf(2),
    endpoint: { ip: ip('2001:db8::3'), port: 2377 },
    allowedIps: [cidr('169.254.208.3/32'), cidr('fd00::/64')],
    keepaliveS: 25,
  },
];
const change: WireguardChange = { port: 2377, set: peers, remove: [keyOf(3)] };

test('the public key is the one that `wg pubkey` prints', () => {
  const base64 = (hex: string): string => Buffer.from(hex, 'hex').toString('base64');
  const own = '77076d0a7318a57d3c16c17251b26645df4c2f92ebc0992ac177fba51db92c2a';
  const known = 'f8a9535a2d2ff605e8e144d54f4ef5c62313a2055dbb21fddd3fd9c299eb015d';
  expect(publicKeyOf(base64(own))).toBe(base64(known));
  expect(Buffer.from(makeWireguardKey(), 'base64')).toHaveLength(32);
});

test('the program is configured by lines of text, and reports its state in the same form', () => {
  const text = formatChange(change);
  expect(text).toMatch(/^set=1\nlisten_port=2377\npublic_key=(03){32}\nremove=true\n/);
  expect(text).toContain('endpoint=[2001:db8::3]:2377\n');
  const state = text.replace('set=1\n', '').replace(/public_key=(03){32}\nremove=true\n/, '');
  expect(parseState(`${state}errno=0\n\n`)).toEqual({
    publicKey: null,
    port: 2377,
    peers: peers.map((one) => ({ ...one, lastHandshakeS: 0 })),
  });
});

test('the kernel gets the same as attributes', () => {
  const [own = [], all = []] = changeAttributes({ ...change, remove: [] });
  const payload = Buffer.concat([Buffer.from([0, 1, 0, 0]), ...own, ...all]);
  expect(readState([payload])).toEqual({
    publicKey: null,
    port: 2377,
    peers: peers.map((one) => ({ ...one, lastHandshakeS: 0 })),
  });
});

test('a peer with many addresses is sent in parts that add up', () => {
  const allowedIps = Array.from({ length: 5000 }, (_, i) => cidr(`fd00::${i.toString(16)}/128`));
  const set = [{ ...(peers[1] ?? expect.unreachable()), allowedIps }];
  const messages = changeAttributes({ set, remove: [] }).map((one) =>
    Buffer.concat([Buffer.alloc(4), ...one]),
  );
  for (const one of messages) expect(one.length).toBeLessThan(0xffff);
  expect(readState(messages).peers).toMatchObject(set);
});

test('a large cluster is sent to the kernel in several messages, each of which fits', () => {
  const many = Array.from({ length: 1000 }, (_, i): WireguardPeer => {
    const publicKey = Buffer.alloc(32);
    publicKey.writeUInt32LE(i);
    return { ...(peers[0] ?? expect.unreachable()), publicKey: publicKey.toString('base64') };
  });
  const messages = changeAttributes({ set: many, remove: [] }).map((one) => Buffer.concat(one));
  expect(messages.length).toBeGreaterThan(1);
  for (const one of messages) expect(one.length).toBeLessThan(0xffff);
  expect(decodeAttributes(messages[0] ?? Buffer.alloc(0)).has(8)).toBe(true);
  const state = readState(messages.map((one) => Buffer.concat([Buffer.alloc(4), one])));
  expect(state.peers).toHaveLength(1000);
});
