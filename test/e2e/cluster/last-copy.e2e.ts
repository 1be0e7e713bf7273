import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { nextCopy, untilStatus } from '../../lab/standby-lab.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { needDebian } from '../programs.ts';

// The volume begins on the manager, and each promotion moves it to the other node. The tests build on each other.
let lab: Lab, manager: Machine, worker: Machine;
const timeoutMs = 300_000;

const ok = (line: string) => manager.ok(line.split(' '), { timeoutMs });
const inDb = (script: string) => manager.ok([...'compose -p app exec -T db sh -c'.split(' '), script]);
const up = (volume: string) =>
  manager.ok('compose -p app -f - up -d'.split(' '), {
    timeoutMs,
    input: `services:
  db: {image: busybox, command: sleep 1d, stop_grace_period: 0s, network_mode: none,
    restart: always, volumes: [data:/d]}
volumes: {data: ${volume}}`,
  });
const status = () =>
  expect.poll(async () => (await manager.run(['status'])).stdout, { timeout: 120_000, interval: 1_000 });

beforeAll(async () => {
  await needDebian('rsync=rsync');
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, worker] = lab.machines;
  await startSwarm(lab.machines);
  await ok(`node update --availability pause ${worker.name}`);
  await up('{}');
  await inDb('echo rows >/d/f');
  await ok(`node update --availability active ${worker.name}`);
  await up('{x-standby: {every: 5s, max_pause: 1m}}');
}, timeoutMs);
afterAll(() => lab.close());

test('an emptied volume gets its data back from the copy', { timeout: timeoutMs }, async () => {
  await nextCopy(manager, 'app_data');
  await inDb('rm /d/f');
  await status().toContain('flotilla volume accept-loss app_data');
  await ok('volume promote --yes app_data');
  expect(await inDb('cat /d/f')).toBe('rows\n');
});

test(
  'a rollback during an outage leaves the copy, which takes over',
  { timeout: timeoutMs },
  async () => {
    await nextCopy(manager, 'app_data');
    await worker.powerOff();
    await untilStatus(manager, worker, 'Down');
    const { stderr } = await manager.run('compose -p app rollback'.split(' '), { timeoutMs });
    expect(stderr).toContain('no longer has x-standby');
    await status().toContain('flotilla volume promote app_data');
    await ok('volume promote --yes app_data');
    expect(await inDb('cat /d/f')).toBe('rows\n');
  },
);
