import { AppError } from '../base/app-error.ts';
import type { Log } from '../base/log.ts';
import { ensureDir, readTextIfThere, removeFile, writeFileDurable } from '../os/files.ts';
import { mountMemory } from '../os/memory-dir.ts';
import { listMounts, unmount } from '../os/mount.ts';
import { isOnTmpfs } from '../os/sync-files.ts';

/** Mounts and unmounts file systems in memory; replaced in tests. */
export type MemoryFiles = {
  readonly isInMemory: (dir: string) => boolean;
  /** Mounts a tmpfs on a directory. */
  readonly mount: (dir: string) => void;
  readonly unmount: (dir: string) => void;
};

const sizeBytesMax = 64 * 1024 * 1024;

export const memoryFiles: MemoryFiles = {
  isInMemory: isOnTmpfs,
  mount: (dir) => mountMemory(dir, { mode: 0o700, sizeBytesMax }),
  unmount: (dir) => {
    if (listMounts().some((one) => one.target === dir)) unmount(dir);
  },
};

/**
 * The content of secrets by ID, in a file that is never on disk: if the run directory is on a disk
 * (because FLOTILLA_RUN says so), a tmpfs is mounted for the file while there are secrets. If that is
 * impossible, secrets are not kept at all.
 */
export class SecretFile {
  readonly #dir: string;
  readonly #log: Log;
  readonly #files: MemoryFiles;
  /** As in `idsOf`; null: unknown. If the daemon was killed at the wrong moment, the mount may lack the file. */
  #saved: string | null = null;

  private constructor(dir: string, log: Log, files: MemoryFiles) {
    this.#dir = dir;
    this.#log = log;
    this.#files = files;
  }

  static async open(options: {
    readonly runDir: string;
    readonly log: Log;
    readonly files: MemoryFiles;
  }): Promise<SecretFile> {
    const { runDir, log, files } = options;
    const dir = `${runDir}/secrets`;
    await ensureDir(dir, 0o700);
    if (!files.isInMemory(runDir)) {
      const warning = new AppError({
        code: 'AGENT_RUN_ON_DISK',
        message: `${runDir} is on a disk, so secrets are kept on a separate tmpfs, or not cached at all`,
        hint: 'set FLOTILLA_RUN to a directory on a tmpfs, such as /run',
      });
      log.warn('agent.run-dir-on-disk', {
        code: warning.code,
        message: warning.message,
        hint: warning.hint,
      });
    }
    return new SecretFile(dir, log, files);
  }

  /** Empty if the file does not exist or can't be read. */
  async load(): Promise<ReadonlyMap<string, string>> {
    const text = await readTextIfThere(this.#path());
    if (text === null) return new Map();
    try {
      const value: unknown = JSON.parse(text);
      const secrets = new Map(
        Object.entries(Object(value)).flatMap(([id, data]) =>
          typeof data === 'string' ? [[id, data] as const] : [],
        ),
      );
      if (secrets.size > 0) this.#saved = idsOf(secrets);
      return secrets;
    } catch (error) {
      this.#log.warn('agent.memory-unreadable', { error: String(error) });
      return new Map();
    }
  }

  async save(secrets: ReadonlyMap<string, string>): Promise<void> {
    const ids = idsOf(secrets);
    if (ids === this.#saved) return;
    if (secrets.size === 0) await this.#clear();
    else if (this.#isInMemory())
      await writeFileDurable(this.#path(), JSON.stringify(Object.fromEntries(secrets)), 0o600);
    else return;
    this.#saved = ids;
  }

  async #clear(): Promise<void> {
    await removeFile(this.#path());
    this.#files.unmount(this.#dir);
  }

  #isInMemory(): boolean {
    if (this.#files.isInMemory(this.#dir)) return true;
    try {
      this.#files.mount(this.#dir);
      return true;
    } catch (error) {
      this.#log.error('agent.secrets-not-kept', {
        code: 'AGENT_SECRETS_NOT_KEPT',
        error: String(error),
        hint:
          'after the next restart, this daemon waits for a manager before it creates containers ' +
          'with secrets',
      });
      return false;
    }
  }

  #path(): string {
    return `${this.#dir}/content.json`;
  }
}

/** The content of a secret never changes, so its ID stands for it. */
function idsOf(secrets: ReadonlyMap<string, string>): string {
  return [...secrets.keys()].sort().join(' ');
}
