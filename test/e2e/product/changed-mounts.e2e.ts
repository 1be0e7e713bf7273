import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// A service that is no database keeps its uploads while its mounts change. The tests build on each other.
let world: World, site;
useWorld((made) => void (world = made), 180_000);

const fileOf = (version: number, { name = 'web', mounts = [] } = {}) => ({
  'compose.yaml': `services:
  ${name}: {build: web, stop_signal: KILL, environment: {V: '${version}\${MORE:-}'}, volumes: [${mounts.join()}]}
volumes: {${mounts.map((one) => `${one.split(':')[0]}: {}`).join()}}`,
});
const inside = async (script: string, name = 'web') =>
  (await world.ok(['compose', '-p', 'site', 'exec', '-T', name, 'sh', '-c', script])).stdout.trim();

beforeAll(async () => {
  const Dockerfile = 'FROM busybox\nVOLUME /html\nCMD ["sleep", "1d"]';
  site = laptopOf(world, 'site', { ...fileOf(1, { name: 'old' }), 'web/Dockerfile': Dockerfile });
  await site.ok('deploy');
  await inside('mkdir /html/uploads; chown 33 /html/uploads; touch /html/uploads/a', 'old');
}, 120_000);
afterAll(async () => {
  for (const app of ['site', 'wiki', 'blog', 'notes'])
    await world.run(`compose -p ${app} down -v -t 0`.split(' '));
});

test('a renamed service gets its anonymous volume back by the hint, also after a prune', async () => {
  site.write(fileOf(1));
  const [hint] = /volume put-back [\w.-]+/.exec(await site.ok('deploy'));
  await world.ok(['volume', 'prune', '-f']);
  await site.ok(hint);
  expect(await inside('ls /html/uploads')).toBe('a');
});

test('a named volume gets the files of the anonymous one', async () => {
  site.write(fileOf(2, { mounts: ['html:/html', 'media:/media'] }));
  expect(await site.ok('deploy')).not.toContain('hides');
  await world.ok(['volume', 'prune', '-f']);
  expect(await inside('ls /html/uploads')).toBe('a');
});

test('a rollback gives the former code both mounts, and a new variable keeps them', async () => {
  await inside('touch /media/b');
  await site.ok('rollback -p site');
  expect(await inside('echo $V /html/uploads/* /media/*')).toBe('1 /html/uploads/a /media/b');
  await site.ok('env set -p site MORE=x');
  await site.ok('env apply -p site');
  expect(await inside('echo $V /html/uploads/* /media/*')).toBe('1x /html/uploads/a /media/b');
});

test('a deployment without a mount says what it leaves behind', async () => {
  site.write(fileOf(3, { mounts: ['html:/html'] }));
  expect(await site.ok('deploy')).toContain('lacks the data in volume site_media');
});

test('`volume add` inside a volume takes the files and their owner along', async () => {
  await site.ok('volume add /html/uploads -p site --service web');
  expect(await inside('cd /html/uploads; echo * $(stat -c %u .) $(grep -c uploads /proc/mounts)')).toBe(
    'a 33 1',
  );
});

test("put-back of an anonymous volume fills the named one in its place, but no other service's", async () => {
  const fileWith = (name: string, mount: string, workerMount = 'state:/read:ro') => ({
    'compose.yaml': `services:
  ${name}: {image: busybox, command: sleep 1d, stop_signal: KILL, volumes: ['${mount}']}
  ${name}-worker: {image: busybox, command: sleep 1d, stop_signal: KILL, volumes: ['${workerMount}']}
volumes: {state: {}}`,
  });
  const notes = laptopOf(world, 'notes', fileWith('old', '/state'), { seenAt: '/srv' });
  await notes.ok('deploy');
  await world.ok(['exec', 'notes-old-1', 'touch', '/state/a']);
  notes.write(fileWith('web', '/state'));
  const [hint] = /volume put-back [\w.-]+/.exec(await notes.ok('deploy'));
  notes.write(fileWith('web', 'state:/state'));
  await notes.ok('deploy');
  const refusal = (reason: string) => ({ code: 1, output: expect.stringContaining(reason) });
  expect(await notes.run(hint)).toEqual(refusal('if the service is called old again'));
  notes.write(fileWith('old', 'state:/state', 'state:/written'));
  await notes.ok('deploy');
  expect(await notes.run(hint)).toEqual(refusal('old-worker writes to notes_state, too'));
  notes.write(fileWith('old', 'state:/state'));
  await notes.ok('deploy');
  await notes.ok(hint);
  expect((await world.ok(['exec', 'notes-old-1', 'ls', '/state'])).stdout).toBe('a\n');
});

let wiki;
const inWiki = async (script: string) =>
  (await world.ok(['exec', 'wiki-web-1', 'sh', '-c', script])).stdout.trim();
const wikiWith = (mounts: string, migration = 'true') => ({
  'compose.yaml': `services:
  migrate: {image: busybox, command: '${migration}'}
  web:
    {image: busybox, command: sleep 1d, stop_signal: KILL, volumes: [${mounts}],
     depends_on: {migrate: {condition: service_completed_successfully}}}
volumes: {state: {}}`,
});

test("a compose file's anonymous volume gets a name, with what was written after a failed attempt", async () => {
  wiki = laptopOf(world, 'wiki', wikiWith('/state'), { seenAt: '/srv' });
  await wiki.ok('deploy');
  await inWiki('touch /state/a');
  wiki.write(wikiWith('state:/state', 'false'));
  expect(await wiki.run('deploy')).toEqual({ code: 1, output: expect.stringContaining('Filled') });
  await expect.poll(() => inWiki('touch /state/b')).toBe('');
  wiki.write(wikiWith('state:/state'));
  expect(await wiki.ok('deploy')).not.toMatch(/hides|lacks/);
  expect(await inWiki('echo /state/*')).toBe('/state/a /state/b');
});

test("a rollback keeps a project's directory with uploads, but not one with code", async () => {
  const mounts = 'state:/state, ./uploads:/uploads, ./code:/code';
  wiki.write({ ...wikiWith(mounts), 'uploads/.gitkeep': '', 'code/main.py': 'pass' });
  await wiki.ok('deploy');
  await inWiki('touch /uploads/c /code/main.pyc');
  expect(await wiki.ok('rollback -p wiki')).toContain('without its present mount at /code');
  expect(await inWiki('echo /uploads/* /code/*')).toBe('/uploads/c /code/*');
});

test('a volume in the place of a path gets a warning, whose hint brings the files back', async () => {
  wiki.write(wikiWith('state:/state, ./uploads:/uploads'));
  await wiki.ok('deploy');
  const text = wikiWith('state:/state, new:/uploads')['compose.yaml'];
  wiki.write({ 'compose.yaml': text.replace('{state', '{new: {}, state') });
  await wiki.ok(/compose -p wiki rollback \d+/.exec(await wiki.ok('deploy'))[0]);
  await expect.poll(() => inWiki('ls /uploads')).toBe('c');
});

test('a running container keeps a volume whose mount point the project has removed', async () => {
  const withCode = (migration) => ({
    'compose.yaml': wikiWith('./code:/code, state:/code/public/state', migration)[
      'compose.yaml'
    ].replace('migrate: {image', 'migrate: {volumes: [./code:/code], image'),
  });
  wiki.write({ ...withCode('true'), 'code/public/state/README': 'Uploads' });
  await wiki.ok('deploy');
  wiki.write({ ...withCode('false'), 'code/public/state/README': null });
  expect((await wiki.run('deploy')).code).toBe(1);
  expect(await inWiki('ls /code/public/state')).toBe('a\nb');
});

test('restored uploads still count as data, in a rollback and in a deployment', async () => {
  await needDebian('restic=restic');
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'restic'));
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  const former = { 'compose.yaml': wikiWith('')['compose.yaml'].replace('sleep 1d', 'sleep 2d') };
  const blog = laptopOf(world, 'blog', former, { seenAt: '/srv' });
  await blog.ok('deploy');
  blog.write({ ...wikiWith('./uploads:/uploads'), 'uploads/.gitkeep': '' });
  await blog.ok('deploy');
  await world.ok('exec blog-web-1 touch /uploads/a'.split(' '));
  await world.ok('compose -p blog backup --init'.split(' '));
  await world.ok('backup restore -p blog'.split(' '));
  await blog.ok('rollback -p blog');
  expect((await world.ok('exec blog-web-1 ls /uploads'.split(' '))).stdout).toBe('a\n');
  await world.ok('app rm --force -p blog'.split(' '));
  await world.ok('backup restore -p blog'.split(' '));
  blog.write(wikiWith(''));
  expect(await blog.ok('deploy')).toContain('without its present mount at /uploads');
});
