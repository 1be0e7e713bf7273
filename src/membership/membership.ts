import { AppError } from '../base/app-error.ts';
import { Secret } from '../base/secret.ts';
import {
  flag,
  integer,
  listOf,
  literal,
  mapOf,
  nullable,
  object,
  oneOf,
  optional,
  parseJsonText,
  problemsText,
  text,
} from '../base/shape.ts';
import {
  type Identity as StoreIdentity,
  identityShape,
  readIdentity,
} from '../manager/store/identity.ts';
import { isOnEtcd, setAsidePrefix, storeNames } from '../manager/store/ops/stopped-store.ts';
import { realDisk } from '../os/disk.ts';
import {
  ensureDir,
  listDir,
  pathExists,
  readTextIfThere,
  removeFile,
  removeTree,
  renameDurable,
  writeFileDurable,
} from '../os/files.ts';
import type { NodeIdentity } from '../trust/certificate.ts';
import type { NodeCredentials } from '../wire/node-tls.ts';
import { writeNodeId } from './identity.ts';
import { openKey, sealKey } from './sealed-key.ts';

/** This node's membership in its cluster. Addresses are host:port. */
export type Membership = {
  readonly identity: NodeIdentity;
  readonly credentials: NodeCredentials;
  /** Where it listens for other nodes if it is a manager, and the address that they use. */
  readonly listenAddress: string;
  readonly advertiseAddress: string;
  /** Where a manager reaches itself: the advertised address may not lead back to it. Not saved. */
  readonly loopbackAddress?: string;
  /** The last known addresses of managers. */
  readonly managers: readonly string[];
  /** Where else each of them may answer. */
  readonly otherAddresses?: Readonly<Record<string, readonly string[]>> | undefined;
  /** The one of those at which a manager has last answered. Not saved. */
  readonly detours?: Map<string, string>;
  /** The advertised address when an interface last had it. Behind NAT, none ever has. */
  readonly heldAddress?: string | undefined;
  /** During this boot, another machine is this node. This one then has no store and no tunnels. */
  readonly copyBootId?: string | undefined;
  /** IDs of nodes that are not trusted as managers any more, although their certificates may be valid. */
  readonly formerManagers?: readonly string[] | undefined;
  /**
   * The initial identity of a joined manager's store. null on a worker, and on the first manager, whose embedded
   * store existed before.
   */
  readonly store: StoreIdentity | null;
  /** With etcd: its settings and key, until the next start has moved them into the store's directory. */
  readonly storeAccess?: Secret | undefined;
  /** That of the cluster when this node last changed its role, or came back after a restore. */
  readonly incarnation?: number | undefined;
  /** `store restore` has made it the first manager, and `swarm init` has not been run since. */
  readonly isRestored?: boolean | undefined;
  /** It was a manager, and the others have removed it from the cluster. All that it can do is leave. */
  readonly wasRemoved?: boolean | undefined;
};

/** The name of such a directory ends with the ID of its member. */
const setAsideStore = 'set-aside-store-';

/** One file, so that its content is always consistent. */
const shape = object({
  format: literal(1),
  clusterId: text,
  nodeId: text,
  role: oneOf('manager', 'worker'),
  memberId: nullable(text),
  certificate: text,
  /** '' if there are only sealed copies. */
  privateKey: text,
  /** Encrypted with the cluster's unlock key; while that changes, with the old one and the new one. */
  sealedKeys: optional(listOf(text)),
  ca: text,
  listenAddress: text,
  advertiseAddress: text,
  managers: listOf(text),
  otherAddresses: optional(mapOf(listOf(text))),
  heldAddress: optional(text),
  copyBootId: optional(text),
  formerManagers: optional(listOf(text)),
  store: nullable(identityShape),
  storeAccess: optional(text),
  incarnation: optional(integer),
  isRestored: optional(flag),
  wasRemoved: optional(flag),
});

/**
 * The unlock keys that each open this node's private key in its file; null: anybody can read it there. Only
 * managers have one.
 */
export type KeyLocks = readonly (Secret | null)[];

/** The current membership and its file. */
export class OwnMembership {
  /** Why this node has no session with the leader; null if it has one. `refusal`: the leader's reason. */
  sessionProblem: { readonly message: string; readonly refusal?: string } | null = {
    message: 'no manager has answered yet',
  };
  readonly #rootDir: string;
  readonly #listeners: ((now: Membership) => void)[] = [];
  #now: Membership;
  #writing: Promise<void> = Promise.resolve();
  #isRemoved = false;
  #locks: KeyLocks;

  private constructor(rootDir: string, now: Membership, locks: KeyLocks) {
    this.#rootDir = rootDir;
    this.#now = { ...now, detours: new Map() };
    this.#locks = locks;
  }

  /**
   * null on a node that is not part of a cluster. Errors: DAEMON_MEMBERSHIP_DAMAGED, also if its private key is
   * encrypted with another unlock key.
   */
  static async open(rootDir: string, unlockKey: Secret | null): Promise<OwnMembership | null> {
    const saved = await readSaved(rootDir);
    if (saved === null) return null;
    const { certificate, ca, privateKey: plain, sealedKeys = [], ...rest } = saved;
    const opened =
      plain !== '' || unlockKey === null
        ? null
        : (sealedKeys.map((one) => openKey(one, unlockKey)).find((one) => one !== null) ?? null);
    if (plain === '' && opened === null) throw damaged(rootDir, 'its private key is locked');
    const credentials = { certificate, privateKey: opened ?? new Secret(plain), ca };
    return new OwnMembership(rootDir, { ...rest, credentials }, [opened === null ? null : unlockKey]);
  }

  /** Without its private key, which may be locked. Errors: DAEMON_MEMBERSHIP_DAMAGED. */
  static async peek(
    rootDir: string,
  ): Promise<Omit<SavedMembership, 'privateKey' | 'sealedKeys'> | null> {
    return readSaved(rootDir);
  }

  /** For a stopped daemon: it is no longer part of a cluster. Stores are kept. */
  static forget(rootDir: string): Promise<void> {
    return removeFile(fileIn(rootDir));
  }

  get now(): Membership {
    return this.#now;
  }

  setLoopbackAddress(loopbackAddress: string): void {
    this.#now = { ...this.#now, loopbackAddress };
  }

  onChange(listener: (now: Membership) => void): void {
    this.#listeners.push(listener);
  }

  /** Resolves when the private key can only be read with one of these. */
  lockKey(locks: KeyLocks): Promise<void> {
    this.#locks = locks;
    return this.update({});
  }

  /** Resolves when the change is durable. Nothing is written after `remove`. */
  update(fields: Partial<Membership>): Promise<void> {
    this.#now = { ...this.#now, ...fields };
    for (const listener of this.#listeners) listener(this.#now);
    this.#writing = this.#writing
      .catch(() => undefined)
      .then(() =>
        this.#isRemoved ? undefined : writeMembership(this.#rootDir, this.#now, this.#locks),
      );
    return this.#writing;
  }

  /** `withStore`: also removes the store, which has become the cluster's. */
  async remove({ withStore }: { readonly withStore: boolean }): Promise<void> {
    this.#isRemoved = true;
    await this.#writing.catch(() => undefined);
    // NOTE: renamed into the directory that is removed next, so that a crash can't leave a partial store.
    if (withStore && (await pathExists(`${this.#rootDir}/store`)))
      await renameDurable(`${this.#rootDir}/store`, `${dirIn(this.#rootDir)}/former-store`);
    await removeTree(dirIn(this.#rootDir));
  }

  /**
   * Like `remove`, for the last manager, which stays the same node. `movesStore`: it has joined, and the closed store
   * of the cluster takes the place of that from before, which is set aside.
   */
  async continueAlone({ movesStore }: { readonly movesStore: boolean }): Promise<void> {
    const rootDir = this.#rootDir;
    const [source, target] = [storeDirOf(rootDir, this.#now), storeDirOf(rootDir, null)];
    await writeNodeId(rootDir, this.#now.identity.nodeId);
    if (movesStore) {
      this.#isRemoved = true;
      await this.#writing.catch(() => undefined);
      // NOTE: first, because a manager whose store is missing would begin an empty one.
      await OwnMembership.forget(rootDir);
      if (await pathExists(target))
        await renameDurable(target, `${rootDir}/${setAsideStore}${this.#now.identity.memberId}`);
      await renameDurable(source, target);
    }
    await this.remove({ withStore: false });
  }
}

/**
 * Removes the stores that this node had as a manager of this cluster before its role changed. Called at the
 * start, before a store is opened. A store from before a restore is set aside: it may be newer than the backup. So is
 * that of a manager which has become another member, for as long as the node is a manager.
 */
export async function removeFormerStores(
  rootDir: string,
  { identity, store, incarnation }: Membership,
): Promise<void> {
  // It is the first manager, whose store is older than the cluster.
  if (identity.role === 'manager' && store === null) return;
  for (const parentDir of [dirIn(rootDir), rootDir]) {
    const found = readIdentity(realDisk, `${parentDir}/store`);
    if (found === null || found.memberId === store?.memberId) continue;
    if (parentDir === rootDir && found.clusterId !== identity.clusterId) continue;
    const isOfOtherIncarnation = incarnation !== undefined && found.incarnation !== incarnation;
    const name = `${setAsideStore}${found.memberId}`;
    if (isOfOtherIncarnation) await renameDurable(`${parentDir}/store`, `${rootDir}/${name}`);
    else if (identity.role === 'manager')
      await renameDurable(`${parentDir}/store`, `${dirIn(rootDir)}/${name}`);
    else await removeStore(rootDir, parentDir);
  }
  if (identity.role === 'manager') return;
  // A worker must not keep the cluster's secrets.
  for (const name of await listDir(dirIn(rootDir)))
    if (name.startsWith(setAsideStore)) await removeTree(`${dirIn(rootDir)}/${name}`);
}

/** Whether this manager had a store, and nothing of it is in its place. One that has just joined has none yet. */
export async function hasLostStore(rootDir: string, membership: Membership): Promise<boolean> {
  const dir = storeDirOf(rootDir, membership);
  const names = (await pathExists(dir)) ? await listDir(dir) : [];
  if (names.some((name) => storeNames.includes(name))) return false;
  if (membership.store === null) return true;
  const { memberId } = membership.store;
  const setAside = names.filter((name) => name.startsWith(setAsidePrefix));
  // NOTE: the file may be damaged.
  const identities = await Promise.all(
    setAside.map((name) => readTextIfThere(`${dir}/${name}/identity.json`)),
  );
  return identities.some((one) => one?.includes(`"memberId": "${memberId}"`) === true);
}

/** Renamed into the directory that goes with the membership, so that a crash can't leave a partial store. */
async function removeStore(rootDir: string, parentDir: string): Promise<void> {
  const former = `${dirIn(rootDir)}/former-store`;
  await removeTree(former);
  await renameDurable(`${parentDir}/store`, former);
  await removeTree(former);
}

type SavedMembership = Omit<Membership, 'credentials'> & {
  readonly certificate: string;
  readonly ca: string;
  readonly privateKey: string;
  readonly sealedKeys?: readonly string[] | undefined;
};

async function readSaved(rootDir: string): Promise<SavedMembership | null> {
  const json = await readTextIfThere(fileIn(rootDir));
  if (json === null) return null;
  const parsed = parseJsonText(shape, json, 'membership.json');
  if (parsed.kind === 'refused') throw damaged(rootDir, problemsText(parsed.problems));
  const { format: _, clusterId, nodeId, role, memberId, storeAccess, ...rest } = parsed.value;
  return { identity: { clusterId, nodeId, role, memberId }, ...rest, ...accessIn({ storeAccess }) };
}

/** The stores that this version can use besides the embedded one. */
export const ownStores: readonly string[] = ['etcd'];

/** In: the response of a manager, or the saved membership. */
export function accessIn({
  storeAccess,
}: {
  readonly storeAccess?: string | undefined;
}): Pick<Membership, 'storeAccess'> {
  return { storeAccess: storeAccess === undefined ? undefined : new Secret(storeAccess) };
}

function damaged(rootDir: string, reason: string): AppError {
  return new AppError({
    code: 'DAEMON_MEMBERSHIP_DAMAGED',
    message: `${fileIn(rootDir)} can't be read: ${reason}`,
    hint: 'put the file back from a backup, or remove it and join the cluster again',
  });
}

/** The daemon uses it from its next start. */
export async function writeMembership(
  rootDir: string,
  { identity, credentials, loopbackAddress: _, detours: _detours, ...rest }: Membership,
  locks: KeyLocks = [null],
): Promise<void> {
  const { certificate, ca, privateKey } = credentials;
  // NOTE: nobody unlocks a worker.
  const isPlain = identity.role === 'worker' || locks.includes(null);
  const sealedKeys = isPlain
    ? []
    : locks.flatMap((one) => (one === null ? [] : [sealKey(privateKey, one)]));
  await ensureDir(dirIn(rootDir));
  await writeFileDurable(
    fileIn(rootDir),
    JSON.stringify({
      format: 1,
      ...identity,
      ...rest,
      storeAccess: rest.storeAccess?.reveal(),
      certificate,
      ca,
      privateKey: isPlain ? privateKey.reveal() : '',
      sealedKeys,
    }),
  );
}

/** This node's WireGuard key. */
export function nodeKeyFile(rootDir: string): string {
  return `${rootDir}/net/wireguard-key`;
}

/** The directory of this node's store. */
export function storeDirOf(rootDir: string, membership: Pick<Membership, 'store'> | null): string {
  return membership === null || membership.store === null
    ? `${rootDir}/store`
    : `${dirIn(rootDir)}/store`;
}

/** Whether this manager's store is etcd. */
export function usesEtcd(
  rootDir: string,
  membership: Pick<Membership, 'store' | 'storeAccess'>,
): boolean {
  return membership.storeAccess !== undefined || isOnEtcd(storeDirOf(rootDir, membership));
}

function dirIn(rootDir: string): string {
  return `${rootDir}/cluster`;
}

function fileIn(rootDir: string): string {
  return `${dirIn(rootDir)}/membership.json`;
}
