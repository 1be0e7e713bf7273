import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => (world = made), 180_000);

function application(name: string) {
  const cwd = world.project({ 'compose.yaml': '' });
  return {
    write: (services: object) =>
      writeFileSync(
        join(cwd, 'compose.yaml'),
        JSON.stringify({ name, services, volumes: { data: {} } }),
      ),
    run: (line: string) => world.run(line.split(' '), { cwd, timeoutMs: 120_000 }),
    ok: (line: string, ...more: string[]) =>
      world.ok([...line.split(' '), ...more], { cwd, timeoutMs: 120_000 }),
  };
}

test('a renamed PostgreSQL is refused beside its orphan, and keeps all rows when it replaces it', async () => {
  const { write, run, ok } = application('vendor');
  const server = {
    image: 'postgres:15',
    environment: { POSTGRES_PASSWORD: 'x', PGUSER: 'postgres' },
    volumes: ['./pgdata:/var/lib/postgresql/data'],
    healthcheck: { test: 'pg_isready -h 127.0.0.1', interval: '500ms', start_period: '2m' },
    // The old server goes on writing after it was told to stop.
    pre_stop: [
      { command: ['sh', '-c', 'sleep 3; psql -c "insert into t select generate_series(1, 250)"'] },
    ],
  };
  const count = async (name: string) =>
    Number((await ok(`compose exec ${name} psql -tAc`, 'select count(*) from t')).stdout);
  write({ db: server });
  await ok('compose up -d --wait');
  await ok('compose exec db psql -c', 'create table t as select generate_series(1, 1000) i');

  write({ postgres: server });
  const { code, stderr } = await run('compose up -d --wait');
  expect([code, stderr]).toEqual([
    1,
    expect.stringMatching(/both write to \S+pgdata[^]*--remove-orphans/),
  ]);
  expect((await ok('ps -a --format {{.Names}}')).stdout).toBe('vendor-db-1\n');

  await ok('compose up -d --wait --remove-orphans');
  expect(await count('postgres')).toBe(1250);
  await ok('compose rollback --wait');
  write({ db: server });
  expect(await count('db')).toBe(1500);

  write({ postgres: server });
  await ok('compose run --rm -T postgres psql --version');
  await ok('compose create');
  for (const line of ['start postgres', 'run --rm -T postgres', '-p other up -d'])
    expect(await run(`compose ${line}`), line).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/second database server[^]*app stop -p vendor db/),
    });
}, 300_000);

test('the files of a volume decide between a warning and a refusal, whatever the image is', async () => {
  const { write, run, ok } = application('notes');
  const app = { image: 'busybox', command: 'sleep 1d', stop_signal: 'KILL', volumes: ['data:/files'] };
  write({ one: app });
  await ok('compose up -d');
  write({ two: app });
  expect((await ok('compose up -d')).stderr).toContain(
    'two and one would both write to volume notes_data',
  );

  await ok(
    'compose exec two sh -c',
    String.raw`mkdir /files/a; printf 'SQLite format 3\0' >/files/a/notes`,
  );
  write({ three: app });
  for (const line of ['compose up -d', 'compose up --plan'])
    expect(await run(line)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("a database's files"),
    });
  await ok('compose up -d --remove-orphans');
}, 180_000);
