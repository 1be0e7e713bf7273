import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { composed, fakeDocker } from '../../fakes/fake-docker.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';

// The worker has a registry on its loopback, with a login. That is also a program that holds a port.
let lab: Lab;
let [manager, worker]: Machine[] = [];

const registry = `
  const [, mirror, login] = process.argv;
  http.createServer((request, response) => {
    if (request.headers.authorization !== 'Basic ' + btoa(login))
      return response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end();
    const options = { method: request.method, headers: { accept: request.headers.accept ?? '*/*' } };
    http.request(mirror + request.url, options, (found) => found.pipe(response.writeHead(found.statusCode, found.headers))).end();
  }).listen(5000, '127.0.0.1', () => console.log('listening'));`;

beforeAll(async () => {
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, worker] = lab.machines;
  await startSwarm([manager, worker]);
  const [mirror] = JSON.parse(readFileSync(join(worker.dir, 'config.json'), 'utf8')).registries.mirrors[
    'docker.io'
  ];
  await once(worker.start([process.execPath, '-e', registry, mirror, 'ann:right']).stdout, 'data');
}, 120_000);
afterAll(() => lab.close());

function up(fields: object, password = 'right') {
  const dir = join(manager.dir, 'docker');
  mkdirSync(dir, { recursive: true });
  writeFileSync(
    join(dir, 'config.json'),
    JSON.stringify({ auths: { '127.0.0.1:5000': { auth: btoa(`ann:${password}`) } } }),
  );
  const web = { image: 'busybox', command: ['sleep', '600'], stop_grace_period: '0s', ...fields };
  const input = JSON.stringify({ services: { web } }, null, 1);
  return manager.run(['compose', '-p', 'app', '-f', '-', 'up', '-d'], {
    input,
    env: { DOCKER_CONFIG: dir },
    timeoutMs: 60_000,
  });
}

const onWorker = { deploy: { placement: { constraints: ['node.role==worker'] } } };
const image = '127.0.0.1:5000/library/busybox';

test.for([
  [
    'a misspelt tag',
    { image: `${image}:nosuch` },
    'right',
    /:4:\d+: error ENGINE_PULL_NOT_FOUND: node node2: .*node1 either/,
  ],
  [
    'an unknown digest',
    { image: `${image}@sha256:${'1'.repeat(64)}`, ...onWorker },
    'right',
    /ENGINE_PULL_NOT_FOUND: node node2: /,
  ],
  ['a wrong password', { image }, 'wrong', /ENGINE_PULL_DENIED: node node2: /],
  [
    'a port in use',
    { ports: ['5000:80'], ...onWorker },
    'right',
    /error NET_PORT\w+: node node2: .*5000/,
  ],
] as const)(
  '%s is rejected before anything changes',
  { timeout: 60_000 },
  async ([, fields, password, error]) => {
    const ran = await up(fields, password);
    expect(ran.stderr).toMatch(error);
    expect(ran.code).toBe(1);
    expect(await manager.ok(['compose', 'ls', '--all', '-q'])).toBe('');
  },
);

test('an image from a registry that only the worker reaches runs there, and the manager pulls nothing', async () => {
  const ran = await up({ image, ...onWorker });
  expect(ran.code, ran.stderr).toBe(0);
  expect(await manager.ok(['images', '-q'])).toBe('');
}, 60_000);

const sleeper = { image: 'busybox', command: ['sleep', '600'], stop_grace_period: '0s' };

function compose(line: string, file: object) {
  return manager.run(['compose', '-f', '-', ...line.split(' ')], { input: JSON.stringify(file) });
}

test('services start on the nodes that have their files', async () => {
  const dir = join(manager.dir, 'srv');
  for (const one of [manager, worker])
    one.shell(`mkdir -p ${dir}; mount -t tmpfs own ${dir}; cd ${dir}; mkdir a b both; hostname >both/f`);
  worker.shell(`cd ${dir}; hostname | tee a/f b/f; touch -d 2020-01-01 both/f`);
  const services = { a: `${dir}/a:/d`, b: `${dir}/b:/d:ro`, both: `${dir}/both:/d` };
  const file = {
    name: 'files',
    services: Object.fromEntries(
      Object.entries(services).map(([name, one]) => [name, { ...sleeper, volumes: [one] }]),
    ),
  };
  const line = `--project-directory ${manager.dir}/run up -d`;
  expect((await compose(line, file)).stderr).toContain('node1 was chosen for service both');
  for (const [name, node] of Object.entries({ a: 'node2', b: 'node2', both: 'node1' }))
    expect(await manager.ok(['exec', `files-${name}-1`, 'cat', '/d/f'])).toBe(`${node}\n`);
  expect((await compose(line, file)).stderr).not.toMatch(/chosen|Recreate/);
});

test('a subnet of another link is refused, unless that is idle or the application runs', async () => {
  worker.shell('ip link add other up type veth peer name end; ip address add 172.28.5.200/16 dev other');
  const networks = { default: { ipam: { config: [{ subnet: '172.28.5.0/24' }] } } };
  const file = { name: 'fixed', services: { web: sleeper }, networks };
  const stderr = expect.stringContaining('on the link other');
  for (const [state, code] of [
    ['up', 1],
    ['down', 0],
    ['up', 0],
  ]) {
    worker.shell(`ip link set end ${state}`);
    expect(await compose('up -d --force-recreate', file)).toMatchObject({ code, stderr });
  }
});

test('a part of the subnet of a link is only refused if an address in it is in use', async () => {
  const link = (name: string): string =>
    `ip link add ${name} up type veth peer name far; ip link set far up; ip address add 10.9.0.2/16 dev ${name}`;
  const networks = { default: { ipam: { config: [{ subnet: '10.9.200.0/24' }] } } };
  const file = { name: 'part', services: { web: sleeper }, networks };
  for (const [name, use, said] of [
    ['lan', 'ip route add 10.8.0.0/16 via 10.9.200.1', 'traffic of 10.9.200.1'],
    [
      'lan',
      'ip neigh add 10.9.200.7 lladdr 02:00:00:00:00:07 nud stale dev lan',
      'traffic of 10.9.200.7',
    ],
    ['docker0', 'true', 'import-docker'],
  ]) {
    worker.shell(`${link(name)}; ${use}`);
    expect(await compose('up -d', file)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(said),
    });
    worker.shell(`ip link delete ${name}`);
  }
  worker.shell(`${link('lan')}; ip neigh add 10.9.200.8 nud failed dev lan`);
  expect(await compose('up -d', file)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('on the link lan'),
  });
  expect((await manager.run(['status'])).stdout).not.toContain('10.9.200');
}, 60_000);

test("Docker's twin of a service is refused, unless Docker hangs or the service runs", async () => {
  // This test file has a /run of its own.
  await using docker = await fakeDocker('/run/docker.sock');
  const Source = join(manager.dir, 'pgdata');
  mkdirSync(Source);
  docker.containers = [composed('twin', 'db', { Source })];
  const file = { name: 'twin', services: { db: { ...sleeper, volumes: [`${Source}:/data`] } } };
  const stderr = expect.stringContaining('flotilla import-docker twin');
  expect(await compose('up -d', file)).toMatchObject({ code: 1, stderr });
  docker.isHanging = true;
  expect(await compose('up -d', file)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('not checked'),
  });
  expect((await compose('up -d', file)).stderr).not.toContain('Docker');
  docker.isHanging = false;
  expect(await compose('up -d --force-recreate', file)).toMatchObject({ code: 0, stderr });
  expect((await manager.run(['doctor'])).stdout).toContain('docker: has twin (running');
});

test('a writer in a container of any other engine causes a warning', async () => {
  const script = `cd ${manager.dir}; mkdir other "a b"; mount -t tmpfs root other; mkdir other/d other/usr
    mount --bind /usr other/usr; mount --bind "a b" other/d; cp -P /lib* other
    exec chroot other /usr/bin/sh -c 'echo ready; exec sleep 600'`;
  await once(manager.start(['unshare', '--mount', 'sh', '-c', script]).stdout, 'data');
  const file = { name: 'beside', services: { db: { ...sleeper, volumes: [`${manager.dir}/a b:/d`] } } };
  expect((await compose('up --plan', file)).stdout).toMatch(
    /sleep \(pid \d+\), in a container of another engine/,
  );
});
