import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openLab } from '../../lab/lab.ts';
import { startSwarm } from '../../lab/start-swarm.ts';

const patiently = { timeout: 120_000, interval: 1_000 };

async function labOf(nodes: number) {
  const lab = await openLab({ nodes, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  onTestFinished(() => lab.close(), 120_000);
  const [first] = lab.machines;
  const cwd = join(first.dir, 'shop');
  mkdirSync(cwd);
  const deploy = (files: Record<string, string>) => {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
    return first.ok(['deploy', '--grant'], {
      cwd,
      env: { DOCKER_CONFIG: first.dir },
      timeoutMs: 180_000,
    });
  };
  return { machines: lab.machines, deploy };
}

test('after one server has become three, a rollback does without the first', async () => {
  const { machines, deploy } = await labOf(3);
  const [first, ...others] = machines;
  const ids = [];
  for (const version of ['one', 'two', 'three']) {
    await deploy({
      version,
      Dockerfile: 'FROM busybox\nCOPY version /\nCMD ["sleep", "1d"]',
      'compose.yaml': 'services: {web: {build: ., restart: always, stop_signal: KILL}}',
    });
    ids.push((await first.ok('inspect -f {{.Image}} shop-web-1'.split(' '))).trim());
  }
  await startSwarm(machines);
  await first.ok(['node', 'promote', 'node2', 'node3']);
  const lookUp = (id) =>
    Promise.all(others.map(async (one) => (await one.run(['image', 'inspect', id])).code));
  for (const id of ids.slice(1)) await expect.poll(() => lookUp(id), patiently).toContain(0);
  await expect
    .poll(
      async () => (await first.ok(['store', 'status', '--format', 'json'])).match(/"voter"/g)?.length,
      patiently,
    )
    .toBe(3);
  await first.powerOff();
  const run = (line: string) => others[0].run(line.split(' '), { timeoutMs: 120_000 });
  const served = () => run('exec -p shop web cat /version').then((one) => one.stdout || one.stderr);
  await expect.poll(served, patiently).toBe('three');
  for (const line of ['rollback -p shop 1', 'compose -p shop rollback 1'])
    expect((await run(line)).stderr).toMatch(/nothing was changed.*start node1/s);
  expect(await run('rollback -p shop')).toMatchObject({ code: 0 });
  expect(await served()).toBe('two');
}, 480_000);

const server = (column: string, faulty: string[]) => `
const answer = async ({ url }, response) => {
  const fits = (await (await fetch('http://db/column')).text()).trim() === '${column}';
  response.writeHead(${JSON.stringify(faulty)}.includes(url) || (url === '/buy' && !fits) ? 500 : 200).end();
};
setTimeout(() => require('http').createServer(answer).listen(80), 4000);`;
const versionWith = (column: string, faulty = []) => ({
  'server.js': server(column, faulty),
  Dockerfile: 'FROM node\nCOPY server.js /\nCMD ["node", "/server.js"]',
  'compose.yaml': `services:
  web:
    build: .
    restart: always
    stop_signal: KILL
    x-ingress: [{host: shop.localhost, port: 80, tls: 'off'}]
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate: {image: busybox, command: [sh, -c, 'echo ${column} >/data/column'], volumes: ['data:/data']}
  db: {image: busybox, command: httpd -f -h /data, stop_signal: KILL, volumes: ['data:/data']}
volumes: {data: {}}`,
});

test('a failed trial does not return to code that the migration has broken', async () => {
  const { machines, deploy } = await labOf(1);
  const [machine] = machines;
  await deploy(versionWith('item'));
  const ask = 'wget -qO- --header "Host: shop.localhost" 127.0.0.1';
  const visitor = ['--network', 'host', 'busybox', 'sh', '-c'];
  await machine.ok([
    'run',
    '-d',
    ...visitor,
    `while sleep 0.3; do ${ask}/buy; ${ask}/a; ${ask}/b; done`,
  ]);
  await expect
    .poll(async () => (await machine.ok(['ingress', 'logs'])).split('/buy').length, patiently)
    .toBeGreaterThan(20);
  await deploy(versionWith('title', ['/a', '/b']));
  await expect
    .poll(async () => (await machine.run(['status'])).stdout, patiently)
    .toContain('the former code kept failing after migrate had run');
  await machine.ok(['run', '--rm', ...visitor, `${ask}/buy`]);
}, 480_000);
