import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import { home, type World } from './world.ts';

// Ordinary second steps with a real PostgreSQL, judged by the rows that its client reads. The tests build on each other.
let world: World, shop;
useWorld((made) => void (world = made), 180_000);

const web = `
  web: {build: web, stop_signal: KILL, expose: [80]}`;
const ok = async (line: string) => (await world.ok(line.split(' '))).stdout.trim();
const inWeb = async (script: string, app = 'shop') =>
  (await world.ok(['compose', '-p', app, 'exec', '-T', 'web', 'sh', '-c', script])).stdout.trim();
const sql = (text: string, app = 'shop') => inWeb(`psql "$DATABASE_URL" -qAt -c "${text}"`, app);
const rows = (app = 'shop') => sql('select count(*) from orders', app);
const fill = (count: number, app = 'shop') =>
  sql(
    `create table if not exists orders(i int); insert into orders select generate_series(1, ${count})`,
    app,
  );
const hintIn = (output: string, words: string) =>
  new RegExp(`flotilla (?:--host \\S+ )?(${words}[\\w =-]*)`).exec(output)[1];

beforeAll(async () => {
  await needDebian('git=git', 'restic=restic');
  world.setEnv('DOCKER_CONFIG', join(world.dir, 'docker'));
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'restic'));
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  shop = laptopOf(world, 'shop', {
    'compose.yaml': `services:${web}`,
    'web/Dockerfile':
      'FROM postgres:17\nCOPY --from=busybox /bin/busybox /\nCMD ["/busybox", "httpd", "-f"]',
  });
  await shop.ok('deploy --with postgres');
  await fill(1);
  await ok('compose -p shop backup --init');
}, 240_000);
afterAll(async () => {
  for (const name of ['shop', 'blog', 'notes', 'a', 'b', 'bills', 'vendor'])
    await world.run(`compose -p ${name} down -v -t 0`.split(' '));
}, 90_000);

test('a file of variables does not lock the application out', async () => {
  shop.write({ 'dev.env': 'DB_PASSWORD=dev\nNEW=1' });
  expect(await shop.ok('env set -p shop --keep-existing --env-file dev.env')).toContain(
    'values: DB_PASSWORD',
  );
  await shop.ok('env apply -p shop');
  expect(await shop.ok('env set -p shop --env-file dev.env')).toContain(
    'replaces the stored values of DB_PASSWORD\n',
  );
  expect(await shop.run('deploy')).toEqual({
    code: 1,
    output: expect.stringContaining('rejects the new password'),
  });
  const { code, output } = await shop.run('env apply -p shop');
  expect([code, await rows()]).toEqual([1, '1']);
  await shop.ok(hintIn(output, 'env set'));
  await shop.ok('env apply -p shop');
  expect(await rows()).toBe('1');
  expect(await ok('env ls shop')).toMatch(/DB_PASSWORD +\*\*\*/);
}, 120_000);

test('a restore keeps the new password and domain, and the next deployment keeps its rows', async () => {
  await sql("alter user app password 'second-one'");
  await ok('env set shop DB_PASSWORD=second-one');
  await ok('env apply shop');
  await ok('domain add shop.localhost -p shop --service web --port 80');
  shop.write({ 'new.yaml': (await ok('override show shop')).replaceAll('db-data', 'db-new') });
  await shop.ok('override set -p shop new.yaml');
  await fill(9);
  await ok('backup restore -p shop');
  expect(await inWeb('echo $DATABASE_URL')).toContain(':second-one@');
  expect(await ok('ingress ls')).toContain('shop.localhost');
  await fill(4);
  await shop.ok('deploy');
  expect(await rows()).toBe('5');
  expect(await shop.run('override set -p shop new.yaml')).toEqual({
    code: 1,
    output: expect.stringContaining('hides the data in volume shop_db-data'),
  });
  await ok('env apply shop');
  expect(await rows()).toBe('5');
}, 240_000);

test('a dump that fails to load leaves the rows in service', async () => {
  expect((await world.run('backup restore -p shop --load false'.split(' '))).code).toBe(1);
  await expect.poll(() => rows(), { timeout: 60_000, interval: 1_000 }).toBe('5');
}, 120_000);

test('at a terminal, Ctrl-C cancels a restore while it names its target', async () => {
  const line = `exec ${join(home, 'bin/flotilla')} backup restore -p shop`;
  const child = spawn('script', ['-qec', line, '/dev/null'], { env: world.env });
  let shown = '';
  child.stdout.on('data', (chunk) => {
    shown += chunk;
    if (chunk.includes('Ctrl-C')) child.stdin.write('\x03');
  });
  const [code] = await once(child, 'close');
  expect(shown).toMatch(/shop on this machine gets the data of backup \w+, from .* ago/);
  expect([code, await rows()]).toEqual([130, '5']);
}, 60_000);

test('an override file without the added database says how to get it back', async () => {
  shop.write({ 'small.yaml': 'services: {web: {mem_limit: 1g}}' });
  await shop.ok(hintIn(await shop.ok('override set -p shop small.yaml'), 'database add'));
  expect(await rows()).toBe('5');
}, 120_000);

test('the next deployment keeps a removed database that a restore has brought back', async () => {
  await ok('compose -p shop backup');
  await ok('database rm postgres -p shop');
  await ok('backup restore -p shop');
  await shop.ok('deploy');
  expect(await rows()).toBe('5');
}, 180_000);

test('a service of the repository does not become the added database', async () => {
  shop.write({
    Dockerfile: 'FROM busybox',
    'compose.yaml': `services:${web}\n  db: {build: ., scale: 2}`,
  });
  expect(await shop.run('deploy --grant')).toEqual({
    code: 1,
    output: expect.stringContaining('would get its build and scale'),
  });
  expect((await world.run('compose -p shop scale db=2'.split(' '))).stderr).toContain(
    '2 database servers',
  );
  expect(await rows()).toBe('5');
}, 60_000);

const blogOn = (volume: string, version: number) => ({
  'compose.yaml': `services:
  web:
    image: postgres:17
    command: sleep 1d
    stop_signal: KILL
    environment: {V: '${version}', MORE: '\${MORE:-}', DATABASE_URL: 'postgresql://postgres:secret@db/postgres'}
  db:
    image: postgres:17
    environment: {POSTGRES_PASSWORD: secret}
    volumes: ['${volume}:/var/lib/postgresql/data']
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, start_period: 1m}
volumes: {${volume}: {}}`,
});

test('a rollback leaves a database on its new volume, until the user asks for the old one', async () => {
  const blog = laptopOf(world, 'blog', blogOn('old', 1), { seenAt: '/media' });
  await blog.ok('deploy');
  await fill(1, 'blog');
  blog.write(blogOn('new', 1));
  await blog.ok('deploy');
  await fill(3, 'blog');
  expect(await blog.run('rollback -p blog')).toEqual({
    code: 1,
    output: expect.stringContaining('would change nothing'),
  });
  blog.write(blogOn('new', 2));
  await blog.ok('deploy');
  expect(await blog.ok('rollback -p blog --dry-run 1')).toMatch(
    /blog_old \(.*B, last written .*blog_new \(/,
  );
  await blog.ok('rollback -p blog 1');
  await ok('env set blog MORE=x');
  await ok('env apply blog');
  expect([await inWeb('echo $V$MORE', 'blog'), await rows('blog')]).toEqual(['1x', '3']);
  blog.write(blogOn('old', 3));
  const { code, output } = await blog.run('deploy');
  expect([code, await rows('blog')]).toEqual([1, '3']);
  expect(await blog.ok(hintIn(output, 'compose -p blog rollback'))).toContain('hides the data');
  await blog.ok('deploy');
  expect([await inWeb('echo $V', 'blog'), await rows('blog')]).toEqual(['3', '1']);
  const edited = (variable: string) =>
    blogOn('old', 4)['compose.yaml'].replace('{POSTGRES_', `{${variable}, POSTGRES_`);
  for (const text of [
    edited('POSTGRES_USER: other').replace('//postgres:', '//other:'),
    edited('POSTGRES_DB: other').replace('db/postgres', 'db/other'),
    edited('A: b').replace(':secret@', ':other@'),
  ]) {
    blog.write({ 'compose.yaml': text });
    expect(await blog.run('deploy')).toEqual({
      code: 1,
      output: expect.stringContaining('locks out web'),
    });
  }
  blog.write({ 'compose.yaml': edited('PGDATA: /var/lib/postgresql/data/below') });
  const moved = await blog.run('deploy');
  expect([moved.code, await rows('blog')]).toEqual([1, '1']);
  await blog.ok(hintIn(moved.output, 'app scale'));
  await blog.ok('deploy');
  await blog.ok('app scale -p blog db=1');
  await expect.poll(() => ok('ps --filter name=blog-db'), { timeout: 60_000 }).toContain('(healthy)');
  await fill(7, 'blog');
  await blog.ok('rollback -p blog');
  expect([await inWeb('echo $V', 'blog'), await rows('blog')]).toEqual(['3', '7']);
  blog.write({
    'compose.yaml': blogOn('old', 4)['compose.yaml'].replace('postgresql/data', 'postgresql'),
  });
  expect(await blog.run('deploy')).toEqual({
    code: 1,
    output: expect.stringContaining('to an anonymous volume'),
  });
}, 240_000);

test('rows in an anonymous volume keep their password, outlast a prune, and follow into a named one', async () => {
  const named = blogOn('first', 1);
  const anonymous = { 'compose.yaml': named['compose.yaml'].replace(/ +volumes.*\n/, '') };
  const notes = laptopOf(world, 'notes', anonymous, { seenAt: '/srv' });
  await notes.ok('deploy');
  await fill(2, 'notes');
  notes.write({ 'compose.yaml': anonymous['compose.yaml'].replace(/postgres:\w+@/, 'postgres:other@') });
  expect(await notes.run('deploy')).toEqual({
    code: 1,
    output: expect.stringContaining('CLUSTER_LOCKED_OUT'),
  });
  notes.write({
    'compose.yaml': named['compose.yaml'].replace('  db:\n', '$&    x-keep-data: false\n'),
  });
  expect(await notes.ok('deploy')).toContain('hides the data in an anonymous volume');
  await ok('volume prune -f');
  notes.write(anonymous);
  await notes.ok('deploy');
  expect(await rows('notes')).toBe('2');
  notes.write(blogOn('second', 1));
  expect(await notes.ok('deploy')).not.toContain('hides');
  expect(await rows('notes')).toBe('2');
}, 120_000);

test.each(['LABEL own=1', 'RUN echo exec docker-entrypoint.sh postgres >/start\nCMD ["sh", "/start"]'])(
  'a built database does not run twice on one directory (%#)',
  async (step) => {
    const cwd = world.project({
      'image/Dockerfile': `FROM postgres:17\n${step}`,
      'compose.yaml': `services:
  ledger: {build: image, environment: {POSTGRES_PASSWORD: x}, volumes: ['./files:/var/lib/postgresql/data']}`,
    });
    await world.ok('compose -p a up -d'.split(' '), { cwd });
    expect((await world.run('compose -p b up -d'.split(' '), { cwd })).stderr).toContain(
      'second database server',
    );
    expect(await ok('ps -q --filter name=b-ledger')).toBe('');
    await ok('compose -p a down -t 0');
  },
  120_000,
);

test('`deploy` warns of a built database with a public port', async () => {
  const files = {
    Dockerfile: 'FROM postgres:17\nENV POSTGRES_PASSWORD=x',
    'compose.yaml': "services: {ledger: {build: ., ports: ['18457:5432']}}",
  };
  expect(await laptopOf(world, 'b', files).ok('deploy -p b --grant')).toContain(
    'the database ledger publishes port',
  );
}, 60_000);

test('files of an unknown kind outlast their container, and raise no alarm', async () => {
  const Dockerfile =
    'FROM busybox\nSTOPSIGNAL KILL\nWORKDIR /app\nCOPY . .\nEXPOSE 80\nCMD ["httpd", "-f"]';
  const bills = laptopOf(world, 'bills', { Dockerfile, 'index.html': 'one' }, { seenAt: '/srv' });
  await bills.ok('deploy');
  await inWeb('mkdir sent; echo bill >sent/1.edi', 'bills');
  bills.write({ 'index.html': 'two' });
  const [kept] = /bills_\S+written\S+/.exec(await bills.ok('deploy'));
  expect(await ok(`run --rm -v ${kept}:/kept busybox cat /kept/1.edi`)).toBe('bill');
  expect((await world.run(['status', 'bills'])).stdout).not.toContain('/app/sent');
}, 120_000);

test('a rollback on the server does not skip an edited file', async () => {
  const cwd = world.project({
    'app.conf': 'good',
    'compose.yaml': `name: vendor
services:
  web: {image: busybox, command: sleep 1d, stop_signal: KILL, environment: [V], volumes: ['./app.conf:/conf:ro']}`,
  });
  const up = (V: string) => world.ok(['compose', 'up', '-d'], { cwd, env: { V } });
  await up('1');
  await up('2');
  writeFileSync(join(cwd, 'app.conf'), 'broken');
  await up('2');
  expect(await world.run(['rollback'], { cwd })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('app.conf'),
  });
  expect(await inWeb('echo $V', 'vendor')).toBe('2');
}, 60_000);
