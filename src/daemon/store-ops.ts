import { AppError } from '../base/app-error.ts';
import { rootDirOf } from '../base/daemon-dirs.ts';
import { Secret } from '../base/secret.ts';
import { backupStopped } from '../manager/store/ops/backup.ts';
import { recoverFromLostQuorum, setAsideForRejoin } from '../manager/store/ops/recover.ts';
import { verifyStopped } from '../manager/store/ops/verify.ts';
import { OwnMembership, storeDirOf } from '../membership/membership.ts';
import { restoreNode, restoreStore } from '../membership/restore-node.ts';

/**
 * Operations on a stopped manager's store, as a separate executable that the command starts, because the
 * command may not import the manager. `node store-ops.js VERB DIR [PATH [WAIT_MS]]`; an empty DIR is the store of the
 * daemon in FLOTILLA_ROOT, and the unlock key is passed in FLOTILLA_UNLOCK_KEY. Prints one JSON value; errors go to
 * stderr as JSON.
 */
async function main(args: readonly string[]): Promise<unknown> {
  const [verb, named, path, wait] = args;
  if (named === undefined)
    throw new AppError({
      code: 'DAEMON_USAGE',
      message: 'the data directory is missing',
      hint: 'store-ops VERB DIR [PATH]',
    });
  const rootDir = rootDirOf(process.env);
  if (verb === 'restore') {
    const waitMs = wait === undefined ? undefined : Number(wait);
    return named === ''
      ? restoreNode({ rootDir, path: pathOf(path), waitMs })
      : restoreStore(named, pathOf(path), waitMs);
  }
  const dir = named === '' ? await ownStoreDir(rootDir) : named;
  const given = process.env['FLOTILLA_UNLOCK_KEY'];
  const unlockKey = given === undefined || given === '' ? null : new Secret(given);
  switch (verb) {
    case 'backup':
      return backupStopped(dir, pathOf(path), unlockKey);
    case 'recover':
      return recoverFromLostQuorum(dir, unlockKey);
    case 'rejoin':
      return { savedAs: setAsideForRejoin(dir) };
    case 'verify':
      return verifyStopped(dir, unlockKey);
    default:
      throw new AppError({
        code: 'DAEMON_USAGE',
        message: `no such operation: ${verb ?? ''}`,
        hint: 'backup, restore, recover, rejoin, verify',
      });
  }
}

/** NOTE: a machine that has joined a swarm still has its store from before, which says nothing about the swarm. */
async function ownStoreDir(rootDir: string): Promise<string> {
  const membership = await OwnMembership.peek(rootDir);
  if (membership?.identity.role !== 'worker') return storeDirOf(rootDir, membership);
  throw new AppError({
    code: 'DAEMON_NOT_MANAGER',
    message: 'this node is a worker, and has no copy of the store',
    hint: 'run this command on a manager; if none is left: flotilla store restore FILE',
  });
}

function pathOf(path: string | undefined): string {
  if (path === undefined || path === '')
    throw new AppError({ code: 'DAEMON_USAGE', message: 'the file is missing' });
  return path;
}

main(process.argv.slice(2)).then(
  (result) => process.stdout.write(`${JSON.stringify(result)}\n`),
  (error: unknown) => {
    const known =
      error instanceof AppError
        ? error
        : new AppError({
            code: 'BASE_INTERNAL',
            message: error instanceof Error ? (error.stack ?? error.message) : String(error),
          });
    process.stderr.write(`${JSON.stringify({ error: known })}\n`);
    process.exitCode = 1;
  },
);
