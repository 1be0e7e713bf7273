import { AppError } from '../base/app-error.ts';
import { rootDirOf } from '../base/daemon-dirs.ts';
import { Secret } from '../base/secret.ts';
import { backupStopped, writeBackup } from '../manager/store/ops/backup.ts';
import { recoverFromLostQuorum, setAsideForRejoin } from '../manager/store/ops/recover.ts';
import { isOnEtcd } from '../manager/store/ops/stopped-store.ts';
import { verifyStopped } from '../manager/store/ops/verify.ts';
import { OwnMembership, storeDirOf } from '../membership/membership.ts';
import { restoreNode, restoreStore } from '../membership/restore-node.ts';
import { realClock } from '../os/real-clock.ts';
import { nameProcess } from '../os/process-name.ts';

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
  if (verb !== 'rejoin' && isOnEtcd(dir)) return onEtcd(verb, { dir, path, unlockKey });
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

async function onEtcd(
  verb: string | undefined,
  given: { readonly dir: string; readonly path: string | undefined; readonly unlockKey: Secret | null },
): Promise<unknown> {
  if (verb === 'recover')
    throw new AppError({
      code: 'DAEMON_USAGE',
      message: 'this swarm uses etcd, so one manager is enough, and there is no majority to recover',
      hint:
        'start the daemon, and remove lost managers: flotilla node demote NODE; ' +
        'if etcd itself is lost, see docs/etcd.md',
    });
  const { readStoppedEtcd } = await import('../membership/etcd-stopped.ts');
  const { url, identity, state } = await readStoppedEtcd(given.dir, given.unlockKey, realClock);
  if (verb === 'backup') return writeBackup(pathOf(given.path), { identity, state });
  const { clusterId, incarnation, memberId } = identity;
  const objects = Object.values(state.view.tables).reduce((sum, table) => sum + table.size, 0);
  return { etcdUrl: url, clusterId, incarnation, memberId, lastIndex: state.view.revision, objects };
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

nameProcess('flotilla-store');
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
