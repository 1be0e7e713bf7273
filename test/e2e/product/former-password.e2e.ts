import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => void (world = made), 180_000);
afterAll(() => world.run('compose -p shop down -v -t 0'.split(' ')), 90_000);

const ok = async (line: string) => (await world.ok(line.split(' '))).stdout.trim();
const sql = (text: string) =>
  world.run(['exec', '-p', 'shop', 'web', 'sh', '-c', `psql "$DATABASE_URL" -qAt -c "${text}"`]);
const rows = async () => (await sql('select count(*) from orders')).stdout.trim();

test('files with a former password come back with the commands that mend the login', async () => {
  await needDebian('git=git', 'restic=restic');
  world.setEnv('DOCKER_CONFIG', join(world.dir, 'docker'));
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'restic'));
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  const shop = laptopOf(world, 'shop', {
    'compose.yaml': 'services: {web: {image: "postgres:17", command: sleep 1d, stop_signal: KILL}}',
  });
  await shop.ok('deploy --with postgres');
  await sql('create table orders as select 1');
  await ok('volume backup --init shop_db-data');
  await ok('volume restore shop_db-data');
  const [kept] = /shop_db-data\.\S+/.exec(await ok('volume kept'));
  await expect.poll(rows, { timeout: 120_000, interval: 1_000 }).toBe('1');
  expect((await sql("alter user app password 'second-one'")).code).toBe(0);
  await ok('env set shop DB_PASSWORD=second-one');
  await ok('env apply shop');

  const output = await shop.ok(`volume put-back ${kept}`);
  expect(output).toContain('now rejects the password of app');
  expect(output).not.toContain('second-one');
  for (const [, line] of output.matchAll(/flotilla (?:--host \S+ )?(env [\w -]*\w)/g))
    await shop.ok(line);
  expect(await rows()).toBe('1');
}, 300_000);

test('a restore of the data alone names the former password of a second account', async () => {
  await sql("create user report password 'first-one'");
  const store = (password: string) => ok(`env set shop REPORT_URL=postgres://report:${password}@db/app`);
  await ok(
    'override set shop ' +
      join(
        world.project({
          file: (await ok('override show shop')).replace(
            /^( +)DATABASE_URL:/m,
            '$1REPORT_URL: ${REPORT_URL:-}\n$&',
          ),
        }),
        'file',
      ),
  );
  await store('first-one');
  await ok('env apply shop');
  await ok('backup create -p shop');
  await sql("alter user report password 'other-one'");
  await store('other-one');
  await ok('env apply shop');
  const { stderr } = await world.ok('backup restore -p shop --data-only'.split(' '), {
    timeoutMs: 120_000,
  });
  expect(stderr).toContain('now rejects the password of report');
  for (const [, line] of stderr.matchAll(/flotilla (env [\w -]*\w)/g)) await ok(line);
  await world.ok(['exec', '-p', 'shop', 'web', 'sh', '-c', 'psql "$REPORT_URL" -c ""']);
}, 300_000);
