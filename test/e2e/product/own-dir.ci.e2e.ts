import { existsSync, mkdirSync, readdirSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type GitServer, startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// The own directory of an application: links to other disks, previews, and what a removal leaves.
let world: World;
let server: GitServer;
useWorld((made) => (world = made), 180_000);

beforeAll(async () => {
  await needDebian('git=git');
  server = await startGitServer(join(world.dir, 'git'));
}, 120_000);
afterAll(async () => {
  server?.close();
  for (const name of ['old', 'moved', 'site']) await run(`git rm ${name}`);
}, 60_000);

const run = (line: string, options = {}) => world.run(line.split(' '), options);
const ok = async (line: string) => (await world.ok(line.split(' '))).stdout;
const inside = async (name: string, script: string) =>
  (await world.ok(['exec', `${name}-app-1`, 'sh', '-c', script])).stdout;
const ownDir = (name: string) => join(world.dir, 'root/projects', name);
const fileOf = (days: number, ...volumes: string[]) => ({
  'compose.yaml': JSON.stringify({
    services: { app: { image: 'busybox', command: `sleep ${days}d`, stop_signal: 'KILL', volumes } },
  }),
});
const startOf = (name: string) =>
  ok(`inspect -f {{.Id}},{{.State.Running}},{{.State.StartedAt}} ${name}-app-1`);

async function follow(name: string, files: Record<string, string>, flags = '--poll 0') {
  const repository = await server.repository(name);
  await repository.push(files);
  await ok(`git add ${name} ${repository.url} ${flags}`);
  await ok(`git logs -f ${name}`);
  return repository;
}

test('a link that is older than the guard keeps its data through a push and a rollback', async () => {
  const disk = world.project({ row: 'on the disk' });
  mkdirSync(join(ownDir('old'), 'volumes'), { recursive: true });
  symlinkSync(disk, join(ownDir('old'), 'volumes/db'));
  const repository = await follow('old', fileOf(1, './volumes/db:/data'));
  await repository.push(fileOf(2, './volumes/db:/data'));
  await ok('git sync old');
  await ok('compose -p old rollback');
  expect(await inside('old', 'cat /data/row')).toBe('on the disk');
}, 120_000);

test('a later link is refused while the container runs, until its path has the permit that the hint names', async () => {
  const repository = await follow('moved', fileOf(1, './volumes/db:/data'));
  await repository.push(fileOf(2, './volumes/db:/data'));
  await ok('git sync moved');
  await inside('moved', 'echo -n moved >/data/row');
  const [path, disk] = [join(ownDir('moved'), 'volumes/db'), join(world.dir, 'disk')];
  renameSync(path, disk);
  symlinkSync(disk, path);

  const before = await startOf('moved');
  await repository.push(fileOf(3, './volumes/db:/data'));
  let output = '';
  for (const line of ['git sync moved', 'compose -p moved restart', 'compose -p moved rollback']) {
    const { code, stdout, stderr } = await run(line);
    output = stdout + stderr;
    expect([code, output], line).toEqual([1, expect.stringContaining('leads through a link')]);
    expect(await startOf('moved'), line).toBe(before);
  }
  await ok(/flotilla (permit add moved \S+)/.exec(output)[1]);
  await ok('git sync moved');
  expect(await startOf('moved')).not.toBe(before);
  expect(await inside('moved', 'cat /data/row')).toBe('moved');
}, 120_000);

test('a preview gets the files of its branch in a directory of its own, which goes with it', async () => {
  const flags = '-b main --poll 1s --previews try';
  const repository = await follow('site', { ...fileOf(1, './conf:/c'), 'conf/a': 'main' }, flags);
  await repository.git('checkout', '-q', '-b', 'try');
  await repository.push({ 'conf/a': 'try' });
  await repository.git('checkout', '-q', 'main');
  const states = () => ok('git previews site --format {{.State}}');
  await eventually(states, (text) => text === 'deployed\n', 60_000);
  const preview = 'site_git-preview-try';
  expect(await inside(preview, 'cat /c/a; touch /c/mine')).toBe('try');
  expect(readdirSync(join(ownDir('site'), 'conf'))).toEqual(['a']);

  await ok('git update site --no-previews');
  await eventually(states, (text) => text === '', 60_000);
  expect(existsSync(ownDir(preview))).toBe(false);
  expect(await ok('node inspect --pretty self')).not.toContain(preview);
}, 180_000);

test('`down -v` names the directory that stays, which is listed and can be deleted', async () => {
  await follow('gone', { ...fileOf(1, './data:/data'), 'data/seed': 'seed' });
  await ok('compose -p gone down -v');
  expect(await ok('git sync gone')).toContain('starts with the files that its removal has left');
  expect(await ok('volume ls --kept')).not.toContain(ownDir('gone'));

  await ok('git rm gone');
  const [, removal] = /to delete them: flotilla (.*)/.exec(
    (await run('compose -p gone down -v')).stderr,
  );
  expect(await ok('volume ls --kept')).toContain(ownDir('gone'));
  expect(await ok('volume ls --kept -q')).toBe('');
  // One directory is not in use. But `system prune` leaves it alone, so it is not reclaimable.
  expect(await ok('system df')).toMatch(/Application Files +4 +3 +8B +0B/);
  await ok(removal);
  expect(existsSync(ownDir('gone'))).toBe(false);
  expect(await ok('volume ls --kept')).not.toContain(ownDir('gone'));
}, 120_000);

test("a deployer learns that a path's data lies elsewhere, and a viewer that the override file is hidden", async () => {
  const cwd = world.project(fileOf(1, './data:/data'));
  await world.ok('compose -p shop up -d'.split(' '), { cwd });
  const as = async (role: string) => ({
    cwd,
    env: {
      FLOTILLA_ACCESS_TOKEN: (await ok(`user create ${role} -q --role ${role} --project shop`)).trim(),
    },
  });
  const { stderr } = await run('compose -p shop up -d', await as('deployer'));
  expect(stderr).toContain(
    `lies outside of the application's own directory ${ownDir('shop')}, so an admin`,
  );
  expect((await run('override show shop', await as('viewer'))).stderr).toContain(
    'a viewer may not read',
  );
}, 120_000);
