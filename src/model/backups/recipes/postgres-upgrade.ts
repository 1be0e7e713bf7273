import { postgresDump, postgresLogin, postgresOmissions } from './postgres.ts';

/* The shell scripts with which `database upgrade` surrounds the recipe of PostgreSQL. */

/** Logs in to a closed server, through the container's own address and with the right to write. */
const enter = `
export PGHOST="$(hostname)" PGSSLMODE=disable
export PGOPTIONS="$PGOPTIONS -c default_transaction_read_only=off -c statement_timeout=0"
is_closed() { [ "$(sql -d template1 -c 'SHOW flotilla.closed' 2>/dev/null)" = on ]; }
`;

const requireClosed = `
is_closed || { echo 'the server is open to other clients, probably after a restart: upgrade again' >&2; exit 1; }
`;

/** The health check logs in through the container's own address. Like the socket, only that container has it. */
const closedRules = `local all all reject
host all all 127.0.0.0/8 reject
host all all ::1/128 reject
host all all samehost trust
host all all all reject`;

/**
 * Closes the server until its next start, and ends all sessions. What may still log in gets a read-only session.
 *
 * The server keeps its settings in memory, so its two files are put back as soon as it has read them. Meanwhile, they
 * only include files of /dev/shm, which a restart empties. Before version 16, pg_hba.conf can't include a file.
 */
export const closeServer: string = String.raw`${postgresLogin}
show() { sql -d template1 -c "SHOW $1"; }
data=$(show data_directory) hba=$(show hba_file) rules='${closedRules}'
conf=$data/postgresql.auto.conf
replace() { cp -p "$1" "$1.new"; cat >"$1.new"; sync "$1.new"; ln -f "$1" "$1.open"; mv "$1.new" "$1"; }
put_back() {
  for file in "$hba" "$conf"; do [ ! -e "$file.open" ] || mv "$file.open" "$file"; done
  rm -f /dev/shm/closed.conf /dev/shm/closed.hba
  sync "$data"
}
trap put_back EXIT
(umask 022; echo "$rules" >/dev/shm/closed.hba
  printf '%s = on\n' flotilla.closed default_transaction_read_only >/dev/shm/closed.conf)
[ "$(show server_version_num)" -lt 160000 ] || rules='include_if_exists /dev/shm/closed.hba'
{ cat "$conf"; printf '\n%s\n' "include_if_exists '/dev/shm/closed.conf'"; } | replace "$conf"
case $hba in
  "$data"/*) { echo "$rules"; cat "$hba"; } | replace "$hba" ;;
  *) echo "$hba is not in the volume, so other clients stay admitted, with read-only sessions" >&2 ;;
esac
sql -d template1 -c 'SELECT pg_reload_conf()' >/dev/null
${enter}
for _ in $(seq 100); do is_closed && break; sleep 0.1; done
put_back
${requireClosed}
closed_at=$(sql -d template1 -c 'SELECT extract(epoch FROM now())')
for _ in $(seq 60); do
  sleep 1
  sessions=$(sql -d template1 -c "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
    WHERE backend_type IN ('client backend', 'walsender') AND backend_start < to_timestamp($closed_at)")
  [ "$sessions" != 0 ] || break
done
[ "$sessions" = 0 ] || { echo 'the sessions of other clients do not end' >&2; exit 1; }
echo closed
`;

export const dumpForUpgrade: string = enter + postgresDump + postgresOmissions;

/**
 * Prints the number of rows, and a checksum of their numbers by table. It skips the tables of extensions, which may
 * differ between versions. Fails unless the server is still closed.
 */
export const countRows: string = String.raw`${enter}${postgresLogin}
counts=$(sql -d template1 -c 'SELECT datname FROM pg_database WHERE datallowconn' | while IFS= read -r name; do
  PGDATABASE=$name sql <<'SQL' || exit
SELECT format('SELECT count(*), md5(%L) FROM ONLY %I.%I',
  concat(current_database(), nspname, relname), nspname, relname)
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind = 'r' AND relpersistence <> 't' AND c.oid >= 16384
  AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e') \gexec
SQL
done)
total=$(echo "$counts" | awk -F '|' '{ sum += $1 } END { printf "%.0f", sum }')
echo "$total rows (checksum $(echo "$counts" | LC_ALL=C sort | md5sum | cut -c 1-12))"
${requireClosed}`;

/** Without statistics, the first queries would choose slow plans. */
export const gatherStatistics = 'vacuumdb -w --quiet --all --analyze-only\n';
