import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { closureOf, download, extract } from '../../../examples/images/debian.ts';
import { home, type World } from './world.ts';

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

const entrypoint = `mkdir -p /run/mysqld
if [ ! -d /var/lib/mysql/mysql ]; then
  mariadb-install-db --datadir=/var/lib/mysql --force --skip-test-db --innodb-log-file-size=8M
  echo "alter user root@localhost identified by '$MARIADB_ROOT_PASSWORD';" >/tmp/first.sql
  set -- --init-file=/tmp/first.sql
fi
exec mariadbd --user=root --datadir=/var/lib/mysql --innodb-log-file-size=8M "$@"`;

/** The mirror has neither MariaDB nor SQLite, so these images are made of Debian's packages. */
export async function buildImages(world: World): Promise<void> {
  const cacheDir = join(home, '.cache/recipes');
  mkdirSync(cacheDir, { recursive: true });
  for (const [tag, names, command] of [
    ['mariadb:10.11', ['mariadb-server-core', 'mariadb-client'], '"sh", "-e", "/start"'],
    ['my-app', ['sqlite3'], '"sh", "-c", "trap exit TERM; sleep 1d & wait"'],
  ] as const) {
    const dir = world.project({
      Dockerfile: `FROM debian\nCOPY usr /usr\nCOPY start /\nCMD [${command}]\n`,
      start: entrypoint,
    });
    mkdirSync(join(dir, 'usr/lib'), { recursive: true });
    symlinkSync('usr/lib', join(dir, 'lib'));
    const packages = (await closureOf(names, [], cacheDir)).filter(
      ({ name }) => !/perl|^libc6/.test(name),
    );
    await extract(await download(packages, cacheDir), dir);
    execFileSync(
      'sh',
      [
        '-c',
        'find usr/bin -size +2M ! -name mariadb ! -name mariadb-dump ! -name mariadb-admin ! -name my_print_defaults -delete',
      ],
      { cwd: dir },
    );
    await world.ok(['build', '-t', tag, dir], { timeoutMs: 600_000 });
  }
}
