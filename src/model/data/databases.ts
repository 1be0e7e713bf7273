/** The variables with which a database's image creates an account. Of each list, the first that is set counts. */
export type DatabaseAccount = {
  readonly users: readonly string[];
  readonly passwords: readonly string[];
  readonly databases?: readonly string[];
  readonly defaultUser?: string;
  /** The recipe of its backups needs this password. */
  readonly isOfRecipe?: true;
};

/** How to log in to a database that only reads its passwords when it is created. */
export type DatabaseLogin = {
  readonly accounts: readonly DatabaseAccount[];
  /** A shell command for the server's container. It gets LOGIN_HOST, LOGIN_USER, LOGIN_PASSWORD and LOGIN_DATABASE. */
  readonly command: string;
  /** What that command prints if the password is wrong, or if the database is missing. */
  readonly rejection: RegExp;
};

/** Database servers that share a format of files. */
export type Database = {
  readonly family: string;
  readonly programs: readonly string[];
  /** The names of its images. They only count if no command shows one of the programs. */
  readonly images: RegExp;
  /** Its data directories in a container. */
  readonly dirs: RegExp;
  /** The variable that moves its data directory. */
  readonly dirVariable?: { readonly name: string; readonly byDefault: string };
  /** A directory with a match for each of these has its files. */
  readonly signs?: readonly RegExp[];
  /** Its usual port by the scheme of a URL, or by the word before `HOST` in the name of a variable. */
  readonly ports?: Readonly<Record<string, number>>;
  /** It often only holds what can be computed again. */
  readonly isCache?: true;
  /** Each of several servers may take a subdirectory of its own. */
  readonly hasDirPerServer?: true;
  readonly login?: DatabaseLogin;
};

export const databases: readonly Database[] = [
  {
    family: 'postgres',
    programs: ['postgres'],
    images: /postgres(?!t)|postgis|pgvector|timescale/,
    dirs: new RegExp(
      '^(?:/var/lib/(?:postgresql|pgsql)(?:/\\d+)?(?:/data|/docker|/main)?(?:/pgdata)?|' +
        '(?:/home/postgres)?/pgdata(?:/data)?)$',
    ),
    dirVariable: { name: 'PGDATA', byDefault: '/var/lib/postgresql/data' },
    signs: [/^PG_VERSION$/],
    ports: { pg: 5432, postgres: 5432, postgresql: 5432 },
    login: {
      accounts: [
        {
          users: ['POSTGRES_USER'],
          passwords: ['POSTGRES_PASSWORD'],
          databases: ['POSTGRES_DB'],
          defaultUser: 'postgres',
        },
      ],
      command:
        `PGPASSWORD=$LOGIN_PASSWORD PGDATABASE=\${LOGIN_DATABASE:-postgres} ` +
        `psql -X -w -h "$LOGIN_HOST" -U "$LOGIN_USER" -c ''`,
      rejection: /password authentication failed|database ".*" does not exist/,
    },
  },
  {
    family: 'mongo',
    programs: ['mongod'],
    images: /mongo(?!ose)/,
    dirs: /^\/data(?:\/db|\/configdb)?$/,
    signs: [/^(?:WiredTiger(?:\.wt|\.turtle)?|mongod\.lock)$/],
    ports: { mongodb: 27017 },
  },
  {
    family: 'mysql',
    programs: ['mysqld', 'mysqld_safe', 'mariadbd'],
    images: /mysql|mariadb|percona/,
    dirs: /^\/var\/lib\/mysql(?:\/data)?$/,
    signs: [/^(?:ibdata1|mysql\.ibd|aria_log_control)$/],
    ports: { mysql: 3306, mysql2: 3306, mariadb: 3306 },
    login: {
      accounts: [
        {
          users: ['MARIADB_USER', 'MYSQL_USER'],
          passwords: ['MARIADB_PASSWORD', 'MYSQL_PASSWORD'],
          databases: ['MARIADB_DATABASE', 'MYSQL_DATABASE'],
        },
        {
          users: [],
          passwords: ['MARIADB_ROOT_PASSWORD', 'MYSQL_ROOT_PASSWORD'],
          defaultUser: 'root',
          isOfRecipe: true,
        },
      ],
      command:
        'MYSQL_PWD=$LOGIN_PASSWORD "$(command -v mariadb || command -v mysql)" ' +
        `-h "$LOGIN_HOST" -u "$LOGIN_USER" \${LOGIN_DATABASE:+"--database=$LOGIN_DATABASE"} -e 'select 1'`,
      rejection: /ERROR 104[459]/,
    },
  },
  {
    family: 'redis',
    programs: ['redis-server', 'valkey-server', 'keydb-server', 'redis-stack-server'],
    images: /redis|valkey|keydb/,
    dirs: /^(?:\/data|\/var\/lib\/redis)$/,
    signs: [/\.aof\.manifest$/],
    ports: { redis: 6379, rediss: 6379 },
    isCache: true,
  },
  {
    family: 'mssql',
    programs: ['sqlservr'],
    images: /mssql-server/,
    dirs: /^\/var\/opt\/mssql(?:\/data)?$/,
    signs: [/^master\.mdf$/],
  },
  {
    family: 'clickhouse',
    programs: ['clickhouse-server'],
    images: /clickhouse/,
    dirs: /^\/var\/lib\/clickhouse$/,
    signs: [/^metadata$/, /^store$/, /^uuid$/],
  },
  {
    family: 'elasticsearch',
    programs: ['elasticsearch', 'opensearch'],
    images: /elasticsearch|opensearch/,
    dirs: /^\/usr\/share\/(?:elasticsearch|opensearch)\/data$/,
    signs: [/^node\.lock$/, /^_state$/],
    hasDirPerServer: true,
  },
  {
    family: 'influxdb',
    programs: ['influxd'],
    images: /influx/,
    dirs: /^\/var\/lib\/influxdb\d?(?:\/data)?$/,
    signs: [/^influxd\.bolt$/],
  },
  {
    family: 'couchdb',
    programs: ['couchdb'],
    images: /couchdb/,
    dirs: /^\/opt\/couchdb\/data$/,
    signs: [/^_dbs\.couch$/],
  },
  {
    family: 'cassandra',
    programs: ['cassandra'],
    images: /cassandra/,
    dirs: /^\/var\/lib\/cassandra(?:\/data)?$/,
  },
  {
    family: 'neo4j',
    programs: ['neo4j'],
    images: /neo4j/,
    dirs: /^(?:\/var\/lib\/neo4j)?\/data$/,
    signs: [/^neostore$/],
  },
  {
    family: 'rabbitmq',
    programs: ['rabbitmq-server'],
    images: /rabbitmq/,
    dirs: /^\/var\/lib\/rabbitmq(?:\/mnesia)?$/,
    signs: [/^schema\.DAT$/],
    ports: { amqp: 5672, amqps: 5671 },
    hasDirPerServer: true,
  },
  {
    family: 'etcd',
    programs: ['etcd'],
    images: /etcd(?!f)/,
    dirs: /^(?:\/var\/lib\/etcd|\/etcd-data|\/data)$/,
    signs: [/^snap$/, /^wal$/],
    hasDirPerServer: true,
  },
  {
    family: 'prometheus',
    programs: ['prometheus'],
    images: /prometheus/,
    dirs: /^(?:\/prometheus(?:\/data)?|\/var\/lib\/prometheus|\/data)$/,
    signs: [/^chunks_head$/, /^wal$/],
  },
];

const bitnamiDir = /^\/bitnami(?:\/[^/]+(?:\/data)?)?$/;
/** Images that only have a database in their name. */
const toolNames = /backup|dump|exporter|express|admin|commander|insight|dashboards|sentinel|client/;

/** Guesses a database from the name of an image. For a service, use `databaseOf`. */
export function databaseNamed(image: string): Database | undefined {
  const program = programOf(image);
  return toolNames.test(program) ? undefined : databases.find((one) => one.images.test(program));
}

/** Whether a database keeps its files at this target. Its directories for dumps and scripts don't count. */
export function isDataDir(database: Database | undefined, target: string): boolean {
  const dir = target.replace(/\/+$/, '');
  return database !== undefined && (database.dirs.test(dir) || bitnamiDir.test(dir));
}

/** Any application may keep its files here. */
export const anyDataDir = '/data';

/** Finds the database that a directory is typical of. */
export function databaseWithDir(dir: string): Database | undefined {
  return dir === anyDataDir ? undefined : databases.find((one) => one.dirs.test(dir));
}

/** Reads the data directory of a database from the variables of an image. */
export function dataDirIn(env: readonly string[]): string | undefined {
  const prefixes = databases.flatMap(({ dirVariable }) => (dirVariable ? `${dirVariable.name}=` : []));
  return env.findLast((one) => prefixes.some((prefix) => one.startsWith(prefix)))?.replace(/^\w+=/, '');
}

/** The name of an image without its registry, its owner and its tag. */
export function programOf(image: string): string {
  return image.replace(/^.*\//, '').replace(/[:@].*$/, '');
}
