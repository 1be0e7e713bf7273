import { awaitFinalServer } from './final-server.ts';

/* The shell scripts of `x-backup: mariadb`. They read the variables of the official image, and suit any `sh`. */

/** Logs in as root. The image prefers its `MARIADB_` variables to those with `MYSQL_`. */
const login = `
value_of() { if [ -n "$2" ]; then cat "$2"; else printf %s "$1"; fi; }
MYSQL_PWD=$(value_of "$MARIADB_ROOT_PASSWORD" "$MARIADB_ROOT_PASSWORD_FILE")
[ -n "$MYSQL_PWD" ] || MYSQL_PWD=$(value_of "$MYSQL_ROOT_PASSWORD" "$MYSQL_ROOT_PASSWORD_FILE")
export MYSQL_PWD
${awaitFinalServer('mariadb-admin -u root ping')}
`;

export const mariadbDump: string =
  `${login}mariadb-dump -u root --all-databases ` +
  '--single-transaction --routines --events --flush-privileges\n';

/** Defines `for_databases STATEMENT`, which prints that statement for each database except the server's own. */
const forDatabases = `
sql() { mariadb -u root --default-character-set=utf8mb4 --batch --raw --skip-column-names "$@"; }
for_databases() {
  sql -e "SELECT CONCAT('$1 ', ${quoted('schema_name')}, ';') FROM information_schema.schemata
    WHERE schema_name NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
    AND schema_name NOT LIKE '#mysql50#%'"
}
`;

/** The SQL that puts a name between backticks, which are character 96. */
function quoted(name: string): string {
  const tick = 'CHAR(96 USING utf8mb4)';
  return `${tick}, REPLACE(${name}, ${tick}, REPEAT(${tick}, 2)), ${tick}`;
}

/**
 * Chooses the accounts of the first start that keep their passwords. Root always does, and so does `healthcheck`,
 * whose password the image has written into the new volume. `rights` gives the accounts their databases again.
 * It leaves out roles, which have an empty host.
 */
const chooseAccounts = `
accounts="User = 'healthcheck' OR User = 'root' AND Host = 'localhost'"
rights=
if [ -n "$keeps_logins" ]; then
  accounts="User <> 'mariadb.sys' AND JSON_VALUE(Priv, '$.is_role') IS NULL"
  rights=$(for_databases 'CREATE DATABASE IF NOT EXISTS'
    sql -e "SELECT CONCAT('GRANT ', privilege_type, ' ON ', ${quoted('table_schema')}, '.* TO ', grantee, ';')
      FROM information_schema.schema_privileges WHERE grantee NOT LIKE '%@''''' AND privilege_type <> 'USAGE'")
fi
`;

/** Reads the comments at the dump's top, up to the one with its version. Only a dump of all databases names none. */
const readHeader = `
header=
while IFS= read -r line; do
  header="$header$line
"
  case $line in '-- Server version'*) break ;; '--'* | '/*'*) ;; *) break ;; esac
done
case $header in
  *'Database: '[[:space:]]'--'*) ;;
  *) echo 'this is not a dump of all databases of MariaDB' >&2; exit 1 ;;
esac
`;

/**
 * Loads the dump. That replaces the table of accounts, so the session keeps a copy of the chosen ones, and merges it
 * back. The server only reads that table at the last statement. Until then, health checks can log in as before.
 */
const loadAroundAccounts = `
drops=$(for_databases 'DROP DATABASE')
{
  echo "CREATE TEMPORARY TABLE mysql.first_accounts \
SELECT Host h, User u, Priv p FROM mysql.global_priv WHERE $accounts;"
  printf '%s\\n' 'SET foreign_key_checks = 0;' "$drops" "$header"
  LC_ALL=C sed '/^\\/\\*! FLUSH PRIVILEGES \\*\\/;$/d'
  cat <<'SQL'
INSERT INTO mysql.global_priv SELECT h, u, p FROM mysql.first_accounts
ON DUPLICATE KEY UPDATE Priv = JSON_MERGE_PATCH(Priv, JSON_OBJECT(
  'plugin', JSON_EXTRACT(p, '$.plugin'),
  'authentication_string', JSON_EXTRACT(p, '$.authentication_string'),
  'auth_or', JSON_EXTRACT(p, '$.auth_or')));
FLUSH PRIVILEGES;
SQL
} | sql >/dev/null
`;

/** Converts the system tables if the dump is from another series of the server. */
const upgradeSystemTables = `
series=$(sql -e "SELECT SUBSTRING_INDEX(VERSION(), '.', 2)")
case $line in
  *[[:space:]]"$series".*) ;;
  *) mariadb-upgrade -u root --force --upgrade-system-tables --silent >/dev/null ;;
esac
`;

export const mariadbLoad: string =
  `${login}${forDatabases}${chooseAccounts}${readHeader}${loadAroundAccounts}${upgradeSystemTables}` +
  `printf '%s\\n' "$rights" | sql\n`;
