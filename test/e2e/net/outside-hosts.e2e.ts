import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { realClock } from '../../../src/os/real-clock.ts';
import { acceptsConnections } from '../../../src/manager/outside-hosts.ts';

test('the leader sees whether an outside server is up, and never connects to its own loopback', async () => {
  execFileSync('ip', ['address', 'add', '192.0.2.7/32', 'dev', 'lo']);
  const server = createServer((socket) => socket.destroy()).listen(5432);
  await once(server, 'listening');
  const accepts = (host: string) => acceptsConnections({ host, port: 5432 }, realClock);
  expect([await accepts('192.0.2.7'), await accepts('localhost')]).toEqual([true, false]);
  await once(server.close(), 'close');
  expect(await accepts('192.0.2.7')).toBe(false);
});
