import { AppError, isAppError } from '../../base/app-error.ts';
import { listOf, number, object, optional, parseJsonText, type Shape, text } from '../../base/shape.ts';
import { keptEntriesGlob } from '../paths/staging-names.ts';
import type { Pipe } from './program-pipe.ts';
import {
  isDamage,
  type Repository,
  restic,
  resticFailure,
  unreadableSnapshot,
} from './restic-process.ts';

/** Restic's commands, for 0.14 and later. Errors of all functions: ENGINE_VOLUME_BACKUP. */

export type Snapshot = {
  readonly id: string;
  readonly time: string;
  readonly tags: readonly string[];
  /** Recorded since restic 0.17; see `sizeOf`. */
  readonly sizeBytes: number | undefined;
};

/** Volumes move between nodes, so their snapshots belong to none. */
const host = 'flotilla';
const lockWait = { tries: 6, ms: 5_000 } as const;

/** Checks the password. Like all functions that only read, it takes no lock, so it needs no write access. */
export async function openRepository(repository: Repository, isToCreate: boolean): Promise<void> {
  const open = (): Promise<string> => restic(repository, ['cat', 'config', '--no-lock']);
  await open().catch((error: unknown) => {
    if (!isToCreate || !isMissing(error)) throw error;
    return restic(repository, ['init']);
  });
}

/** The same, and waits until a backup could begin. Returns the repository's ID. */
export async function openForBackup(repository: Repository, isToCreate: boolean): Promise<string> {
  // Each start of restic spends half a second on the password, so one call does it all if nothing is in the way.
  const open = (): Promise<string> => restic(repository, ['cat', 'config', '--json']);
  const printed = await pastLocks(repository, open).catch(async (error: unknown) => {
    if (!isToCreate || !isMissing(error)) throw error;
    await restic(repository, ['init']);
    return restic(repository, ['cat', 'config', '--json'], { isJustCreated: true });
  });
  return parsedOutput(repository, configShape, { command: 'cat', printed }).id;
}

function isMissing(error: unknown): boolean {
  return isAppError(error) && /Is there a repository|does not exist/.test(error.message);
}

const configShape = object({ id: text });

/** The same for every way to reach one repository. */
export async function repositoryIdOf(repository: Repository): Promise<string> {
  return (await read(repository, configShape, ['cat', 'config'])).id;
}

/** The text of a snapshot that was made from a stream. */
export function readFile(repository: Repository, id: string, name: string): Promise<string> {
  return restic(repository, ['dump', '--quiet', '--no-lock', id, `/${name}`]);
}

/** Resolves when a backup could begin. */
async function awaitWritable(repository: Repository): Promise<void> {
  await pastLocks(repository, () => restic(repository, ['cat', 'config']));
}

/** Removes the locks of processes that have ended, and waits a while for those of others. */
async function pastLocks(repository: Repository, run: () => Promise<string>): Promise<string> {
  const { clock, signal, warn } = repository;
  for (let tries = 0; ; tries += 1) {
    try {
      return await run();
    } catch (error) {
      if (tries === lockWait.tries || !isLocked(error)) throw error;
    }
    if (tries === 1) warn('the repository is locked by another process; waiting for it');
    if (tries > 0) await clock.sleep(lockWait.ms, signal);
    await restic(repository, ['unlock', '--quiet']);
  }
}

/** `source`: an entry of a directory, or a stream that becomes a file with this name. */
export async function backUp(
  repository: Repository,
  source: { readonly name: string } & ({ readonly dir: string } | Pick<Pipe, 'input'>),
  tags: readonly string[],
): Promise<{ readonly id: string; readonly sizeBytes: number }> {
  const argv = ['backup', '--json', '--quiet', `--host=${host}`, `--tag=${tags.join(',')}`];
  // A stream is always read whole. With `--force`, restic doesn't search all snapshots for its parent.
  const printed =
    'dir' in source
      ? await restic(repository, [...argv, `--exclude=${keptEntriesGlob}`, source.name], {
          cwd: source.dir,
        })
      : await restic(
          repository,
          [...argv, '--force', '--stdin', `--stdin-filename=${source.name}`],
          source,
        );
  const id = /"snapshot_id":"(\w+)"/.exec(printed)?.[1];
  if (id === undefined) throw resticFailure(repository, 'restic has made no snapshot');
  return {
    id: id.slice(0, 8),
    sizeBytes: Number(/"total_bytes_processed":(\d+)/.exec(printed)?.[1] ?? 0),
  };
}

/** Removes these snapshots, and the data that only they needed. */
export async function forget(
  repository: Repository,
  ids: readonly string[],
  { isPruned = true }: { readonly isPruned?: boolean } = {},
): Promise<undefined> {
  if (ids.length === 0) return;
  await pastLocks(repository, () =>
    restic(repository, ['forget', '--quiet', ...(isPruned ? ['--prune'] : []), ...ids], {
      mayBeIdle: true,
    }),
  );
  // NOTE: restic 0.18 reports a success even if the server has refused the removal.
  const left = await restic(repository, ['list', 'snapshots', '--no-lock']);
  if (ids.some((id) => left.includes(id)))
    throw resticFailure(repository, 'the repository has refused to remove a snapshot');
}

/** Frees the space of snapshots that were removed without pruning. */
export async function prune(repository: Repository): Promise<void> {
  await pastLocks(repository, () => restic(repository, ['prune', '--quiet'], { mayBeIdle: true }));
}

/** The size of the data that all snapshots need. */
export async function storedBytes(repository: Repository): Promise<number> {
  return (await read(repository, statsShape, ['stats', '--mode=raw-data'])).total_size;
}

/** Checks the structure, and reads a share of the data, such as `3/28`. Returns the damage; null if there is none. */
export async function findDamage(repository: Repository, share: string): Promise<string | null> {
  const check = (...flags: string[]): Promise<string> =>
    restic(repository, ['check', '--quiet', `--read-data-subset=${share}`, ...flags]);
  // Restic's exit code is the same for damage and for an outage. So its verdict only counts if the repository answers.
  const damageOf = async (error: unknown): Promise<string> => {
    if (!isAppError(error, 'ENGINE_VOLUME_BACKUP') || !isDamage(error)) throw error;
    await awaitWritable(repository);
    return error.message;
  };
  if ((await check('--no-lock').then(() => null, damageOf)) === null) return null;
  // The lock of a check keeps all backups out. So it is only taken to rule out that another process was at work.
  return pastLocks(repository, check).then(() => null, damageOf);
}

function isLocked(error: unknown): boolean {
  return isAppError(error) && error.message.includes('already locked');
}

const snapshotsShape = listOf(
  object({
    id: text,
    time: text,
    tags: optional(listOf(text)),
    summary: optional(object({ total_bytes_processed: optional(number) })),
  }),
);

/** Those with a tag, oldest first. Restic leaves out a snapshot that it can't read, and still succeeds. */
export async function listSnapshots(
  repository: Repository,
  tag: string,
  onUnreadable: Repository['warn'] = repository.warn,
): Promise<Snapshot[]> {
  const warn = (message: string): void =>
    (unreadableSnapshot.test(message) ? onUnreadable : repository.warn)(message);
  return (await read({ ...repository, warn }, snapshotsShape, ['snapshots', `--tag=${tag}`]))
    .map(({ id, time, tags = [], summary }) => ({
      id,
      time,
      tags,
      sizeBytes: summary?.total_bytes_processed,
    }))
    .sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
}

const statsShape = object({ total_size: number, total_uncompressed_size: optional(number) });

/** The sum of the lengths of its files. */
export async function sizeOf(repository: Repository, { id, sizeBytes }: Snapshot): Promise<number> {
  return sizeBytes ?? (await read(repository, statsShape, ['stats', id])).total_size;
}

/** The space that a restore takes at least. If restic can restore holes, that is the size of the distinct blocks. */
export async function leastSpaceFor(
  repository: Repository,
  { id }: Pick<Snapshot, 'id'>,
): Promise<number> {
  const mode = (await keepsHoles(repository)) ? 'raw-data' : 'restore-size';
  const stats = await read(repository, statsShape, ['stats', `--mode=${mode}`, id]);
  return stats.total_uncompressed_size ?? stats.total_size;
}

export async function restoreFiles(repository: Repository, id: string, dir: string): Promise<void> {
  const sparse = (await keepsHoles(repository)) ? ['--sparse'] : [];
  await restic(repository, [
    'restore',
    '--quiet',
    '--no-lock',
    '--verify',
    ...sparse,
    `--target=${dir}`,
    id,
  ]).catch((error: unknown) => {
    if (!isAppError(error, 'ENGINE_VOLUME_BACKUP') || error.isTemporary || error.hint !== undefined)
      throw error;
    const hint =
      'if the repository is damaged, choose another backup with --snapshot; ' +
      `this gets the intact files of this one: restic restore ${id.slice(0, 8)} --target DIRECTORY`;
    throw new AppError({ code: error.code, message: error.message, hint });
  });
}

/** Since restic 0.15. */
async function keepsHoles(repository: Repository): Promise<boolean> {
  return (await restic(repository, ['restore', '--help'])).includes('--sparse');
}

async function read<T>(repository: Repository, shape: Shape<T>, argv: readonly string[]): Promise<T> {
  const printed = await restic(repository, [...argv, '--json', '--no-lock']);
  return parsedOutput(repository, shape, { command: argv[0] ?? '', printed });
}

function parsedOutput<T>(
  repository: Repository,
  shape: Shape<T>,
  { command, printed }: { readonly command: string; readonly printed: string },
): T {
  const parsed = parseJsonText(shape, printed, 'output');
  if (parsed.kind === 'parsed') return parsed.value;
  throw resticFailure(repository, `the output of restic ${command} can't be read`);
}
