import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { basename, join } from 'node:path';
import Dockerode from 'dockerode';
import { afterEach, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { type DockerClient, dockerClient, filters } from '../../docker/client.ts';
import { useWorld } from '../product/use-world.ts';
import { eventually, type World } from '../product/world.ts';
import { dockerSocketOf } from './real-client.ts';

let world: World;
let send: DockerClient['send'];
let ok: DockerClient['ok'];
useWorld((made) => {
  world = made;
  ({ send, ok } = dockerClient(dockerSocketOf(world)));
});

afterEach(async () => {
  for (const { Id } of await ok('GET', '/containers/json?all=1'))
    await ok('DELETE', `/containers/${Id}?force=1&v=1`);
  expect(readFileSync(join(world.dir, 'root/daemon.log'), 'utf8')).not.toMatch(
    /wire\.unexpected|daemon\.unhandled/,
  );
});

const idle = ['sh', '-c', 'trap "exit 3" TERM; echo ready; sleep 900 & wait'];

async function create(name: string, config: object = {}): Promise<string> {
  return (
    await ok('POST', `/containers/create?name=${name}`, { Image: 'busybox', Cmd: idle, ...config })
  ).Id;
}

async function run(name: string, config: object = {}): Promise<string> {
  const id = await create(name, config);
  await ok('POST', `/containers/${name}/start`);
  return id;
}

const inspect = (name: string) => ok('GET', `/containers/${name}/json`);
const status = async (...call: Parameters<typeof send>) => (await send(...call)).status;
const logged = (name: string, text: string) =>
  eventually(
    () => send('GET', `/containers/${name}/logs?stdout=1`),
    (one) => one.text.includes(text),
  );

async function exec(name: string, line: string): Promise<string> {
  const { Id } = await ok('POST', `/containers/${name}/exec`, {
    Cmd: ['sh', '-c', line],
    AttachStdout: true,
  });
  return (await send('POST', `/exec/${Id}/start`, { Tty: true })).text.trim();
}

test('a container goes through its life, with the status codes and events of Docker', async () => {
  const since = Date.now() / 1000;
  const id = await create('life', { Labels: { team: 'a' }, HostConfig: { Binds: ['life:/data:ro'] } });
  const steps = [
    'start',
    'start',
    'pause',
    'pause',
    'start',
    'unpause',
    'rename?name=live',
    'restart?t=0',
  ];
  const codes = [];
  for (const step of steps) codes.push(await status('POST', `/containers/${id}/${step}`));
  expect(codes).toEqual([204, 304, 204, 409, 409, 204, 204, 204]);
  await ok('POST', '/containers/live/update', { Memory: 64 << 20, MemorySwap: -1 });
  expect((await ok('GET', '/containers//live/json?size=1')).HostConfig).toMatchObject({
    Memory: 64 << 20,
    Binds: ['life:/data:ro'],
  });
  expect(
    await ok('GET', `/containers/json?${filters({ label: ['team=a'], volume: ['life'] })}`),
  ).toMatchObject([{ Names: ['/live'], State: 'running', Mounts: [{ Name: 'life', RW: false }] }]);
  await eventually(
    () => ok('GET', '/containers/live/top'),
    (top) => top.Processes.length === 2,
  );
  const stats = await ok('GET', '/containers/live/stats?stream=0');
  expect(stats.cpu_stats.system_cpu_usage).toBeGreaterThan(stats.precpu_stats.system_cpu_usage);
  expect(stats).toMatchObject({ memory_stats: { limit: 64 << 20 }, networks: { eth0: {} } });
  expect(await exec('live', 'touch /new; echo $?')).toBe('0');
  expect(await ok('GET', '/containers/live/changes')).toContainEqual({ Path: '/new', Kind: 1 });
  expect((await send('GET', '/containers/live/export')).text).toContain('bin/busybox');
  expect([
    await status('DELETE', '/containers/live'),
    await status('POST', '/containers/live/stop'),
  ]).toEqual([409, 204]);
  expect(await ok('POST', '/containers/live/wait')).toEqual({ StatusCode: 3 });
  expect(
    (await ok('POST', `/containers/prune?${filters({ label: ['team'] })}`)).ContainersDeleted,
  ).toEqual([id]);
  await world.ok(['volume', 'rm', 'life']);
  const events = await ok(
    'GET',
    `/events?since=${since}&until=${Date.now() / 1000}&${filters({ container: [id] })}`,
  );
  expect(events.map((one: any) => one.status.split(':')[0]).join(' ')).toBe(
    'create start pause unpause rename kill die stop start restart update exec_create exec_start exec_die kill die stop destroy',
  );
  expect(events.at(-3)).toMatchObject({
    from: 'busybox',
    Actor: { Attributes: { exitCode: '3', team: 'a' } },
  });
});

test('a container whose network is gone stays as it is, and an exited one is not healthy', async () => {
  await create('owner');
  const Healthcheck = { Test: ['CMD', 'false'], Interval: 2e7, Retries: 999 };
  await create('joined', { Healthcheck, HostConfig: { Init: true, NetworkMode: 'container:owner' } });
  for (const name of ['owner', 'joined']) await ok('POST', `/containers/${name}/start`);
  const inspected = () => ok('GET', '/containers/joined/json');
  const { Id } = await eventually(inspected, ({ State }) => State.Health.FailingStreak > 5);
  await ok('DELETE', '/containers/owner?force=1');
  await ok('POST', '/containers/joined/kill');
  for (const action of ['restart', 'restart', 'start'])
    expect((await send('POST', `/containers/joined/${action}`)).text).toContain('No such container');
  expect(await inspected()).toMatchObject({
    Id,
    State: { Status: 'exited', Health: { Status: 'unhealthy' } },
  });
  // An updater removes it before it creates the copy, which then has the only record of its settings.
  const { HostConfig } = await inspected();
  await ok('DELETE', '/containers/joined');
  await create('joined', { HostConfig });
  expect((await send('POST', '/containers/joined/start')).text).toContain('No such container');
  expect(await inspected()).toMatchObject({ HostConfig, State: { Status: 'created' } });
});

test('requests that are wrong get their status and the name of the setting', async () => {
  await create('taken');
  const cases = [
    ['taken', {}, 409, 'already in use'],
    ['a/b', {}, 400, 'Invalid container name'],
    ['x', { Image: 'missing' }, 404, 'No such image: missing'],
    ['x', { HostConfig: { CgroupParent: '/x' } }, 400, 'HostConfig.CgroupParent'],
    ['x', { HostConfig: { Binds: ['/a:b'] } }, 400, 'HostConfig.Binds'],
    ['x', { HostConfig: { NetworkMode: 'none-such' } }, 400, 'none-such'],
    ['x', { HostConfig: { PortBindings: { '80/tcp': [{ HostPort: '99999' }] } } }, 400, '99999'],
    ['x', { Cmd: 7 }, 400, 'Cmd must be'],
    ['x', { StopSignal: 'FOO' }, 400, 'invalid signal: FOO'],
    ['x', { MacAddress: 'x' }, 400, 'invalid MAC address x'],
    ['x', { HostConfig: { RestartPolicy: { Name: 'x' } } }, 400, "unknown policy 'x'"],
    ['x', { HostConfig: { Runtime: 'x' } }, 400, 'unknown or invalid runtime name: x'],
    ['x', { HostConfig: { CapAdd: ['FOO'] } }, 400, 'unknown capability: "CAP_FOO"'],
    ['x', { HostConfig: { ExtraHosts: ['a:b'] } }, 400, 'invalid IP address in add-host'],
  ] as const;
  for (const [name, config, code, text] of cases) {
    const answer = await send('POST', `/containers/create?name=${name}`, {
      Image: 'busybox',
      ...config,
    });
    expect([answer.status, answer.json.message]).toEqual([code, expect.stringContaining(text)]);
  }
  const listed = await ok('GET', '/containers/json?all=1');
  expect(listed.map((one: any) => `${one.Names} ${one.State}`)).toEqual(['/taken created']);
  expect(await status('POST', '/containers/taken/exec', { Cmd: ['ls'] })).toBe(409);
  expect(await status('GET', '/exec/abc/json')).toBe(404);
  expect(await status('GET', '/containers/taken/stats?one-shot=1')).toBe(400);
  expect(await status('GET', `/containers/json?${filters({ status: ['up'] })}`)).toBe(400);
});

test('the read-only socket serves what monitors need, and refuses the rest', async () => {
  await run('watched');
  const reader = dockerClient(join(world.dir, 'run', 'docker-read.sock'));
  for (const path of [
    'json',
    'watched/json',
    'watched/logs?stdout=1',
    'watched/stats?stream=0&one-shot=1',
    'watched/top',
  ])
    expect((await reader.send('GET', `/containers/${path}`)).status, path).toBe(200);
  const changes = [
    'stop',
    'kill',
    'pause',
    'restart',
    'rename?name=x',
    'update',
    'exec',
    'attach?stream=1',
    'resize?w=1&h=1',
  ];
  for (const [method, path] of [
    ...changes.map((one) => ['POST', `watched/${one}`] as const),
    ['POST', 'create'],
    ['POST', 'prune'],
    ['DELETE', 'watched?force=1'],
    ['GET', 'watched/archive?path=/etc'],
    ['PUT', 'watched/archive?path=/'],
    ['GET', 'watched/export'],
  ] as const) {
    const body = method === 'POST' ? { Image: 'busybox', Cmd: ['ls'] } : undefined;
    expect((await reader.send(method, `/containers/${path}`, body)).status, path).toBe(403);
  }
  expect((await inspect('watched')).State.Status).toBe('running');
});

test('ports are claimed at the start, and a failed start keeps the container', async () => {
  const publishing = (HostPort: string) => ({
    HostConfig: { PortBindings: { '80/tcp': [{ HostIp: '127.0.0.1', HostPort }] } },
  });
  const portOf = async (name: string) =>
    (await inspect(name)).NetworkSettings.Ports['80/tcp'][0].HostPort;
  await run('old', publishing(''));
  const port = await portOf('old');
  const id = await create('new', publishing(port));
  expect((await send('POST', '/containers/new/start')).text).toContain('is published by old');
  await ok('DELETE', '/containers/old?force=1');
  const other = createServer().listen(Number(port), '127.0.0.1');
  await once(other, 'listening');
  expect(await status('POST', '/containers/new/start')).toBe(500);
  expect(await inspect('new')).toMatchObject({ Id: id, State: { Status: 'created', ExitCode: 128 } });
  await run('range', publishing(`${port}-${Number(port) + 9}`));
  expect(await portOf('range')).not.toBe(port);
  await once(other.close(), 'close');
  await ok('POST', '/containers/new/start');
  expect([await portOf(id), (await inspect(id)).State.Error]).toEqual([port, '']);
});

test('the stop signal suspends the restart policy', async () => {
  await run('always', { HostConfig: { RestartPolicy: { Name: 'always' } } });
  await logged('always', 'ready');
  await ok('POST', '/containers/always/kill?signal=SIGTERM');
  expect(
    (
      await eventually(
        () => inspect('always'),
        (one) => !one.State.Running,
      )
    ).State.Status,
  ).toBe('exited');
});

test('dockerode attaches before the start, and its input arrives whole', async () => {
  const docker = new Dockerode({ socketPath: dockerSocketOf(world) });
  const config = { Image: 'busybox', Cmd: ['wc', '-c'], OpenStdin: true, StdinOnce: true };
  const container = await docker.createContainer({ ...config, name: 'counter' });
  const stream = await container.attach({ stream: true, stdin: true, stdout: true, hijack: true });
  const chunks: Buffer[] = [];
  const ended = once(
    stream.on('data', (chunk: Buffer) => chunks.push(chunk)),
    'end',
  );
  stream.end(Buffer.alloc(3_000_000, 'x'));
  await container.start();
  await ended;
  expect(Buffer.concat(chunks).toString('latin1')).toBe('\x01\0\0\0\0\0\0\x083000000\n');
  expect(await container.wait()).toEqual({ StatusCode: 0 });
});

test('a terminal has its size from the start, and is served over a WebSocket', async () => {
  const Cmd = ['sh', '-c', 'stty size; read line; stty size; echo "got $line"'];
  await create('tty', { Cmd, Tty: true, OpenStdin: true, HostConfig: { ConsoleSize: [30, 90] } });
  const socket = new WebSocket(`ws+unix://${dockerSocketOf(world)}:/containers/tty/attach/ws?stream=1`);
  let text = '';
  socket.on('message', (data: Buffer) => (text += data.toString()));
  await once(socket, 'open');
  const closed = once(socket, 'close');
  await ok('POST', '/containers/tty/start');
  await expect.poll(() => text, { timeout: 30_000 }).toBe('30 90\r\n');
  await ok('POST', '/containers/tty/resize?h=20&w=60');
  socket.send('it\n');
  await closed;
  expect(text).toBe('30 90\r\nit\r\n20 60\r\ngot it\r\n');
  expect((await send('GET', '/containers/tty/logs?stdout=1&tail=1')).text).toBe('got it\r\n');
});

test('abandoned requests leave no descriptor behind', async () => {
  await run('quiet', { OpenStdin: true });
  await logged('quiet', 'ready');
  const pid = await world.daemonPid();
  // The daemon opens the files of its history at a time of its own, unless somebody asks first.
  await world.run(['status', '--since', '1m']);
  const open = () => readdirSync(`/proc/${pid}/fd`).length;
  const abandonAll = async () => {
    const { Id } = await ok('POST', '/containers/quiet/exec', { Cmd: ['cat'], AttachStdin: true });
    expect((await ok('GET', '/containers/quiet/json')).ExecIDs).toEqual([Id]);
    const upgrade = 'Connection: Upgrade\r\nUpgrade: tcp\r\n';
    for (const [line, headers = '', body = ''] of [
      ['GET /events'],
      ['GET /containers/quiet/logs?stdout=1&follow=1'],
      ['GET /containers/quiet/stats'],
      ['GET /containers/quiet/export'],
      ['GET /containers/quiet/archive?path=/bin'],
      ['POST /containers/quiet/wait'],
      ['POST /containers/quiet/attach?stream=1&stdout=1', upgrade],
      ['POST /containers/quiet/attach?stream=1&stdout=1'],
      [`POST /exec/${Id}/start`, upgrade],
      ['POST /containers/create', 'Expect: 100-continue\r\nContent-Length: 99\r\n', '{"Ima'],
      [
        'PUT /containers/quiet/archive?path=/',
        'Expect: 100-continue\r\nContent-Length: 9999\r\n',
        'half',
      ],
    ]) {
      const socket = connect(dockerSocketOf(world));
      socket.write(`${line} HTTP/1.1\r\n${headers}\r\n${body}`);
      await once(socket, 'data');
      socket.destroy();
    }
    await eventually(
      () => ok('GET', `/exec/${Id}/json`),
      (one) => one.ExitCode === 0,
    );
  };
  // The first use of some parts opens files that stay open.
  await abandonAll();
  const before = open();
  for (let round = 0; round < 5; round += 1) await abandonAll();
  await eventually(open, (count) => count <= before);
  await ok('DELETE', '/containers/quiet?force=1');
});

/** Replaces a container with a copy from `inspect`: as Portainer does it, or as Watchtower does. */
async function replace(name: string, tool: 'portainer' | 'watchtower'): Promise<void> {
  const { Id, Config, HostConfig, NetworkSettings } = await inspect(name);
  if (tool === 'watchtower') await ok('DELETE', `/containers/${Id}?force=1`);
  else
    for (const step of ['stop?t=0', 'rename?name=former']) await ok('POST', `/containers/${Id}/${step}`);
  if (HostConfig.NetworkMode.startsWith('container:'))
    HostConfig.NetworkMode = `container:${(await inspect(HostConfig.NetworkMode.split(':')[1])).Name}`;
  const body = {
    ...Config,
    HostConfig,
    NetworkingConfig: { EndpointsConfig: NetworkSettings.Networks },
  };
  expect((await ok('POST', `/containers/create?name=${name}`, body)).Warnings).toEqual([]);
  await ok('POST', `/containers/${name}/start`);
  if (tool === 'portainer') await ok('DELETE', '/containers/former');
}

test("a tool's copy of a container of `compose up` is the container of its service", async () => {
  const cwd = world.project({
    'compose.yaml': `
services:
  web:
    image: busybox
    init: true
    command: httpd -f -h /data
    secrets: [key]
    volumes: ["data:/data"]
    tmpfs: [/run/x]
    device_cgroup_rules: ["c 188:* rwm"]
    post_start: [{command: "sh -c 'printf . >>/data/starts'"}]
  pair: {image: busybox, init: true, command: sleep 900, scale: 2}
volumes: {data: {}}
secrets: {key: {file: key.txt}}`,
    'key.txt': 'sesame',
  });
  const project = basename(cwd);
  const compose = async (line: string) => world.ok(['compose', ...line.split(' ')], { cwd });
  const names = async (all = ' -a') =>
    (await compose(`ps${all} --format {{.Name}}`)).stdout.split('\n').filter(Boolean).sort();
  const [name, client] = [`${project}-web-1`, `${project}-pair-2`];
  await compose('up -d');
  const address = /\((.*?)\)/.exec(await exec(client, 'ping -c1 -W1 web | head -1'))?.[1];
  const served = () => exec(client, `wget -qO- ${address}/starts`);
  const ipOf = async () =>
    (await inspect(name)).NetworkSettings.Networks[`${project}_default`].IPAddress;
  await replace(name, 'portainer');
  await eventually(served, (text) => text === '..');
  const ip = await ipOf();
  await replace(name, 'watchtower');
  await eventually(served, (text) => text === '...');
  expect([await ipOf(), await exec(name, 'cat /run/secrets/key')]).toEqual([ip, 'sesame']);
  const { Id, HostConfig } = await inspect(name);
  expect(HostConfig.DeviceCgroupRules).toEqual(['c 188:* rwm']);
  await ok('DELETE', `/containers/${project}-pair-1?force=1`);
  expect(await names()).toEqual([client, name]);
  await compose('stop -t 0');
  expect(await names('')).toEqual([]);
  await compose('up -d');
  expect([await names(''), (await inspect(name)).Id]).toEqual([[`${project}-pair-1`, client, name], Id]);
  await compose('up -d --force-recreate -t 0 web');
  expect(await exec(name, 'cat /data/starts')).toBe('.....');
  expect((await compose('down -v -t 0')).stderr).not.toContain('still in use');
});

test('a container outlives the one whose network it uses, and `up` joins them again', async () => {
  const cwd = world.project({
    'compose.yaml': `
services:
  vpn: {image: busybox, init: true, command: sleep 900}
  app: {image: busybox, init: true, command: sleep 900, network_mode: "service:vpn"}`,
  });
  const compose = (line: string) => world.run(['compose', ...line.split(' ')], { cwd });
  const [vpn, app] = [`${basename(cwd)}-vpn-1`, `${basename(cwd)}-app-1`];
  const links = () => exec(app, 'ls /sys/class/net | grep -c eth0');
  await compose('up -d');
  await replace(app, 'watchtower');
  expect(await links()).toBe('1');
  for (const command of [
    () => replace(vpn, 'portainer'),
    () => ok('DELETE', `/containers/${vpn}?force=1`),
  ]) {
    const { Pid } = (await inspect(app)).State;
    await command();
    expect((await inspect(app)).State.Pid).toBe(Pid);
    expect((await compose('up -d -t 0')).code).toBe(0);
    expect(await links()).toBe('1');
  }
  await compose('rm -sf vpn');
  expect(await compose('up -d --no-deps app')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('with service vpn: container missing'),
  });
  expect((await inspect(app)).State.Running).toBe(true);
  await compose('down -t 0');
});

test('`update` changes limits in place, or fails', async () => {
  await run('limited', { HostConfig: { Tmpfs: { '/memory': '' } } });
  const { Pid } = (await inspect('limited')).State;
  const update = (body: object) => send('POST', '/containers/limited/update', body);
  const limitOf = (...files: string[]) =>
    exec('limited', `cd /sys/fs/cgroup; cat ${files.join(' ')} 2>/dev/null`);
  await exec('limited', 'head -c 60000000 /dev/zero >/cached; sync /cached');
  const changes = [
    { CpuShares: 512 },
    { CpusetCpus: '0' },
    { CpuQuota: 50_000 },
    { CpuQuota: -1 },
    { PidsLimit: 32 },
    { PidsLimit: 0 },
    { Memory: 40e6, MemorySwap: 40e6 },
  ];
  for (const body of changes) {
    expect(await update(body)).toMatchObject({ status: 200 });
    expect((await inspect('limited')).HostConfig).toMatchObject(body);
  }
  expect(await limitOf('pids.max', 'pids/pids.max')).toBe('max');
  expect(await limitOf('cpu.max', 'cpu/cpu.cfs_quota_us')).toMatch(/^(?:-1|max \d+)$/);
  await exec('limited', 'head -c 20000000 /dev/zero >/memory/kept');
  expect(await update({ Memory: 10e6, MemorySwap: 10e6 })).toMatchObject({
    status: 400,
    text: expect.stringContaining('unable to set memory limit'),
  });
  expect(await inspect('limited')).toMatchObject({ State: { Pid }, HostConfig: { Memory: 40e6 } });
});

test('a container is only `exited` when no restart follows', async () => {
  await run('failing', {
    Cmd: ['false'],
    HostConfig: { RestartPolicy: { Name: 'on-failure', MaximumRetryCount: 3 } },
  });
  let found = await inspect('failing');
  while (found.State.Status !== 'exited') found = await inspect('failing');
  expect(found.RestartCount).toBe(3);
});

test('settings have the effect that they have in Docker', async () => {
  await run('sized', { Tty: true, Cmd: ['stty', 'size'], HostConfig: { ConsoleSize: [40, 100] } });
  await logged('sized', '40 100');
  await create('empty', { Cmd: [''] });
  const Healthcheck = { Test: ['CMD-SHELL', 'echo connecting; sleep 30'], Timeout: 1e9, Interval: 1e8 };
  await run('store', { Healthcheck, HostConfig: { IpcMode: 'none' } });
  expect(await exec('store', 'grep -c /dev/shm /proc/mounts; true')).toBe('0');
  await ok('POST', '/commit?container=empty&repo=proxied&changes=ENV%20PROXY=on');
  await run('web', { Image: 'proxied', Env: ['PROXY'], HostConfig: { Links: ['store:cache'] } });
  expect(await exec('web', 'echo "[$PROXY]"; grep -c PROXY /proc/1/environ; true')).toBe('[]\n0');
  expect((await inspect('web')).HostConfig.Links).toEqual(['/store:/web/cache']);
  await create('idle', { HostConfig: { Links: ['store'] } });
  expect((await ok('GET', '/containers/json')).map((one: any) => one.Names.sort())).toContainEqual([
    '/idle/store',
    '/store',
    '/web/cache',
  ]);
  const refused = [
    send('POST', '/containers/create', { Image: 'busybox', HostConfig: { Links: ['nosuch:db'] } }),
    send('POST', '/containers/web/exec', { Cmd: ['id'], User: 'nosuch' }),
    send('POST', '/images/busybox/tag?repo=sha256&tag=abc'),
    send('POST', '/images/create?fromSrc=-&repo=imported&platform=macos'),
    send('GET', '/images/busybox/json?platform={"os":"linux","architecture":"s390x"}'),
  ];
  expect((await Promise.all(refused)).map((one) => [one.status, one.text])).toEqual([
    [400, expect.stringContaining('could not get container for nosuch')],
    [400, expect.stringContaining('unable to find user nosuch')],
    [400, expect.stringContaining('ambiguous tag')],
    [400, expect.stringContaining('not a valid platform')],
    [404, expect.stringContaining('does not match the specified platform')],
  ]);
  await eventually(
    () => inspect('store'),
    ({ State }) => State.Health.Log[0]?.Output === 'Health check exceeded timeout (1s): connecting\n',
  );
});
