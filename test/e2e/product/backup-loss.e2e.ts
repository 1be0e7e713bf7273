import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => void (world = made));
afterAll(() => ok('compose -p wiki down -v'));

const file = `name: wiki
services:
  app: {image: busybox, command: sleep 1d, stop_grace_period: 0s, network_mode: none, volumes: [db:/db, files:/files]}
volumes: {db: {}, files: {}}`;
const ok = async (line: string, ...more: string[]) =>
  (await world.ok([...line.split(' '), ...more])).stdout;
const problems = async () =>
  JSON.parse((await world.run(['status', '--format', 'json'])).stdout).problems;
const untilProblems = (...names: string[]) =>
  expect
    .poll(problems, { timeout: 60_000, interval: 500 })
    .toMatchObject(names.map((name) => ({ kind: 'backup-shrunk', subject: { name } })));

test('an emptied small volume keeps its backups, and is a problem until a fix is used', async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  await world.ok(['compose', 'up', '-d'], { cwd: world.project({ 'compose.yaml': file }) });
  await ok('exec wiki-app-1 sh -c', 'echo pages >/db/f; seq 10000 >/files/f');
  const env = { RESTIC_REPOSITORY: join(world.dir, 'restic'), RESTIC_PASSWORD: 'correct-horse' };
  for (const one of ['whole --application wiki', 'single --volume wiki_db'])
    await world.ok([...`backup schedule ${one} --keep 1 --init --cron`.split(' '), '0 0 29 2 *'], {
      env,
    });
  for (const name of ['whole', 'single']) await ok('backup run', name);
  await expect(ok('backup accept-loss single')).rejects.toThrow('has found no loss');
  await ok('exec wiki-app-1 rm /db/f');
  for (const name of ['whole', 'single'])
    expect(await ok('backup run', name)).toMatch(
      /kept 1 older.*unless that data was deleted on purpose/,
    );
  await untilProblems('single', 'whole');
  const [single, whole] = (await problems()).map(({ fix }) => fix.match(/(?<=`flotilla )[^`]+/g));
  // A restore of the newest backup names the one that has the data.
  for (const [restore, [fix]] of [
    ['volume restore wiki_db', single],
    ['compose -p wiki restore', whole],
  ])
    expect((await world.ok(restore.split(' '))).stderr).toContain(
      `(to restore that one: ${/--snapshot \w+/.exec(fix)?.[0]})`,
    );
  await ok(single[2]);
  await ok('backup run single');
  await untilProblems('whole');
  // A frequent schedule only looks for losses once an hour, but at once after a restore.
  for (const line of ['backup schedule whole --every 30m', 'backup run whole']) await ok(line);
  await ok('exec wiki-app-1 touch /files/later');
  for (const restore of [single[0], whole[0]]) {
    await ok('exec wiki-app-1 rm -f /db/f');
    await ok(restore);
    expect(await ok('exec wiki-app-1 cat /db/f')).toBe('pages\n');
  }
  expect(await ok('exec wiki-app-1 ls /files')).toBe('f\nlater\n');
  await ok(whole[1]);
  await untilProblems();
}, 400_000);

test('a forgotten shell of `compose run` refuses a restore before the application stops', async () => {
  const state = () => ok('inspect wiki-app-1 -f', '{{.State.Status}} {{.State.StartedAt}}');
  await ok('compose -p wiki run -d app sh');
  const before = await state();
  const { stderr } = await world.run(['compose', '-p', 'wiki', 'restore'], { timeoutMs: 200_000 });
  expect(await state()).toBe(before);
  await ok(/flotilla (stop \S+)/.exec(stderr)?.[1] ?? stderr);
  await ok('compose -p wiki restore');
}, 400_000);
