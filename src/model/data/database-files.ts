/**
 * Recognizes a database's files. Two servers must never write to them at once, and a laptop doesn't send them unasked.
 * They are known by their names and first bytes. Where nobody can look at them, the image that mounts them tells.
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
};

/** The first bytes of the files of SQLite, Redis, Valkey, DuckDB, H2 and bbolt. */
const fileHeads = /^(?:SQLite format 3|REDIS\d{4}|VALKEY\d{3}|.{8}DUCK|H:2,|.{16}\xed\xda\f\xed)/s;
const fileNames = /^dump\.rdb$|\.(?:aof|sqlite3?)$/;
/** SQLite and DuckDB keep their newest rows in files beside the database. */
const logSuffix = /(?:-wal|-shm|-journal|\.wal)$/;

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
    databases.has(name) || databases.has(name.replace(logSuffix, '')) ? name : [],
  );
}

const databaseProgram = new RegExp(
  'postg(?!rest)|pgvector|timescale|mysql|mariadb|percona|mongo|redis|valkey|keydb|clickhouse|elasticsearch|' +
    'opensearch|influx|couchdb|cassandra|neo4j|rabbitmq|etcd|prometheus',
);

export function isDatabaseImage(image: string): boolean {
  return databaseProgram.test(programOf(image));
}

/** Whether a well-known database keeps its files at this target. Its directories for dumps and scripts don't count. */
export function isDatabaseMount(image: string, target: string): boolean {
  return isDatabaseImage(image) && /^\/(?:data|var\/lib|bitnami|prometheus)(?:\/|$)|data$/.test(target);
}

/** The name of an image without its registry, its owner and its tag. */
export function programOf(image: string): string {
  return image.replace(/^.*\//, '').replace(/[:@].*$/, '');
}
