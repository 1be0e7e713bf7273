import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// A project whose compose file is left out, and whose migration writes a database file. The tests build on each other.
let world: World, cwd: string;
useWorld((made) => void (world = made), 180_000);
afterAll(() => world.run('compose -p links down -v -t 0'.split(' ')), 60_000);

async function ok(line: string): Promise<string> {
  const { stdout, stderr } = await world.ok(line.split(' '), { cwd, timeoutMs: 180_000 });
  return stdout + stderr;
}

test("the run says how the server gets the migration's database", async () => {
  cwd = world.project({
    'compose.yaml': 'services: {dev: {build: old}}',
    'old/Dockerfile': 'FROM busybox\nCOPY gone .\n',
    Dockerfile: 'FROM busybox\nCMD ["sleep", "1000"]\n',
    Procfile: 'release: mkdir -p /rows && echo tables >/rows/a.db',
  });
  const first = await world.run(['deploy', '-p', 'links'], { cwd, timeoutMs: 180_000 });
  expect(first.stdout + first.stderr).toContain('generate one: flotilla deploy -p links --file none');
  const [, fix] = /server lacks its tables.*: flotilla (.*)/.exec(
    await ok('deploy -p links --file none'),
  );
  expect(await ok(fix)).not.toContain('lacks its tables');
  expect(await ok('exec -p links web cat /rows/a.db')).toContain('tables');
}, 300_000);

test('a backup with data only proves a restore once it lacks no database', async () => {
  await needDebian('restic=restic');
  world.setEnv('RESTIC_PASSWORD', 'example');
  await ok(
    `backup schedule night --application links --repo ${join(world.dir, 'backups')} --init --rehearse`,
  );
  await ok('exec -p links web cp /rows/a.db /other.db');
  expect(await ok('backup run night')).toContain('or lacks some');
  await ok('exec -p links web rm /other.db');
  expect(await ok('backup run night')).toContain('its restore was rehearsed');
}, 300_000);
