import { open } from 'node:fs/promises';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { errorName } from './libc.ts';

/**
 * Syncs quickly written files to disk a moment later, all at once: for files that have to survive a crash of
 * the machine in the long run, but that would only be created again if it crashed immediately.
 */
export type SyncQueue = {
  /**
   * Adds files that were written, and directories with created or removed files. `prepare` is called before
   * they are synced. Missing files are skipped.
   */
  readonly add: (paths: readonly string[], prepare?: () => unknown) => void;
  /** Syncs everything that is waiting; resolves when it is on disk, and what `prepare` has begun has ended. */
  readonly flush: () => Promise<void>;
};

/**
 * By then, ten containers that were started together are running: they wait for the CPUs, not for the disk.
 */
const delayMs = 300;

export function openSyncQueue(options: { readonly clock: Clock; readonly log: Log }): SyncQueue {
  const { clock, log } = options;
  /** A set keeps the order of insertion: files come before their directories. */
  let paths = new Set<string>();
  let preparations: (() => unknown)[] = [];
  let cancel: (() => void) | null = null;
  let preparing: Promise<void> = Promise.resolve();
  let running: Promise<void> = Promise.resolve();

  const syncAll = async (): Promise<void> => {
    cancel?.();
    cancel = null;
    const [ready, wanted] = [preparations, paths];
    preparations = [];
    paths = new Set();
    for (const prepare of ready) attempt(prepare);
    for (const path of wanted)
      await sync(path).catch((error: unknown) =>
        log.error('os.not-on-disk', { path, error: String(error) }),
      );
  };
  const attempt = (prepare: () => unknown): void => {
    try {
      preparing = Promise.allSettled([preparing, prepare()]).then(() => undefined);
    } catch (error) {
      log.error('os.not-on-disk', { error: String(error) });
    }
  };
  const flush = async (): Promise<void> => {
    running = running.then(syncAll);
    await running;
    await preparing;
  };
  return {
    add: (more, prepare) => {
      for (const path of more) paths.add(path);
      if (prepare !== undefined) preparations.push(prepare);
      cancel ??= clock.after(delayMs, () => void flush(), true);
    },
    flush,
  };
}

async function sync(path: string): Promise<void> {
  try {
    const handle = await open(path, 'r');
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  } catch (error) {
    if (errorName(error) !== 'ENOENT' && errorName(error) !== 'ENOTDIR') throw error;
  }
}
