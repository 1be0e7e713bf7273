import { unreachable } from '../base/assert.ts';
import { limits } from '../base/limits.ts';
import type { Change } from '../model/transaction.ts';
import type { ObjectKind } from '../model/object-base.ts';
import { tooLarge } from './store/proposals.ts';

/** Reserved for the data of an entry besides its changes. */
const frameBytes = 1_000;

/** The JSON of a task is never shorter. */
const taskBytesMin = 600;

/** True if the changes can't fit into one entry, without encoding them. */
export function isTooLong(changes: readonly Change[]): boolean {
  const tasks = changes.filter((one) => one.kind === 'put' && one.object.kind === 'task');
  return tasks.length * taskBytesMin > limits.objectBytesMax;
}

/**
 * Divides changes into lists that fit into one log entry each. Each list leaves a consistent state, even if
 * the rest is never written: objects are created before, and removed after, those that refer to them.
 * Errors: MANAGER_OBJECT_TOO_LARGE if a single object does not fit.
 */
export function partsOf(changes: readonly Change[]): Change[][] {
  const sized = changes.map((change) => ({
    change,
    bytes: Buffer.byteLength(JSON.stringify(change)) + 1,
  }));
  const bytesMax = limits.objectBytesMax - frameBytes;
  const tooBig = sized.find((one) => one.bytes > bytesMax);
  if (tooBig !== undefined) throw tooLarge([tooBig.change], tooBig.bytes);
  const parts: Change[][] = [];
  let left = 0;
  for (const { change, bytes } of sized.toSorted((a, b) => rankOf(a.change) - rankOf(b.change))) {
    if (bytes > left || parts.length === 0) {
      parts.push([]);
      left = bytesMax;
    }
    parts.at(-1)?.push(change);
    left -= bytes;
  }
  return parts;
}

function rankOf(change: Change): number {
  if (change.kind === 'put') return rankOfKind(change.object.kind);
  // A container is removed before its replacement gets its address.
  return change.objectKind === 'task' ? rankOfKind('service') + 0.5 : 20 - rankOfKind(change.objectKind);
}

function rankOfKind(kind: ObjectKind): number {
  switch (kind) {
    case 'cluster':
    case 'node':
      return 0;
    case 'secret':
    case 'config':
    case 'network':
    case 'volume':
      return 1;
    case 'project':
    case 'definition':
      return 2;
    case 'record':
    case 'revision':
    case 'service':
      return 3;
    case 'task':
      return 4;
    default:
      return unreachable(kind);
  }
}
