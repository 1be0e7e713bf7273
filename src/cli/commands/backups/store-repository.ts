import { join } from 'node:path';
import { backUpStoreToRepository } from '../../../api/app-backups.ts';
import { AppError } from '../../../base/app-error.ts';
import { rootDirOf, runDirOf } from '../../../base/daemon-dirs.ts';
import { addressOf } from '../../../model/backups/storages.ts';
import { adviceForUrl } from '../../../model/data/restic-variables.ts';
import { factOf, isRelated, snapshotText, storeTag } from '../../../model/data/snapshots.ts';
import { ensureDir, removeTree } from '../../../os/files.ts';
import { requireProgram } from '../../../os/programs/program-pipe.ts';
import { listSnapshots, restoreFiles, type Snapshot } from '../../../os/programs/restic.ts';
import { realClock } from '../../../os/real-clock.ts';
import { localDaemon } from '../../../os/rootless/own-daemon.ts';
import { usage } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import type { Parsed } from '../../define-command.ts';
import { given, repositoryOf } from './volume-data.ts';

/** `store backup` without a file. */
export async function backUpStore(context: CliContext, options: Parsed['options']): Promise<object> {
  const body = {
    ...(await requireRepository(context, options)),
    isToCreate: options['init'] === true,
  };
  const { warnings, ...made } = await (await context.daemon()).call(backUpStoreToRepository, { body });
  for (const one of warnings) await context.err.write(`WARNING: ${one}\n`);
  return made;
}

/** Gives `use` the file in a snapshot of the store. No daemon runs during a restore, so restic runs here. */
export async function withStoreSnapshot<T>(
  context: CliContext,
  options: Parsed['options'],
  use: (path: string) => Promise<T>,
): Promise<T> {
  const { err } = context;
  const { env } = localDaemon(context.env);
  const proxies = Object.entries(env).flatMap(([name, value]) =>
    /^(?:https?|no)_proxy$/i.test(name) && value ? [[name, value]] : [],
  );
  const { storage, repository: own } = await requireRepository(context, options);
  if (storage !== undefined)
    throw usage(
      `storage ${storage} is kept in the store, so it can't be used to restore the store`,
      'give its address with --repo, its password with --password-file, and its keys as variables',
    );
  const variables = { ...Object.fromEntries(proxies), ...own };
  requireProgram('restic', 'this machine');
  // The file has all secrets in plain text, and this directory is in memory.
  const dir = join(runDirOf(env), 'restored-store');
  const repository = {
    variables,
    cacheDir: join(rootDirOf(env), 'restic-cache'),
    clock: realClock,
    signal: new AbortController().signal,
    warn: (message: string) => void err.write(`WARNING: ${message}\n`),
  };
  const snapshot = chosen(
    await listSnapshots(repository, storeTag),
    given(options, { id: 'snapshot' }).id,
  );
  await err.write(`Restoring snapshot ${snapshotText(snapshot)}\n`);
  await ensureDir(runDirOf(env), 0o755);
  await ensureDir(dir, 0o700);
  try {
    await restoreFiles(repository, snapshot.id, dir);
    return await use(join(dir, storeTag));
  } finally {
    await removeTree(dir);
  }
}

/** An empty machine can't know which cluster is meant. */
export function chosen(all: readonly Snapshot[], id: string | undefined): Snapshot {
  const found = all.findLast((one) => one.id.startsWith(id ?? ''));
  const lasts = [...new Map(all.map((one) => [factOf(one, 'installation'), one])).values()];
  // A restored or recovered store continues its cluster, unless the former one has made snapshots beside it.
  const installations = all
    .map((one) => factOf(one, 'installation'))
    .filter((one, at, list) => at === 0 || one !== list[at - 1]);
  const isOneCluster =
    installations.length === lasts.length && lasts.every((one) => isRelated(one, installations[0]));
  if (found !== undefined && (id !== undefined || isOneCluster)) return found;
  throw new AppError({
    code: 'ENGINE_VOLUME_BACKUP',
    message:
      found === undefined
        ? `the repository has no snapshot ${id === undefined ? '' : `${id} `}of the store`
        : 'the repository has the stores of several installations; their last snapshots are ' +
          lasts.map(snapshotText).join(', '),
    hint: `choose one with --snapshot; restic snapshots --tag ${storeTag} lists them`,
  });
}

async function requireRepository(
  context: CliContext,
  options: Parsed['options'],
): ReturnType<typeof repositoryOf> {
  const chosen = await repositoryOf(options, context);
  const address = addressOf(chosen.repository);
  if (chosen.storage === undefined && address === '')
    throw usage('give a file, or a repository with --repo or RESTIC_REPOSITORY');
  const advice = adviceForUrl(address);
  if (advice !== null) throw usage(advice.message, advice.hint);
  return chosen;
}
