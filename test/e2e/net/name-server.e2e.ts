import { execFileSync, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, cpSync, existsSync, rmSync, symlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeNetworkState } from '../../../src/model/node-network.ts';
import { allPids, readOfProcess, signalIfThere, untilPrinted } from '../../processes.ts';
import { attachment, endpoint, network, openLab, stateOf } from './lab.ts';
import type { Lab, Peer } from './lab.ts';

let lab: Lab;
let client: Peer;
const services = ['api', 'cache', 'db', 'mail', 'queue', 'web'];
const state: NodeNetworkState = stateOf(
  [network('front', 1)],
  [
    endpoint('client', [attachment('front', '10.77.1.2')]),
    ...services.map((name, i) =>
      endpoint(name, [attachment('front', `10.77.1.${i + 10}`, { names: [name] })]),
    ),
  ],
  [
    {
      hostIp: '::',
      hostPort: 8080,
      protocol: 'tcp',
      targets: [{ ip: '10.77.1.10', port: 80 }],
      whenEmpty: 'refuse',
    },
  ],
);

/** A daemon; from a copy of the sources to simulate another build. */
async function startDaemon(root: string = join(import.meta.dirname, '../../..')): Promise<ChildProcess> {
  const child = spawn(
    process.execPath,
    [join(root, 'test/e2e/net/daemon-process.ts'), lab.runRoot, 'names'],
    { stdio: ['pipe', 'pipe', 'inherit'] },
  );
  await apply(child, state);
  return child;
}

async function apply(daemon: ChildProcess, desired: NodeNetworkState): Promise<void> {
  daemon.stdin?.write(`${JSON.stringify(desired)}\n`);
  await untilPrinted(daemon.stdout, /\n/);
}

async function kill(child: ChildProcess): Promise<void> {
  const ended = once(child, 'exit');
  child.kill('SIGKILL');
  await ended;
}

/** One query each, without a retry. */
const ask = (name: string): Promise<string> =>
  client.do({ op: 'names', server: '10.77.1.1', name, type: 'A', timeoutMs: 5000, tries: 1 });
const askAll = (): Promise<string[]> => Promise.all(services.map(ask));
const answers = services.map((_, i) => `["10.77.1.${i + 10}"]`);

function nameServers(): number[] {
  const socket = join(lab.runRoot, 'names/socket');
  return allPids().filter((pid) => readOfProcess(pid, 'cmdline').split('\0').includes(socket));
}

beforeAll(async () => {
  lab = openLab();
  const daemon = await startDaemon();
  client = await lab.peer(`${lab.runRoot}/netns/client`);
  const api = await lab.peer(`${lab.runRoot}/netns/api`);
  await api.do({ op: 'listenEcho', host: '0.0.0.0', port: 80 });
  expect(await askAll()).toEqual(answers);
  await kill(daemon);
});
afterAll(async () => {
  await lab.newNet('names').purge();
  await lab.clean();
});

test('DNS keeps working while the daemon is killed and restarted', async () => {
  expect(await askAll()).toEqual(answers);
  const [before] = nameServers();
  const starting = startDaemon();
  for (let i = 0; i < 5; i += 1) expect(await askAll()).toEqual(answers);
  const daemon = await starting;
  expect(await askAll()).toEqual(answers);
  expect(nameServers()).toEqual([before]);
  await kill(daemon);
});

test.for(['SIGKILL', 'SIGSTOP'] as const)(
  'after %s, a new DNS server has the current state',
  async (signal) => {
    const daemon = await startDaemon();
    const [before] = nameServers();
    expect(signalIfThere(before, signal)).toBe(true);
    await expect
      .poll(async () => [nameServers().length, nameServers()[0] !== before, await ask('db')], {
        timeout: 40_000,
      })
      .toEqual([1, true, answers[2]]);
    expect(await askAll()).toEqual(answers);
    await kill(daemon);
  },
);

/** A connection to the published port, forwarded by the DNS server. */
async function openEcho(): Promise<{
  readonly echo: (text: string) => Promise<string>;
  readonly end: () => void;
}> {
  const socket = connect({ host: '::1', port: 8080 });
  await once(socket, 'connect');
  return {
    echo: async (text) => {
      socket.write(text);
      const [data] = await once(socket, 'data');
      return String(data);
    },
    end: () => socket.end(),
  };
}

test('a killed DNS server refuses no new connection to a published port', async () => {
  const daemon = await startDaemon();
  const [before] = nameServers();
  expect(signalIfThere(before, 'SIGKILL')).toBe(true);
  const { echo, end } = await openEcho();
  expect(await echo('hello')).toBe('hello');
  end();
  await kill(daemon);
});

test('a daemon of another build replaces the DNS server without losing queries or connections', async () => {
  const other = join(lab.runRoot, '../other-build');
  const root = join(import.meta.dirname, '../../..');
  for (const part of ['src', 'test/e2e/net', 'package.json'])
    cpSync(join(root, part), join(other, part), { recursive: true });
  symlinkSync(join(root, 'node_modules'), join(other, 'node_modules'));
  appendFileSync(join(other, 'src/net/dns/name-server.ts'), '// Another build.\n');
  const [before] = nameServers();
  const old = await openEcho();
  expect(await old.echo('before')).toBe('before');
  const heard: string[] = [];
  let isOver = false;
  const asking = (async () => {
    while (!isOver) {
      heard.push(...(await askAll()));
      const { echo, end } = await openEcho();
      expect(await echo('new')).toBe('new');
      end();
    }
  })();
  const daemon = await startDaemon(other);
  await expect.poll(() => nameServers().length).toBe(2);
  expect(await old.echo('after')).toBe('after');
  old.end();
  await expect
    .poll(() => nameServers().filter((pid) => pid !== before).length === 1 && nameServers().length === 1)
    .toBe(true);
  isOver = true;
  await asking;
  expect([...new Set(heard)].sort()).toEqual([...answers].sort());
  expect(await askAll()).toEqual(answers);
  await kill(daemon);
  rmSync(other, { recursive: true });
});

test('it exits when there are no networks and no clients', async () => {
  const daemon = await startDaemon();
  // The process of the previous test is still exiting.
  await expect.poll(() => nameServers().length).toBe(1);
  await apply(daemon, stateOf([], []));
  await kill(daemon);
  await expect.poll(nameServers, { timeout: 10_000 }).toEqual([]);
});

test('it exits when the directory of its instance is removed', async () => {
  const daemon = await startDaemon();
  await expect.poll(() => existsSync(join(lab.runRoot, 'names/socket')), { timeout: 10_000 }).toBe(true);
  await kill(daemon);
  execFileSync('rm', ['-r', join(lab.runRoot, 'names')]);
  await expect.poll(nameServers, { timeout: 10_000 }).toEqual([]);
});
