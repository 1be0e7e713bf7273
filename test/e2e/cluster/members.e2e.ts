import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { cutPower, type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { untilStatus } from '../../lab/standby-lab.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { eventually } from '../product/world.ts';

// Two members with a volume each, on workers. One of them loses its power. The tests continue from each other.
let lab: Lab;
let lost: Machine;
const timeout = 180_000;

const file = `x-base: &base {image: busybox, init: true, stop_grace_period: 0s, restart: unless-stopped}
services:
  db:
    <<: *base
    command: [sleep, "9999"]
    volumes: [data:/data]
    healthcheck: {test: "true", interval: 1h, start_period: 1m, start_interval: 1s}
    deploy: {replicas: 2, placement: {max_replicas_per_node: 1, constraints: [node.role==worker]}}
  web:
    <<: *base
    command: [sleep, "9999"]
    environment: {V: "\${V:-1}"}
    depends_on: {db: {condition: service_healthy}}
volumes: {data: {name: "ring_data-{{.Task.Slot}}"}}
`;

const pinned = (node: string) => `services:
  site:
    image: busybox
    command: [httpd, -f, -p, "80"]
    stop_grace_period: 0s
    volumes: [files:/files]
    x-ingress: [{host: site.test, port: 80, tls: "off"}]
    deploy: {placement: {constraints: [node.hostname==${node}]}}
volumes: {files: {}}
`;

function run(line: string, options = {}) {
  const [manager] = lab.machines;
  const env = { RESTIC_REPOSITORY: join(manager.dir, 'backups'), RESTIC_PASSWORD: 'test' };
  return manager.run(line.split(' '), { timeoutMs: timeout, env, ...options });
}

async function ok(line: string, options = {}): Promise<string> {
  const { code, stdout, stderr } = await run(line, options);
  expect(code, stderr).toBe(0);
  return stdout + stderr;
}

const filesOf = async (slot: number) =>
  (await run(`compose -p ring exec -T --index ${slot} db ls /data`)).stdout;
const untilFiles = (slot: number, wanted: string) =>
  eventually(
    () => run(`compose -p ring exec -T --index ${slot} db ls /data`),
    ({ code, stdout }) => code === 0 && stdout === wanted,
    90_000,
  );

beforeAll(async () => {
  lab = await openLab({ nodes: 4, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  await startSwarm(lab.machines);
  await ok('compose -p ring -f - up --wait', { input: file });
  for (const slot of [1, 2])
    await ok(`compose -p ring exec -T --index ${slot} db touch /data/saved-${slot}`);
  await ok('compose -p ring backup --init');
  await ok('compose -p ring exec -T --index 2 db touch /data/later');
  const list = await ok('volume ls --all-nodes');
  expect(list).not.toContain('{{');
  lost = lab.machines.find((one) => new RegExp(`ring_data-1 .*${one.name}`).test(list));
  await ok('compose -p site -f - up --wait', { input: pinned(lost.name) });
  await cutPower(lab, lost);
  await untilStatus(lab.machines[0], lost, 'Down');
}, 2 * timeout);
afterAll(() => lab.close());

test('a route whose only container is lost answers at once', { timeout }, async () => {
  const ask = async () =>
    lab.machines[0].shell(
      "curl -s -o /dev/null -w '%{http_code}' -m 4 -H Host:site.test 127.0.0.1 || true",
    );
  await eventually(ask, (status) => status === '503');
});

test('a lost member blocks neither exec nor a deployment', { timeout }, async () => {
  expect(await ok('compose -p ring exec -T db ls /data')).toBe('later\nsaved-2\n');
  const printed = await ok('compose -p ring -f - up --atomic', { input: file, env: { V: '2' } });
  expect(printed).toContain(`node ${lost.name} is down; ring-db-1 follows when it is back`);
  expect(printed).not.toContain('Error');
  expect(await ok('compose -p ring exec -T web sh -c env')).toContain('V=2');
});

test(
  'the advice restores its volume alone, while the other member keeps running',
  { timeout },
  async () => {
    const startOf = () => ok('inspect -f {{.State.StartedAt}} ring-db-2');
    const [before, { stdout }] = [await startOf(), await run('status')];
    const commands = [`node rm --force ${lost.name}`, 'volume restore ring_data-1'];
    expect(stdout.replaceAll(/\s+/g, ' ')).toContain(
      commands.map((one) => `flotilla ${one}`).join(' && '),
    );
    for (const line of commands) await ok(line);
    await untilFiles(1, 'saved-1\n');
    expect([await filesOf(2), await startOf()]).toEqual(['later\nsaved-2\n', before]);
  },
);

test('a stopped member gets an empty volume, and its files are kept', { timeout }, async () => {
  expect((await run('volume rm --renew ring_data-2')).stderr).toContain('flotilla stop ring-db-2');
  await ok('compose -p ring -f - up --wait', { input: file, env: { V: '2' } });
  await ok('stop ring-db-2');
  expect(await ok('volume rm --renew ring_data-2')).toContain('keeps the former files');
  await untilFiles(2, '');
  const kept = await ok('volume ls --kept');
  expect(kept).toMatch(/ring_data-2\.removed-/);
  expect(await filesOf(1)).toBe('saved-1\n');
});
