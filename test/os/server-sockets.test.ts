import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { hasUnread, hasUnreadIn, isListening, isServing } from '../../src/os/server-sockets.ts';
import { cpuMs } from '../cpu-time.ts';
import { needsMounts } from '../capabilities.ts';

/** A program in its own network namespace, where nothing else listens. */
async function withProgram(program: string, look: (pid: number) => void): Promise<void> {
  const child = spawn(
    'unshare',
    ['-n', 'sh', '-c', 'ip link set lo up; exec "$0" -e "$1"', process.execPath, program],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  try {
    await once(child.stdout, 'data');
    look(child.pid ?? 0);
  } finally {
    child.kill('SIGKILL');
    await once(child, 'close');
  }
}

describe('whether a program accepts connections from other hosts', needsMounts, () => {
  test.for([
    ['0.0.0.0', true],
    ['::', true],
    ['127.0.0.1', false],
    ['127.0.0.2', false],
    ['::1', false],
    ['::ffff:127.0.0.1', false],
  ] as const)('it listens on %s: %s', async ([host, expected]) => {
    await withProgram(
      `require('net').createServer().listen(80, '${host}', () => console.log('ready'))`,
      (pid) => expect([isListening(pid), isServing(pid)]).toEqual([expected, expected]),
    );
  });

  test('it receives UDP packets, so it is serving, but it does not listen', async () => {
    await withProgram(
      "const socket = require('dgram').createSocket('udp4'); socket.bind(53, () => console.log('ready'))",
      (pid) => expect([isListening(pid), isServing(pid)]).toEqual([false, true]),
    );
  });

  test('it opens no socket, or has exited', async () => {
    let last = 0;
    await withProgram("console.log('ready'); setInterval(() => {}, 1000)", (pid) => {
      expect([isListening(pid), isServing(pid)]).toEqual([false, false]);
      last = pid;
    });
    expect([isListening(last), isServing(last)]).toEqual([false, false]);
  });

  test('finding out does not walk all connections of the machine', () => {
    isListening(process.pid);
    // With /proc/net/tcp, this takes a second on a machine with 24 GB of memory.
    expect(
      cpuMs(() => {
        for (let count = 0; count < 100; count += 1) isListening(process.pid);
      }),
    ).toBeLessThan(300);
  });
});

describe('whether a server has read everything that has reached it', () => {
  const head =
    '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n';
  const row = (local: string, state: string, unread: string): string =>
    `   0: ${local} 0100007F:D2F0 ${state} 00000000:${unread} 00:00000000 00000000     0        0 1 1 0 100 0 0 10 0\n`;
  const listening = row('00000000:0050', '0A', '00000000');
  test.for([
    ['idle', listening + row('0200010A:0050', '01', '00000000'), false],
    ['a connection waits to be accepted', row('00000000:0050', '0A', '00000001'), true],
    ['a connection is being established', listening + row('0200010A:0050', '03', '00000000'), true],
    ['a request has not been read', listening + row('0200010A:0050', '01', '0000004E'), true],
    [
      'a response to its own request has not been read',
      listening + row('0200010A:9C40', '01', '0000004E'),
      false,
    ],
  ] as const)('%s', ([, rows, expected]) => {
    expect(hasUnreadIn(head + rows + head)).toBe(expected);
  });

  test.for([
    ['has not read a request', true, true],
    ['has read the request', false, false],
  ] as const)('a program that %s', needsMounts, async ([, pauseOnConnect, expected]) => {
    // The write has reached the server when it is done, and a paused connection reads nothing.
    const program = `const net = require('net'), ready = () => console.log('ready');
      net.createServer({ pauseOnConnect: ${pauseOnConnect} }, (socket) => {
        ${pauseOnConnect ? '' : "socket.on('data', ready);"}
        client.write('a request', ${pauseOnConnect ? 'ready' : 'undefined'});
      }).listen(80, () => (globalThis.client = net.connect(80, '127.0.0.1')))`;
    await withProgram(program, (pid) => expect(hasUnread(pid)).toBe(expected));
  });
});
