import { AppError, isAppError } from '../base/app-error.ts';
import { certifiedBy, trustedCasOf } from '../manager/admission.ts';
import type { Identity } from '../manager/store/identity.ts';
import { type Backup, type BackupReport, readBackup } from '../manager/store/ops/backup.ts';
import { setAsideForRejoin } from '../manager/store/ops/recover.ts';
import {
  isEmptyState,
  refuseUsed,
  restoreBackup,
  swarmIdOf,
  swarmTrustOf,
} from '../manager/store/ops/restore.ts';
import { lockStore, readStoppedStore } from '../manager/store/ops/stopped-store.ts';
import { lockDataDir } from '../os/data-dir-lock.ts';
import { pathExists } from '../os/files.ts';
import { hostAddresses } from '../os/host-addresses.ts';
import { readMachineFacts } from '../os/node-facts.ts';
import { realRandom } from '../os/real-random.ts';
import { createKeyPair } from '../trust/certificate.ts';
import { addressText } from '../wire/node-tls.ts';
import { clusterAddresses, managerAddress } from './addresses.ts';
import { type Membership, OwnMembership, storeDirOf, writeMembership } from './membership.ts';
import { nodeIdOf, writeNodeId } from './identity.ts';

type Former = Omit<Membership, 'credentials'> | null;
type Addresses = Pick<Membership, 'listenAddress' | 'advertiseAddress'>;

export type RestoreReport = {
  readonly identity: Identity;
  readonly report: BackupReport;
  /** When the state in the backup was last changed. */
  readonly changedMs: number;
  readonly isSwarm: boolean;
  readonly isAutolocked: boolean;
};

/**
 * Restores a backup for the daemon of this machine, and makes it the only manager if the backup is that of a swarm. A
 * machine that was a node stays the same one, with its containers and volumes.
 * Errors: MANAGER_BACKUP_REFUSED, OS_DATA_DIR_LOCKED, those of `readBackup`.
 */
export async function restoreNode(options: {
  readonly rootDir: string;
  readonly path: string;
  readonly waitMs: number | undefined;
}): Promise<RestoreReport> {
  const { rootDir, path, waitMs } = options;
  const backup = readBackup(path);
  const former = await OwnMembership.peek(rootDir);
  const dir = storeDirOf(rootDir, null);
  refuseOtherSwarm(former, backup);
  await makeRoom(rootDir, former);
  const nodeId = former?.identity.nodeId ?? (await nodeIdOf(rootDir, realRandom));
  const own = { nodeId, hostname: readMachineFacts(undefined).hostname };
  const identity = restoreBackup({ dir, backup, own, waitMs, nowMs: Date.now(), random: realRandom });
  await writeNodeId(rootDir, nodeId);
  const membership = firstMembership(backup, { identity, nodeId, former });
  if (membership === null) await OwnMembership.forget(rootDir);
  else await writeMembership(rootDir, membership);
  return reportOf(backup, identity);
}

/** Restores only the store, in any directory. A daemon that starts with it needs `swarm init` to continue a swarm. */
export function restoreStore(dir: string, path: string, waitMs: number | undefined): RestoreReport {
  const backup = readBackup(path);
  const options = { dir, backup, own: null, waitMs, nowMs: Date.now(), random: realRandom };
  return reportOf(backup, restoreBackup(options));
}

function reportOf({ report, state: { view } }: Backup, identity: Identity): RestoreReport {
  const trust = swarmTrustOf(view);
  const isAutolocked = typeof trust?.unlockKey === 'string';
  return { identity, report, changedMs: view.timeMs, isSwarm: trust !== null, isAutolocked };
}

/** A manager only gets this far when its store was set aside, so it has nothing to lose. */
function refuseOtherSwarm(former: Former, { state: { view } }: Backup): void {
  if (former?.identity.role !== 'worker' || former.identity.clusterId === swarmIdOf(view)) return;
  throw new AppError({
    code: 'MANAGER_BACKUP_REFUSED',
    message: 'this machine is a worker of another swarm than the one in the backup',
    hint: 'restore on another machine, or leave first: flotilla swarm leave',
  });
}

/** Sets aside a store that nobody needs: an empty one, or that from before the machine joined. */
async function makeRoom(rootDir: string, former: Former): Promise<void> {
  const [dir, used] = [storeDirOf(rootDir, null), storeDirOf(rootDir, former)];
  if (used !== dir) {
    const unlock = lockDataDir(used);
    try {
      refuseUsed(used);
    } finally {
      unlock();
    }
  }
  if (!(await pathExists(`${dir}/identity.json`))) return;
  const isUnused =
    former === null ? isEmptyStore(dir) : used !== dir || former.identity.role === 'worker';
  if (isUnused) setAsideForRejoin(dir);
}

function isEmptyStore(dir: string): boolean {
  const unlock = lockStore(dir);
  try {
    return isEmptyState(readStoppedStore(dir, null).state.view);
  } catch (error) {
    // It is locked or damaged, so it may hold anything.
    if (isAppError(error)) return false;
    throw error;
  } finally {
    unlock();
  }
}

/** null if the backup is not that of a swarm, or if `swarm init` has to choose the address. */
function firstMembership(
  { state: { view, members } }: Backup,
  own: { readonly identity: Identity; readonly nodeId: string; readonly former: Former },
): Membership | null {
  const trust = swarmTrustOf(view);
  if (trust === null) return null;
  const known = [...members.values()].map((one) => one.address).filter((one) => one !== '');
  const addresses = own.former ?? addressesOf(known);
  if (addresses === null) return null;
  const { clusterId, memberId } = own.identity;
  const identity = { clusterId, nodeId: own.nodeId, role: 'manager', memberId } as const;
  const { publicKey, privateKey } = createKeyPair();
  const certificate = certifiedBy(trust, { identity, publicKey, nowMs: Date.now(), random: realRandom });
  return {
    identity,
    credentials: { certificate, privateKey, ca: trustedCasOf(trust) },
    listenAddress: addresses.listenAddress,
    advertiseAddress: addresses.advertiseAddress,
    managers: [addresses.advertiseAddress],
    store: null,
    isRestored: true,
  };
}

/** The address of a former manager if this machine has it, because the nodes look there; else its only one. */
function addressesOf(formerManagers: readonly string[]): Addresses | null {
  const here = hostAddresses();
  const known = formerManagers.map(managerAddress);
  const same = known.find(({ host }) => here.some((one) => one.address === host));
  if (same === undefined && here.length !== 1) return null;
  const port = (same ?? known[0])?.port;
  const given = {
    advertise: same?.host,
    listen:
      port === undefined
        ? undefined
        : addressText({ host: here[0]?.address.includes(':') === true ? '::' : '0.0.0.0', port }),
  };
  const { listen, advertise } = clusterAddresses(given, here, null);
  return { listenAddress: addressText(listen), advertiseAddress: addressText(advertise) };
}
