import { strict as assert } from 'node:assert';
import { execFileSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { needDebian } from '../e2e/programs.ts';
import { eventually } from '../e2e/product/world.ts';
import type { Machine } from './machine.ts';

/**
 * The application `ledger`: PostgreSQL and SQLite under writes. Each transaction moves 1 between two accounts and logs
 * the new balance, so the sums show a transaction that is torn or missing.
 */

export const databases = ['postgres', 'sqlite'] as const;
export type Database = (typeof databases)[number];

const transaction =
  'begin; update accounts set sum = sum + id * 2 - 1; insert into log select sum from accounts where id = 1; commit;';
const tables =
  'begin; create table if not exists log (n int); create table if not exists mark as select 0 as n; ' +
  'create table if not exists accounts as select 0 as id, 0 as sum union select 1, 0; commit;';
/** Otherwise the writer would wait for hours for the answer of a server that has lost its power. */
const keepalive = 'keepalives_idle=2 keepalives_interval=2 keepalives_count=30';
const clients = {
  postgres: ['psql', '-h', '127.0.0.1', '-U', 'postgres', '-qAtc'],
  sqlite: ['sqlite3', '-cmd', '.timeout 30000', '/data/db'],
};

/** `keys`: further keys of each service and of both volumes, as entries of a YAML mapping in one line. */
export async function deployLedger(
  manager: Machine,
  keys: Partial<Record<Database | 'writer' | 'volumes', string>> = {},
): Promise<void> {
  await needDebian('sqlite3=sqlite3');
  // No image has SQLite, so its service mounts that of this host.
  const library =
    /\/\S+libsqlite3\.so\.0/.exec(String(execFileSync('ldd', ['/usr/bin/sqlite3'])))?.[0] ?? '';
  const file = `
x-common: &common {image: "postgres:15", restart: unless-stopped}
x-script: &script {<<: *common, init: true, stop_grace_period: 0s, entrypoint: [sh, -c]}
services:
  postgres: {<<: *common, environment: {POSTGRES_HOST_AUTH_METHOD: trust}, volumes: ["postgres:/var/lib/postgresql/data"], ${keys.postgres ?? ''}}
  writer:
    <<: [*script, {${keys.writer ?? ''}}]
    command:
      - while sleep 0.2; do yes '${transaction} select pg_sleep(0.02);' | psql -q -v ON_ERROR_STOP=1 -h postgres -U postgres -d '${keepalive}' >/dev/null 2>&1; done
  sqlite: {
    <<: *script,
    command: ["while sleep 0.2; do while echo '${transaction}'; do sleep 0.02; done | sqlite3 -bail -cmd '.timeout 30000' /data/db; done"],
    volumes: ["sqlite:/data", "/usr/bin/sqlite3:/usr/bin/sqlite3:ro", "${realpathSync(library)}:/usr/lib/libsqlite3.so.0:ro"],
    ${keys.sqlite ?? ''}
    }
volumes: {postgres: {${keys.volumes ?? ''}}, sqlite: {${keys.volumes ?? ''}}}
`;
  await manager.ok(['compose', '-p', 'ledger', '-f', '-', 'up', '-d'], {
    input: file,
    timeoutMs: 240_000,
  });
  await query(manager, 'sqlite', 'pragma journal_mode = wal');
  for (const database of databases) await query(manager, database, tables);
}

/** Waits until the database answers. */
export async function query(manager: Machine, database: Database, sql: string): Promise<string> {
  const ask = () =>
    manager.run(['compose', '-p', 'ledger', 'exec', '-T', database, ...clients[database], sql]);
  return (await eventually(ask, ({ code }) => code === 0, 120_000)).stdout.trim();
}

/** The number of committed transactions. Errors: if any is torn, or one before the last is missing. */
export async function checkedCount(manager: Machine, database: Database): Promise<number> {
  const sums = await query(
    manager,
    database,
    'select (select count(*) from log), sum(sum), max(sum), ' +
      '(select coalesce(max(n), 0) from log), (select count(distinct n) from log) from accounts',
  );
  const count = Number(sums.split('|')[0]);
  assert.equal(sums, `${count}|0|${count}|${count}|${count}`, `the sums of ${database} are wrong`);
  if (database === 'sqlite')
    assert.equal(await query(manager, database, 'pragma integrity_check'), 'ok');
  return count;
}

/** The same, once the database has accepted further transactions. */
export async function growingCount(manager: Machine, database: Database): Promise<number> {
  const before = await checkedCount(manager, database);
  return eventually(
    () => checkedCount(manager, database),
    (now) => now > before,
    120_000,
  );
}
