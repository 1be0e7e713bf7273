import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { home } from './world.ts';

const page = readFileSync(join(home, 'docs/application-backups.md'), 'utf8');

/** The compose file below a heading of the manual. */
export const recipeOf = (title: string): string =>
  /```yaml\n([^]*?)```/.exec(page.split(`### ${title}\n`)[1])[1];

export const rehearsalLine = /^ +flotilla (backup schedule .* --check .*)/m.exec(page)[1];

/** Shell commands that write data, and that print `42` if it is all there, with its users and their rights. */
export const databases = {
  shop: {
    title: 'PostgreSQL',
    fill: `psql -U postgres shop -c 'create table orders as select 40 n' -c 'create role reports login' -c 'grant select on orders to reports' -c 'create database crm owner reports'
      psql -U reports crm -c 'create table leads as select 2 n'`,
    read: `echo $(( $(psql -U reports shop -tAc 'table orders') + $(psql -U reports crm -tAc 'table leads') ))`,
  },
  blog: {
    title: 'MariaDB',
    fill: `mariadb -pexample -e "create database a; create database b; create table a.t select 40 n; create function b.f() returns int return 2; create user ann@localhost identified by 'x'; grant select, execute on *.* to ann@localhost"`,
    read: `mariadb -u ann -px -Ne 'select n + b.f() from a.t'`,
  },
  wiki: {
    title: 'SQLite',
    // The row stays in the write-ahead log.
    fill: `sqlite3 /data/db '.dbconfig no_ckpt_on_close on' 'pragma journal_mode=wal' 'create table t as select 42'; test -s /data/db-wal`,
    read: `sqlite3 /data/db 'select * from t'`,
  },
};
