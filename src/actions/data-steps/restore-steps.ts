import { dirname, join } from 'node:path';
import type { BackupStep, BackupStepResult } from '../../api/app-backups.ts';
import { humanSize } from '../../base/units.ts';
import { lastReserveOf, usableBytes, withinRoom } from '../../engine/volume/room.ts';
import type { Incoming } from '../../engine/volume/volume-transfers.ts';
import { asideOf, type Place } from '../../model/backups/records.ts';
import { fileInVolume } from '../../model/backups/rehearsal.ts';
import { copyLabels } from '../../model/data/data-hold.ts';
import { dumpTag } from '../../model/data/snapshots.ts';
import { exchange, identityOf, resolveLinks } from '../../os/exchange.ts';
import {
  ensureDir,
  fileFacts,
  listDir,
  removeTree,
  renamePath,
  syncDir,
  writeFileDurable,
} from '../../os/files.ts';
import { packFiles } from '../../os/packed-files.ts';
import { removeExposedTree } from '../../os/paths/entry-exchange.ts';
import { ownDirOf } from '../../os/paths/own-dir.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import { leastSpaceFor, restoreFiles } from '../../os/programs/restic.ts';
import { setOwnerAndMode } from '../../os/sync-files.ts';
import type { Context } from '../context.ts';
import { backupFailure, containerFor, runLoad, strictly } from './container-command.ts';
import { fetchPath, finishEntries, inspectPath, isMarkOfEntries, swapEntries } from './path-steps.ts';
import { repositoryOn } from './repository.ts';
import { whileStopped } from '../../engine/volume/volume-users.ts';
import { requireOwnParent } from './own-paths.ts';
import { isEmptyEntry, pathToReplace, removeUnusedStandIn, spareSystemPath } from './system-paths.ts';

/**
 * Restored files wait on disk beside their place, and then the two are exchanged. The inode tells which is where, so
 * a step can be repeated or undone after a power cut.
 */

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
  const { place, suffix, content } = step;
  const { signal } = repository;
  if (place.kind === 'path') {
    requireOwnParent(context, place.name);
    await spareSystemPath(step, repository.warn);
    const fetchTo = (dir: string): Promise<string> => fetchEntry(context, { ...step, dir }, repository);
    const mark = await fetchPath(context, step, { ...repository, fetchTo });
    if (mark !== null) return { inode: mark };
  } else {
    const transfers = await context.engine.volumes.transfers();
    const incoming = { name: asideOf(place, suffix), id: suffix };
    const isDump = content === 'dump';
    await receivePart(context, { ...step, incoming: isDump ? dumpOf(step) : incoming }, repository);
    if (isDump)
      await transfers.receiveBy(incoming, (dir) => ensureDir(join(dir, '_data'), 0o755), signal);
  }
  return installAside(context, step);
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

/** Makes the files that a node has received for a volume the volume beside it. Returns the inode of any part. */
export async function installAside(context: Context, step: Staging): Promise<BackupStepResult> {
  const { place, suffix } = step;
  if (place.kind === 'volume') {
    const [name, labels] = [asideOf(place, suffix), { [copyLabels.of]: place.name }];
    const transfers = await context.engine.volumes.transfers();
    await transfers.install({ name, id: suffix, labels }, { name: `${name}.old`, labels });
  }
  return { inode: (await identityOf((await pathsOf(context, step)).aside ?? ''))?.inode };
}

/** Brings the next files of a volume, or its dump, to this node. A failure leaves nothing. */
export async function receivePart(
  context: Context,
  { incoming, ...saved }: Saved & { readonly incoming: Incoming },
  repository: Repository,
): Promise<void> {
  const transfers = await context.engine.volumes.transfers();
  const names = { dir: '_data', file: join('_data', fileInVolume), dump: dumpTag };
  const fill = async (dir: string): Promise<void> => {
    const entry = await fetchEntry(context, { ...saved, dir: join(dir, 'fetched') }, repository);
    if (saved.content === 'file') await ensureDir(join(dir, '_data'), 0o755);
    await renamePath(entry, join(dir, names[saved.content]));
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

export async function swapPart(
  context: Context,
  step: Step<'swap'>,
  signal: AbortSignal,
): Promise<BackupStepResult> {
  const { engine } = context;
  const { place, inode, isUndo, labels = {} } = step;
  if (!isUndo && place.kind === 'path') engine.knownPaths.noteRestored(place.name);
  if (isMarkOfEntries(inode)) return swapEntries(context, step).then(() => ({}));
  if (!isUndo && place.kind === 'volume' && (await engine.volumes.get(place.name)) === null)
    await engine.volumes.create({ name: place.name, driver: 'local', labels, options: {} });
  const { path, aside } = await pathsOf(context, step);
  const isInPlace = path !== null && (await identityOf(path))?.inode === inode;
  if (isInPlace !== isUndo) return {};
  const other = await fileFacts(aside ?? '');
  // Somebody has removed the former files, so there is nothing to put back.
  if (isUndo && other === null) return {};
  if (path === null || aside === null || other === null)
    throw backupFailure(`the restored files of ${place.name} are gone`, 'run the command again');
  const present = await fileFacts(path);
  if (present === null)
    await (other.kind === 'dir' ? ensureDir(path, 0o755) : writeFileDurable(path, ''));
  else if (step.isForDump === true) setOwnerAndMode(aside, present, present.mode);
  const swap = async (): Promise<void> => {
    exchange(path, aside);
    await Promise.all([path, aside].map((one) => syncDir(dirname(one))));
  };
  await (place.kind === 'volume' ? whileStopped(engine, { name: place.name, signal }, swap) : swap());
  return place.kind === 'path' && path !== (await resolveLinks(place.name)) ? { isSpared: true } : {};
}

export async function loadPart(
  context: Context,
  step: Step<'load'>,
  call: Call,
): Promise<BackupStepResult> {
  const command = strictly(step.command);
  await loadDump(context, { ...step, name: step.place.name, command, incoming: dumpOf(step) }, call);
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
  const { volumes } = context.engine;
  const { place, suffix, inode } = step;
  const { path, aside } = await pathsOf(context, step);
  const name = place.kind === 'volume' ? asideOf(place, suffix) : (aside ?? '');
  if (place.kind === 'volume') {
    const transfers = await volumes.transfers();
    for (const one of [dumpOf(step), { name, id: suffix }]) await transfers.discard(one);
    if (inode !== undefined && (await identityOf(path ?? ''))?.inode === inode)
      await transfers.renew(place.name);
  } else {
    const kept = await finishEntries(step);
    if (kept !== null) return { kept };
    await removeTree(`${name}.part`);
    await removeUnusedStandIn(place.name, suffix);
  }
  if (aside === null || (await fileFacts(aside)) === null) return {};
  const isFormer = inode !== undefined && (await identityOf(aside))?.inode !== inode;
  // NOTE: containers of a deployer can put links and pipes into its own directory while the daemon works there.
  const isPlainPath = place.kind === 'path' && ownDirOf(aside) === null;
  if (isFormer && !(await isEmptyEntry(aside)) && !(isPlainPath && isSame(aside, path)))
    return { kept: name };
  if (place.kind === 'volume') await volumes.remove(name);
  else await (isPlainPath ? removeTree(aside) : removeExposedTree(aside));
  return {};
}

const comparedBytesMax = 8 * 1024 * 1024;

/** Most configuration has not changed since the backup, and a second copy of it would only be in the way. */
function isSame(former: string, restored: string | null): boolean {
  try {
    const digest = packFiles(former, comparedBytesMax)?.digest;
    return digest !== undefined && digest === packFiles(restored ?? '', comparedBytesMax)?.digest;
  } catch {
    // A container is changing the files.
    return false;
  }
}

/** null: there is no such volume. */
async function pathsOf(
  { engine: { volumes } }: Context,
  { place, suffix }: Staging,
): Promise<{ readonly path: string | null; readonly aside: string | null }> {
  if (place.kind === 'path') {
    const path = await pathToReplace(place.name, suffix);
    return { path, aside: asideOf({ kind: 'path', name: path }, suffix) };
  }
  const [own, aside] = [await volumes.get(place.name), await volumes.get(asideOf(place, suffix))];
  if (Object.keys(own?.options ?? {}).length > 0)
    return { path: null, aside: aside?.mountpoint ?? null };
  return { path: own?.mountpoint ?? null, aside: aside?.mountpoint ?? null };
}

function dumpOf({ place, suffix }: Staging): Incoming {
  return { name: `${asideOf(place, suffix)}.dump`, id: suffix };
}
