import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { addTags } from '../../lab/first-hour/base-images.ts';
import { needDebian } from '../programs.ts';
import { needImages } from './database-images.ts';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import { home, type World } from './world.ts';

// Added databases with their real servers, judged by their rows. The tests build on each other.
vi.setConfig({ testTimeout: 300_000 });
let world: World, shop;
useWorld((made) => void (world = made), 180_000);

const patiently = { timeout: 90_000, interval: 1_000 };
const run = (line: string) => world.run(line.split(' '), { timeoutMs: 200_000 });
const ok = (line: string) =>
  world.ok(line.split(' '), { timeoutMs: 200_000 }).then((one) => one.stdout + one.stderr);
const inside = async (app: string, service: string, script: string) =>
  (await world.ok(['compose', '-p', app, 'exec', '-T', service, 'sh', '-c', script])).stdout.trim();
const sql = (text: string) => inside('shop', 'web', `psql "$DATABASE_URL" -qAt -c "${text}"`);
const state = () => sql("select left(current_setting('server_version'), 2), count(*) from orders");
const status = async (app: string) => (await run(`status ${app}`)).stdout;
const sleeper = (image: string) => `{image: '${image}', command: sleep 1d, stop_signal: KILL}`;

async function editOverride(app: string, edit: (text: string) => string) {
  const { stdout } = await run(`override show ${app}`);
  return run(`override set ${app} ${world.project({ file: edit(stdout) })}/file`);
}

beforeAll(async () => {
  await needDebian('git=git', 'restic=restic');
  await needImages('postgres-18', 'mariadb', 'mariadb-11.8');
  world.setEnv('DOCKER_CONFIG', join(world.dir, 'docker'));
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'restic'));
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  shop = laptopOf(world, 'shop', {
    'compose.yaml': `services: {web: ${sleeper('postgres:17')}, idle: ${sleeper('busybox')}}`,
  });
  await shop.ok('deploy');
  await ok('database add shop postgres --service web');
  await sql('create table orders as select generate_series(1, 50) i');
  await ok('compose -p shop backup --init');
}, 600_000);
afterAll(async () => {
  for (const name of ['shop', 'blog']) await run(`compose -p ${name} down -v -t 0`);
}, 90_000);

test('a rejected login is a problem, but blocks neither connections, a backup nor its cure', async () => {
  const started = () => ok('inspect -f {{.State.StartedAt}} shop-db-1');
  const before = await started();
  await sql("alter user app password 'second-one'");
  await expect.poll(() => status('shop'), patiently).toContain('health check of shop-db-1 fails');
  expect(await status('shop')).not.toContain('database reset');
  expect((await run('database reset shop')).stderr).toContain('may have rows');
  await inside('shop', 'web', "psql postgres://app:second-one@db/app -c ''");
  await ok('compose -p shop backup');
  await ok('env apply shop');
  expect(await started()).toBe(before);
  await ok('env set shop DB_PASSWORD=second-one');
  await ok('env apply shop');
  expect(await state()).toBe('17|50');
});

test('another major version on the same files is refused, and so is an upgrade backwards', async () => {
  const refused = await editOverride('shop', (text) => text.replace('postgres:17', 'postgres:18'));
  expect([refused.code, refused.stderr.match(/database upgrade -p shop --to 18/g).length]).toEqual([
    1, 1,
  ]);
  expect((await run('database upgrade shop --to 15-bookworm')).stderr).toContain(
    'may not read the data',
  );
  expect(await ok('database upgrade shop')).toContain('Unchanged');
  expect(await state()).toBe('17|50');
});

test('a dump that the new server rejects leaves the former one in service', async () => {
  await sql("alter table orders add constraint old check (version() like 'PostgreSQL 17%')");
  expect((await run('database upgrade shop --to 18')).stderr).toContain('violates check constraint');
  await expect.poll(state, patiently).toBe('17|50');
  await sql('alter table orders drop constraint old');
});

test('an upgrade keeps the rows and the former files, and later changes keep the upgrade', async () => {
  await ok('compose -p shop stop idle');
  const printed = await ok('database upgrade shop --to 18');
  expect(printed).toContain('50 rows');
  expect(printed).not.toMatch(/restor/i);
  expect(await ok('ps -q --filter name=shop-idle')).toBe('');
  const [kept] = /shop_db-data\.\S+/.exec(await ok('volume kept'));
  expect(await ok(`run --rm -v ${kept}:/kept busybox cat /kept/PG_VERSION`)).toBe('17\n');
  expect(await run(`volume put-back ${kept}`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("db runs PostgreSQL 18, which can't read these files of version 17"),
  });
  await sql('insert into orders values (0)');
  const container = await ok('ps -q --filter name=shop-db');
  shop.write({ 'compose.yaml': `services: {web: ${sleeper('postgres:17')}}` });
  await shop.ok('deploy');
  await shop.ok('rollback -p shop');
  expect(await ok('ps -q --filter name=shop-db')).toBe(container);
  await ok('database rm shop postgres');
  // Meanwhile, a service without data has the database's name, like the proxy of the Patroni example.
  for (const more of [`, db: ${sleeper('busybox')}`, '']) {
    shop.write({ 'compose.yaml': `services: {web: ${sleeper('postgres:17')}${more}}` });
    await shop.ok('deploy');
  }
  await ok('database add shop postgres --service web');
  expect(await state()).toBe('18|51');
  await ok('volume standby -p shop');
  const restored = await ok('backup restore -p shop');
  expect(await ok('compose -p shop config')).toContain('x-standby');
  expect(restored).not.toContain('no longer has x-standby');
  await shop.ok('deploy');
  expect(await state()).toBe('17|50');
  // The restore was a mistake, and the hints lead back.
  const [, putBack] = /flotilla (volume put-back shop_db-data[^;]+)/.exec(restored);
  await ok('app stop -p shop');
  expect((await run(putBack)).stderr).toContain('first start the database and run');
  await ok('app start -p shop');
  await expect.poll(() => ok('ps --filter name=shop-db'), { timeout: 60_000 }).toContain('(healthy)');
  await ok(/flotilla (database upgrade [^`]+)/.exec((await run(putBack)).stderr)[1]);
  await ok(putBack);
  expect(await state()).toBe('18|51');
});

const mariadb = (text: string) =>
  inside('blog', 'db', `MYSQL_PWD=$MARIADB_PASSWORD mariadb -N -h db -u app app -e "${text}"`);

test('a first start that was cut short is not healthy, and can begin again', async () => {
  // This server ends before it has its accounts, but only once.
  const cut = `test -e /cut || { touch /cut; mariadb-install-db --user=mysql --datadir=/var/lib/mysql; exit 1; }`;
  await ok('database add blog mariadb --service web');
  await editOverride('blog', (text) =>
    text
      .replace('start_period: 5m', 'start_period: 20s')
      .replace(
        '    restart:',
        `    command: [sh, -c, '${cut}; exec docker-entrypoint.sh mariadbd']\n$&`,
      ),
  );
  const blog = laptopOf(
    world,
    'blog',
    { 'compose.yaml': `services: {web: ${sleeper('busybox')}}` },
    { seenAt: '/media' },
  );
  expect((await blog.run('deploy')).code).toBe(1);
  await expect.poll(() => status('blog'), patiently).toContain('database reset -p blog');
  await ok('database reset -p blog');
  await mariadb('create table posts as select 7 i');
  expect((await run('database reset -p blog')).code).not.toBe(0);
  await editOverride('blog', (text) =>
    text.replace(/ +command:.*\n/, '').replace('period: 20s', 'period: 5m'),
  );
});

test('MariaDB upgrades in place, but only after a backup', async () => {
  const rows = () => mariadb('select left(version(), 4), i from posts');
  expect((await run('database upgrade blog --to 11.8 --repo /nowhere')).stderr).toContain(
    'needs a backup first',
  );
  expect(await rows()).toBe('10.1\t7');
  expect(await ok('database upgrade blog --to 11.8')).toContain('Backed up');
  expect(await rows()).toBe('11.8\t7');
});

test("the guide's commands for MariaDB keep the rows, and change the password", async () => {
  const [, part] = readFileSync(join(home, 'docs/guide/databases.md'), 'utf8').split('## With MariaDB');
  const script = part
    .match(/^ {4}.*/gm)
    .join('\n')
    .replaceAll('flotilla exec', `${home}/bin/flotilla exec -p blog`);
  const env = { ...world.env, DB_PASSWORD: 'second-one' };
  expect(execFileSync('sh', ['-ec', script], { env, encoding: 'utf8' })).toContain('posts');
  await ok('env set blog DB_PASSWORD=second-one DB_ROOT_PASSWORD=wrong-one');
  expect((await run('env apply blog')).stderr).toContain('locks out its backups');
  await ok('env set blog --from-revision 1 DB_ROOT_PASSWORD');
  await ok('env apply blog');
  expect(await mariadb('select i from posts')).toBe('7');
  // That dump has the former password.
  await ok('volume restore blog_db-data --load recipe:mariadb');
  expect(await mariadb('select i from posts')).toBe('7');
});

test('Redis follows a tag that has moved', async () => {
  const move = (step: number) =>
    addTags(process.env['FLOTILLA_TEST_MIRROR'], {
      name: 'redis',
      tags: ['8-moving'],
      env: [`STEP=${step}`],
    });
  await ok('database add blog redis --service web');
  await inside('blog', 'redis', 'redis-cli set key kept');
  await move(1);
  await ok('database upgrade blog redis --to 8-moving');
  await move(2);
  await ok('database upgrade -p blog redis');
  expect(await inside('blog', 'redis', 'echo $STEP $(redis-cli get key)')).toBe('2 kept');
});

test('a failed upgrade in place names the backup that undoes it', async () => {
  await addTags(process.env['FLOTILLA_TEST_MIRROR'], {
    name: 'redis',
    tags: ['8-broken'],
    env: ['PATH=/nowhere'],
  });
  const { code, stderr } = await run('database upgrade blog redis --to 8-broken');
  expect(code).toBe(1);
  await ok(/flotilla (backup restore .*)/.exec(stderr)[1]);
  await ok('env apply blog');
  expect(await inside('blog', 'redis', 'echo $STEP $(redis-cli get key)')).toBe('2 kept');
});
