import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type GitServer, startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import { laptopOf } from './laptop.ts';
import type { World } from './world.ts';

// The files under version control belong to the revision, whether they come from a laptop or from a push.
let world: World;
let server: GitServer;
useWorld((made) => (world = made), 180_000);

beforeAll(async () => {
  await needDebian('git=git', 'restic=restic', 'rsync=rsync');
  server = await startGitServer(join(world.dir, 'git'));
}, 120_000);
afterAll(async () => {
  server?.close();
  for (const name of ['site', 'wiki']) await world.run(['git', 'rm', name]);
  for (const name of ['conf', 'wiki', 'site', 'pics', 'big', 'shell', 'seeds', 'moved', 'heavy'])
    await world.run(['compose', '-p', name, 'down', '-v', '-t', '0']);
}, 60_000);

const ok = async (line: string, options = {}) => {
  const { stdout, stderr } = await world.ok(line.split(' '), { timeoutMs: 120_000, ...options });
  return stdout + stderr;
};
const inside = async (name: string, script: string) =>
  (await world.ok(['exec', `${name}-1`, 'sh', '-c', script])).stdout;
const idle = (volumes: string[], more = {}) => ({
  image: 'busybox',
  command: 'sleep 1d',
  stop_signal: 'KILL',
  volumes,
  ...more,
});
const fileOf = (name: string, services: object) => JSON.stringify({ name, services });

test("a failed deployment and both rollbacks bring back a laptop's files, and leave what containers have done", async () => {
  const app = idle(['./app.conf:/app.conf', './conf:/conf'], {
    healthcheck: { test: '! grep bad /app.conf', interval: '200ms', retries: 2 },
    deploy: { update_config: { failure_action: 'rollback' } },
  });
  const files = { 'app.conf': 'one ', 'conf/a': 'one ', 'conf/install': '', 'conf/mine': 'one ' };
  const ann = laptopOf(world, 'ann', { 'compose.yaml': fileOf('conf', { app }), ...files });
  const seen = () => inside('conf-app', 'cat /app.conf /conf/*; ls /conf | xargs');
  expect(await ann.ok('compose up --atomic')).toContain('3 files to');
  await inside('conf-app', 'rm /conf/install; echo -n "own " >/conf/mine');
  ann.write({ 'app.conf': 'two ', 'conf/a': null, 'conf/b': 'two ', 'conf/mine': 'two ' });
  const second = await ann.ok('compose up --atomic');
  expect(second).toContain('removed ./conf/a');
  expect(second).toContain('./conf/mine is not sent');
  expect(await seen()).toBe('two two own b mine\n');

  ann.write({ 'app.conf': 'bad', 'conf/c': 'bad' });
  expect((await ann.run('compose up --atomic')).code).toBe(1);
  expect(await seen()).toBe('two two own b mine\n');
  await ok('rollback -p conf 1');
  expect(await seen()).toBe('one one own a mine\n');
  await ok('compose -p conf rollback 2');
  expect(await seen()).toBe('two two own b mine\n');

  const env = { RESTIC_REPOSITORY: join(world.dir, 'restic'), RESTIC_PASSWORD: 'horse' };
  await ok('compose -p conf backup --init', { env });
  await ok('compose -p conf down -t 0');
  for (const name of ['agent/receipts', 'projects/conf/conf'])
    rmSync(join(world.dir, 'root', name), { recursive: true });
  await ok('compose -p conf restore', { env });
  expect(await seen()).toBe('two two own b mine\n');
  ann.write({ 'app.conf': 'three ', 'conf/c': null, 'conf/b': null, 'conf/a': 'three ' });
  await ann.ok('compose up --atomic');
  expect(await seen()).toBe('three three own a mine\n');
}, 300_000);

test('two laptops and a push share one place, and replace no container', async () => {
  const app = idle(['./data:/data', './n.conf:/n.conf', '../common/a.xml:/a.xml']);
  const files = {
    'deploy/compose.yaml': fileOf('wiki', { app }),
    'deploy/n.conf': 'n ',
    'common/a.xml': 'a ',
  };
  const [ann, bob] = ['ann', 'bob'].map((name) => laptopOf(world, name, files, { subdir: 'deploy' }));
  chownSync(join(bob.dir, 'deploy/n.conf'), 1000, 1000);
  await ann.ok('compose up -d');
  const id = await inside('wiki-app', 'echo page >/data/page; cut -d" " -f22 /proc/1/stat');
  await bob.ok('compose up -d');
  const repository = await server.repository('wiki');
  await repository.push(files);
  await ok(`git add wiki ${repository.url} --poll 0`);
  expect(await ok('git logs -f wiki')).toMatch(/^Revision 2: deployed$/m);
  expect(await inside('wiki-app', 'cat /n.conf /a.xml /data/page; cut -d" " -f22 /proc/1/stat')).toBe(
    `n a page\n${id}`,
  );
  await ok('git rm wiki');
  await ann.ok('compose down -t 0');
  await bob.ok('compose up -d');
  bob.write({ 'deploy/data/sent': 'sent' });
  await bob.ok('compose send data/sent');
  expect(await inside('wiki-app', 'cat /data/*')).toBe('page\nsent');
}, 240_000);

test('a failed push or migration leaves visitors with the former files', async () => {
  const site = await server.repository('site');
  const services = {
    web: idle(['./site:/w:ro'], {
      healthcheck: { test: 'grep good /w/index', interval: '200ms', retries: 2 },
    }),
    up: idle(['./site/up:/u']),
    migrate: idle(['./src:/app'], { command: 'sh /app/migrate.sh' }),
    app: idle(['./src:/app'], {
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    }),
  };
  const files = {
    'site/index': 'good ',
    'site/up/.gitkeep': '',
    'src/migrate.sh': '',
    'src/page': 'v1',
  };
  await site.push({ 'compose.yaml': fileOf('site', services), ...files });
  await ok(`git add site ${site.url} --poll 0`);
  await ok('git logs -f site');
  await inside('site-up', 'echo upload >/u/new');
  const seen = async () =>
    (await inside('site-web', 'cat /w/index /w/up/*; ls -A /w/up')) +
    (await inside('site-app', 'cat /app/page'));
  expect(await seen()).toBe('good upload\nnew\nv1');
  for (const bad of [
    { 'site/index': 'broken' },
    { 'site/index': 'good ', 'src/migrate.sh': 'exit 1', 'src/page': 'v2' },
  ]) {
    await site.push(bad);
    const { code, stdout } = await world.run(['git', 'sync', 'site'], { timeoutMs: 120_000 });
    expect(code, stdout).toBe(1);
    expect(await seen(), stdout).toBe('good upload\nnew\nv1');
  }
  // Without --atomic, the services that wait for the migration stay as they are.
  const ann = laptopOf(world, 'ann', {
    'compose.yaml': fileOf('site', services),
    ...files,
    'src/migrate.sh': 'exit 2',
    'src/page': 'v3',
  });
  expect((await ann.run('compose up -d')).code).toBe(1);
  expect(await seen()).toBe('good upload\nnew\nv1');
}, 300_000);

test('a new path is writable for its container, and owners, modes and x bits arrive', async () => {
  const volumes = ['./new:/new', './prepared:/prepared', './run.sh:/run.sh'];
  const services = {
    app: idle(volumes, { user: '991:991' }),
    named: idle(['./named:/named'], { user: 'nobody' }),
  };
  const ann = laptopOf(world, 'ann', {
    'compose.yaml': fileOf('pics', services),
    'run.sh': 'echo ran',
    'new/.gitkeep': '',
  });
  mkdirSync(join(ann.dir, 'prepared'));
  chownSync(join(ann.dir, 'prepared'), 5, 991);
  chmodSync(join(ann.dir, 'prepared'), 0o2770);
  await ann.ok('compose up -d');
  expect(await inside('pics-app', 'touch /new/a /prepared/a; stat -c "%u %a" /prepared')).toBe(
    '5 2770\n',
  );
  await inside('pics-named', 'touch /named/a');
  chmodSync(join(ann.dir, 'run.sh'), 0o4755);
  ann.write({ 'new/later/file': '' });
  await ann.ok('compose up -d');
  expect(await inside('pics-app', 'touch /new/later/b; /run.sh; stat -c %a /run.sh')).toBe('ran\n755\n');
}, 120_000);

test('files outside version control only begin a path, unless the project has no version control', async () => {
  const files = {
    'compose.yaml': fileOf('seeds', { app: idle(['./data:/data']) }),
    'data/seed': 'one ',
  };
  const ann = laptopOf(world, 'ann', { ...files, '.gitignore': 'data' });
  await ann.ok('compose up -d');
  ann.write({ 'data/seed': 'two ' });
  expect(await ann.ok('compose up -d')).toContain('./data/seed is not sent');
  await laptopOf(world, 'pipeline', { 'compose.yaml': files['compose.yaml'] }).ok('compose up -d');
  expect(await inside('seeds-app', 'cat /data/*')).toBe('one ');
  const archive = laptopOf(
    world,
    'archive',
    { ...files, 'data/seed': 'three ', 'data/more': 'more ' },
    { hasGit: false },
  );
  await archive.ok('compose up -d');
  expect(await inside('seeds-app', 'cat /data/*')).toBe('more three ');
  archive.write({ 'data/seed': null, 'data/more': null });
  await archive.ok('compose up -d');
  expect(await inside('seeds-app', 'cat /data/*')).toBe('three ');
}, 120_000);

test('large files are deployed, rolled back and restored, and too many bytes are refused', async () => {
  const pictures = {
    'site/a': randomBytes(9e6),
    'media/b': randomBytes(9e6),
    'site/index': 'one ',
    'media/index': 'one ',
  };
  const ann = laptopOf(world, 'ann', {
    'compose.yaml': fileOf('big', { app: idle(['./site:/site:ro', './media:/media']) }),
    ...pictures,
  });
  const seen = () => inside('big-app', 'cat /site/index /media/index; cat /site/a /media/b | wc -c');
  await ann.ok('compose up -d');
  ann.write({ 'site/index': 'two ', 'media/index': 'two ' });
  await ann.ok('compose up -d');
  expect(await seen()).toBe('two two 18000000\n');
  await ok('rollback -p big');
  expect(await seen()).toBe('one one 18000000\n');

  const env = { RESTIC_REPOSITORY: join(world.dir, 'restic'), RESTIC_PASSWORD: 'horse' };
  await ok('compose -p big backup --init', { env });
  await ok('compose -p big down -t 0');
  for (const name of ['contents', 'files'])
    rmSync(join(world.dir, 'root/agent', name), { recursive: true, force: true });
  await ok('compose -p big restore', { env });
  expect(await seen()).toBe('one one 18000000\n');

  truncateSync(join(ann.dir, 'site/a'), 2e9);
  const before = readdirSync(join(world.dir, 'root/agent/contents/big'));
  const refused = await ann.run('compose up -d');
  expect(refused).toMatchObject({ code: 1, output: expect.stringContaining('1GiB') });
  expect([await seen(), readdirSync(join(world.dir, 'root/agent/contents/big'))]).toEqual([
    'one one 18000000\n',
    before,
  ]);
}, 300_000);

test('on the server, a rollback names the files that differ', async () => {
  const app = idle(['./app.conf:/app.conf', './html:/html:ro'], { environment: ['V'] });
  const cwd = world.project({
    'compose.yaml': fileOf('shell', { app }),
    'app.conf': 'one',
    'html/a': 'one',
    'html/b': '',
  });
  await ok('compose up -d', { cwd, env: { V: '1' } });
  for (const name of ['app.conf', 'html/a', 'html/c']) writeFileSync(join(cwd, name), 'two');
  await ok('compose up -d', { cwd, env: { V: '2' } });
  for (const line of ['rollback -p shell 1', 'compose -p shell rollback 1'])
    expect(await ok(line), line).toContain(
      'differ from those of this revision: ./app.conf, ./html/a, ./html/c (new) ',
    );
  expect(await inside('shell-app', 'cat /app.conf')).toBe('two');
}, 120_000);

test('a laptop that follows a shell updates the files from Git, and leaves what containers have written', async () => {
  const app = idle(['./app:/app:ro', './app/data:/data', './users.json:/users.json']);
  const files = {
    'compose.yaml': fileOf('moved', { app }),
    'app/data/menu': 'one ',
    'app/data/theme': 'one ',
    'users.json': 'nobody ',
  };
  const cwd = world.project(files);
  for (const args of ['init -q', 'add .']) execFileSync('git', args.split(' '), { cwd });
  await ok('compose up -d', { cwd });
  await inside('moved-app', 'echo -n "ann " >/users.json; echo -n upload >/data/upload');
  await ok('compose up -d --force-recreate', { cwd });
  await inside('moved-app', 'echo -n "own " >/data/menu; touch /old');
  await laptopOf(world, 'ann', { ...files, 'app/data/theme': 'two ' }).ok('compose up -d');
  const seen = () => inside('moved-app', 'test ! -e /old && cat /users.json /data/*');
  expect(await seen()).toBe('ann own two upload');
  await ok('rollback -p moved');
  expect(await seen()).toBe('ann own one upload');
}, 120_000);

test("a rollback doesn't claim files that were too large to save", async () => {
  const files = {
    'compose.yaml': fileOf('heavy', { app: idle(['./site:/site']) }),
    'site/a': randomBytes(1_400_000).toString('base64'),
  };
  const cwd = world.project(files);
  for (const args of ['init -q', 'add .']) execFileSync('git', args.split(' '), { cwd });
  await ok('compose up -d', { cwd });
  await inside('heavy-app', 'touch /old');
  const ann = laptopOf(world, 'ann', { ...files, 'site/a': 'two' });
  expect(await ann.ok('compose up -d')).toContain('/site could not be saved');
  expect(await inside('heavy-app', 'test ! -e /old && cat /site/a')).toBe('two');
  expect(await ok('rollback -p heavy 1')).toMatch(
    /has not kept its files in \.\/site[^]*Restored +without some/,
  );
}, 120_000);

test.for(['rw', 'ro'])(
  'a second application that mounts a path with %s is told how to share it',
  { timeout: 180_000 },
  async (mode) => {
    const fileOf = (name: string, mount: string) => ({
      [`${name}/compose.yaml`]: JSON.stringify({
        name: `${name}-${mode}`,
        services: {
          a: { image: 'busybox', command: 'sleep 1d', stop_signal: 'KILL', volumes: [mount] },
        },
      }),
    });
    const files = {
      ...fileOf('renew', '../certs:/c'),
      ...fileOf('proxy', `../certs:/c:${mode}`),
      'certs/.gitkeep': '',
    };
    const laptop = laptopOf(world, `two-${mode}`, files);
    const up = (name: string) => laptop.ok(`compose -f ${name}/compose.yaml up -d`);
    expect(await up('renew')).not.toContain('of its own');
    const told = await up('proxy');
    expect(told).toContain(`renew-${mode} also mounts ../certs`);
    expect(await up('proxy')).not.toContain('of its own');
    laptop.write(fileOf('proxy', `${/ mount (\S+) instead/.exec(told)[1]}:/c:${mode}`));
    expect(await up('proxy')).not.toContain('of its own');
    await world.ok(['exec', `renew-${mode}-a-1`, 'touch', '/c/key']);
    expect((await world.ok(['exec', `proxy-${mode}-a-1`, 'ls', '/c'])).stdout).toBe('key\n');
    for (const name of ['proxy', 'renew']) await laptop.ok(`compose -f ${name}/compose.yaml down`);
  },
);
