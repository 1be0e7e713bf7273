import { type EtcdSettings, setSwarmStore } from '../../api/swarm.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { checkTarget, moveToEtcd } from '../../membership/etcd-move.ts';
import type { Membership } from '../../membership/membership.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { Caller } from '../caller.ts';
import { asManager, type Context, notManager } from '../context.ts';
import { managerStatus } from './nodes.ts';

// The parts of the swarm's actions that only etcd needs. They are loaded on demand.

/** Stores that are being copied to etcd. */
const moving = new WeakSet<object>();

/**
 * Checks etcd for `swarm init`. Returns a function that closes this node's store and copies it there; the daemon has
 * to restart afterwards, also if it fails.
 */
export async function prepareEtcd(
  context: Context,
  settings: EtcdSettings,
  { warn }: Caller,
): Promise<(address: string) => Promise<Pick<Membership, 'store' | 'storeAccess'>>> {
  const { store, clock, membership } = asManager(context);
  if (membership === null && store.isAutolocked())
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: "this machine's store has an unlock key of its own, which can't move to etcd",
      hint: 'run flotilla store keys unlock, then flotilla swarm init with --autolock',
    });
  warnOf(settings, await checkTarget(settings, { store, clock }), warn);
  return (address) => {
    if (moving.has(store))
      throw new AppError({ code: 'DAEMON_IN_CLUSTER', message: 'another swarm init is running' });
    moving.add(store);
    return moveToEtcd(settings, { store, address, clock });
  };
}

/**
 * Saves new settings on this manager, and on the others that it reaches. Out: the hostnames of those that have them,
 * and of those that don't, with the reason.
 */
export async function changeSettings(
  context: Context,
  settings: EtcdSettings,
  { via, signal, warn }: Caller,
): Promise<{ readonly changed: readonly string[]; readonly missed: readonly string[] }> {
  const { etcd, membership, manager, facts, log } = context;
  if (membership !== null && manager === null && etcd === undefined) throw notManager();
  if (etcd === undefined)
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: 'this node uses the embedded store, which has no such settings',
      hint: 'flotilla swarm init --store URL begins a swarm on etcd; docs/etcd.md shows how to move one there',
    });
  warnOf(settings, await etcd.saveSettings(settings), warn);
  log.info('cluster.store-settings-changed', { url: etcd.url });
  const changed = [facts.hostname];
  if (via === 'direct') return { changed, missed: [] };
  // Without the store, it only knows their addresses.
  const { managers = [], advertiseAddress } = manager === null ? (membership?.now ?? {}) : {};
  const missed = managers.filter((one) => one !== advertiseAddress);
  for (const { id, hostname } of otherManagers(context))
    try {
      await context.node(id).call(setSwarmStore, { body: settings }, signal);
      changed.push(hostname);
    } catch (error) {
      if (!isAppError(error)) throw error;
      missed.push(`${hostname} (${error.message})`);
    }
  return { changed, missed };
}

/** The leader is last, because the calls go through it, and each manager restarts. */
function otherManagers({ manager, queries, nodeId }: Context): readonly NodeObject[] {
  if (manager === null) return [];
  const status = manager.store.status();
  const rank = (node: NodeObject): number => Number(managerStatus(status, node) === 'leader');
  return queries
    .all('node')
    .filter((one) => one.role === 'manager' && one.id !== nodeId)
    .toSorted((a, b) => rank(a) - rank(b));
}

/** NOTE: a response has only one warning. */
function warnOf({ tls, login }: EtcdSettings, found: readonly string[], warn: Caller['warn']): void {
  const isPlain = tls === undefined && login !== undefined;
  const all = [...found, ...(isPlain ? ['the password is sent unencrypted: use --store-ca'] : [])];
  if (all.length > 0) warn(`DAEMON_ETCD_SETUP: ${all.join('; ')}`);
}
