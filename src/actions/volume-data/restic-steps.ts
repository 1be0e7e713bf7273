import { basename, dirname, join } from 'node:path';
import type { VolumeStep, VolumeStepResult } from '../../api/volume-data.ts';
import { humanSize } from '../../base/units.ts';
import { lastReserveOf, withinRoom } from '../../engine/volume/room.ts';
import type { VolumeInfo } from '../../model/container.ts';
import {
  chooseSnapshot,
  factOf,
  manifestTag,
  originOf,
  snapshotText,
  tagsOf,
} from '../../model/data/snapshots.ts';
import { freeBytes } from '../../os/files.ts';
import { proxyVariables } from '../../os/outbound/proxy-rules.ts';
import { requireProgram } from '../../os/programs/program-pipe.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import {
  awaitWritable,
  backUp,
  leastSpaceFor,
  listSnapshots,
  openRepository,
  restoreFiles,
  type Snapshot,
} from '../../os/programs/restic.ts';
import { measureTrees } from '../../os/tree-size.ts';
import type { Context } from '../context.ts';
import { backupFailure, containerFor, runDump, runLoad } from './container-command.ts';
import { asOnePart, forgetOld } from './old-snapshots.ts';
import { whileStopped } from './volume-users.ts';

type Step<Kind> = Extract<VolumeStep, { readonly kind: Kind }>;

/** The tag of a snapshot with a command's output, and the name of its file; other snapshots have the tag `files`. */
export const dump = 'dump';
const tagOf = (volume: string): string => tagsOf({ volume }).join();

/** Errors: ENGINE_PROGRAM_MISSING, ENGINE_VOLUME_BACKUP. */
export async function takeResticStep(
  context: Context,
  step: Step<'open' | 'backup' | 'restore' | 'forget'>,
  { signal, warn }: Pick<Repository, 'signal' | 'warn'>,
): Promise<VolumeStepResult> {
  const repository = repositoryOn(context, step.repository, { signal, warn });
  if (step.kind === 'restore') return { snapshot: await restore(context, step, repository) };
  if (step.kind === 'backup') {
    const { id, sizeBytes } = await backUpVolume(context, step, repository);
    return { snapshot: id, sizeBytes };
  }
  if (step.kind === 'forget') {
    const snapshots = await listSnapshots(repository, tagOf(step.name));
    const partsOf = asOnePart(repository, `volume ${step.name}`);
    const { losses, removalFailure } = await forgetOld(context, repository, {
      ...step,
      snapshots,
      partsOf,
    });
    return { losses, removalFailure };
  }
  await openRepository(repository, step.isToCreate);
  if (step.isToWrite === true) await awaitWritable(repository);
  return {};
}

/** A repository as this node reaches it. Errors: ENGINE_PROGRAM_MISSING. */
export function repositoryOn(
  { facts, daemon, clock, proxies }: Context,
  given: Repository['variables'],
  { signal, warn }: Pick<Repository, 'signal' | 'warn'>,
): Repository {
  requireProgram('restic', facts.hostname);
  const variables = { ...given, ...proxyVariables(proxies) };
  return { variables, cacheDir: join(daemon.rootDir, 'restic-cache'), clock, signal, warn };
}

export async function volumeOn({ engine, facts }: Context, name: string): Promise<VolumeInfo> {
  const volume = await engine.volumes.get(name);
  if (volume !== null) return volume;
  throw backupFailure(
    `${facts.hostname} has no files of volume ${name}`,
    'its service has not started yet',
  );
}

async function backUpVolume(
  context: Context,
  step: Step<'backup'>,
  repository: Repository,
): ReturnType<typeof backUp> {
  const { engine } = context;
  const { name, command, series, installation } = step;
  const volume = await volumeOn(context, name);
  const tags = tagsOf({ volume: name, schedule: series?.name, installation, origin: originOf(volume) });
  if (command !== undefined) {
    const made = await runDump(
      { ...repository, engine, container: containerFor(engine, step), command },
      (input) => backUp(repository, { name: dump, input }, [...tags, dump]),
    );
    await warnOfSmallDump(repository, volume, made.sizeBytes);
    return made;
  }
  // NOTE: as an entry of its parent, the directory keeps its own owner and mode.
  const source = { dir: dirname(volume.mountpoint), name: basename(volume.mountpoint) };
  return whileStopped(engine, { name, signal: repository.signal }, (signal) =>
    backUp({ ...repository, signal }, source, [...tags, 'files']),
  );
}

/** Indexes, logs and compression explain a factor of some hundred, but not this one. */
const smallDumpFactor = 10_000;

export async function warnOfSmallDump(
  { warn, signal }: Repository,
  { name, mountpoint }: VolumeInfo,
  dumpBytes: number,
): Promise<void> {
  const { sizeBytes = 0 } = (await measureTrees([mountpoint], signal)).get(mountpoint) ?? {};
  if (dumpBytes * smallDumpFactor < sizeBytes)
    warn(
      `the dump has only ${humanSize(dumpBytes)}, and volume ${name} has ${humanSize(sizeBytes)}: ` +
        'check that the command saves all databases',
    );
}

/** Files wait for the step `install`. A dump is loaded once it is complete and verified. */
async function restore(
  context: Context,
  step: Step<'restore'>,
  repository: Repository,
): Promise<string> {
  const { engine } = context;
  const { command } = step;
  const snapshot = await chosen(repository, step);
  if (command !== undefined) containerFor(engine, step);
  const transfers = await engine.volumes.transfers();
  const fill = async (dir: string): Promise<void> => {
    await fetchSnapshot(context, repository, { snapshot, dir });
    if (command === undefined) return;
    await runLoad(
      { ...repository, engine, container: containerFor(engine, step), command },
      join(dir, dump),
    );
    await transfers.discard(step);
  };
  await transfers.receiveBy(step, fill, repository.signal).catch(async (error: unknown) => {
    await transfers.discard(step);
    throw error;
  });
  return snapshotText(snapshot);
}

/** Writes a snapshot's files to `dir`, without filling the disk. With holes, their size is only known afterwards. */
export async function fetchSnapshot(
  { facts }: Context,
  repository: Repository,
  { snapshot, dir }: { readonly snapshot: Pick<Snapshot, 'id'>; readonly dir: string },
): Promise<void> {
  const [leastBytes, availableBytes] = [await leastSpaceFor(repository, snapshot), await freeBytes(dir)];
  const reserveBytes = lastReserveOf(availableBytes);
  if (leastBytes + reserveBytes > availableBytes)
    throw backupFailure(
      `${facts.hostname} has ${humanSize(availableBytes)} free, and the snapshot needs ${humanSize(leastBytes)}, ` +
        `plus a reserve of ${humanSize(reserveBytes)}`,
      'nothing was changed; on that node: flotilla system prune',
    );
  await withinRoom({ dir, reserveBytes }, repository.signal, (signal) =>
    restoreFiles({ ...repository, signal }, snapshot.id, dir),
  );
}

/** An older snapshot of the other kind must not take the place of the last one unnoticed. */
async function chosen(
  repository: Repository,
  { from, snapshot: id, command, installation }: Step<'restore'>,
): Promise<Snapshot> {
  const { warn, clock } = repository;
  const all = await listSnapshots(repository, tagOf(from));
  const fits = (one: Snapshot): boolean => one.tags.includes(dump) === (command !== undefined);
  const wanted = { id: id && (await partId(repository, all, id)), installation, nowMs: clock.nowMs() };
  // The application's backups may have the files, and the volume's own a dump, or the other way round.
  const usable = all.filter((one) => fits(one) || factOf(one, 'application') === undefined);
  const [last, found] = [chooseSnapshot(all, wanted), chooseSnapshot(usable, wanted)];
  const list = `restic snapshots --tag ${tagOf(from)}`;
  if (last === null)
    throw backupFailure(
      `the repository has no snapshot ${id === undefined ? '' : `${id} `}of volume ${from}`,
      list,
    );
  const { snapshot, warnings } = found ?? last;
  for (const one of warnings) warn(one);
  if (snapshot !== last.snapshot)
    warn(
      `the application's backup is newer, but has ${command === undefined ? 'a dump' : 'files'}: ` +
        `${snapshotText(last.snapshot)}`,
    );
  if (fits(snapshot)) return snapshot;
  const content =
    command === undefined ? 'a dump, which needs --load' : 'files, which --load is not for';
  throw backupFailure(
    `snapshot ${snapshot.id.slice(0, 8)} has ${content}`,
    `to choose another one with --snapshot: ${list}`,
  );
}

/** The ID of an application's backup stands for the volume's snapshot in that backup. */
async function partId(
  repository: Repository,
  ofVolume: readonly Snapshot[],
  id: string,
): Promise<string> {
  if (ofVolume.some((one) => one.id.startsWith(id))) return id;
  const backup = (await listSnapshots(repository, manifestTag)).find((one) => one.id.startsWith(id));
  if (backup === undefined) return id;
  return ofVolume.find((one) => factOf(one, 'set') === factOf(backup, 'set'))?.id ?? id;
}
