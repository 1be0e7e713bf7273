import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { checkout, ok } from './packages.ts';

let lab: Lab;
let laptop: Machine;
let board: Machine;

beforeAll(async () => {
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [laptop, board] = lab.machines as [Machine, Machine];
});
afterAll(() => lab.close());

test('no process of a daemon that a command has started stays in the cgroup of the caller', async () => {
  await laptop.ok(['run', '-d', 'busybox', 'sleep', 'infinity']);
  const groups = await ok(
    laptop,
    `for pid in $(pgrep -f '[d]aemon.js|[n]ame-server.js|[c]onmon --api'); do
      grep -E '^0::|name=systemd' /proc/$pid/cgroup | cut -d: -f3 | sort -u
    done`,
  );
  expect(groups.split('\n')).toEqual(['/flotilla.daemons', '/flotilla.daemons', '/flotilla.daemons']);
});

test('without the memory controller, doctor names the fix, and so does up before anything starts', async () => {
  board.shell(`cd /sys/fs/cgroup
    if [ -e cgroup.controllers ]; then
      sed s/memory// cgroup.controllers >$HOME/controllers && mount --bind $HOME/controllers cgroup.controllers
    else mount -t tmpfs none memory; fi`);
  expect((await board.run(['doctor'])).stdout).toMatch(
    /! memory controller: .*\n.*cgroup_enable=memory/,
  );
  const services = { free: { image: 'busybox' }, limited: { image: 'busybox', mem_limit: '64m' } };
  writeFileSync(join(board.dir, 'compose.yaml'), JSON.stringify({ services }));
  const { code, stderr } = await board.run(['compose', 'up', '-d']);
  expect(code).toBe(1);
  expect(stderr).toMatch(/no cgroup controller for memory.*cgroup_enable=memory/s);
  expect(await board.ok(['ps', '-aq'])).toBe('');
  await board.ok(['run', '-d', '--name', 'free', 'busybox', 'sleep', 'infinity']);
  expect((await board.run(['update', '-m', '64m', 'free'])).stderr).toContain('cgroup_enable=memory');
});

test('the images that the demo loads serve a later daemon that has no registry', async () => {
  const [mirror] = JSON.parse(readFileSync(join(laptop.dir, 'config.json'), 'utf8')).registries.mirrors[
    'docker.io'
  ];
  await laptop.ok(['rm', '-f', ...(await laptop.ok(['ps', '-q'])).trim().split('\n')]);
  await laptop.ok(['rmi', 'busybox']);
  await ok(laptop, `FLOTILLA_TEST_MIRROR=${mirror} ${checkout}/examples/images/load.sh`);
  writeFileSync(join(laptop.dir, 'config.json'), '{}');
  await ok(laptop, `${checkout}/packaging/take-over.sh`);
  const images = await laptop.ok(['images', '--format', '{{.Repository}}:{{.Tag}}']);
  expect(images.trim().split('\n').sort()).toEqual([
    'busybox:latest',
    'nginx:latest',
    'nginx:stable',
    'node:26-slim',
    'postgres:15',
    'redis:8',
  ]);
  await laptop.ok(['compose', 'up', '-d', '--wait'], { cwd: join(checkout, 'examples', 'counter') });
}, 300_000);
