import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => void (world = made), 180_000);
afterAll(() => world.run('compose -p site down -v -t 0'.split(' ')), 60_000);

const compose = `services:
  web:
    image: busybox
    init: true
    command: sleep 1000
    volumes: [./pages:/pages, rows:/rows]
volumes:
  rows:
    driver_opts: {type: tmpfs, device: tmpfs}
`;

test('the backup of a deployed writable path is rehearsed, and names a volume in memory', async () => {
  await needDebian('restic=restic');
  const cwd = world.project({ 'compose.yaml': compose, 'pages/index': 'shipped' });
  const ok = (line: string, ...more: string[]) =>
    world.ok([...line.split(' '), ...more], { cwd, timeoutMs: 180_000 });
  await ok('deploy -p site');
  await ok('exec site-web-1 cp /pages/index /pages/written');
  world.setEnv('RESTIC_PASSWORD', 'example');
  await ok(
    `backup schedule night --application site --repo ${join(world.dir, 'backups')} --init`,
    '--cron=0 0 29 2 *',
    '--check=web: cmp /pages/index /pages/written && rm /pages/written',
  );
  const { stdout, stderr } = await ok('backup run night');
  expect(stdout + stderr).toContain('lacks volume site_rows, which is only in memory');
  expect((await ok('exec site-web-1 cat /pages/written')).stdout).toBe('shipped');
}, 300_000);
