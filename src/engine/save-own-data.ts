import { join } from 'node:path';
import { firstOf } from '../base/units.ts';
import { AppError } from '../base/app-error.ts';
import type { Log } from '../base/log.ts';
import { sha256Hex } from '../base/sha256.ts';
import { type ContainerInfo, isUp } from '../model/container.ts';
import { copyLabels, isUnknownCopy, keptName } from '../model/data/data-hold.ts';
import { parentOf } from '../model/data/find-own-data.ts';
import { ownDataLabels } from '../model/data/own-data.ts';
import { roomForUnknown } from '../model/data/unknown-files.ts';
import { volumeKeyOf } from '../model/generated-keys.ts';
import { diskSpace, fileFacts, freeBytes, removeTree } from '../os/files.ts';
import { readPlainFile } from '../os/plain-file.ts';
import { closeRootfs, openRootfs, type Rootfs } from '../os/rootfs.ts';
import { treeSizes } from '../os/tree-size.ts';
import type { Engine, OwnDataLeft, OwnDataWanted } from './engine.ts';
import { described, type OwnPlace, placesOf } from './own-data.ts';
import { copyUp } from './volume/copy-up.ts';
import { lastReserveOf, withinRoom } from './volume/room.ts';

/** A place of a container, and the volume that it is to become. Without `wanted`, the container is being removed. */
type Saving = {
  readonly container: ContainerInfo;
  readonly place: OwnPlace;
  readonly wanted: OwnDataWanted | null;
  /** Names the files that were deleted, because the disk had no room for them. */
  readonly dropped?: string;
  readonly digest?: string | undefined;
};

/** Larger copies are not compared with earlier ones. */
const compared = { filesMax: 20, maxBytes: 64 * 1024 };

/**
 * Saves what a stopped container has written outside its mounts: one place into its new volume, or all places into kept
 * volumes. What has been saved since its last run is skipped.
 */
export async function saveOwnData(
  { engine, log }: { readonly engine: Engine; readonly log: Log },
  id: string,
  how: OwnDataWanted | OwnDataLeft,
): Promise<void> {
  const wanted = 'path' in how ? how : null;
  const container = engine.containers.get(id);
  if (container?.startedMs == null) return;
  const volumes = await engine.volumes.list();
  const saved = volumes.flatMap(({ labels }) =>
    labels[ownDataLabels.run] === runOf(container) ? (labels[ownDataLabels.path] ?? []) : [],
  );
  const named = wanted === null ? saved : [wanted.path];
  // The unknown files come first, because dropping some makes room on a full disk.
  for (const found of (await placesOf(engine, id, { named, limit: Infinity })).toReversed()) {
    const place = 'hasServed' in how && !how.hasServed ? { ...found, isUnknown: true } : found;
    if (wanted === null ? saved.includes(place.path) : wanted.path !== place.path) continue;
    const digest = place.isUnknown === true ? digestOf(engine, container, place) : undefined;
    // The program writes these files at each start, and one copy is enough.
    if (digest !== undefined && volumes.some((one) => one.labels[ownDataLabels.digest] === digest))
      continue;
    const saving = { container, place, wanted, digest };
    if (place.isUnknown !== true) await save(engine, saving);
    // Nobody has asked for this copy, so its failure must not keep the other data from being saved.
    else
      await withRoom(engine, saving, log)
        .then((left) => save(engine, left))
        .catch((error: unknown) =>
          log.warn('engine.unknown-files-not-saved', { path: place.path, error: String(error) }),
        );
  }
}

/** Identifies a few small files of a service by their names and contents. */
function digestOf({ paths }: Engine, container: ContainerInfo, place: OwnPlace): string | undefined {
  if (place.files.length > compared.filesMax) return undefined;
  const { projectName, serviceName } = described(container, place);
  const hashes = place.files.toSorted().map((name) => {
    const found = readPlainFile(join(paths(container.id).rootfs.upper, name), compared);
    return found.kind === 'file' ? [name, sha256Hex(found.content)] : null;
  });
  return hashes.includes(null)
    ? undefined
    : sha256Hex(JSON.stringify([projectName, serviceName, hashes]));
}

function runOf({ id, startedMs }: ContainerInfo): string {
  return `${id} ${startedMs}`;
}

/**
 * Makes room for a copy of unknown files, as `roomForUnknown` decides. Only copies of the same application give way.
 * Returns what is left to save.
 */
async function withRoom({ volumes, paths, info }: Engine, saving: Saving, log: Log): Promise<Saving> {
  const { container, place } = saving;
  const { upper } = paths(container.id).rootfs;
  const files = [];
  for (const name of place.files)
    files.push({ name, sizeBytes: (await fileFacts(join(upper, name)))?.sizeBytes ?? 0 });
  const { projectName } = described(container, place);
  const older = (await volumes.list())
    .filter((one) => one.labels[copyLabels.owner]?.startsWith(`${projectName}/`) === true)
    .filter((one) => isUnknownCopy(one) && one.labels[ownDataLabels.run] !== runOf(container))
    .filter((one) => volumes.usersOf(one.name).length === 0)
    .sort((a, b) => a.createdMs - b.createdMs);
  const sizes = await treeSizes(older.map((one) => one.mountpoint));
  const copies = older.map(({ name, mountpoint }) => ({ name, sizeBytes: sizes.get(mountpoint) ?? 0 }));
  const disk = await diskSpace(join(info().dataRoot, 'volumes')).catch(() => diskSpace(upper));
  const room = roomForUnknown({ files, copies, disk });
  const [names = [], removed = []] = [room.dropped, room.removed].map((all) =>
    all.map((one) => one.name),
  );
  const dropped = firstOf(names);
  if (names.length + removed.length > 0)
    log.warn('engine.unknown-files-give-way', {
      container: container.name,
      dropped,
      removed: removed.join(', '),
    });
  for (const name of names) await removeTree(join(upper, name));
  for (const name of removed) await volumes.remove(name);
  return {
    ...saving,
    place: { ...place, files: [...new Set(place.files).difference(new Set(names))] },
    dropped,
  };
}

async function save(engine: Engine, saving: Saving): Promise<void> {
  const { container, place, wanted, dropped = '', digest } = saving;
  const { keptAs, projectName, serviceName } = described(container, place);
  const key = wanted?.key ?? volumeKeyOf(serviceName, place.path);
  const ofKept = {
    [copyLabels.of]: wanted?.name ?? `${projectName}_${key}`,
    [copyLabels.owner]: `${projectName}/${key}`,
    ...(place.isUnknown === true && { [copyLabels.unknown]: 'true' }),
    ...(dropped !== '' && { [ownDataLabels.dropped]: dropped }),
    ...(dropped === '' && digest !== undefined && { [ownDataLabels.digest]: digest }),
  };
  const present = wanted && (await engine.volumes.get(wanted.name));
  const filledBy = present?.labels[ownDataLabels.run];
  // A failed deployment has filled it from this very container, or from its volume, which has been in use since.
  const isOutdated =
    present !== null &&
    filledBy !== undefined &&
    (filledBy.startsWith(container.id) ||
      (place.inVolume !== undefined && wanted?.labels !== undefined)) &&
    engine.volumes.usersOf(present.name).length === 0;
  const labels = isOutdated ? present.labels : present === null ? wanted?.labels : undefined;
  const incoming = {
    name: labels === undefined || wanted === null ? keptAs : wanted.name,
    id: container.id,
  };
  const transfers = await engine.volumes.transfers();
  try {
    const never = new AbortController().signal;
    const fillDir = async (dir: string): Promise<void> =>
      withinRoom({ dir, reserveBytes: lastReserveOf(await freeBytes(dir)) }, never, (signal) =>
        fill(engine, saving, { dir, signal }),
      );
    await transfers.receiveBy(incoming, fillDir, never);
    if (isOutdated)
      await engine.volumes.rename(present, {
        name: keptName(present.name, {
          verb: 'replaced',
          nowMs: present.createdMs,
          id: sha256Hex(`${present.createdMs}`),
        }),
        labels: { ...ofKept, [ownDataLabels.run]: '' },
      });
    await transfers.makeVolume(incoming, {
      ...(labels ?? ofKept),
      [ownDataLabels.path]: place.path,
      [ownDataLabels.run]: runOf(container),
    });
  } finally {
    await transfers.discard(incoming);
  }
}

/** Creates `_data` in `dir`, with the files of a place. */
function fill(
  engine: Engine,
  { container, place: { path, form, files, inVolume }, wanted }: Saving,
  { dir, signal }: { readonly dir: string; readonly signal: AbortSignal },
): Promise<void> {
  const target = form === 'file' ? parentOf(path) : path;
  const only = form === 'directory' ? undefined : files.map((one) => `./${one.slice(target.length)}`);
  return engine.containers.withRoot(container.id, async (mounted) => {
    // A running container could redirect the copy with links, and would write on after it.
    if (isUp(engine.containers.get(container.id) ?? container))
      throw new AppError({
        code: 'ENGINE_CONTAINER_RUNNING',
        message: `${container.name} is running, so ${path} can't be copied`,
        hint: 'try again',
      });
    using opened = new DisposableStack();
    const open = (at: string): Rootfs => opened.adopt(openRootfs(at), closeRootfs);
    const isShared = inVolume !== undefined;
    // If a deployment fails, the container runs again, so it must share no file with its new volume.
    const linkedFrom =
      wanted === null && !isShared ? open(engine.paths(container.id).rootfs.upper) : undefined;
    await copyUp(
      { root: open(inVolume?.mountpoint ?? mounted), target: inVolume?.dir ?? target },
      { dir, to: join(dir, '_data'), only, isShared, linkedFrom, signal },
    );
  });
}
