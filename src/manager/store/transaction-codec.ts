import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { get, type View } from '../../cluster/state/view.ts';
import type { Change, Transaction, Outcome } from '../../model/transaction.ts';
import type { StoredObject } from '../../model/objects.ts';
import type { ObjectKind } from '../../model/object-base.ts';
import { objectKinds } from '../../model/object-base.ts';
import { SharedValues } from './shared-values.ts';

/**
 * The data of a normal log entry:
 *     0  1  the feature level that is needed to read it
 *     1  8  the leader's time, float64, little endian, milliseconds since 1970
 *     9  1  length of the request id (≤ 200)    10  …  request id    …  changes, JSON, to the end
 * A follower that forwards a proposal sets the time to 0; the leader replaces it in place.
 */
const requestIdBytesMax = 200;

/**
 * Entries from the same time are removed from the log together, so small ones share a buffer. This is
 * separate from Buffer's own pool, which could be kept in memory by unrelated data.
 */
const slabBytes = 32 * 1024;
let slab = Buffer.alloc(0);
let slabUsed = 0;

function allocate(bytes: number): Buffer {
  if (bytes > slabBytes / 8) return Buffer.allocUnsafeSlow(bytes);
  if (slabUsed + bytes > slab.length) {
    slab = Buffer.allocUnsafeSlow(slabBytes);
    slabUsed = 0;
  }
  slabUsed += bytes;
  return slab.subarray(slabUsed - bytes, slabUsed);
}

/** Errors: BASE_LIMIT if the request ID is too long. */
export function encodeTransaction(entry: Transaction, level: number): Uint8Array {
  const idBytes = Buffer.byteLength(entry.requestId);
  if (idBytes > requestIdBytesMax)
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `a request id has at most ${requestIdBytesMax} bytes, not ${idBytes}`,
    });
  const changes = JSON.stringify(entry.changes);
  const bytes = allocate(10 + idBytes + Buffer.byteLength(changes));
  bytes[0] = level;
  bytes.writeDoubleLE(entry.timeMs, 1);
  bytes[9] = idBytes;
  bytes.write(entry.requestId, 10);
  bytes.write(changes, 10 + idBytes);
  return bytes;
}

export function stampTime(bytes: Uint8Array, timeMs: number): void {
  bufferOf(bytes).writeDoubleLE(timeMs, 1);
}

/**
 * Decodes an entry. An entry with a higher feature level than this version's must stop the member: if it were
 * skipped, members would differ. `view`: the state that it is applied to, which its objects share unchanged values
 * with. Errors: MANAGER_FEATURE_LEVEL, MANAGER_ENTRY_UNKNOWN.
 */
export function decodeTransaction(bytes: Uint8Array, levelMax: number, view?: View): Transaction {
  checkEntryLevel(bytes, levelMax);
  const idBytes = bytes[9] ?? 0;
  const buffer = bufferOf(bytes);
  const value: unknown = JSON.parse(buffer.toString('utf8', 10 + idBytes));
  if (!Array.isArray(value)) throw unreadable('changes are not a list');
  return {
    requestId: buffer.toString('utf8', 10, 10 + idBytes),
    timeMs: buffer.readDoubleLE(1),
    changes: value.map((one) => parseChange(one, view)),
  };
}

export function checkEntryLevel(bytes: Uint8Array, levelMax: number): void {
  const level = bytes[0] ?? 0;
  if (level === 0) throw unreadable('it has no level');
  if (level > levelMax) {
    throw new AppError({
      code: 'MANAGER_FEATURE_LEVEL',
      message: `the log contains an entry of feature level ${level}; this version reads up to ${levelMax}`,
      hint: 'start a version of Flotilla at least as new as the other managers',
    });
  }
}

/** Whether a forwarded proposal has the format of an entry; its changes are parsed when it is applied. */
export function isFramed(bytes: Uint8Array): boolean {
  return (
    bytes.length <= limits.objectBytesMax && (bytes[0] ?? 0) > 0 && bytes.length > 10 + (bytes[9] ?? 0)
  );
}

/** The feature level that an entry needs. */
export function entryLevelOf(bytes: Uint8Array): number {
  return bytes[0] ?? 0;
}

export function requestIdOf(bytes: Uint8Array): string {
  return bufferOf(bytes).toString('utf8', 10, 10 + (bytes[9] ?? 0));
}

function bufferOf(bytes: Uint8Array): Buffer {
  return bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** For all stores of the process, because shared values never change. */
const sharedValues = new SharedValues();

/**
 * Checks the fields that applying an entry relies on; the content of an object was checked before it was
 * proposed.
 */
function parseChange(value: unknown, view: View | undefined): Change {
  if (typeof value !== 'object' || value === null || !('kind' in value) || !('ifVersion' in value))
    throw unreadable('a change misses a field');
  const { kind, ifVersion } = value;
  if (ifVersion !== null && typeof ifVersion !== 'number') throw unreadable('a version is not a number');
  if (kind === 'put' && 'object' in value)
    return { kind, object: parseObject(value.object, view), ifVersion };
  if (
    kind === 'remove' &&
    'objectKind' in value &&
    'id' in value &&
    isObjectKind(value.objectKind) &&
    typeof value.id === 'string'
  ) {
    return { kind, objectKind: value.objectKind, id: value.id, ifVersion };
  }
  throw unreadable(`a change of kind ${String(kind)}`);
}

export function parseObject(value: unknown, view?: View): StoredObject {
  if (
    typeof value !== 'object' ||
    value === null ||
    !('kind' in value) ||
    !('id' in value) ||
    !isObjectKind(value.kind) ||
    typeof value.id !== 'string'
  ) {
    throw unreadable('an object misses its kind or id');
  }
  return sharedValues.share(value as StoredObject, view && get(view, value.kind, value.id));
}

export function parseOutcome(value: unknown): Outcome {
  if (
    typeof value !== 'object' ||
    value === null ||
    !('kind' in value) ||
    !('revision' in value) ||
    typeof value.revision !== 'number'
  )
    throw unreadable('an outcome misses a field');
  if (value.kind === 'applied') return { kind: 'applied', revision: value.revision };
  if (
    value.kind === 'conflict' &&
    'objectKind' in value &&
    'id' in value &&
    'expected' in value &&
    'found' in value &&
    isObjectKind(value.objectKind) &&
    typeof value.id === 'string' &&
    typeof value.expected === 'number' &&
    typeof value.found === 'number'
  )
    return {
      kind: 'conflict',
      revision: value.revision,
      objectKind: value.objectKind,
      id: value.id,
      expected: value.expected,
      found: value.found,
    };
  throw unreadable('an outcome of another kind');
}

function isObjectKind(value: unknown): value is ObjectKind {
  return objectKinds.some((kind) => kind === value);
}

function unreadable(what: string): AppError {
  return new AppError({
    code: 'MANAGER_ENTRY_UNKNOWN',
    message: `the log contains an entry that can't be read: ${what}`,
    hint: 'start a version of Flotilla at least as new as the other managers',
  });
}
