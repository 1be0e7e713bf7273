import type { StoredObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';

/** The maximum number of services that have a sample to compare with; above it, the cache starts over. */
const samplesMax = 1024;

/**
 * Lets tasks of one service share equal values: names, hashes, ports, empty lists. Parsing creates new values
 * for each task, and most objects in a store are tasks. Objects in the store never change, so sharing has no
 * side effects.
 */
export class SharedValues {
  readonly #samples: Map<string, TaskObject> = new Map();

  /**
   * `object` is new and belongs to the caller: values in it are replaced by equal ones of its previous version, so that
   * a comparison of references tells what has changed, or by those of another task.
   */
  share(object: StoredObject, previous?: StoredObject): StoredObject {
    if (object.kind !== 'task') return previous === undefined ? object : sharedWith(object, previous);
    const sample = this.#samples.get(object.serviceId);
    if (sample === undefined && this.#samples.size >= samplesMax) this.#samples.clear();
    this.#samples.set(object.serviceId, object);
    if (previous === undefined) return sample === undefined ? object : sharedWith(object, sample);
    shareWith(object.status, sample?.status);
    return sharedWith(object, previous);
  }
}

function sharedWith(object: StoredObject, sample: StoredObject): StoredObject {
  return shareWith(object, sample) === sample ? sample : object;
}

/** Returns `sample` if it equals `value`; otherwise `value`, with its equal parts taken from the sample. */
function shareWith(value: unknown, sample: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value === sample ? sample : value;
  if (typeof sample !== 'object' || sample === null || Array.isArray(value) !== Array.isArray(sample))
    return value;
  const keys = Object.keys(value);
  const sampleKeys = Object.keys(sample);
  // NOTE: the order of the keys must also match, so that the object is written in the same way.
  let isEqual = keys.length === sampleKeys.length && keys.every((key, at) => key === sampleKeys[at]);
  for (const key of keys) {
    const own: unknown = Reflect.get(value, key);
    const other: unknown = Object.hasOwn(sample, key) ? Reflect.get(sample, key) : undefined;
    const shared = shareWith(own, other);
    if (shared !== other || own === undefined) isEqual = false;
    else if (typeof own === 'string' || typeof own === 'object') Reflect.set(value, key, shared);
  }
  return isEqual ? sample : value;
}
