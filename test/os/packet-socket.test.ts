import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { closeFd } from '../../src/os/fd-ops.ts';
import { checked, libcFunction } from '../../src/os/libc.ts';
import { connectPacketSocket } from '../../src/os/packet-socket.ts';

const socket = libcFunction('int socket(int domain, int type, int protocol)');
const bind = libcFunction('int bind(int fd, const uint8_t *address, uint32_t size)');
const listen = libcFunction('int listen(int fd, int backlog)');
const accept = libcFunction('int accept(int fd, void *address, void *size)');
const send = libcFunction('long send(int fd, const uint8_t *bytes, size_t size, int flags)');
const receive = libcFunction('long recv(int fd, _Out_ uint8_t *bytes, size_t size, int flags)');

function connected() {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-packets-'));
  const server = checked('socket', socket(1, 5, 0));
  onTestFinished(() => {
    closeFd(server);
    rmSync(dir, { recursive: true, force: true });
  });
  const address = Buffer.alloc(110);
  address.writeUInt16LE(1, 0);
  address.write(join(dir, 'attach'), 2);
  checked('bind', bind(server, address, address.length));
  checked('listen', listen(server, 1));
  return {
    client: connectPacketSocket(dir, 'attach'),
    peer: checked('accept', accept(server, null, null)),
  };
}

test("packets arrive individually, and large writes are split into packets that fit the receiver's buffer", async () => {
  const { client, peer } = connected();
  const packets: string[] = [];
  // While the receiver is busy, no packet is lost or combined with others.
  client.onPacket((packet) => {
    packets.push(Buffer.from(packet).toString());
    return Promise.resolve();
  });
  for (const text of ['one', 'two', 'three']) send(peer, Buffer.from(text), text.length, 0);

  await client.write(Buffer.alloc(20_000, 'a'));
  client.endWrites();
  const buffer = Buffer.alloc(40_000);
  const sizes = [1, 2, 3, 4].map(() => receive(peer, buffer, buffer.length, 0));
  expect(sizes).toEqual([8192, 8192, 3616, 0]);

  closeFd(peer);
  await client.ended;
  expect(packets).toEqual(['one', 'two', 'three']);
});

test.for([
  ['has read all input', 0, 0],
  ['leaves input unread', 10, 0],
  ['leaves more input unread than the socket holds', 2_000_000, 0],
  ['is gone when the input comes', 0, 10],
] as const)('a slow listener gets all packets of a peer that %s', async ([, before, after]) => {
  const { client, peer } = connected();
  const sent = Array.from({ length: 60 }, (_, index) => `${index}`.padEnd(1000));
  const packets: string[] = [];
  client.onPacket((packet) => {
    packets.push(Buffer.from(packet).toString());
    return setTimeout(1);
  });
  const written = client.write(Buffer.alloc(before));
  for (const text of sent) send(peer, Buffer.from(text), text.length, 0);
  closeFd(peer);
  await Promise.all([written, client.write(Buffer.alloc(after)), client.ended]);
  expect(packets.map(Number)).toEqual(sent.map(Number));
});

test('closing ends the connection, even if nobody has read its packets', async () => {
  const { client, peer } = connected();
  send(peer, Buffer.from('one'), 3, 0);
  await setTimeout(5);
  client.close();
  await client.ended;
  const dontWait = 0x40;
  await expect.poll(() => receive(peer, Buffer.alloc(1), 1, dontWait)).toBe(0);
  closeFd(peer);
});
