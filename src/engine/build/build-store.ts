import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import { ensureDir, listDir, readTextIfThere, removeTree } from '../../os/files.ts';
import {
  isSymlinkSync,
  pathExistsSync,
  makeDirExact,
  makeSymlinkSync,
  renamePathSync,
  replaceFileSync,
} from '../../os/sync-files.ts';
import { isRecord, numberIn, parseTrustedJson, textIn } from '../../base/record.ts';

/**
 * The files written by one step, in a directory. Once an image uses it, it becomes a layer of the image
 * store, under its diff ID.
 */
export type BuiltLayer = {
  readonly id: string;
  diffId: string | null;
  sizeBytes: number;
  readonly createdMs: number;
};

/** A completed step: the layer it created, or null if it changed nothing. */
export type StepRecord = {
  readonly key: string;
  /** The previous step in its stage, which this one depends on. */
  readonly parent: string;
  readonly layer: BuiltLayer | null;
  readonly title: string;
  /** When it ran; 0 if that is unknown. */
  readonly createdMs: number;
  usedMs: number;
};

const formatVersion = 2;
/** The precision of the last use after a restart. */
const usedStepMs = 3_600_000;

/**
 * The build cache, shared by all projects. Below `root`:
 *
 *     layers/<id>/    the files of a layer that no image has yet
 *     steps/<key>     one record per step
 *     digests/<key>   digests of files in stages, so that they are only read once
 *     caches/<hash>/  the directories of `RUN --mount=type=cache`
 *     work/           contexts and mounts of running builds; emptied at the start
 */
export type BuildStore = {
  readonly find: (key: string) => StepRecord | null;
  /** The record is valid until the machine stops; after that, only if it was settled. */
  readonly keep: (record: StepRecord) => void;
  /**
   * In: a function that syncs everything written so far to disk. Records from before the call are permanent
   * afterwards.
   */
  readonly settle: (sync: () => Promise<void>) => Promise<void>;
  readonly digest: (key: string) => Promise<string | null>;
  readonly keepDigest: (key: string, digest: string) => void;
  /** Creates a directory for a new layer, whose files belong in `files`. */
  readonly newLayer: () => { readonly layer: BuiltLayer; readonly dir: string };
  readonly layerDir: (layer: BuiltLayer) => string;
  /** The layer now belongs to the image store. */
  readonly published: (
    layer: BuiltLayer,
    facts: { readonly diffId: string; readonly sizeBytes: number },
  ) => void;
  /** Moves the files of an unneeded layer away, because they may still be mounted. */
  readonly setAside: (layer: BuiltLayer) => void;
  /** Leaves a link where the layer was, until `clearWork`: a step of another build may be about to mount that path. */
  readonly forward: (layer: BuiltLayer, dir: string) => void;
  readonly workDir: (name: string) => string;
  /** Removes what finished builds have left, except for these. Call it when no build is running. */
  readonly clearWork: (but: ReadonlySet<string>) => Promise<void>;
  readonly cacheDir: (name: string) => string;
  readonly cacheNames: () => Promise<readonly string[]>;
  readonly removeCache: (name: string) => Promise<void>;
  /** Keeps these layers of the image store until no build runs, even if their image is removed. Returns them. */
  readonly pin: (diffIds: readonly string[]) => readonly string[];
  /** Diff IDs of layers in the image store that steps have created, or that running builds need. */
  readonly layersInUse: () => readonly string[];
  readonly records: () => readonly StepRecord[];
  /**
   * Removes steps and everything based on them, except for what a running build uses. Returns the removed
   * ones.
   */
  readonly forget: (keys: ReadonlySet<string>) => Promise<ReadonlySet<string>>;
};

type BuildStoreOptions = {
  readonly root: string;
  readonly bootId: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly hasImageLayer: (diffId: string) => boolean;
};

export async function openBuildStore(options: BuildStoreOptions): Promise<BuildStore> {
  const { root, clock, random } = options;
  const dirs = {
    layers: join(root, 'layers'),
    steps: join(root, 'steps'),
    digests: join(root, 'digests'),
    caches: join(root, 'caches'),
    work: join(root, 'work'),
  };
  await removeTree(dirs.work);
  for (const dir of Object.values(dirs)) await ensureDir(dir);
  const records = await readRecords(dirs, options);
  const unsettled = new Set<string>();
  /** Steps used since the first of the running builds started. */
  const busy = new Set<string>();
  /** The layers below running builds. A step that is repeated replaces the record of its former layer. */
  const pinned = new Set<Pick<BuiltLayer, 'diffId'>>();
  /** The layers of steps that failed or were repeated. */
  const clearLayers = async (): Promise<void> => {
    const used = new Set(
      [...records.values()].flatMap(({ layer }) => (layer?.diffId === null ? layer.id : [])),
    );
    for (const name of await listDir(dirs.layers))
      if (!used.has(name)) await removeTree(join(dirs.layers, name));
  };
  await clearLayers();

  const writeRecord = (record: StepRecord): void =>
    replaceFileSync(
      join(dirs.steps, record.key),
      encodeRecord(record, unsettled.has(record.key) ? options.bootId : ''),
    );

  return {
    find: (key) => {
      const record = records.get(key);
      if (record === undefined) return null;
      busy.add(key);
      if (record.layer !== null) pinned.add(record.layer);
      const beforeMs = record.usedMs;
      record.usedMs = clock.nowMs();
      if (record.usedMs - beforeMs > usedStepMs) writeRecord(record);
      return record;
    },
    keep: (record) => {
      records.set(record.key, record);
      busy.add(record.key);
      if (record.layer !== null) pinned.add(record.layer);
      unsettled.add(record.key);
      writeRecord(record);
    },
    settle: async (sync) => {
      const keys = [...unsettled];
      await sync();
      for (const key of keys) unsettled.delete(key);
      for (const record of keys.flatMap((key) => records.get(key) ?? [])) writeRecord(record);
    },
    digest: async (key) => await readTextIfThere(join(dirs.digests, key)),
    keepDigest: (key, digest) => replaceFileSync(join(dirs.digests, key), digest),
    newLayer: () => {
      const layer: BuiltLayer = {
        id: Buffer.from(random.bytes(16)).toString('hex'),
        diffId: null,
        sizeBytes: 0,
        createdMs: clock.nowMs(),
      };
      const dir = join(dirs.layers, layer.id);
      makeDirExact(dir, 0o711);
      return { layer, dir };
    },
    layerDir: (layer) => join(dirs.layers, layer.id),
    published: (layer, { diffId, sizeBytes }) => {
      layer.diffId = diffId;
      layer.sizeBytes = sizeBytes;
      for (const record of records.values()) if (record.layer === layer) writeRecord(record);
    },
    setAside: (layer) => renamePathSync(join(dirs.layers, layer.id), join(dirs.work, layer.id)),
    forward: (layer, dir) => makeSymlinkSync(dir, join(dirs.layers, layer.id)),
    workDir: (name) => join(dirs.work, name),
    clearWork: async (but) => {
      busy.clear();
      pinned.clear();
      for (const name of await listDir(dirs.work))
        if (!but.has(name)) await removeTree(join(dirs.work, name));
      await clearLayers();
    },
    cacheDir: (name) => join(dirs.caches, name),
    cacheNames: async () => await listDir(dirs.caches),
    removeCache: async (name) => {
      const aside = join(dirs.work, name);
      renamePathSync(join(dirs.caches, name), aside);
      await removeTree(aside);
    },
    pin: (diffIds) => {
      for (const diffId of diffIds) pinned.add({ diffId });
      return diffIds;
    },
    layersInUse: () =>
      [...[...records.values()].map((one) => one.layer), ...pinned].flatMap((one) => one?.diffId ?? []),
    records: () => [...records.values()],
    forget: async (keys) => {
      const removed = withChildren(records, keys, busy);
      const layers = new Set<BuiltLayer>();
      // NOTE: removed from memory first, so that no build uses what is being deleted.
      for (const key of removed) {
        const layer = records.get(key)?.layer ?? null;
        if (layer !== null && layer.diffId === null) layers.add(layer);
        records.delete(key);
        unsettled.delete(key);
      }
      for (const { layer } of records.values()) if (layer !== null) layers.delete(layer);
      for (const key of removed) await removeTree(join(dirs.steps, key));
      // It is unknown which of them belong to removed layers, so all are removed and calculated again on
      // demand.
      if (layers.size > 0)
        for (const name of await listDir(dirs.digests)) await removeTree(join(dirs.digests, name));
      for (const { id } of layers) await removeTree(join(dirs.layers, id));
      return removed;
    },
  };
}

/** The records whose layer still exists; the others are removed. */
async function readRecords(
  dirs: { readonly layers: string; readonly steps: string },
  {
    bootId,
    hasImageLayer,
  }: { readonly bootId: string; readonly hasImageLayer: (diffId: string) => boolean },
): Promise<Map<string, StepRecord>> {
  const layers = new Map<string, BuiltLayer>();
  const records = new Map<string, StepRecord>();
  for (const name of await listDir(dirs.steps)) {
    const record = parseRecord(name, await readTextIfThere(join(dirs.steps, name)), { layers, bootId });
    const { layer } = record ?? { layer: null };
    const isThere =
      layer === null ||
      (layer.diffId === null
        ? pathExistsSync(join(dirs.layers, layer.id, 'files')) &&
          !isSymlinkSync(join(dirs.layers, layer.id))
        : hasImageLayer(layer.diffId));
    if (record !== null && isThere) records.set(name, record);
    else await removeTree(join(dirs.steps, name));
  }
  return records;
}

/** The keys with all steps based on them, except for those that a running build depends on. */
function withChildren(
  records: ReadonlyMap<string, StepRecord>,
  keys: ReadonlySet<string>,
  busy: ReadonlySet<string>,
): ReadonlySet<string> {
  const needed = new Set<string>();
  for (let key of busy)
    while (!needed.has(key)) {
      needed.add(key);
      key = records.get(key)?.parent ?? key;
    }
  const children = Map.groupBy(records.values(), (one) => one.parent);
  const removed = new Set([...keys].filter((key) => records.has(key) && !needed.has(key)));
  for (const key of removed)
    for (const child of children.get(key) ?? []) if (!needed.has(child.key)) removed.add(child.key);
  return removed;
}

function encodeRecord({ key: _, ...record }: StepRecord, bootId: string): string {
  return `${JSON.stringify({ version: formatVersion, bootId, ...record })}\n`;
}

/**
 * null if the record is damaged, from another version, or if the machine stopped before its files were on
 * disk: the step is then repeated.
 */
function parseRecord(
  key: string,
  text: string | null,
  { layers, bootId }: { readonly layers: Map<string, BuiltLayer>; readonly bootId: string },
): StepRecord | null {
  const value = parseTrustedJson(text ?? '');
  if (
    !isRecord(value) ||
    value['version'] !== formatVersion ||
    ![bootId, ''].includes(textIn(value, 'bootId'))
  )
    return null;
  const found = value['layer'];
  const layer = isRecord(found)
    ? {
        id: textIn(found, 'id'),
        diffId: textIn(found, 'diffId') || null,
        sizeBytes: numberIn(found, 'sizeBytes'),
        createdMs: numberIn(found, 'createdMs'),
      }
    : null;
  const shared = layer === null ? null : (layers.get(layer.id) ?? layer);
  if (shared !== null) layers.set(shared.id, shared);
  return {
    key,
    parent: textIn(value, 'parent'),
    layer: shared,
    title: textIn(value, 'title'),
    createdMs: numberIn(value, 'createdMs'),
    usedMs: numberIn(value, 'usedMs'),
  };
}
