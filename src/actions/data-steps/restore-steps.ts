import { dirname, join } from 'node:path';
import type { BackupStep, BackupStepResult } from '../../api/app-backups.ts';
import { humanSize } from '../../base/units.ts';
import { PathPlace } from '../../engine/volume/places/path-place.ts';
import { containersIn, requireOwnParent } from '../../engine/volume/places/path-users.ts';
import type { OpenPlace } from '../../engine/volume/places/place.ts';
import { VolumePlace } from '../../engine/volume/places/volume-place.ts';
import { lastReserveOf, usableBytes, withinRoom } from '../../engine/volume/room.ts';
import type { Incoming } from '../../engine/volume/volume-transfers.ts';
import { asideOf, type Place } from '../../model/backups/records.ts';
import { fileInVolume } from '../../model/backups/rehearsal.ts';
import { dumpTag } from '../../model/data/snapshots.ts';
import { resolveLinks } from '../../os/exchange.ts';
import {
  ensureDir,
  fileFacts,
  listDir,
  openGrowing,
  pathExists,
  removeTree,
  renamePath,
} from '../../os/files.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import { leastSpaceFor, restoreFiles } from '../../os/programs/restic.ts';
import { treeSizes } from '../../os/tree-size.ts';
import type { Context } from '../context.ts';
import { backupFailure, containerFor, runDump, runLoad, strictly } from './container-command.ts';
import { makeFormerDirs } from './former-owners.ts';
import { repositoryOn } from './repository.ts';
import { isSpared, pathToReplace, removeUnusedStandIn, spareSystemPath } from './system-paths.ts';

/* A node's steps in a restore. They bring the files, and engine/volume/places puts those in place. */

type Step<Kind> = Extract<BackupStep, { readonly kind: Kind }>;
type Saved = Pick<Step<'fetch'>, 'snapshot' | 'content'>;
type Call = Pick<Repository, 'signal' | 'warn'>;
type Staging = { readonly place: Place; readonly suffix: string };

/** A dump waits where nothing can mount it, and its volume gets an empty directory. */
export async function fetchPart(
  context: Context,
  step: Step<'fetch'>,
  repository: Repository,
): Promise<BackupStepResult> {
  const { place, content } = step;
  const { signal, warn } = repository;
  if (place.kind === 'path') await preparePath(context, step, warn);
  else if (content === 'dump')
    await receivePart(context, { ...step, incoming: dumpOf(step) }, repository);
  const fetch = (dir: string): Promise<string> =>
    (place.kind === 'path' ? fetchEntry : fetchVolumeFiles)(context, { ...step, dir }, repository);
  return { inode: await (await placeOf(context, step)).stage(fetch, signal) };
}

/** Creates the stand-in of a path or the directories above it, and warns of the mounts that stay as they are. */
async function preparePath(context: Context, step: Step<'fetch'>, warn: Call['warn']): Promise<void> {
  const { place, owners } = step;
  requireOwnParent(context.engine, place.name);
  await spareSystemPath(step, warn);
  const { untouched } = await (await placeOf(context, step)).check();
  for (const one of untouched)
    warn(`${one} is not restored: it is a read-only mount, or that of a file`);
  await makeFormerDirs(context, dirname(await resolveLinks(place.name)), { owners, warn });
}

/** Returns the directory that a volume gets: the saved one, one with the saved file, or an empty one for a dump. */
async function fetchVolumeFiles(
  context: Context,
  saved: Saved & { readonly dir: string },
  repository: Repository,
): Promise<string> {
  if (saved.content === 'dir') return fetchEntry(context, saved, repository);
  const files = join(saved.dir, 'files');
  await ensureDir(files, 0o755);
  if (saved.content === 'file') {
    const file = await fetchEntry(context, { ...saved, dir: join(saved.dir, 'file') }, repository);
    await renamePath(file, join(files, fileInVolume));
  }
  return files;
}

/** Like `fetchPart`, with an empty directory. */
export async function fetchEmpty(
  context: Context,
  step: Staging,
  { signal }: Call,
): Promise<BackupStepResult> {
  const create = (dir: string): Promise<string> => ensureDir(dir, 0o755).then(() => dir);
  return { inode: await (await placeOf(context, step)).stage(create, signal) };
}

/** Writes the dump of a running container to where `loadPart` finds it, without filling the disk. */
export async function fetchDump(
  { engine }: Context,
  step: Step<'fetch-dump'>,
  call: Call,
): Promise<BackupStepResult> {
  const container = containerFor(engine, { ...step, name: step.place.name });
  const fill = async (dir: string): Promise<void> => {
    const reserveBytes = lastReserveOf(await usableBytes(dir));
    const file = await openGrowing(join(dir, dumpTag));
    await withinRoom({ dir, reserveBytes }, call.signal, (signal) =>
      runDump({ ...call, signal, engine, container, command: step.command }, async (output) => {
        for await (const chunk of output) await file.write(chunk);
      }),
    ).finally(file.close);
  };
  await (await engine.volumes.transfers()).receiveBy(dumpOf(step), fill, call.signal);
  return {};
}

/** Like `fetchPart`, with the files that an earlier command has replaced in a path. */
export async function fetchKeptPath(
  context: Context,
  step: Step<'fetch-kept'>,
): Promise<BackupStepResult> {
  return { inode: await (await pathPlaceOf(context, step)).stageKept(step.formerSuffix) };
}

/** The size of the former files of a path, by their path; nothing if they are gone. */
export async function measureKeptPath(context: Context, step: Staging): Promise<BackupStepResult> {
  const kept = await (await pathPlaceOf(context, step)).keptPaths();
  const sizes = new Map(await treeSizes(kept));
  for (const one of kept) {
    const facts = await fileFacts(one);
    if (facts?.kind === 'file') sizes.set(one, facts.sizeBytes);
  }
  return { sizes: Object.fromEntries(sizes) };
}

/** Runs the checks of `fetchPart`, and changes nothing. */
export async function inspectPart(
  context: Context,
  step: Step<'inspect'>,
  call: Call,
): Promise<BackupStepResult> {
  const { place, repository, snapshot } = step;
  const { dir, ...found } =
    place.kind === 'path' ? await inspectPath(context, step) : { dir: context.engine.info().dataRoot };
  if (repository !== undefined && snapshot !== undefined)
    await requireSpace(context, { snapshot, dir }, repositoryOn(context, repository, call));
  return found;
}

/** Describes a path that a restore would replace. `dir`: a directory on the disk that gets the files. */
async function inspectPath(
  { engine }: Context,
  step: Step<'inspect'>,
): Promise<BackupStepResult & { readonly dir: string }> {
  const { name } = step.place;
  const path = await resolveLinks(name);
  const isMissing = !(await pathExists(path));
  if (await isSpared(step)) return { isMissing, dir: dirname(path), isSpared: true };
  const { dir, fixedDirs } = await new PathPlace(engine, { name, path, suffix: '' }).check();
  const containerIds = (await containersIn(engine, path)).map((one) => one.id);
  return { isMissing, isFixed: fixedDirs.length > 0, containerIds, dir };
}

/** Brings the next files of a volume, or its dump, to this node. A failure leaves nothing. */
export async function receivePart(
  context: Context,
  { incoming, ...saved }: Saved & { readonly incoming: Incoming },
  repository: Repository,
): Promise<void> {
  const transfers = await context.engine.volumes.transfers();
  const fill = async (dir: string): Promise<void> => {
    const entry = await fetchEntry(context, { ...saved, dir: join(dir, 'fetched') }, repository);
    await renamePath(entry, join(dir, saved.content === 'dump' ? dumpTag : '_data'));
    await removeTree(join(dir, 'fetched'));
  };
  await transfers.receiveBy(incoming, fill, repository.signal).catch(async (error: unknown) => {
    await transfers.discard(incoming);
    throw error;
  });
}

/** Writes the one entry of a snapshot to `dir`, without filling the disk. Returns its path. */
export async function fetchEntry(
  context: Context,
  { snapshot, content, dir }: Saved & { readonly dir: string },
  repository: Repository,
): Promise<string> {
  await ensureDir(dir);
  const reserveBytes = await requireSpace(context, { snapshot, dir }, repository);
  await withinRoom({ dir, reserveBytes }, repository.signal, (signal) =>
    restoreFiles({ ...repository, signal }, snapshot, dir),
  );
  const [name = '', ...others] = await listDir(dir);
  const kind = (await fileFacts(join(dir, name)))?.kind;
  // NOTE: a link in its place would lead anywhere on this node.
  if (others.length > 0 || name === '' || kind !== (content === 'dir' ? 'dir' : 'file'))
    throw backupFailure(`snapshot ${snapshot} does not have the expected data`);
  return join(dir, name);
}

/** Returns the space that has to stay free. */
async function requireSpace(
  { facts }: Context,
  { snapshot, dir }: { readonly snapshot: string; readonly dir: string },
  repository: Repository,
): Promise<number> {
  const [leastBytes, availableBytes] = [
    await leastSpaceFor(repository, { id: snapshot }),
    await usableBytes(dir),
  ];
  const reserveBytes = lastReserveOf(availableBytes);
  if (leastBytes + reserveBytes > availableBytes)
    throw backupFailure(
      `${facts.hostname} has ${humanSize(availableBytes)} free, and the snapshot needs ${humanSize(leastBytes)}, ` +
        `plus a reserve of ${humanSize(reserveBytes)}`,
      'nothing was changed; on that node: flotilla system prune',
    );
  return reserveBytes;
}

export async function swapPart(context: Context, step: Step<'swap'>): Promise<BackupStepResult> {
  const { place, suffix, inode, isUndo, labels, isForDump } = step;
  const opened = await placeOf(context, step);
  await (isUndo ? opened.undo(inode) : opened.swap(inode, { labels, keepsOwner: isForDump }));
  const hasStandIn =
    place.kind === 'path' &&
    (await pathToReplace(place.name, suffix)) !== (await resolveLinks(place.name));
  return hasStandIn ? { isSpared: true } : {};
}

/** Loads the dump of a restore, and ends that before the database fills the disk under other applications. */
export async function loadPart(
  context: Context,
  step: Step<'load'>,
  call: Call,
): Promise<BackupStepResult> {
  const load = {
    ...step,
    name: step.place.name,
    command: strictly(step.command),
    incoming: dumpOf(step),
  };
  const dir =
    (await context.engine.volumes.get(load.name))?.mountpoint ?? context.engine.info().dataRoot;
  const reserveBytes = lastReserveOf(await usableBytes(dir));
  await withinRoom({ dir, reserveBytes }, call.signal, (signal) =>
    loadDump(context, load, { ...call, signal }),
  );
  return {};
}

/** Passes a received dump to a command in the container of the volume `name`, and then removes the dump. */
export async function loadDump(
  { engine }: Context,
  step: Parameters<typeof containerFor>[1] & { readonly command: string; readonly incoming: Incoming },
  call: Call,
): Promise<void> {
  const { command, incoming } = step;
  const transfers = await engine.volumes.transfers();
  const load = async (dir: string): Promise<void> => {
    if ((await fileFacts(join(dir, dumpTag))) === null)
      throw backupFailure(
        'the dump is gone, because the daemon of its node was restarted',
        'run the command again',
      );
    await runLoad(
      { ...call, engine, container: containerFor(engine, step), command },
      join(dir, dumpTag),
    );
  };
  // This also writes what the command has stored to disk.
  await transfers.receiveBy(incoming, load, call.signal).finally(() => transfers.discard(incoming));
}

/** Removes what lies beside the place, unless those are former files. */
export async function finishPart(context: Context, step: Step<'finish'>): Promise<BackupStepResult> {
  const { place, suffix, inode } = step;
  const kept = await (await placeOf(context, step)).finish(inode);
  if (place.kind === 'path') await removeUnusedStandIn(place.name, suffix);
  else await (await context.engine.volumes.transfers()).discard(dumpOf(step));
  return kept === null ? {} : { kept };
}

async function placeOf(context: Context, step: Staging): Promise<OpenPlace> {
  const { place, suffix } = step;
  return place.kind === 'path'
    ? pathPlaceOf(context, step)
    : new VolumePlace(context.engine, { name: place.name, suffix });
}

async function pathPlaceOf(
  { engine }: Context,
  { place: { name }, suffix }: Staging,
): Promise<PathPlace> {
  return new PathPlace(engine, { name, path: await pathToReplace(name, suffix), suffix });
}

function dumpOf({ place, suffix }: Staging): Incoming {
  return { name: `${asideOf(place, suffix)}.dump`, id: suffix };
}
