import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// A deployer's files travel to the application's own directory, as those of another machine do.
let world: World;
let token = '';
useWorld((made) => (world = made), 180_000);

beforeAll(async () => {
  await needDebian('git=git');
  const projects = ['shop', 'seeded', 'site', 'copy'].flatMap((name) => ['--project', name]);
  token = (
    await world.ok(['user', 'create', 'dev', '-q', '--role', 'deployer', ...projects])
  ).stdout.trim();
}, 120_000);

const sqlite = 'SQLite format 3\0rows of the laptop';
const fileOf = (name: string, app: object) => JSON.stringify({ name, services: { app } });
const idle = (...volumes: string[]) => ({
  image: 'busybox',
  command: 'sleep 1d',
  stop_signal: 'KILL',
  volumes,
});
const inside = async (name: string, script: string) =>
  (await world.ok(['exec', `${name}-app-1`, 'sh', '-c', script])).stdout;
const from =
  (cwd: string, env = {}) =>
  (line: string) =>
    world.run(line.split(' '), {
      cwd,
      env: { FLOTILLA_ACCESS_TOKEN: token, ...env },
      timeoutMs: 120_000,
    });
const addToGit = (cwd: string) => execFileSync('sh', ['-c', 'git init -q && git add .'], { cwd });

test("the server's PostgreSQL has neither the rows nor the password of the laptop's", async () => {
  const cwd = world.project({
    'compose.yaml': fileOf('shop', {
      image: 'postgres:15',
      environment: { POSTGRES_PASSWORD: '${PASSWORD:-dev}', PGUSER: 'postgres' },
      volumes: ['./pgdata:/var/lib/postgresql/data'],
      healthcheck: { test: 'pg_isready -h 127.0.0.1', interval: '500ms', start_period: '2m' },
    }),
  });
  await world.ok('compose -p local up -d --wait'.split(' '), { cwd, timeoutMs: 120_000 });
  await inside('local', 'psql -c "create table mine as select 1"');
  await world.ok('compose -p local down'.split(' '), { cwd });

  const run = from(cwd, { PASSWORD: 'production' });
  expect(await run('compose up -d --wait')).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(
      /not sent, because .*: \.\/pgdata\. .*load a dump into the server's database\n/,
    ),
  });
  const tables = `PGPASSWORD=production psql -h app -tAc "select count(*) from pg_tables where tablename = 'mine'"`;
  expect(await inside('shop', tables)).toBe('0\n');
  expect((await run('compose send ./pgdata')).stderr).toContain('has a database of its own');
  expect((await run('compose up -d --wait')).stderr).not.toContain('pgdata');

  // Before the first start, it can be sent on purpose.
  for (const line of ['create', 'send ./pgdata', 'up -d --wait'])
    expect(await from(cwd)(`compose -p seeded ${line}`), line).toMatchObject({ code: 0 });
  expect(await inside('seeded', 'psql -tAc "table mine"')).toBe('1\n');
}, 300_000);

test('a writable directory arrives without databases and env files, until the named command sends them', async () => {
  const cwd = world.project({
    'compose.yaml': fileOf('site', idle('./www:/www', './.env:/own.env', './one.db:/one.db')),
    '.gitignore': 'dist\n.env.local\n',
    '.env': 'A=1',
    'one.db': sqlite,
    'www/index': '',
    'www/dist/app.js': '',
    'www/.env': 'B=2',
    'www/.env.local': 'C=3',
    'www/.env.example': '',
    'www/var/app.db': sqlite,
    'www/var/app.db-wal': 'log',
    'www/var/dump.rdb': 'REDIS0011',
    'www/mongo/WiredTiger': '',
    'www/mysql/ibdata1': '',
  });
  addToGit(cwd);
  const run = from(cwd);
  expect((await run('compose up --plan')).stdout).toContain('./www: .env.example, dist/app.js, index\n');
  const { stderr } = await run('compose up -d');
  expect(stderr).toContain('sending files that Git ignores: ./www/dist\n');
  const files = 'cd /www; find . -type f | sort | xargs; cat /own.env /one.db';
  expect(await inside('site', files)).toBe('./.env.example ./dist/app.js ./index\nA=1');

  expect((await run('compose send ./www')).stderr).toContain('has to be named by itself');
  expect(await inside('site', files)).toBe('./.env.example ./dist/app.js ./index\nA=1');
  expect(await run(/: flotilla (compose -p site send .*)/.exec(stderr)[1])).toMatchObject({ code: 0 });
  // For a database server's directory, the advice is a dump, but it can be named too.
  expect((await run('compose up -d')).stderr).toMatch(/www\/mongo, \.\/www\/mysql\. .*load a dump/);
  expect(await run('compose send ./www/mongo ./www/mysql')).toMatchObject({ code: 0 });
  expect(await run('compose up -d')).toMatchObject({
    code: 0,
    stderr: expect.not.stringContaining('warning'),
  });
  expect(await inside('site', 'find /www -type f | wc -l; cat /www/.env /one.db')).toBe(
    `10\nB=2${sqlite}`,
  );

  // An edit of a withheld file is named, and one that was sent as a project file doesn't keep others from being removed.
  writeFileSync(join(cwd, 'www/.env'), 'B=3');
  writeFileSync(join(cwd, 'www/settings'), 'D=4');
  addToGit(cwd);
  expect((await run('compose up -d')).stderr).toContain('an env file: ./www/.env.');
  execFileSync('git', ['rm', '-qf', 'www/index'], { cwd });
  expect(await run('compose --env-file www/settings up -d')).toMatchObject({ code: 0 });
  expect(await inside('site', 'cd /www; cat .env settings; test -e index || echo gone')).toBe(
    'B=2D=4gone\n',
  );
}, 180_000);

test('a read-only directory arrives without them, until they have the named mount', async () => {
  const cwd = world.project({ 'www/index': '', 'www/.env': 'B=2', 'www/app.db': sqlite });
  const up = (...volumes: string[]) => {
    writeFileSync(join(cwd, 'compose.yaml'), fileOf('copy', idle('./www:/www:ro', ...volumes)));
    return from(cwd)('compose up -d');
  };
  const [, mount] = /\.\/www\/app\.db, \.\/www\/\.env\. .*its own: (\S+)/.exec((await up()).stderr);
  expect(await inside('copy', 'ls -A /www')).toBe('index\n');
  expect(await up(mount, './www/.env:/www/.env:ro')).toMatchObject({ code: 0 });
  expect(await inside('copy', 'cat /www/.env /www/app.db')).toBe(`B=2${sqlite}`);

  // A file that the deployed copy has keeps arriving when it counts as an env file.
  writeFileSync(join(cwd, 'www/settings'), 'D=4');
  await up();
  const id = await inside('copy', 'hostname');
  const { stderr } = await from(cwd)('compose --env-file www/settings up -d');
  expect(stderr).toContain('the deployed application has them: ./www/settings.');
  expect(await inside('copy', 'hostname; ls -A /www')).toBe(`${id}index\nsettings\n`);
}, 180_000);
