import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';

// A manager and a worker. The third machine is outside the cluster: it has the registry, and publishes images.
let lab: Lab;
let [manager, worker, outside]: Machine[] = [];

const image = '127.0.0.1:5000/app:latest';
/** Registries on loopback need no TLS, so each machine forwards port 5000 to the one that has it. */
const forwarder = `
  const [, host, module] = process.argv;
  const own = module && (await (await import(module)).startFakeRegistry());
  const port = own ? Number(own.host.split(':')[1]) : 5000;
  net.createServer((near) => stream.pipeline(near, net.connect(port, host), near, () => {}))
    .listen(5000, () => console.log('listening'));`;

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, worker, outside] = lab.machines;
  await startSwarm([manager, worker]);
  const script = `const net = await import('node:net'), stream = await import('node:stream'); ${forwarder}`;
  for (const one of lab.machines) {
    const target =
      one === outside
        ? ['127.0.0.1', join(import.meta.dirname, '../../fakes/registry.ts')]
        : [outside.address];
    await once(
      one.start([process.execPath, '--input-type=module', '-e', script, ...target]).stdout,
      'data',
    );
  }
}, 180_000);
afterAll(() => lab.close());

async function publish(version: number, tag = image): Promise<void> {
  const dir = join(outside.dir, 'app');
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, 'Dockerfile'), `FROM busybox\nENV VERSION=${version}\n`);
  await outside.ok(['build', '-q', '-t', tag, dir]);
  await outside.ok(['push', tag]);
}

const web = {
  image,
  hostname: 'peer-{{.Task.Slot}}',
  command: ['sh', '-c', 'echo $$VERSION $$HOSTNAME > /data/index.html; exec httpd -f -h /data'],
  healthcheck: { test: 'wget -qO- 127.0.0.1', interval: '500ms', timeout: '20s', start_period: '2m' },
  stop_grace_period: '0s',
  ports: ['8080:80'],
  volumes: ['data:/data'],
};
const input = JSON.stringify({ services: { web }, volumes: { data: { name: 'data-{{.Task.Slot}}' } } });
const deploy = () => manager.ok(['stack', 'deploy', '--detach=false', '-c', '-', 'app'], { input });

/** The different answers to new connections from outside to the manager's port. */
async function answers(): Promise<string> {
  const script = `
    const seen = new Set();
    for (let count = 0; count < 30; count += 1)
      seen.add(await (await fetch(process.argv[1], { headers: { connection: 'close' } })).text());
    console.log([...seen].sort().join(''));`;
  const child = outside.start([
    process.execPath,
    '--input-type=module',
    '-e',
    script,
    `http://${manager.address}:8080`,
  ]);
  return (await child.stdout.toArray()).join('').trim();
}

test('replicas that are added after the tag has moved run the deployed image, and share the port', async () => {
  await publish(1);
  await deploy();
  await publish(2);
  await manager.ok(['service', 'scale', 'app_web=2']);
  await expect.poll(answers, { timeout: 60_000 }).toBe('1 peer-1\n1 peer-2');
}, 240_000);

test('each replica has its own volume, and the names of Swarm resolve', async () => {
  const volumes = await Promise.all([manager, worker].map((one) => one.ok(['volume', 'ls', '-q'])));
  expect(volumes.map((one) => one.trim()).sort()).toEqual(['data-1', 'data-2']);
  const script = 'set -e; for name in app_web tasks.app_web peer-2; do wget -qO- $name; done';
  expect(await manager.ok(['exec', 'app-web-1', 'sh', '-c', script])).toMatch(
    /^(1 peer-\d\n){2}1 peer-2/,
  );
}, 120_000);

test('the same file rolls the new image out, and then changes nothing', async () => {
  await deploy();
  await expect.poll(answers, { timeout: 60_000 }).toBe('2 peer-1\n2 peer-2');
  const containers = () => manager.ok(['compose', '-p', 'app', 'ps', '-q']);
  const before = await containers();
  await deploy();
  await manager.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d'], { input });
  expect(await containers()).toBe(before);
}, 240_000);

test('a tag that has moved is also rolled out with `build`, unless the image was built here', async () => {
  const cwd = join(manager.dir, 'site');
  mkdirSync(cwd);
  const site = {
    image,
    build: '.',
    command: 'sleep 1d',
    stop_signal: 'KILL',
    depends_on: ['of-another-file'],
    volumes: ['./conf:/conf:ro'],
    deploy: { placement: { constraints: ['node.role==manager'] } },
  };
  writeFileSync(join(cwd, 'stack.yaml'), JSON.stringify({ services: { site } }));
  writeFileSync(join(cwd, 'Dockerfile'), 'FROM busybox\nENV VERSION=own\n');
  writeFileSync(join(cwd, 'conf'), 'first');
  const deployed = async () => {
    await manager.ok(['stack', 'deploy', '--detach=false', '-c', 'stack.yaml', 'built'], { cwd });
    return manager.ok(['exec', 'built-site-1', 'sh', '-c', 'echo $VERSION']);
  };
  for (const version of [7, 8]) {
    await publish(version);
    expect(await deployed()).toBe(`${version}\n`);
  }
  await manager.ok(['build', '-q', '-t', image, cwd]);
  expect(await deployed()).toBe('own\n');
  writeFileSync(join(cwd, 'conf'), 'edited');
  expect((await manager.run(['service', 'update', '--force', 'built_site'])).stderr).toMatch(
    /has changed since; .*flotilla stack deploy -c \S+stack.yaml built/,
  );
}, 240_000);

test('`run` says on which node its path is', async () => {
  const remote = (await worker.ok(['volume', 'ls', '-q']))
    .split('\n')
    .find((one) => /^data-\d$/.test(one));
  const { stderr } = await manager.run([
    'run',
    '--rm',
    '-v',
    `${remote}:/data`,
    '-v',
    `${worker.dir}:/out`,
    'busybox',
    'true',
  ]);
  expect(stderr).toContain(`${worker.dir} is a path on that node`);
}, 120_000);

test('`stack` takes neither its name nor `--prune` from the settings of Compose', async () => {
  const cwd = join(manager.dir, 'plain');
  mkdirSync(cwd);
  writeFileSync(join(cwd, '.env'), 'COMPOSE_REMOVE_ORPHANS=1\n');
  for (const name of ['one', 'two']) {
    const services = { [name]: { image: 'busybox', command: 'sleep 1d', stop_signal: 'KILL' } };
    writeFileSync(join(cwd, 'compose.yaml'), JSON.stringify({ services }));
    await manager.ok(['stack', 'deploy', '-c', 'compose.yaml', 'plain'], { cwd });
  }
  await expect(manager.ok(['stack', 'rm', ''], { cwd })).rejects.toThrow('nothing found in stack');
  expect((await manager.ok(['stack', 'services', '-q', 'plain'])).trim().split('\n')).toHaveLength(2);
  await manager.ok(['stack', 'rm', 'plain']);
});

test('another manager rolls out a moved tag of a service with `build`', async () => {
  const tag = image.replace('latest', 'prod');
  const placement = { constraints: [`node.hostname==${manager.name}`] };
  const shop = {
    image: tag,
    build: '.',
    command: 'sleep 1d',
    stop_signal: 'KILL',
    deploy: { placement },
  };
  await manager.ok(['node', 'promote', worker.name]);
  for (const [index, machine] of [manager, worker].entries()) {
    await publish(20 + index, tag);
    const cwd = join(machine.dir, 'shop');
    mkdirSync(cwd);
    writeFileSync(join(cwd, 'stack.yaml'), JSON.stringify({ services: { shop } }));
    await machine.ok(['stack', 'deploy', '--detach=false', '-c', 'stack.yaml', 'pulled'], { cwd });
    expect(await manager.ok(['exec', 'pulled-shop-1', 'sh', '-c', 'echo $VERSION'])).toBe(
      `${20 + index}\n`,
    );
  }
}, 240_000);
