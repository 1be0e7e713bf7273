import { randomBytes } from 'node:crypto';
import { type EtcdSettings, etcdSettings } from '../api/swarm.ts';
import { AppError } from '../base/app-error.ts';
import { Secret } from '../base/secret.ts';
import { literal, object, parseJsonText, parseTolerant, text } from '../base/shape.ts';
import { readJson, writeJson } from '../manager/store/durable-json.ts';
import { type Identity, readIdentity, writeIdentity } from '../manager/store/identity.ts';
import {
  makeUnlockKey,
  type OpenedKeys,
  openKeys,
  readKeyFile,
  rewrapKeys,
} from '../manager/store/key-file.ts';
import type { Autolock } from '../manager/store/manager-store.ts';
import { etcdFileName } from '../manager/store/ops/stopped-store.ts';
import { realDisk } from '../os/disk.ts';
import { openKey, sealKey } from './sealed-key.ts';

/** What a manager needs to use etcd: how to reach it, and the key that encrypts everything in it. */
export type StoreAccess = { readonly settings: EtcdSettings; readonly key: Secret };

const accessShape = object({ settings: etcdSettings, key: text });
const fileShape = object({ format: literal(1), sealed: text });

/** The form in which it is saved, and sent to a new manager. */
export function encodeAccess({ settings, key }: StoreAccess): Secret {
  return new Secret(JSON.stringify({ settings, key: key.reveal() }));
}

/**
 * The store's directory on a manager that uses etcd. It has the identity and the keys of an embedded store, so autolock
 * and `store recover --rejoin` work alike. The keys only encrypt the `StoreAccess`. The caller locks the directory.
 */
export class EtcdDir implements Autolock {
  readonly path: string;
  readonly identity: Identity;
  #keys: OpenedKeys;
  #access: StoreAccess;

  /** Fills a new directory. It is safe to repeat after a crash. */
  static create(
    dir: string,
    first: { readonly identity: Identity; readonly access: Secret; readonly unlockKey: Secret | null },
  ): void {
    writeIdentity(realDisk, dir, first.identity);
    const keys = openKeys({ disk: realDisk, dir, unlockKey: first.unlockKey, randomBytes });
    writeAccess(dir, keys, first.access);
  }

  /** Errors: MANAGER_STORE_DAMAGED, MANAGER_STORE_AUTOLOCKED. */
  constructor(dir: string, unlockKey: Secret | null) {
    const identity = readIdentity(realDisk, dir);
    if (identity === null || readKeyFile(realDisk, dir) === null)
      throw damaged(`${dir} contains no ${identity === null ? 'identity.json' : 'keys.json'}`);
    this.path = dir;
    this.identity = identity;
    this.#keys = openKeys({ disk: realDisk, dir, unlockKey, randomBytes });
    this.#access = readAccess(dir, this.#keys);
  }

  get access(): StoreAccess {
    return this.#access;
  }

  get keys(): OpenedKeys {
    return this.#keys;
  }

  saveSettings(settings: EtcdSettings): void {
    const access = { ...this.#access, settings };
    writeAccess(this.path, this.#keys, encodeAccess(access));
    this.#access = access;
  }

  readonly isAutolocked = (): boolean => this.#keys.file.isAutolocked;

  readonly lockKeys = async (given: Secret | null = null): Promise<Secret> => {
    const unlockKey = given ?? makeUnlockKey(randomBytes);
    this.#rewrap(unlockKey);
    return unlockKey;
  };

  readonly unlockKeys = (): void => this.#rewrap(null);

  #rewrap(nextUnlockKey: Secret | null): void {
    const opened = this.#keys;
    this.#keys = rewrapKeys({ disk: realDisk, dir: this.path, opened, nextUnlockKey, randomBytes });
  }
}

function writeAccess(dir: string, keys: OpenedKeys, access: Secret): void {
  writeJson(realDisk, dir, etcdFileName, { format: 1, sealed: sealKey(access, sealingKey(keys)) });
}

function readAccess(dir: string, keys: OpenedKeys): StoreAccess {
  const file = parseTolerant(fileShape, readJson(realDisk, dir, etcdFileName), etcdFileName);
  const json = file.kind === 'parsed' ? openKey(file.value.sealed, sealingKey(keys)) : null;
  const access = json === null ? null : parseJsonText(accessShape, json.reveal(), etcdFileName);
  // NOTE: the problems are not reported, because they could quote secrets.
  if (access?.kind !== 'parsed') throw damaged(`${dir}/${etcdFileName} can't be read`);
  return { settings: access.value.settings, key: new Secret(access.value.key) };
}

function sealingKey({ dataKeys: { currentId, keys } }: OpenedKeys): Secret {
  return new Secret(Buffer.from(keys.get(currentId) ?? []).toString('base64'));
}

function damaged(message: string): AppError {
  return new AppError({
    code: 'MANAGER_STORE_DAMAGED',
    message,
    hint:
      'run flotilla store recover --rejoin; then demote and promote this node on another manager, or, if there is ' +
      'none, restore a backup',
  });
}
