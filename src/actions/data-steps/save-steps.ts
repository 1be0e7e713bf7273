import { basename, dirname } from 'node:path';
import type { BackupStep, BackupStepResult, Saved } from '../../api/app-backups.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { isAppError } from '../../base/app-error.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { humanSize } from '../../base/units.ts';
import type { Engine } from '../../engine/engine.ts';
import {
  dropStillCopy,
  keepStillCopy,
  takeStillCopy,
  writersOf,
} from '../../engine/volume/still-copies.ts';
import type { Place } from '../../model/backups/records.ts';
import type { VolumeInfo } from '../../model/container.ts';
import { isLocalRepository } from '../../model/data/restic-variables.ts';
import { dumpTag, originOf, tagsOf } from '../../model/data/snapshots.ts';
import { identityOf } from '../../os/exchange.ts';
import { fileFacts, pathExists } from '../../os/files.ts';
import { requireProgram } from '../../os/programs/program-pipe.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import { backUp } from '../../os/programs/restic.ts';
import { measureTrees } from '../../os/tree-size.ts';
import type { Context } from '../context.ts';
import { backupFailure, containerFor, runDump } from './container-command.ts';
import { flushRedis } from './flush-redis.ts';
import { whileStopped } from '../../engine/volume/volume-users.ts';
import { steadyPlaceOf } from '../../engine/volume/path-volumes.ts';

type Step<Kind> = Omit<Extract<BackupStep, { readonly kind: Kind }>, 'kind' | 'repository'>;
type Source = Pick<Saved, 'place' | 'origin' | 'isFile'> & { readonly path: string };

/** Saves volumes and paths as they are at one moment: from a still copy, or while their containers are stopped. */
export async function saveFiles(
  context: Context,
  { places, tags, pauseMsMax }: Step<'save'>,
  repository: Repository,
): Promise<BackupStepResult> {
  const { engine } = context;
  using held = new DisposableStack();
  const sources: Source[] = [];
  for (const place of places) sources.push(...(await sourceOf(context, place, repository, held)));
  const sizes = await measureTrees(
    sources.map((one) => one.path),
    repository.signal,
  );
  const upload = async (paths: readonly string[], signal: AbortSignal): Promise<Saved[]> => {
    const saved: Saved[] = [];
    for (const [index, { path, ...source }] of sources.entries()) {
      // NOTE: as an entry of its parent, a directory keeps its own owner and mode.
      const entry = { dir: dirname(paths[index] ?? ''), name: basename(paths[index] ?? '') };
      const volume = source.place.kind === 'volume' ? source.place.name : undefined;
      const { fileCount, modified } = sizes.get(path) ?? {};
      const times =
        modified &&
        [fileCount, modified.oldestMs, modified.newestMs, modified.logNumber ?? []].flat().join(':');
      const own = [...tags, ...tagsOf({ volume, origin: source.origin, times }), 'files'];
      const { id, sizeBytes } = await backUp({ ...repository, signal }, entry, own);
      saved.push({ ...source, snapshot: id, sizeBytes });
    }
    return saved;
  };
  const paths = sources.map((one) => one.path);
  const names = places.flatMap((one) => (one.kind === 'volume' ? one.name : []));
  if (pauseMsMax === undefined) {
    const guarded = names.reduce(
      (inner, name) => (signal: AbortSignal) => whileStopped(engine, { name, signal }, inner),
      (signal: AbortSignal) => upload(paths, signal),
    );
    return { saved: await guarded(repository.signal) };
  }
  // Restic finds the parent of a snapshot by its path.
  const named = sources.map(({ path, isFile }) => (isFile ? `file ${path}` : path));
  const id = `backup.${sha256Hex(named.join('\0')).slice(0, 16)}`;
  const writers = (): string[] => [
    ...new Set([...writersOf(engine, names), ...pathWriters(engine, sources)]),
  ];
  const gaps = await flushRedis(context, writers(), repository.signal);
  try {
    const copy = await takeCopy(context, {
      id,
      sources: paths,
      writers,
      pauseMsMax,
      signal: repository.signal,
    });
    if (typeof copy === 'string') {
      await dropStillCopy(engine, id);
      return { obstacle: copy };
    }
    const saved = await upload(copy.dirs, repository.signal);
    // Unchanged files keep their inodes and times in the copy, so restic doesn't read them at the next backup.
    await keepStillCopy(engine, id, {
      sources: paths,
      hasOriginal: () => areAllThere(engine, sources),
      signal: repository.signal,
    });
    return { saved, pauseMs: copy.pauseMs, gaps };
  } catch (error) {
    await dropStillCopy(engine, id);
    throw error;
  }
}

async function areAllThere({ volumes }: Engine, sources: readonly Source[]): Promise<boolean> {
  for (const { place, origin } of sources) {
    const volume = place.kind === 'volume' ? await volumes.get(place.name) : null;
    const isThere =
      place.kind === 'path'
        ? await pathExists(place.name)
        : volume !== null && originOf(volume) === origin;
    if (!isThere) return false;
  }
  return true;
}

/** Returns the reason if there can't be one. */
async function takeCopy(
  { engine, facts }: Context,
  wanted: Parameters<typeof takeStillCopy>[1],
): Promise<Awaited<ReturnType<typeof takeStillCopy>> | string> {
  try {
    requireProgram('rsync', facts.hostname);
    return await takeStillCopy(engine, wanted);
  } catch (error) {
    if (!isAppError(error) || wanted.signal.aborted) throw error;
    return error.message;
  }
}

export async function saveDump(
  context: Context,
  step: Omit<Step<'dump'>, 'container'> & { readonly container?: string | undefined },
  repository: Repository,
): Promise<BackupStepResult> {
  const { engine } = context;
  const { name, command, tags } = step;
  const volume = await volumeOn(context, name);
  const origin = originOf(volume);
  const { id, sizeBytes } = await runDump(
    { ...repository, engine, container: containerFor(engine, step), command },
    (input) =>
      backUp(repository, { name: dumpTag, input }, [
        ...tags,
        ...tagsOf({ volume: name, origin }),
        dumpTag,
      ]),
  );
  await warnOfSmallDump(repository, volume, sizeBytes);
  return {
    saved: [{ place: { kind: 'volume', name }, snapshot: id, sizeBytes, origin, isFile: false }],
  };
}

/** Indexes, logs and compression explain a factor of some hundred, but not this one. */
const smallDumpFactor = 10_000;

async function warnOfSmallDump(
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

async function volumeOn({ engine, facts }: Context, name: string): Promise<VolumeInfo> {
  const volume = await engine.volumes.get(name);
  if (volume !== null) return volume;
  throw backupFailure(
    `${facts.hostname} has no files of volume ${name}`,
    'its service has not started yet',
  );
}

/** None for a socket or a device. */
async function sourceOf(
  context: Context,
  place: Place,
  { variables }: Repository,
  held: DisposableStack,
): Promise<Source[]> {
  if (place.kind === 'volume') {
    const volume = await volumeOn(context, place.name);
    return [{ place, path: volume.mountpoint, origin: originOf(volume), isFile: false }];
  }
  const path = steadyPlaceOf(place.name, 'saving', held);
  const kind = (await fileFacts(path))?.kind;
  const hint = 'to leave the mount out, give it `x-backup: false`';
  if (kind === undefined) throw backupFailure(`${context.facts.hostname} has no ${place.name}`, hint);
  if (kind !== 'dir' && kind !== 'file') return [];
  const { RESTIC_REPOSITORY: target = '' } = variables;
  const own = [
    context.daemon.rootDir,
    ...(isLocalRepository(target) ? [target.replace(/^local:/, '')] : []),
  ];
  const inner = own.find((one) => isWithin(path, one));
  if (inner !== undefined)
    throw backupFailure(`${place.name} can't be saved, because it contains ${inner}`, hint);
  // Editors and atomic writers replace a single file all the time.
  const origin =
    kind === 'file' ? context.nodeId : `${context.nodeId}.${(await identityOf(path))?.inode}`;
  return [{ place, path, origin, isFile: kind === 'file' }];
}

function pathWriters({ containers }: Engine, sources: readonly Source[]): string[] {
  const paths = sources.flatMap(({ place, path }) => (place.kind === 'path' ? [place.name, path] : []));
  // NOTE: a container that mounts a directory above, as monitors do with `/`, is not paused.
  const writes = (id: string): boolean =>
    containers
      .mounts(id)
      .some(
        (one) =>
          one.kind === 'bind' && !one.readOnly && paths.some((path) => isWithin(path, one.source)),
      );
  return containers
    .list()
    .map(({ id }) => id)
    .filter(writes);
}
