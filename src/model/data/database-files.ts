/**
 * Recognizes a database's files. Two servers must never write to them at once, and a laptop doesn't send them unasked.
 * They are known by their names and first bytes. If the files can't be read, the image and the mount's target decide.
 */

/** An entry of a directory. `head`: the first `headBytes` of a file, in latin1; empty for anything else. */
export type ListedFile = { readonly name: string; readonly head: string };

export const headBytes = 20;

/** A directory that has a match for each pattern of a row belongs to a database as a whole. */
const directorySigns: Readonly<Record<string, readonly RegExp[]>> = {
  PostgreSQL: [/^PG_VERSION$/],
  'MySQL, MariaDB': [/^(?:ibdata1|mysql\.ibd|aria_log_control)$/],
  MongoDB: [/^(?:WiredTiger(?:\.wt|\.turtle)?|mongod\.lock)$/],
  'Redis, Valkey': [/\.aof\.manifest$/],
  'LevelDB, RocksDB': [/^CURRENT$/, /^MANIFEST-\d+$/],
  'SQL Server': [/^master\.mdf$/],
  ClickHouse: [/^metadata$/, /^store$/, /^uuid$/],
  'Elasticsearch, OpenSearch': [/^node\.lock$/, /^_state$/],
  InfluxDB: [/^influxd\.bolt$/],
  CouchDB: [/^_dbs\.couch$/],
  Neo4j: [/^neostore$/],
  RabbitMQ: [/^schema\.DAT$/],
  Prometheus: [/^chunks_head$/, /^wal$/],
  etcd: [/^snap$/, /^wal$/],
  LMDB: [/^data\.mdb$/],
  MinIO: [/^\.minio\.sys$/],
};

/** The first bytes of the files of SQLite, Redis, Valkey, DuckDB, H2 and bbolt. */
const fileHeads = /^(?:SQLite format 3|REDIS\d{4}|VALKEY\d{3}|.{8}DUCK|H:2,|.{16}\xed\xda\f\xed)/s;
const fileNames = /^dump\.rdb$|\.(?:aof|sqlite3?)$/;

/** The database of a log, in which SQLite and DuckDB keep their newest rows. Any other path stays as it is. */
export function withoutLog(path: string): string {
  return path.replace(/(?:-wal|-shm|-journal|\.wal)$/, '');
}

export function isDatabaseDirectory(names: readonly string[]): boolean {
  return Object.values(directorySigns).some((signs) =>
    signs.every((sign) => names.some((name) => sign.test(name))),
  );
}

/** Returns the names of the databases that are single files, and of their logs. In: the entries of one directory. */
export function databaseFilesAmong(files: readonly ListedFile[]): string[] {
  const databases = new Set(
    files.flatMap(({ name, head }) =>
      fileHeads.test(head) || (head !== '' && fileNames.test(name)) ? name : [],
    ),
  );
  return files.flatMap(({ name }) =>
    databases.has(name) || databases.has(withoutLog(name)) ? name : [],
  );
}

/** By the format of their files: the names of images, and their data directories beside those of Bitnami. */
const families = {
  postgres: [
    /postg(?!rest)|pgvector|timescale/,
    new RegExp(
      '^(?:/var/lib/(?:postgresql|pgsql)(?:/\\d+)?(?:/data|/docker|/main)?(?:/pgdata)?|' +
        '(?:/home/postgres)?/pgdata(?:/data)?)$',
    ),
  ],
  mongo: [/mongo(?!ose)/, /^\/data(?:\/db|\/configdb)?$/],
  mysql: [/mysql|mariadb|percona/, /^\/var\/lib\/mysql(?:\/data)?$/],
  redis: [/redis|valkey|keydb/, /^(?:\/data|\/var\/lib\/redis)$/],
  clickhouse: [/clickhouse/, /^\/var\/lib\/clickhouse$/],
  elasticsearch: [/elasticsearch|opensearch/, /^\/usr\/share\/\w+\/data$/],
  influxdb: [/influx/, /^\/var\/lib\/influxdb\d?(?:\/data)?$/],
  couchdb: [/couchdb/, /^\/opt\/couchdb\/data$/],
  cassandra: [/cassandra/, /^\/var\/lib\/cassandra(?:\/data)?$/],
  neo4j: [/neo4j/, /^(?:\/var\/lib\/neo4j)?\/data$/],
  rabbitmq: [/rabbitmq/, /^\/var\/lib\/rabbitmq(?:\/mnesia)?$/],
  etcd: [/etcd(?!f)/, /^(?:\/var\/lib\/etcd|\/etcd-data|\/data)$/],
  prometheus: [/prometheus/, /^(?:\/prometheus(?:\/data)?|\/var\/lib\/prometheus|\/data)$/],
} as const;

const bitnamiDir = /^\/bitnami(?:\/[^/]+(?:\/data)?)?$/;
/** Images that only have a database in their name. */
const toolNames = /backup|dump|exporter|express|admin|commander|insight|dashboards|sentinel|client/;
/** Words that follow the name of a database, as in `redis-cache`. */
const roleWords = /^(?:db|database|cache|queue|store|stack|server|primary|master|replica|custom)?\d*$/;

/** The format of the files of a well-known database's image, such as `mysql` for MariaDB; null for other images. */
export function databaseFamilyOf(image: string): string | null {
  return familyOf(image)?.[0] ?? null;
}

export function isDatabaseImage(image: string): boolean {
  return familyOf(image) !== undefined;
}

/**
 * Whether a service runs a well-known database. A built image is named after its application, so that prefix is left
 * out. Of the rest, the last word counts: `shop-postgres` is a database, and `shop-postgres-api` is not.
 */
export function runsDatabase(
  { image = '', build }: { readonly image?: string; readonly build?: unknown },
  projectName: string,
): boolean {
  const program = programOf(image);
  const lastWord =
    program
      .slice(program.startsWith(`${projectName}-`) ? projectName.length : 0)
      .split(/[-_]/)
      .findLast((one) => !roleWords.test(one)) ?? '';
  return isDatabaseImage(image) && (build === undefined || isDatabaseImage(lastWord));
}

/** Whether a well-known database keeps its files at this target. Its directories for dumps and scripts don't count. */
export function isDatabaseMount(image: string, target: string): boolean {
  const dirs = familyOf(image)?.[1][1];
  const dir = target.replace(/\/+$/, '');
  return dirs !== undefined && (dirs.test(dir) || bitnamiDir.test(dir));
}

function familyOf(image: string): [string, readonly [RegExp, RegExp]] | undefined {
  const program = programOf(image);
  if (toolNames.test(program)) return undefined;
  return Object.entries(families).find(([, [names]]) => names.test(program));
}

/** The name of an image without its registry, its owner and its tag. */
export function programOf(image: string): string {
  return image.replace(/^.*\//, '').replace(/[:@].*$/, '');
}
