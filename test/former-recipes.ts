const dumpAll = 'pg_dumpall -U "$${POSTGRES_USER:-postgres}" --clean --if-exists';
const loadAll = `user=$\${POSTGRES_USER:-postgres}
sed -E "1,/^.connect/{/^(DROP ROLE IF EXISTS|CREATE ROLE) \\"?$$user\\"?;/d}" |
  psql -q -U "$$user" -v ON_ERROR_STOP=1 postgres
`;

/** The values of `x-backup` in the manuals and templates of the releases, as a compose file has them. */
export const formerRecipes = {
  'PostgreSQL of 0.3.0': {
    kind: 'postgres',
    dump: 'pg_dump -U postgres postgres',
    load: 'psql -U postgres --single-transaction -v ON_ERROR_STOP=1 postgres',
  },
  'PostgreSQL of 0.4.0': { kind: 'postgres', dump: dumpAll, load: loadAll },
  'PostgreSQL of init': {
    kind: 'postgres',
    dump: dumpAll,
    load: `${loadAll}# The dump may come from another application, such as production for staging.
echo "ALTER ROLE CURRENT_USER PASSWORD :'own'" |
  psql -q -U "$$user" -v ON_ERROR_STOP=1 -v own="$$POSTGRES_PASSWORD" postgres
`,
  },
  'MariaDB of 0.4.0': {
    kind: 'mariadb',
    dump: 'MYSQL_PWD=$$MARIADB_ROOT_PASSWORD mariadb-dump -u root --all-databases --single-transaction --routines --events --flush-privileges\n',
    load: 'MYSQL_PWD=$$MARIADB_ROOT_PASSWORD mariadb -u root',
  },
};
