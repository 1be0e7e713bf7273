import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { closureOf, download, extract } from '../../../examples/images/debian.ts';
import { condaPrefix, debianPrefix } from '../programs.ts';
import { home, type World } from './world.ts';

// The mirror only has PostgreSQL 15. These images have other databases and versions, made of real packages.

const cacheDir = join(home, '.cache/recipes');
const build = (world: World, tag: string, dir: string) =>
  world.ok(['build', '-t', tag, dir], { timeoutMs: 600_000 });

/** Does at the first start what the official image does: accounts, a database, and the init scripts. */
const mariadbEntrypoint = `mkdir -p /run/mysqld; data=/var/lib/mysql
server="mariadbd --user=root --datadir=$data --innodb-log-file-size=8M --socket=/run/mysqld/mysqld.sock"
if [ ! -d $data/mysql ]; then
  [ -z "$MARIADB_ROOT_PASSWORD_FILE" ] || MARIADB_ROOT_PASSWORD=$(cat "$MARIADB_ROOT_PASSWORD_FILE")
  root=$(printf %s "\${MARIADB_ROOT_PASSWORD:-$MYSQL_ROOT_PASSWORD}" | sed "s/'/''/g")
  mariadb-install-db --datadir=$data --force --skip-test-db --innodb-log-file-size=8M --auth-root-authentication-method=normal
  $server --skip-networking &
  until mariadb-admin ping; do sleep 0.2; done
  check=$(cat /proc/sys/kernel/random/uuid)
  printf '[mariadb-client]\\nuser=healthcheck\\npassword=%s\\n' $check >$data/.my-healthcheck.cnf
  {
    echo "drop user if exists root@'127.0.0.1', root@'::1'; set password = password('$root');"
    echo "grant all on *.* to root@'%' identified by '$root' with grant option;"
    for host in 127.0.0.1 localhost; do echo "create user healthcheck@'$host' identified by '$check';"; done
    [ -z "$MARIADB_DATABASE" ] || echo "create database $MARIADB_DATABASE; use $MARIADB_DATABASE;"
    [ -z "$MARIADB_USER" ] || echo "grant all on $MARIADB_DATABASE.* to $MARIADB_USER identified by '$MARIADB_PASSWORD';"
    cat /docker-entrypoint-initdb.d/*.sql 2>/dev/null || true
    echo 'shutdown;'
  } | mariadb
  wait
fi
exec $server`;

function keepOnlyNeededPrograms(dir: string): void {
  const kept = 'mariadb mariadb-dump mariadb-admin mariadb-check mariadb-upgrade my_print_defaults';
  const tests = kept.split(' ').flatMap((name) => ['!', '-name', name]);
  execFileSync('find', ['usr/bin', '-size', '+2M', ...tests, '-delete'], { cwd: dir });
}

/** A directory to build in, with the files of these packages of this machine's Debian release. */
async function withPackages(world: World, names: string[], files: Record<string, string>) {
  const dir = world.project(files);
  mkdirSync(cacheDir, { recursive: true });
  mkdirSync(join(dir, 'usr/lib'), { recursive: true });
  symlinkSync('usr/lib', join(dir, 'lib'));
  const packages = (await closureOf(names, [], cacheDir)).filter(
    ({ name }) => !/perl|^libc6/.test(name),
  );
  await extract(await download(packages, cacheDir), dir);
  return dir;
}

export async function buildSqlite(world: World): Promise<void> {
  const Dockerfile = 'FROM debian\nCOPY usr /usr\nCMD ["sh", "-c", "trap exit TERM; sleep 1d & wait"]\n';
  await build(world, 'my-app', await withPackages(world, ['sqlite3'], { Dockerfile }));
}

export async function buildMariadb(world: World): Promise<void> {
  const dir = await withPackages(world, ['mariadb-server-core', 'mariadb-client'], {
    Dockerfile: 'FROM debian\nCOPY usr /usr\nCOPY start /\nCMD ["sh", "-e", "/start"]\n',
    start: mariadbEntrypoint,
  });
  keepOnlyNeededPrograms(dir);
  await build(world, 'mariadb:10.11', dir);
}

/** MariaDB 11.8 of Debian 13, with the libraries that it needs, on top of the image of `buildMariadb`. */
export async function buildNextMariadb(world: World): Promise<void> {
  const dir = world.project({ Dockerfile: 'FROM mariadb:10.11\nCOPY usr /usr\n' });
  const programs = 'mariadb-server-core mariadb-client-core mariadb-client';
  const libraries =
    'libc6 libstdc++6 libssl3t64 libzstd1 liburing2 libaio1t64 libsystemd0 libcap2 libpcre2-8-0';
  for (const name of `${programs} ${libraries}`.split(' '))
    execFileSync('cp', ['-a', join(await debianPrefix('trixie', name), 'usr'), dir]);
  keepOnlyNeededPrograms(dir);
  await build(world, 'mariadb:11.8', dir);
}

/** PostgreSQL 17 of conda-forge, whose programs only work at the path at which they were installed. */
export async function buildNextPostgres(world: World): Promise<void> {
  const prefix = await condaPrefix('postgresql=17');
  const dir = world.project({
    Dockerfile: `FROM postgres:15\nCOPY files ${prefix}\nENV PATH=${prefix}/bin:$PATH\n`,
  });
  execFileSync('rsync', ['-a', '--exclude=*.a', '--exclude=include', `${prefix}/`, join(dir, 'files')]);
  await build(world, 'postgres:17', dir);
}
