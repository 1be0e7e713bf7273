import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openHostPorts } from '../../src/os/rootless/host-ports.ts';
import { innerAddressOf, targetOf } from '../../src/os/rootless/inner-address.ts';
import { listenThrough } from '../../src/os/rootless/listen.ts';
import { ownDaemonEnv, prefersOwn } from '../../src/os/rootless/own-daemon.ts';
import { subordinateIdsCheck } from '../../src/os/rootless/requirements.ts';
import { hardLimit, mappedCount } from '../../src/os/rootless/user-namespace.ts';
import { unitText } from '../../src/os/rootless/user-unit.ts';
import { fc } from '../property.ts';

const nothing = { isEnabled: false, mayUseSystem: false, isSystemRunning: false, isOwnRunning: false };

test.for([
  ['without any daemon, a user gets their own', {}, true],
  ["a member of the group uses the system's", { mayUseSystem: true, isSystemRunning: true }, false],
  ['also while that is stopped', { mayUseSystem: true }, false],
  ['unless they have enabled their own', { mayUseSystem: true, isEnabled: true }, true],
  ["another user is refused by the system's", { isSystemRunning: true }, false],
  ['but keeps their own once it runs', { isSystemRunning: true, isOwnRunning: true }, true],
])('%s', ([, facts, isOwn]) => {
  expect(prefersOwn({ ...nothing, ...facts })).toBe(isOwn);
});

test('the directories are those of XDG, whose relative paths count as unset', () => {
  const env = {
    HOME: '/home/ada',
    XDG_DATA_HOME: '/data',
    XDG_CONFIG_HOME: 'here',
    XDG_RUNTIME_DIR: '/missing',
  };
  expect(ownDaemonEnv(env)).toMatchObject({
    FLOTILLA_ROOT: '/data/flotilla',
    FLOTILLA_CONFIG: '/home/ada/.config/flotilla/config.json',
    FLOTILLA_RUN: `/run/user/${process.getuid()}/flotilla`,
  });
  expect(ownDaemonEnv({ ...env, FLOTILLA_ROOT: '/big' }).FLOTILLA_ROOT).toBe('/big');
});

test.for([
  ['         0          0 4294967295\n', 4_294_967_295],
  ['0 1000 1\n1 100000 65536\n', 65_537],
  ['65537 300000 10\n1 100000 65536\n0 1000 1\n', 65_547],
  ['0 1000 1\n5 100000 10\n', 1],
  ['', 0],
])('the map %j has %i IDs in a row', ([map, count]) => {
  expect(mappedCount(map)).toBe(count);
});

test('hard limits are read by the name of the ulimit', () => {
  const limits =
    'Max open files            1024     524288    files\nMax cpu time   unlimited  unlimited  seconds\n';
  expect(['nofile', 'cpu', 'constructor'].map((name) => hardLimit(name, limits))).toEqual([
    524_288,
    Infinity,
    Infinity,
  ]);
});

test('subordinate IDs count by name or number, in both files, and the fix names a free range', () => {
  const ada = { name: 'ada', uid: 1000 };
  const uids = 'ada:100000:30000\n1000:500000:40000\n';
  expect(subordinateIdsCheck(ada, { uids, gids: uids }).isOk).toBe(true);
  expect(subordinateIdsCheck(ada, { uids, gids: 'adam:600000:65536\n' })).toMatchObject({
    isOk: false,
    fix: 'sudo usermod --add-subuids 665536-731071 --add-subgids 665536-731071 ada',
  });
});

test("a path stays text in the user's unit", () => {
  expect(unitText('A="@DIR@"', { DIR: '/50% "of"\\\n$&' })).toBe('A="/50%% \\"of\\"\\\\\\n$&"');
});

test('RootlessKit only connects to loopback addresses, and never to the one that leads back to the host', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.ipV4(), fc.ipV6(), fc.constantFrom('127.0.0.1', '0.0.0.0', '::')), (ip) => {
      expect(targetOf(ip)).toMatch(/^127\.|^::1$/);
      expect(targetOf(ip)).not.toBe('127.0.0.1');
    }),
  );
  expect(innerAddressOf('fd00:0::1')).toBe(innerAddressOf('fd00::1'));
});

describe('ports of the host', () => {
  const port = (hostPort, hostIp = '0.0.0.0') => ({ hostIp, hostPort, protocol: 'tcp' });

  /** `refusals`: RootlessKit's answers by port. Each call of `daemon` is a new one. */
  function machine(refusals = {}) {
    const dir = mkdtempSync(join(tmpdir(), 'host-ports-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const open = new Map();
    let lastId = 0;
    const api = {
      list: async () => [...open].map(([id, one]) => ({ id, ...one })),
      add: async (one) => refusals[one.parentPort] ?? (open.set((lastId += 1), one), lastId),
      remove: async (id) => void open.delete(id),
    };
    return {
      daemon: () => openHostPorts(api, join(dir, 'owners.json')),
      opened: () => [...open].map(([id, one]) => `${id}: ${one.parentPort}`),
    };
  }

  test('the next daemon leaves those of containers and routes open, and closes the listeners of the last', async () => {
    const { daemon, opened } = machine();
    const first = daemon();
    await first.set('containers', [port(8080), port(8081)]);
    await first.set('routes', [port(7443)]);
    await first.set('daemon ui', [port(7380)]);
    await daemon().set('containers', [port(8080)]);
    expect(opened()).toEqual(['1: 8080', '3: 7443']);
  });

  test("one owner can neither take nor close another's, and a check leaves nothing open", async () => {
    const { daemon, opened } = machine();
    const ports = daemon();
    await ports.set('routes', [port(7443)]);
    expect(await ports.set('containers', [port(7443)])).toMatchObject([
      { error: { code: 'NET_PORT_IN_USE' } },
    ]);
    await ports.set('containers', []);
    expect(await ports.check('routes', port(7443))).toBeNull();
    expect(await ports.check('containers', port(8080))).toBeNull();
    expect(opened()).toEqual(['1: 7443']);
  });

  test.for([
    ['0.0.0.0', 'listen tcp4 0.0.0.0:80: bind: permission denied', 'NET_PORT_PRIVILEGED'],
    ['0.0.0.0', 'bind: address already in use', 'NET_PORT_IN_USE'],
    ['192.0.2.1', 'bind: cannot assign requested address', 'NET_HOST_IP_MISSING'],
    ['::', 'socket: address family not supported by protocol', undefined],
    ['::', 'too many open files', 'OS_ROOTLESSKIT'],
  ])('on %s, "%s" is %s, and the other ports are opened', async ([ip, answer, code]) => {
    const { daemon, opened } = machine({ 80: answer });
    const refused = await daemon().set('containers', [port(80, ip), port(8080)]);
    expect(refused[0]?.error.code).toBe(code);
    expect(opened()).toEqual(['1: 8080']);
  });

  test('a server of the daemon listens where its port leads, and closes the port with itself', async () => {
    const { daemon, opened } = machine();
    const server = createServer((socket) => socket.end());
    const number = await listenThrough(daemon())(server, { host: '127.0.0.1', port: 0 });
    expect(opened()).toEqual([`1: ${number}`]);
    await once(connect(number, targetOf('127.0.0.1')).resume(), 'close');
    server.close();
    await expect.poll(opened).toEqual([]);
  });
});
