import { hkdfSync } from 'node:crypto';
import { AppError } from '../../base/app-error.ts';
import { Secret } from '../../base/secret.ts';
import {
  flag,
  listOf,
  literal,
  nullable,
  parseTolerant,
  type Shape,
  struct,
  text,
  integer,
} from '../../base/shape.ts';
import type { Disk } from '../../os/disk.ts';
import { readJson, writeJson } from './durable-json.ts';
import { unwrapKey, wrapKey } from './seal.ts';
import type { DataKeys } from './seal.ts';
import { repairHint } from './repair-hint.ts';

/**
 * `keys.json` contains the encryption keys of one member's files. Data keys (AES-256) encrypt the log and the
 * snapshots; each is encrypted with one wrapping key. With autolock, the wrapping key is derived from an
 * unlock key that is entered at every start and never stored on this disk. Without autolock, the wrapping key
 * is in the file, which protects copies of the log or of a snapshot, but not copies of the whole directory.
 */
export type KeyFile = {
  readonly format: 1;
  readonly isAutolocked: boolean;
  /** In base64; null with autolock. */
  readonly wrappingKey: string | null;
  readonly currentId: number;
  readonly keys: readonly { readonly id: number; readonly wrapped: string }[];
};

const fileName = 'keys.json';
const unlockPrefix = 'FLKEY-1-';

export type OpenedKeys = { readonly file: KeyFile; readonly dataKeys: DataKeys };

/**
 * Opens the key file, or creates one. Errors: MANAGER_STORE_AUTOLOCKED if an unlock key is missing or wrong.
 */
export function openKeys(options: {
  readonly disk: Disk;
  readonly dir: string;
  readonly unlockKey: Secret | null;
  readonly randomBytes: (count: number) => Uint8Array;
}): OpenedKeys {
  const { disk, dir, unlockKey, randomBytes } = options;
  const found = readKeyFile(disk, dir);
  if (found !== null) {
    // NOTE: a crash may have happened between renaming the file and making that durable; data written from
    // now on may need its newest key.
    disk.syncDir(dir);
    return { file: found, dataKeys: unwrapAll(found, wrappingKeyOf(found, dir, unlockKey), dir) };
  }
  const wrappingKey = unlockKey === null ? randomBytes(32) : deriveUnlock(unlockKey);
  const dataKey = randomBytes(32);
  const file: KeyFile = {
    format: 1,
    isAutolocked: unlockKey !== null,
    wrappingKey: unlockKey === null ? Buffer.from(wrappingKey).toString('base64') : null,
    currentId: 1,
    keys: [{ id: 1, wrapped: wrapKey(wrappingKey, 1, dataKey) }],
  };
  writeJson(disk, dir, fileName, file);
  return { file, dataKeys: { currentId: 1, keys: new Map([[1, dataKey]]) } };
}

type AddKeyOptions = {
  readonly disk: Disk;
  readonly dir: string;
  readonly opened: OpenedKeys;
  readonly unlockKey: Secret | null;
  readonly randomBytes: (count: number) => Uint8Array;
};

/**
 * Adds a data key and makes it the current one. It is durable before anything is encrypted with it. Old keys
 * stay until nothing uses them (`dropKeys`), so all files remain readable after a crash.
 */
export function addDataKey(options: AddKeyOptions): OpenedKeys {
  const { disk, dir, opened, unlockKey, randomBytes } = options;
  const wrappingKey = wrappingKeyOf(opened.file, dir, unlockKey);
  const id = Math.max(...opened.file.keys.map((key) => key.id)) + 1;
  const dataKey = randomBytes(32);
  const file: KeyFile = {
    ...opened.file,
    currentId: id,
    keys: [...opened.file.keys, { id, wrapped: wrapKey(wrappingKey, id, dataKey) }],
  };
  writeJson(disk, dir, fileName, file);
  return { file, dataKeys: { currentId: id, keys: new Map([...opened.dataKeys.keys, [id, dataKey]]) } };
}

/** Removes keys that no file uses any more. */
export function dropKeys(
  disk: Disk,
  dir: string,
  opened: OpenedKeys,
  idsInUse: readonly number[],
): OpenedKeys {
  const isKept = (id: number): boolean => id === opened.file.currentId || idsInUse.includes(id);
  const file: KeyFile = { ...opened.file, keys: opened.file.keys.filter((key) => isKept(key.id)) };
  if (file.keys.length < opened.file.keys.length) writeJson(disk, dir, fileName, file);
  return {
    file,
    dataKeys: {
      currentId: file.currentId,
      keys: new Map([...opened.dataKeys.keys].filter(([id]) => isKept(id))),
    },
  };
}

type RewrapOptions = Omit<AddKeyOptions, 'unlockKey'> & { readonly nextUnlockKey: Secret | null };

/**
 * Encrypts all keys with a new wrapping key: enables autolock (a new unlock key) or disables it (null), by
 * replacing the file once. After an error, nothing has changed.
 */
export function rewrapKeys(options: RewrapOptions): OpenedKeys {
  const { disk, dir, opened, nextUnlockKey, randomBytes } = options;
  const wrappingKey = nextUnlockKey === null ? randomBytes(32) : deriveUnlock(nextUnlockKey);
  const file: KeyFile = {
    format: 1,
    isAutolocked: nextUnlockKey !== null,
    wrappingKey: nextUnlockKey === null ? Buffer.from(wrappingKey).toString('base64') : null,
    currentId: opened.file.currentId,
    keys: [...opened.dataKeys.keys].map(([id, dataKey]) => ({
      id,
      wrapped: wrapKey(wrappingKey, id, dataKey),
    })),
  };
  try {
    writeJson(disk, dir, fileName, file);
  } catch (error) {
    // NOTE: the file may already have been renamed, and then nobody would ever learn the key that opens it.
    if (error instanceof AppError) writeJson(disk, dir, fileName, opened.file);
    throw error;
  }
  return { file, dataKeys: opened.dataKeys };
}

/** Generates an unlock key, which the operator has to keep elsewhere. */
export function makeUnlockKey(randomBytes: (count: number) => Uint8Array): Secret {
  return new Secret(`${unlockPrefix}${Buffer.from(randomBytes(32)).toString('base64url')}`);
}

const keyFileShape: Shape<KeyFile> = struct<KeyFile>({
  format: literal(1),
  isAutolocked: flag,
  wrappingKey: nullable(text),
  currentId: integer,
  keys: listOf(struct<KeyFile['keys'][number]>({ id: integer, wrapped: text })),
});

export function writeKeyFile(disk: Disk, dir: string, file: KeyFile): void {
  writeJson(disk, dir, fileName, file);
}

export function readKeyFile(disk: Disk, dir: string): KeyFile | null {
  const value = readJson(disk, dir, fileName);
  if (value === undefined) return null;
  const file = parseTolerant(keyFileShape, value, fileName);
  // NOTE: the problems are not reported, because they would quote keys.
  if (file.kind === 'refused') throw unreadable(dir);
  return file.value;
}

function wrappingKeyOf(file: KeyFile, dir: string, unlockKey: Secret | null): Uint8Array {
  if (file.wrappingKey !== null) return Buffer.from(file.wrappingKey, 'base64');
  if (unlockKey === null) {
    throw new AppError({
      code: 'MANAGER_STORE_AUTOLOCKED',
      message: `the store in ${dir} is locked`,
      hint: 'set FLOTILLA_UNLOCK_KEY to the unlock key that was shown when autolock was enabled',
    });
  }
  return deriveUnlock(unlockKey);
}

function unwrapAll(file: KeyFile, wrappingKey: Uint8Array, dir: string): DataKeys {
  const keys = new Map<number, Uint8Array>();
  for (const { id, wrapped } of file.keys) {
    const dataKey = unwrapKey(wrappingKey, id, wrapped);
    if (dataKey === undefined)
      throw new AppError({
        code: 'MANAGER_STORE_AUTOLOCKED',
        message: `the unlock key is not the one that locked the store in ${dir}`,
        hint: 'use the key that was shown when autolock was last changed',
      });
    keys.set(id, dataKey);
  }
  return { currentId: file.currentId, keys };
}

function deriveUnlock(unlockKey: Secret): Uint8Array {
  const text = unlockKey.reveal().trim();
  if (!text.startsWith(unlockPrefix))
    throw new AppError({
      code: 'MANAGER_STORE_AUTOLOCKED',
      message: `an unlock key begins with ${unlockPrefix}`,
    });
  return new Uint8Array(
    hkdfSync(
      'sha256',
      Buffer.from(text.slice(unlockPrefix.length), 'base64url'),
      new Uint8Array(0),
      'flotilla store unlock',
      32,
    ),
  );
}

function unreadable(dir: string): AppError {
  return new AppError({
    code: 'MANAGER_STORE_DAMAGED',
    message: `${dir}/${fileName} can't be read`,
    hint: `restore the file from a copy; if there is none, ${repairHint}`,
  });
}
