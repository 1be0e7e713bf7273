import type { DatabaseSync } from 'node:sqlite';
import { removeFile, syncFile } from './files.ts';
import { pathExistsSync, writeFresh } from './sync-files.ts';

/** SQLITE_CORRUPT and SQLITE_NOTADB. */
const damageCodes: readonly number[] = [11, 26];

const settings = `
  pragma locking_mode = exclusive; pragma synchronous = off; pragma journal_mode = wal;
  pragma wal_autocheckpoint = 0; pragma cache_size = -512; pragma temp_store = memory;`;

/**
 * An SQLite file of one process, for data that may be lost. SQLite runs on the event loop, so it must never wait for
 * the disk. `checkpoint` does that in the thread pool, in the order that keeps the file whole in a power cut.
 */
export class Database {
  readonly #path: string;
  readonly #schema: string;
  #open: DatabaseSync | null = null;
  #turn: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(options: { readonly path: string; readonly schema: string }) {
    this.#path = options.path;
    this.#schema = options.schema;
  }

  /** Runs one transaction. Errors: those of SQLite. After a damaged file, the next call starts with an empty one. */
  use<T>(work: (sql: DatabaseSync) => T): Promise<T> {
    return this.#inTurn((sql) => {
      sql.exec('begin');
      try {
        const result = work(sql);
        sql.exec('commit');
        return result;
      } finally {
        if (sql.isTransaction) sql.exec('rollback');
      }
    });
  }

  /** Moves the write-ahead log into the file. */
  checkpoint(): Promise<void> {
    return this.#inTurn(async (sql) => {
      await syncFile(`${this.#path}-wal`);
      sql.exec('pragma wal_checkpoint(passive)');
      await syncFile(this.#path);
      sql.exec('pragma wal_checkpoint(truncate)');
      await syncFile(`${this.#path}-wal`);
    });
  }

  async close(): Promise<void> {
    try {
      if (this.#open !== null) await this.checkpoint();
    } finally {
      this.#isClosed = true;
      this.#release();
    }
  }

  #inTurn<T>(work: (sql: DatabaseSync) => T | Promise<T>): Promise<T> {
    const result = this.#turn.then(async () => {
      try {
        return await work((this.#open ??= this.#connect()));
      } catch (error) {
        if (isDamage(error)) {
          this.#release();
          for (const end of ['-wal', '']) await removeFile(`${this.#path}${end}`);
        }
        throw error;
      }
    });
    this.#turn = result.catch(() => undefined);
    return result;
  }

  #connect(): DatabaseSync {
    if (this.#isClosed) throw new Error(`${this.#path} is closed`);
    // SQLite would make the file readable for everybody.
    if (!pathExistsSync(this.#path)) writeFresh(this.#path, '');
    const sql = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(this.#path);
    try {
      sql.exec(`${settings}${this.#schema}`);
      return sql;
    } catch (error) {
      sql.close();
      throw error;
    }
  }

  #release(): void {
    this.#open?.close();
    this.#open = null;
  }
}

function isDamage(error: unknown): boolean {
  return (
    error instanceof Error && 'errcode' in error && damageCodes.includes(Number(error.errcode) & 0xff)
  );
}
