import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { needImages } from './database-images.ts';
import { application, databaseFiles, giveRepository, timeoutMs } from './recipe-rig.ts';
import { makeWorld, type World } from './world.ts';

// `x-backup: mariadb` with real servers. The tests share one backup.
vi.setConfig({ testTimeout: timeoutMs, hookTimeout: timeoutMs });
let world: World;

const init = (password: string) => `
create table orders(n int primary key); insert into orders values (1);
create table drafts(n int, foreign key (n) references orders(n)); insert into drafts values (1);
create database \`old \`\` stuff\`; create database zoo;
create role readers; grant select on shop.* to readers;
create user reports identified by '${password}'; grant readers to reports; set default role readers for reports;`;
// As in the official image, this account's password is in a file of the volume.
const check =
  'mariadb --defaults-extra-file=/var/lib/mysql/.my-healthcheck.cnf --skip-ssl -h 127.0.0.1 -e "select 1"';
const files = (name: string, environment: object, more = {}) =>
  databaseFiles('mariadb', {
    environment: {
      MARIADB_DATABASE: 'shop',
      MARIADB_USER: 'app',
      MARIADB_PASSWORD: `app-${name}`,
      ...environment,
    },
    secret: `root's ${name}`,
    init: init(`reports-${name}`),
    check,
    ...more,
  });
const fromFile = { MARIADB_ROOT_PASSWORD_FILE: '/run/secrets/password' };

async function expectRows(app, ...logins: string[]) {
  for (const login of [...logins, 'ann:x'])
    expect(await app.mariadb(login, 'select sum(n) from shop.orders')).toBe('42');
  expect(await app.mariadb('ann:x', 'select zoo.twice(n) from zoo.total')).toBe('84');
  await app.exec('sh', '-c', check);
}

beforeAll(async () => {
  world = await makeWorld();
  await giveRepository(world);
  await needImages('mariadb');
  const shop = application(world, 'shop');
  await shop.up(files('shop', fromFile));
  await shop.mariadb(
    "root:root's shop",
    `insert into shop.orders values (41); drop table shop.drafts; drop database \`old \`\` stuff\`;
    create function zoo.twice(n int) returns int return 2 * n; create view zoo.total as select sum(n) n from shop.orders;
    grant select, execute on *.* to ann identified by 'x'; set password for reports = password('changed')`,
  );
  await shop.compose('backup --init');
});
afterAll(async () => {
  for (const name of ['shop', 'staging', 'next'])
    await world.run(['compose', '-p', name, 'down', '-t', '0']);
  await world.close();
});

test('a restore has the rows, users and databases of the backup, and nothing else of the init script', async () => {
  const shop = application(world, 'shop');
  await shop.mariadb('app:app-shop', 'delete from shop.orders');
  expect(await shop.compose('restore')).not.toContain('has printed');
  await expectRows(shop, "root:root's shop", 'app:app-shop', 'reports:changed');
  expect(await shop.mariadb('ann:x', 'show tables from shop; show databases like "old%"')).toBe(
    'orders',
  );
});

test('the recipe drops nothing for the dump of a single database', async () => {
  const dump = `mariadb-dump -p"root's shop" zoo`;
  await world.ok(['volume', 'backup', '--dump', dump, 'shop_data'], { timeoutMs });
  const { stderr } = await world.run(['volume', 'restore', '--load', 'recipe:mariadb', 'shop_data']);
  expect(stderr).toContain('not a dump of all databases');
  await expectRows(application(world, 'shop'));
  await application(world, 'shop').compose('stop');
});

test('staging keeps its users and their passwords, and can be backed up', async () => {
  const staging = application(world, 'staging');
  await staging.up(files('staging', { MYSQL_ROOT_PASSWORD: 'other', MARIADB_USER: 'tester' }));
  expect(await staging.compose('restore --from shop')).not.toMatch(/had a different|has printed/);
  await expectRows(staging, 'root:other', 'tester:app-staging', 'reports:reports-staging');
  await expect(staging.mariadb("root:root's shop", 'select 1')).rejects.toThrow('Access denied');
  await staging.compose('backup');
  await staging.compose('down -t 0');
});

test('the next major version loads the dump, and gets its own system tables', async () => {
  await needImages('mariadb-11.8');
  const next = application(world, 'next');
  await next.up(files('next', fromFile, { image: 'mariadb:11.8' }));
  const columns = 'select count(*) from information_schema.columns where table_schema = "mysql"';
  const before = await next.mariadb("root:root's next", columns);
  expect(await next.compose('restore --from shop')).not.toContain('has printed');
  expect(await next.mariadb('ann:x', 'select version()')).toMatch(/^11\.8/);
  await expectRows(next, "root:root's next", 'app:app-next', 'reports:reports-next');
  expect(await next.mariadb("root:root's next", columns)).toBe(before);
  await next.compose('backup');
  expect(await next.compose('restore')).not.toContain('has printed');
  await expectRows(next, 'app:app-next');
});
