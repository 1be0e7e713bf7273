import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { application, databaseFiles, giveRepository, timeoutMs } from './recipe-rig.ts';
import { makeWorld, type World } from './world.ts';

// `x-backup: postgres` with real servers that ask for a password even on their socket. The tests share one backup.
vi.setConfig({ testTimeout: timeoutMs, hookTimeout: timeoutMs });
let world: World;

const init = (password: string) => `
create role web login password '${password}'; create role intern login; create role readers;
create table orders(n int); insert into orders values (1); grant all on orders to web;
create database crm owner web; create database draft; create database model is_template true;
\\connect postgres
create table seed(n int); grant all on seed to web, intern;
\\connect template1
create extension pg_trgm; create table common(n int); grant all on common to web;
\\connect crm
create extension citext;`;
const scram = { POSTGRES_INITDB_ARGS: '--auth=scram-sha-256', POSTGRES_DB: 'shop' };
const files = (user: string, password: string, more = {}) =>
  databaseFiles('postgres', {
    environment: { ...scram, POSTGRES_USER: user, POSTGRES_PASSWORD_FILE: '/run/secrets/password' },
    secret: password,
    init: init(`web-${password.length}`),
    ...more,
  });
const owner = "Shop Owner:it's $ecret";
// A row can look like any statement of a dump.
const oddRow = 'DROP ROLE IF EXISTS web;';

async function expectRows(app, login: string) {
  expect(await app.psql(`${login}/shop`, 'select sum(n) from orders')).toBe('42');
  expect(
    await app.psql(`${login}/crm`, `select * from leads where name = '${oddRow.toLowerCase()}'`),
  ).toBe(oddRow);
  expect(await app.psql(`${login}/crm`, "select pg_has_role('readers', 'member')")).toBe('t');
}

beforeAll(async () => {
  world = await makeWorld();
  await giveRepository(world);
  const shop = application(world, 'shop');
  await shop.up(files('Shop Owner', "it's $ecret"));
  for (const sql of [
    'insert into orders values (41)',
    'drop database draft',
    'revoke all on seed from intern; drop role intern',
    "alter role web password 'changed'",
    'create role lead createrole; set role lead; grant readers to web',
  ])
    await shop.psql(`${owner}/${sql.startsWith('insert') ? 'shop' : 'postgres'}`, sql);
  await shop.psql('web:changed/crm', `create table leads as select '${oddRow}'::citext as name`);
  await shop.compose('backup --init');
});
afterAll(async () => {
  for (const name of ['shop', 'staging', 'next', 'again', 'slow'])
    await world.run(['compose', '-p', name, 'down', '-t', '0']);
  await world.close();
});

test('a restore has the rows, roles and databases of the backup, and nothing else of the init script', async () => {
  const shop = application(world, 'shop');
  await shop.psql(`${owner}/shop`, 'delete from orders');
  expect(await shop.compose('restore')).not.toContain('has printed');
  await expectRows(shop, 'web:changed');
  const names =
    "select string_agg(datname, ' ' order by datname), to_regrole('intern') from pg_database";
  expect(await shop.psql(`${owner}/shop`, names)).toBe('crm model postgres shop template0 template1|');
});

test('`volume restore` loads the dump with the recipe', async () => {
  const shop = application(world, 'shop');
  await shop.psql(`${owner}/shop`, 'delete from orders');
  await world.ok(['volume', 'restore', '--load', 'recipe:postgres', 'shop_data'], { timeoutMs });
  await expectRows(shop, 'web:changed');
});

test('the recipe drops nothing for a dump of another kind', async () => {
  await world.ok(['volume', 'backup', '--dump', 'seq 5', 'shop_data'], { timeoutMs });
  const { stderr } = await world.run(['volume', 'restore', '--load', 'recipe:postgres', 'shop_data']);
  expect(stderr).toContain('not a dump of pg_dumpall');
  await expectRows(application(world, 'shop'), 'web:changed');
  await application(world, 'shop').compose('stop');
});

test('staging keeps its superuser and its passwords, and can be backed up', async () => {
  const staging = application(world, 'staging');
  // In production, `lead` is an ordinary role.
  await staging.up(files('lead', 'staging'));
  expect(await staging.compose('restore --from shop')).not.toMatch(/had a different|has printed/);
  await expectRows(staging, 'web:web-7');
  await expect(staging.psql('web:changed/shop', 'select 1')).rejects.toThrow('authentication failed');
  expect(await staging.psql('lead:staging/shop', 'show is_superuser')).toBe('on');
  await staging.compose('backup');
  await staging.compose('down -t 0');
});

test('a later major version loads the dump, and its own dump under another superuser', async () => {
  const [next, again] = [application(world, 'next'), application(world, 'again')];
  await next.up(files('postgres', 'next', { image: 'postgres:17' }));
  await next.compose('restore --from shop');
  expect(await next.psql('web:web-4/shop', 'show server_version')).toMatch(/^17/);
  await expectRows(next, 'web:web-4');
  await next.compose('backup');
  await next.compose('restore');
  await expectRows(next, 'web:web-4');
  await again.up(files('admin', 'again', { image: 'postgres:17' }));
  await again.compose('restore --from next');
  await expectRows(again, 'web:web-5');
  // The manual's way to upgrade an application.
  const shop = application(world, 'shop');
  await shop.compose('down');
  await shop.compose(
    'create',
    world.project(files('Shop Owner', "it's $ecret", { image: 'postgres:17' })),
  );
  await shop.compose('restore --data-only');
  expect(await shop.psql(`${owner}/shop`, 'show server_version')).toMatch(/^17/);
  await expectRows(shop, 'web:changed');
});

test('a restore waits for the final server, although the health check passes on the temporary one', async () => {
  const slow = application(world, 'slow');
  const seed = 'select pg_sleep(6); create table orders(n int)';
  await slow.up(
    databaseFiles('postgres', {
      environment: { POSTGRES_PASSWORD: 'x' },
      init: seed,
      check: 'pg_isready',
    }),
  );
  await slow.exec('sh', '-c', 'until pg_isready -h 127.0.0.1; do sleep 1; done');
  await slow.psql('postgres:x/postgres', 'insert into orders values (7)');
  for (const line of ['backup', 'restore']) await slow.compose(line);
  expect(await slow.psql('postgres:x/postgres', 'select n from orders')).toBe('7');
});
