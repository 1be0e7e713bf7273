import { join } from 'node:path';
import { AppError, isAppError } from '../../base/app-error.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { humanSize } from '../../base/units.ts';
import { ensureDir, fileFacts, removeTree } from '../../os/files.ts';
import { hasReflinks } from '../../os/programs/rsync.ts';
import { realClock } from '../../os/real-clock.ts';
import type { Pause } from '../../os/standby/freeze.ts';
import {
  approach,
  areUnchanged,
  complete,
  completeIfIdle,
  filesOf,
  hasExactTimes,
  type StillCopy,
} from '../../os/standby/still-copy.ts';
import { measureData } from '../../os/tree-size.ts';
import type { Engine as WholeEngine } from '../engine.ts';
import { cachedCopies, type CachedCopy } from './cached-copies.ts';
import { roomIn, withinRoom } from './room.ts';
import { checkVolumeName } from './volume-files.ts';

type Engine = Pick<WholeEngine, 'containers' | 'info'>;

type Wanted = {
  /** Names the copy, like a volume. One command at a time may use an ID. */
  readonly id: string;
  /** Directories or files of this machine, such as the mount points of volumes. */
  readonly sources: readonly string[];
  /** The IDs of the containers that can write to them, running or not. */
  readonly writers: () => readonly string[];
  readonly pauseMsMax: number;
  readonly signal: AbortSignal;
};

/**
 * Copies directories as they were at one moment, as if their programs had been killed then. The containers only pause
 * for what has changed during the copy. Returns the directory of each copy, which stays as it is until the next call
 * with the same ID, `dropStillCopy`, or the next start of the daemon. Needs rsync.
 * Errors: ENGINE_PAUSE_EXCEEDED, ENGINE_VOLUME_COPY, ENGINE_VOLUME_IN_USE, ENGINE_UNSUPPORTED.
 */
export async function takeStillCopy(
  engine: Engine,
  wanted: Wanted,
): Promise<Pause & { readonly dirs: readonly string[] }> {
  const { id, sources, signal } = wanted;
  const copies = sources.map((source) => stillCopyOf(engine, id, source));
  await cachedCopies.reclaim(placeOf(engine, id));
  try {
    for (const copy of copies) {
      await checkSpace(copy, signal);
      await withinRoom(copy, signal, (until) => approach(copy, until));
    }
    return { ...(await completeAll(engine, wanted, copies)), dirs: copies.map(filesOf) };
  } catch (error) {
    if (signal.aborted || isAppError(error, 'ENGINE_PAUSE_EXCEEDED')) throw error;
    // The disk may be full, and the containers need it more.
    await dropStillCopy(engine, id);
    throw isAppError(error) ? error : copyError(`the copy has failed: ${String(error)}`);
  }
}

export async function dropStillCopy(engine: Engine, id: string): Promise<void> {
  await cachedCopies.reclaim(placeOf(engine, id));
  await removeTree(placeOf(engine, id));
}

/**
 * Leaves a copy for the next call with its ID, as long as the disk can spare it (cached-copies.ts). It is dropped if
 * that call could miss a change.
 */
export async function keepStillCopy(
  engine: Engine,
  id: string,
  { sources, hasOriginal, signal }: Pick<CachedCopy, 'hasOriginal'> & Pick<Wanted, 'sources' | 'signal'>,
): Promise<void> {
  const areExact = await Promise.all(sources.map((one) => hasExactTimes(one).catch(() => false)));
  if (areExact.includes(false)) return dropStillCopy(engine, id);
  const dir = placeOf(engine, id);
  const usedBytes = await sizeOf(dir);
  // The originals may share the blocks, even from another subvolume of Btrfs.
  const freedBytes = (await hasReflinks({ source: dir, dir }, signal)) ? 0 : usedBytes;
  await cachedCopies.keep(dir, { usedBytes, freedBytes, hasOriginal });
}

/** Leaves a copy for the next step of a standby, unless the applications need its space before that. */
export async function restStillCopy(engine: Engine, id: string): Promise<void> {
  const dir = placeOf(engine, id);
  const usedBytes = await sizeOf(dir);
  await cachedCopies.keep(dir, { usedBytes, freedBytes: 0, isBusy: true, hasOriginal: () => true });
}

/** Runs `use` with a resting copy; false if the copy has given way. */
export function withStillCopy(engine: Engine, id: string, use: () => Promise<void>): Promise<boolean> {
  return cachedCopies.whileUsed(placeOf(engine, id), use);
}

export function stillCopyOf(engine: Engine, id: string, source: string): StillCopy {
  return { source, dir: join(placeOf(engine, id), sha256Hex(source).slice(0, 16)) };
}

/** The start of the daemon removes `.still`, like every name with a dot among the volumes. */
function placeOf(engine: Engine, id: string): string {
  checkVolumeName(id);
  return join(engine.info().dataRoot, 'volumes', '.still', id);
}

/** The IDs of the containers that mount one of these volumes for writing. */
export function writersOf({ containers }: Engine, names: readonly string[]): string[] {
  return containers
    .list()
    .map(({ id }) => id)
    .filter((id) =>
      containers
        .mounts(id)
        .some((one) => one.kind === 'volume' && !one.readOnly && names.includes(one.volumeName)),
    );
}

async function completeAll(
  { containers }: Engine,
  { writers, pauseMsMax, signal }: Wanted,
  copies: readonly StillCopy[],
): Promise<Pause> {
  const timeMs = realClock.nowMs();
  const idle: StillCopy[] = [];
  for (const copy of copies)
    if (await withinRoom(copy, signal, (until) => completeIfIdle(copy, until))) idle.push(copy);
  if (idle.length === copies.length) return { timeMs, pauseMs: 0 };
  const ids = writers();
  const started = new AbortController();
  const unsubscribe = containers.onEvent(({ kind, containerId }) => {
    if (kind !== 'starting' || ids.includes(containerId) || !writers().includes(containerId)) return;
    const message = `container ${containers.get(containerId)?.name} has started during the copy`;
    started.abort(new AppError({ code: 'ENGINE_VOLUME_IN_USE', message, hint: 'try again' }));
  });
  try {
    return await containers.whileFrozen(ids, pauseMsMax, async (thawed) => {
      const until = AbortSignal.any([signal, thawed, started.signal]);
      const changed = [
        ...copies.filter((one) => !idle.includes(one)),
        ...(await changedAmong(idle, until)),
      ];
      for (const copy of changed) await withinRoom(copy, until, (own) => complete(copy, own));
      until.throwIfAborted();
    });
  } finally {
    unsubscribe();
  }
}

/** Looks at all copies at once, and at each half only if something has changed. */
async function changedAmong(
  copies: readonly StillCopy[],
  signal: AbortSignal,
): Promise<readonly StillCopy[]> {
  if (await areUnchanged(copies, signal)) return [];
  if (copies.length === 1) return copies;
  const middle = copies.length >> 1;
  return [
    ...(await changedAmong(copies.slice(0, middle), signal)),
    ...(await changedAmong(copies.slice(middle), signal)),
  ];
}

async function checkSpace(copy: StillCopy, signal: AbortSignal): Promise<void> {
  await ensureDir(copy.dir, 0o700);
  const sizeBytes = (await hasReflinks(copy, signal))
    ? 0
    : (await sizeOf(copy.source)) - (await sizeOf(filesOf(copy)));
  const roomBytes = await roomIn(copy.dir);
  if (sizeBytes > roomBytes)
    throw copyError(
      `the copy needs ${humanSize(sizeBytes)} on the volume's own node, ` +
        `which can spare ${humanSize(Math.max(0, roomBytes))}`,
    );
}

async function sizeOf(path: string): Promise<number> {
  const facts = await fileFacts(path);
  return facts?.kind === 'file'
    ? facts.sizeBytes
    : ((await measureData([path])).get(path)?.sizeBytes ?? 0);
}

function copyError(message: string): AppError {
  return new AppError({
    code: 'ENGINE_VOLUME_COPY',
    message,
    hint: "on the volume's node: flotilla system df",
  });
}
