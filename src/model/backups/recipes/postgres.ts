import { awaitFinalServer } from './final-server.ts';

/* The shell scripts of `x-backup: postgres`. They read the variables of the official image, and suit any `sh`. */

/** Logs in as the image's superuser, through the socket if that works. */
export const postgresLogin: string = `
value_of() { if [ -n "$2" ]; then cat "$2"; else printf %s "$1"; fi; }
user=$(value_of "$POSTGRES_USER" "$POSTGRES_USER_FILE")
password=$(value_of "$POSTGRES_PASSWORD" "$POSTGRES_PASSWORD_FILE")
export PGUSER="\${user:-postgres}" PGPASSWORD="\${PGPASSWORD:-$password}"
export PGOPTIONS="$PGOPTIONS -c client_min_messages=warning"
sql() { psql -X -w -qAt -v ON_ERROR_STOP=1 "$@"; }
${awaitFinalServer('pg_isready')}
sql -d template1 -c '' 2>/dev/null || export PGHOST=127.0.0.1
`;

export const postgresDump: string = `${postgresLogin}pg_dumpall -w --clean --if-exists
`;

/** Follows a dump, and names what that lacks. The settings of ALTER SYSTEM are named when the dump is loaded. */
export const postgresOmissions: string = `sql -d template1 -c "SELECT format('DO %L;', format('BEGIN RAISE WARNING %L; END',
  'a dump lacks the settings of ALTER SYSTEM, so set these again: ' || string_agg(name, ', ')))
  FROM pg_file_settings WHERE sourcefile LIKE '%/postgresql.auto.conf' HAVING count(*) > 0"
sql -d template1 -c "SELECT 'a dump lacks these databases, which have ALLOW_CONNECTIONS false: '
  || string_agg(datname, ', ') FROM pg_database
  WHERE NOT datallowconn AND datname <> 'template0' HAVING count(*) > 0" >&2
`;

/** Defines `drop_databases CONDITION DATABASE`, which works from a session in DATABASE. */
const dropDatabases = `
drop_databases() {
  sql -d "$2" >/dev/null <<SQL
SELECT format('ALTER DATABASE %I IS_TEMPLATE false ALLOW_CONNECTIONS false', datname),
  format('SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = %L', datname),
  format('DROP DATABASE %I', datname)
FROM pg_database WHERE $1 \\gexec
SQL
}
`;

/**
 * Removes the databases and roles that the first start has made, also through init scripts. The databases go first,
 * because a role can't be dropped while it has rights in one. Objects of users have OIDs from 16384 on.
 */
const removeFirstStart = `
  drop_databases "datname NOT LIKE 'template_' OR oid >= 16384 AND datname <> 'template1'" template1
  sql -d template1 -c 'CREATE DATABASE postgres TEMPLATE template0'
  drop_databases "datname = 'template1'" postgres
  sql -d postgres -c 'CREATE DATABASE template1 TEMPLATE template0 IS_TEMPLATE true' -f - <<'SQL'
SELECT format('REASSIGN OWNED BY %1$I TO CURRENT_USER; DROP OWNED BY %1$I; DROP ROLE %1$I', rolname)
FROM pg_roles WHERE oid >= 16384 AND rolname <> current_user \\gexec
SQL
`;

/** Notes the passwords of the first start's roles. The dump drops its own databases, unless they are templates. */
const keepFirstStart = `
  passwords=$(sql -d template1 -c "SELECT format('ALTER ROLE %I PASSWORD %L;', rolname, rolpassword)
    FROM pg_authid WHERE rolpassword IS NOT NULL")
  sql -d template1 -c 'UPDATE pg_database SET datistemplate = false WHERE oid >= 16384'
`;

/**
 * Prints the dump with other statements for its roles, which all come before its first `\connect`.
 * - A role may exist already, and the superuser who loads the dump stays as it is.
 * - Since version 16, a role may be unable to grant what it granted before. The superuser then grants that.
 */
const adaptRoles = `
attempt() { printf 'DO $flotilla$ BEGIN %s EXCEPTION WHEN %s THEN %s END $flotilla$;\\n' "$@"; }
adapt_roles() {
  while IFS= read -r line; do
    case $line in
      'DROP ROLE '*) ;;
      "ALTER ROLE $own WITH "*) ;;
      'CREATE ROLE '*) attempt "$line" duplicate_object 'NULL;' ;;
      'GRANT '*' GRANTED BY '*) attempt "$line" insufficient_privilege "\${line% GRANTED BY *};" ;;
      '\\connect '*) printf '%s\\n' "$line" "$passwords"; break ;;
      *) printf '%s\\n' "$line" ;;
    esac
  done
  cat
}
`;

/** Switches from a standby to the server that it follows, because a standby can't be written to. */
const findPrimary = `
for _ in 1 2 3; do
  [ "$(sql -d template1 -c 'SELECT pg_is_in_recovery()')" = t ] || break
  sender=$(sql -d template1 -F ' ' -c 'SELECT sender_host, sender_port FROM pg_stat_wal_receiver')
  [ -n "$sender" ] || { echo 'this server is a standby, and has no primary' >&2; exit 1; }
  export PGHOST="\${sender% *}" PGPORT="\${sender#* }"
done
`;

/**
 * Defines the filter `force_drop`. What manages a primary with standbys, such as Patroni, keeps a session in the
 * database `postgres`, which the dump drops.
 */
const forceDrop = String.raw`
if [ "$(sql -d template1 -c "SELECT current_setting('server_version_num')::int >= 130000
  AND EXISTS (SELECT 1 FROM pg_stat_replication)")" = t ]; then
  force_drop() {
    LC_ALL=C sed -e '/^COPY .* FROM stdin;$/,/^\\\.$/b' \
      -e '/^-- Database "postgres" dump$/,/^CREATE DATABASE /s/^\(DROP DATABASE postgres\);$/\1 (FORCE);/'
  }
else force_drop() { cat; }; fi
`;

export const postgresLoad: string = `${postgresLogin}${findPrimary}${forceDrop}${dropDatabases}${adaptRoles}
read -r _ && read -r title
[ "$title" = '-- PostgreSQL database cluster dump' ] || { echo 'this is not a dump of pg_dumpall' >&2; exit 1; }
own=$(sql -d template1 -c 'SELECT quote_ident(current_user)')
passwords=
if [ -n "$keeps_logins" ]; then${keepFirstStart}else${removeFirstStart}fi
adapt_roles | force_drop | sql -d postgres >/dev/null
`;

const createRole = (name: string): string =>
  `DO $flotilla$ BEGIN EXECUTE $role$CREATE ROLE ${name}$role$; ` +
  'EXCEPTION WHEN duplicate_object OR reserved_name THEN NULL; END $flotilla$;';

/**
 * A script for sed that creates each role before it gets an object or a right. The comment above each object has its
 * owner and its type, and is held so that a `GRANT` in the text of a function stays as it is. Rows pass unchanged.
 */
const createUsedRoles = String.raw`
/^COPY .* FROM stdin;$/,/^\\\.$/b
/^-- Name: .*; Type: .*; Owner: /h
s/^-- Name: .*; Type: .*; Owner: ([^-"][^";]*)$/${createRole('"\\1"')}/
/^(ALTER DEFAULT PRIVILEGES .*)?GRANT .* TO /{
G
s/^(.* TO ("[^"]*"|[^ ;]+)[A-Z ]*;)\n.*; Type: (DEFAULT )?ACL;.*/${createRole('\\2')} \1/
s/\n.*//
}
`;

/**
 * Loads what `pg_dump` has printed for the database `postgres` alone. Such a dump has no roles, so those of the first
 * start stay, and missing ones are created without a login.
 */
export const postgresLoadOfOneDatabase: string = `${postgresLogin}${dropDatabases}
drop_databases "datname = 'postgres'" template1
sql -d template1 -c 'CREATE DATABASE postgres TEMPLATE template0'
LC_ALL=C sed -E '${createUsedRoles}' | sql -d postgres >/dev/null
`;
