import { spawn } from 'node:child_process';
import process from 'node:process';
import { expect, test } from 'vitest';
import { parseIp } from '../../src/base/cidr.ts';
import { killServices } from '../../src/os/node-service.ts';
import { closePort, openPort } from '../../src/os/port-socket.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { untilPrinted } from '../processes.ts';

/** Holds a port while all threads of its pool calculate, so that they take a while to end. */
const busyHolder = `
  const { createSocket } = require('node:dgram');
  const { pbkdf2 } = require('node:crypto');
  const socket = createSocket('udp4');
  socket.bind(0, '127.0.0.1', () => {
    for (let i = 0; i < 64; i += 1) pbkdf2('a', 'b', 1e9, 64, 'sha512', () => undefined);
    setTimeout(() => console.log(socket.address().port), 20);
  });
`;

test('the ports of killed services are free', async () => {
  const ip = parseIp('127.0.0.1') ?? expect.unreachable();
  for (let i = 0; i < 5; i += 1) {
    const name = `busy-holder-${process.pid}-${i}`;
    const child = spawn(process.execPath, ['-e', busyHolder, name], {
      env: { UV_THREADPOOL_SIZE: '64' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const port = Number(await untilPrinted(child.stdout, /\n/));
    expect(openPort({ ip, port, protocol: 'udp', backlog: 0 })).not.toHaveProperty('fd');
    await killServices(name, realClock);
    const opened = openPort({ ip, port, protocol: 'udp', backlog: 0 });
    expect(opened).toHaveProperty('fd');
    if ('fd' in opened) closePort(opened.fd);
  }
});
