import { limits } from '../../base/limits.ts';
import { isRecord, listIn, numberIn, parseJson, recordIn, textIn } from '../../base/record.ts';
import { hostPlatform } from '../image/platform.ts';
import type { BuiltLayer, StepRecord } from './build-store.ts';

/**
 * Steps of the build cache in the configuration of an image that has their layers, so that a registry or an
 * archive can pass them on to other machines. A step's key is derived from contents, so it is the same there.
 */
const field = 'flotilla.build-cache';
const formatVersion = 1;

/** The steps that lead to these, themselves included: parents come first. */
export function stepsBelow(
  records: readonly StepRecord[],
  keys: readonly string[],
): readonly StepRecord[] {
  const byKey = new Map(records.map((one) => [one.key, one]));
  const found = new Map<string, StepRecord>();
  for (const last of keys) {
    const chain: StepRecord[] = [];
    for (
      let one = byKey.get(last);
      one !== undefined && !found.has(one.key);
      one = byKey.get(one.parent)
    )
      chain.unshift(one);
    for (const one of chain) found.set(one.key, one);
  }
  return [...found.values()];
}

/** In: steps whose layers all belong to the image store. Out: a field for an image's configuration. */
export function cacheField(steps: readonly StepRecord[]): object {
  return {
    [field]: {
      version: formatVersion,
      steps: steps.map(({ usedMs: _, ...step }) => step),
    },
  };
}

/** The configuration of an image that only carries the cache: its layers are no file system. */
export function cacheDocument(steps: readonly StepRecord[]): object {
  const diffIds = new Set<string>();
  const fitting = steps.filter(({ layer }) => {
    const diffId = layer?.diffId ?? null;
    if (diffId === null || diffIds.has(diffId)) return true;
    if (diffIds.size === limits.imageLayersMax) return false;
    diffIds.add(diffId);
    return true;
  });
  const { os, architecture, variant } = hostPlatform();
  return {
    created: new Date(0).toISOString(),
    architecture,
    os,
    ...(variant === '' ? {} : { variant }),
    config: {},
    rootfs: { type: 'layers', diff_ids: [...diffIds] },
    ...cacheField(fitting),
  };
}

/**
 * The steps in an image's configuration; none if it has no cache of this version. Steps whose layer does not
 * belong to the image are left out. `usedMs`: the time of their last use.
 */
export function readCacheSteps(document: Uint8Array, usedMs: number): readonly StepRecord[] {
  const value = parseJson(Buffer.from(document).toString('utf8'), 'the cache image');
  const cache = isRecord(value) ? recordIn(value, field) : null;
  if (!isRecord(value) || cache === null || cache['version'] !== formatVersion) return [];
  const diffIds = new Set(listIn(recordIn(value, 'rootfs') ?? {}, 'diff_ids') ?? []);
  // Steps with the same layer share it, so that it is only counted once.
  const layers = new Map<string, BuiltLayer>();
  return (listIn(cache, 'steps') ?? []).filter(isRecord).flatMap((step): StepRecord[] => {
    const [key, parent] = [textIn(step, 'key'), textIn(step, 'parent')];
    if (!isKey(key) || !isKey(parent)) return [];
    const createdMs = numberIn(step, 'createdMs');
    const common = { key, parent, title: textIn(step, 'title'), createdMs, usedMs };
    const found = recordIn(step, 'layer');
    if (found === null) return [{ ...common, layer: null }];
    const diffId = textIn(found, 'diffId');
    const id = textIn(found, 'id');
    if (!diffIds.has(diffId) || !/^[0-9a-f]{32}$/.test(id)) return [];
    const layer = layers.get(id) ?? {
      id,
      diffId,
      sizeBytes: numberIn(found, 'sizeBytes'),
      createdMs: numberIn(found, 'createdMs'),
    };
    layers.set(id, layer);
    return layer.diffId === diffId ? [{ ...common, layer }] : [];
  });
}

/** NOTE: keys are used as file names. */
function isKey(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}
