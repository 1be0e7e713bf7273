import { postgresDump, postgresLogin } from './postgres.ts';

/* The shell scripts with which `database upgrade` surrounds the recipe of PostgreSQL. */

/** Fails if a client could still write. It looks several times, because a health check connects briefly. */
export const requireNoClients = `
for _ in 1 2 3 4 5; do
  clients=$(sql -d template1 -c "SELECT string_agg(DISTINCT coalesce(host(client_addr), 'its own container'), ', ')
    FROM pg_stat_activity WHERE backend_type IN ('client backend', 'walsender') AND pid <> pg_backend_pid()")
  [ -n "$clients" ] || break
  sleep 1
done
[ -z "$clients" ] || { echo "close the connections from $clients, whose writes an upgrade would lose" >&2; exit 1; }
`;

const nameOwnSettings = `
sql -d template1 -c "SELECT 'a dump lacks the settings of ALTER SYSTEM, so set these again: ' || string_agg(name, ', ')
  FROM pg_file_settings WHERE sourcefile LIKE '%/postgresql.auto.conf' HAVING count(*) > 0" >&2
`;

export const dumpForUpgrade: string = postgresLogin + requireNoClients + nameOwnSettings + postgresDump;

/**
 * Prints the number of rows, and a checksum of their numbers by table. It skips the tables of extensions, which may
 * differ between versions.
 */
export const countRows: string = String.raw`${postgresLogin}
counts=$(sql -d template1 -c 'SELECT datname FROM pg_database WHERE datallowconn' | while IFS= read -r name; do
  PGDATABASE=$name PGOPTIONS='-c statement_timeout=0' sql <<'SQL' || exit
SELECT format('SELECT count(*), md5(%L) FROM ONLY %I.%I',
  concat(current_database(), nspname, relname), nspname, relname)
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind = 'r' AND relpersistence <> 't' AND c.oid >= 16384
  AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e') \gexec
SQL
done)
total=$(echo "$counts" | awk -F '|' '{ sum += $1 } END { printf "%.0f", sum }')
echo "$total rows (checksum $(echo "$counts" | LC_ALL=C sort | md5sum | cut -c 1-12))"
`;

/** Without statistics, the first queries would choose slow plans. */
export const gatherStatistics = 'vacuumdb -w --quiet --all --analyze-only\n';
