import { databases } from './databases.ts';

/**
 * Recognizes a database's files. Two servers must never write to them at once, and a laptop doesn't send them unasked.
 * They are known by their names and first bytes. If the files can't be read, the image and the mount's target decide.
 */

/** An entry of a directory. `head`: the first `headBytes` of a file, in latin1; empty for anything else. */
export type ListedFile = { readonly name: string; readonly head: string };

export const headBytes = 20;

/** The signs of the stores that are only known by their files. */
const otherSigns: Readonly<Record<string, readonly RegExp[]>> = {
  'LevelDB, RocksDB': [/^CURRENT$/, /^MANIFEST-\d+$/],
  LMDB: [/^data\.mdb$/],
  MinIO: [/^\.minio\.sys$/],
};

/** A directory that has a match for each pattern of a list belongs to a database as a whole. */
const directorySigns = [
  ...databases.flatMap(({ signs }) => (signs ? [signs] : [])),
  ...Object.values(otherSigns),
];

/** The first bytes of the files of SQLite, Redis, Valkey, DuckDB, H2 and bbolt. */
const fileHeads = /^(?:SQLite format 3|REDIS\d{4}|VALKEY\d{3}|.{8}DUCK|H:2,|.{16}\xed\xda\f\xed)/s;
const fileNames = /^dump\.rdb$|\.(?:aof|sqlite3?)$/;

/** The database of a log, in which SQLite and DuckDB keep their newest rows. Any other path stays as it is. */
export function withoutLog(path: string): string {
  return path.replace(/(?:-wal|-shm|-journal|\.wal)$/, '');
}

export function isDatabaseDirectory(names: readonly string[]): boolean {
  return directorySigns.some((signs) => signs.every((sign) => names.some((name) => sign.test(name))));
}

/** Returns the names of the databases that are single files, and of their logs. In: the entries of one directory. */
export function databaseFilesAmong(files: readonly ListedFile[]): string[] {
  const found = new Set(
    files.flatMap(({ name, head }) =>
      fileHeads.test(head) || (head !== '' && fileNames.test(name)) ? name : [],
    ),
  );
  return files.flatMap(({ name }) => (found.has(name) || found.has(withoutLog(name)) ? name : []));
}
