import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { makeWorld, type World } from './world.ts';

// Data that a compose file hardly mentions. The tests build on each other.
let world: World;
let cwd: string;
const timeout = 120_000;

const run = async (line: string, ...more: string[]): Promise<string> => {
  const { stdout, stderr } = await world.ok([...line.split(' '), ...more], { cwd });
  return stdout + stderr;
};
const sh = (command: string): Promise<string> => run('compose exec -T db sh -c', command);
const putBack = async (output: string): Promise<void> => {
  expect(await sh('ls /data/db')).toBe('');
  await run(/volume put-back [\w.-]+/.exec(output)[0]);
  expect(await sh('cat /data/db/f')).toBe('row\n');
};

beforeAll(async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  world = await makeWorld();
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'repository'));
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  cwd = world.project({
    'app.db': '',
    'compose.yaml': `
name: app
x-common: &common {image: busybox, command: sleep 1d, stop_grace_period: 0s, network_mode: none}
services:
  db: {<<: *common, volumes: [/data/db, "./app.db:/opt/app.db"]}
  export: {<<: *common, profiles: [tools], volumes: ["./exports:/out"]}`,
  });
  await run('compose up -d');
  await sh('echo row >/data/db/f');
}, timeout);
afterAll(async () => {
  await world.run(['compose', '-p', 'app', 'down', '-v']);
  await world.close();
}, timeout);

test('`up` after `down` names the anonymous volume of a database', { timeout }, async () => {
  await run('compose down');
  await putBack(await run('compose up -d'));
});

test('a backup has the path of a profile, and names what it lacks', { timeout }, async () => {
  await run('backup schedule n --application app --init --skip-read-back --cron', '0 0 29 2 *');
  await run(`compose run --rm -v ${cwd}/mine:/mine export sh -c`, 'echo e >/out/e');
  await sh('touch /opt/app.db-wal; mkdir /up; head -c 11000000 /dev/zero >/up/a');
  expect(await run('backup run n')).toContain('/opt/app.db-wal has the newest rows');
  expect(await run('status app')).toMatch(
    /scheduled backup: \/opt\/app.db-wal in app-db-1, 11\S*MB .*\/up/,
  );
  rmSync(join(cwd, 'exports'), { recursive: true });
  expect(await run('compose restore')).not.toContain('/mine');
  expect(readFileSync(join(cwd, 'exports/e'), 'utf8')).toBe('e\n');
  rmSync(join(cwd, 'exports'), { recursive: true });
  await sh('rm /opt/app.db-wal /up/a');
  await run('backup run n');
  expect(await run('status app')).toContain('scheduled backup: none');
});

test.for(['compose down', 'compose up -d -V', 'compose rm -s -f -v', 'rm -f -v app-db-1'])(
  'an anonymous volume with a schedule survives `%s` and a prune',
  { timeout },
  async (line) => {
    const output = await run(line);
    await run('volume prune -f');
    await run('compose up -d');
    await putBack(output);
  },
);
