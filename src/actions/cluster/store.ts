import {
  backupStore,
  changeStoreMembers,
  lockStoreKeys,
  rotateStoreKeys,
  snapshotStore,
  type StoreMember,
  storeStatus,
  unlockStoreKeys,
} from '../../api/store.ts';
import { AppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import type { BackupReport } from '../../manager/store/ops/backup.ts';
import { type Action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';

/** Operations on the store itself. */
export const storeActions: readonly Action[] = [
  managerAction(storeStatus, async ({ store, etcd, queries }) => ({
    ...store.status(),
    members: namedMembers({ store, queries }),
    featureLevel: store.featureLevel(),
    isAutolocked: store.isAutolocked(),
    metrics: store.metrics(),
    ...(etcd === undefined ? {} : { etcdUrl: etcd.url }),
  })),
  managerAction(backupStore, (context, { body }, caller) => backUpStoreTo(context, body.path, caller)),
  managerAction(snapshotStore, ({ store }) => done(store.makeSnapshot())),
  managerAction(changeStoreMembers, (context, { body }) =>
    context.store.changeMembers({
      ...body,
      memberId: memberIdOf(context, body.memberId),
      ...(body.kind === 'replace' && { byMemberId: memberIdOf(context, body.byMemberId) }),
    }),
  ),
  managerAction(rotateStoreKeys, ({ store }) => done(store.rotateKeys())),
  // NOTE: this is the only place where the unlock key leaves the process: it is returned to the operator.
  managerAction(lockStoreKeys, async ({ store, membership }) => {
    if (membership !== null) throw lockedTogether();
    return { unlockKey: (await store.lockKeys()).reveal() };
  }),
  managerAction(unlockStoreKeys, async ({ store, membership }) => {
    if (membership !== null) throw lockedTogether();
    store.unlockKeys();
    return null;
  }),
];

type Members = Pick<ManagerContext, 'store' | 'queries'>;

function namedMembers({ store, queries }: Members): StoreMember[] {
  const nodes = queries.all('node');
  return store.status().members.map((member) => {
    const hostname = nodes.find((one) => one.memberId === member.id)?.hostname;
    return hostname === undefined ? member : { ...member, hostname };
  });
}

/** In: the ID of a member, or the name or ID of its node. Errors: MANAGER_MEMBER_REFUSED if a name is ambiguous. */
function memberIdOf(context: Members, reference: string): string {
  const members = namedMembers(context);
  if (members.some((one) => one.id === reference)) return reference;
  const ids = members.flatMap((one) => (one.hostname === reference ? one.id : []));
  if (ids.length < 2) return ids[0] ?? context.queries.get('node', reference)?.memberId ?? reference;
  throw new AppError({
    code: 'MANAGER_MEMBER_REFUSED',
    message: `${ids.length} members are on nodes with the name ${reference}`,
    hint: `use an ID: ${ids.join(', ')}`,
  });
}

/** A manager without a quorum still makes a backup, since it may be the last one. */
export async function backUpStoreTo(
  { store, etcd, clock }: ManagerContext,
  path: string,
  { warn }: Pick<Caller, 'warn'>,
): Promise<BackupReport> {
  const warning = etcd === undefined ? mayBeOutdated : mayBeBehindEtcd;
  await store.read({ signal: timeout(clock, confirmMsMax) }).catch(() => warn(warning));
  return store.backup(path);
}

const confirmMsMax = 3_000;
const mayBeOutdated =
  "MANAGER_NO_QUORUM: the backup may be outdated: this manager can't reach a majority of the managers";
const mayBeBehindEtcd =
  "MANAGER_STORE_UNAVAILABLE: the backup may be outdated: this manager can't use etcd";

async function done(work: Promise<void>): Promise<null> {
  await work;
  return null;
}

function lockedTogether(): AppError {
  return new AppError({
    code: 'DAEMON_IN_CLUSTER',
    message: 'the managers of a swarm are locked together, with one key',
    hint: 'flotilla swarm update --autolock=true, or --autolock=false',
  });
}
