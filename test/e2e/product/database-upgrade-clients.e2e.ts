import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { runProcess } from '../../run-process.ts';
import { needImages } from './database-images.ts';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// `database upgrade` beside clients that are no part of the application. The tests build on each other.
// PostgreSQL 15 is closed in another way than its successors.
vi.setConfig({ testTimeout: 300_000 });
let world: World;
useWorld((made) => void (world = made), 180_000);

const patiently = { timeout: 90_000, interval: 500 };
const slow = { timeoutMs: 200_000 };
const ok = async (line: string, ...more: string[]) =>
  (await world.ok([...line.split(' '), ...more], slow)).stdout.trim();
const inDatabase = (script: string) => world.run(['exec', 'shop-db-1', 'sh', '-c', script]);
const sql = (text: string) => ok('exec shop-db-1 psql -qAt -c', text);
const version = () => sql("select left(current_setting('server_version'), 2)");
const settingFiles = () => ok('exec shop-db-1 sh -c', 'cd $PGDATA; md5sum *.conf*');

/** Ways to the server, as shell commands. All log in as the superuser, and all but the last insist on writing. */
const insisting = "-c 'set default_transaction_read_only = off'";
const clients = {
  socket: ['shop-db-1', `psql ${insisting}`],
  loopback: ['shop-db-1', `psql -h 127.0.0.1 ${insisting}`],
  network: ['outside', `psql postgres://app:horse@db/app ${insisting}`],
  hostname: ['shop-db-1', 'PGPASSWORD=horse psql -h $(hostname)'],
};

/** Adds 1 to the client's counter in a short session. Returns whether the server has confirmed that. */
async function write(name: string): Promise<boolean> {
  const [container, psql] = clients[name];
  const script = `${psql} -c "update counters set n = n + 1 where name = '${name}'"`;
  return (await world.run(['exec', container, 'sh', '-c', script])).stdout.includes('UPDATE 1');
}
const writeAll = () => Promise.all(Object.keys(clients).map(write));

/** Starts an upgrade, and returns once it is about to dump. It goes on when /dev/shm/hold is gone. */
async function holdUpgrade(to: string) {
  const wrapper = `#!/bin/sh
    touch /dev/shm/hold; while [ -e /dev/shm/hold ]; do sleep 0.1; done; exec /usr/local/bin/pg_dumpall "$@"`;
  const path = '/usr/local/sbin/pg_dumpall';
  await inDatabase(`mkdir -p /usr/local/sbin; echo '${wrapper}' >${path}; chmod +x ${path}`);
  const child = world.start(['database', 'upgrade', 'shop', '--to', to]);
  const ended = runProcess(() => child, slow);
  await expect.poll(() => inDatabase('ls /dev/shm/hold'), patiently).toMatchObject({ code: 0 });
  return { child, ended };
}

async function expectOpen(major: string): Promise<void> {
  await expect.poll(writeAll, patiently).toEqual([true, true, true, true]);
  expect(await version()).toBe(major);
  await expect.poll(() => ok('status shop'), patiently).not.toMatch(/maintenance|upgrade/i);
  await inDatabase('rm -f /usr/local/sbin/pg_dumpall');
}

beforeAll(async () => {
  await needImages('postgres-18');
  await ok('env set shop --secret DB_PASSWORD=horse');
  await ok('database add shop postgres --service web');
  const file = (await ok('override show shop'))
    .replace('postgres:17-trixie', 'postgres:15-bookworm')
    .replace('interval: 5s', 'interval: 1s');
  await ok(`override set shop ${world.project({ file })}/file`);
  const web = 'services: {web: {image: busybox, command: sleep 1d, stop_signal: KILL}}';
  await laptopOf(world, 'shop', { 'compose.yaml': web }).ok('deploy');
  await ok('run -d --name outside --network shop_default --stop-signal KILL postgres:17 sleep 1d');
  await sql(
    `create table counters as select unnest('{${Object.keys(clients).join()}}'::text[]) as name, 0 n`,
  );
}, 600_000);
afterAll(async () => {
  await world.run(['rm', '-fv', 'outside']);
  await world.run('compose -p shop down -v -t 0'.split(' '));
}, 90_000);

test('during the dump, only the health check gets in, and Ctrl-C opens the server again', async () => {
  const files = await settingFiles();
  const session = inDatabase("psql -c 'begin' -c 'select pg_sleep(200)'");
  await expect
    .poll(() => sql("select count(*) from pg_stat_activity where wait_event = 'PgSleep'"), patiently)
    .toBe('1');
  const { child, ended } = await holdUpgrade('17-trixie');
  const closedMs = Date.now();
  expect((await session).stderr).toContain('terminating connection');
  expect(await writeAll()).toEqual([false, false, false, false]);
  expect(await settingFiles()).toBe(files);
  const lastCheck = async () => JSON.parse(await ok('inspect shop-db-1'))[0].State.Health.Log.at(-1);
  await expect
    .poll(async () => Date.parse((await lastCheck()).Start), patiently)
    .toBeGreaterThan(closedMs);
  expect(await lastCheck()).toMatchObject({ ExitCode: 0 });
  child.kill('SIGINT');
  expect((await ended).code).not.toBe(0);
  await expectOpen('15');
});

test('the server opens again after the daemon was killed', async () => {
  const { ended } = await holdUpgrade('17-trixie');
  await world.killDaemon();
  expect((await ended).code).not.toBe(0);
  await expectOpen('15');
});

test('a server that has opened meanwhile fails the upgrade, and keeps its new rows', async () => {
  await sql('update counters set n = 0');
  const { ended } = await holdUpgrade('17-trixie');
  // Unlike a restart, this doesn't end the dump.
  await inDatabase('kill -HUP 1');
  await expect.poll(() => write('socket'), patiently).toBe(true);
  await inDatabase('rm /dev/shm/hold');
  expect(await ended).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('open to other clients'),
  });
  await expect.poll(() => sql('select sum(n) from counters'), patiently).toBe('1');
  await expectOpen('15');
});

test.for(['17', '18'])(
  'an upgrade to %s keeps each confirmed write of short sessions',
  async (major) => {
    await sql('update counters set n = 0');
    await sql(`create database hidden${major} allow_connections false`);
    let isUpgrading = true;
    const writers = Object.keys(clients).map(async (name) => {
      let confirmed = 0;
      for (let isLast = false; !isLast;) {
        const isOver = !isUpgrading;
        const isConfirmed = await write(name);
        confirmed += Number(isConfirmed);
        isLast = isOver && isConfirmed;
      }
      return [name, confirmed] as const;
    });
    const { code, stderr } = await world.run(
      `database upgrade shop --to ${major}-trixie`.split(' '),
      slow,
    );
    isUpgrading = false;
    const confirmed = await Promise.all(writers);
    expect(code, stderr).toBe(0);
    expect(stderr).toContain(`ALLOW_CONNECTIONS false: hidden${major}`);
    for (const [name, count] of confirmed) {
      // A session may end between its commit and the confirmation.
      const stored = Number(await sql(`select n from counters where name = '${name}'`));
      expect(stored - count, name).toBeOneOf([0, 1]);
    }
    await expectOpen(major);
    expect(await ok('exec shop-db-1 sh -c', 'cd $PGDATA; ls; cat *.conf')).not.toMatch(
      /closed|\.open|all reject/,
    );
  },
);
