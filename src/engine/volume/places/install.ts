import { dirname, join } from 'node:path';
import { isAppError } from '../../../base/app-error.ts';
import { derived } from '../../../base/derived.ts';
import type { Log } from '../../../base/log.ts';
import { object, optional, parseJsonText, text, type ValueOf } from '../../../base/shape.ts';
import { asideOf } from '../../../model/backups/records.ts';
import { isPathVolume, singleFileLabel, singleFileName } from '../../../model/data/path-volume.ts';
import {
  ensureDir,
  listDir,
  readTextIfThere,
  removeTree,
  syncDir,
  writeFileDurable,
} from '../../../os/files.ts';
import { resolveHostPath } from '../../../os/paths/own-dir.ts';
import { keyedLock } from '../../container/keyed-lock.ts';
import { storedNameOf } from '../stored-name.ts';
import { checkVolumeName, installNotesName } from '../volume-files.ts';
import type { Incoming } from '../volume-transfers.ts';
import { whileStopped } from '../volume-users.ts';
import { PathPlace } from './path-place.ts';
import type { Labels, OpenPlace, PlaceEngine } from './place.ts';
import { VolumePlace } from './volume-place.ts';

/*
 * Takes all steps of a place at once, for the commands that have no record in the store: moves, promotions, and
 * restores of one volume. A note on the node's disk stands in for that record until the swap is complete.
 */

type Note = ValueOf<typeof noteShape>;
const noteShape = object({ name: text, suffix: text, mark: optional(text) });

/** One lock for each place, because the step of a former leader may still be running. */
const lockOf = derived((_engine: PlaceEngine) => keyedLock());

/** In: the name of a volume, or a path. Errors: ENGINE_MOUNT_SOURCE. */
export function openPlace(engine: PlaceEngine, { name, suffix }: Note): OpenPlace {
  return isPathVolume(name)
    ? new PathPlace(engine, { name, path: resolveHostPath(name), suffix })
    : new VolumePlace(engine, { name, suffix });
}

/** Makes received files those of their volume or path, durably. Returns the name of the former files, if it had any. */
export async function installReceived(
  engine: PlaceEngine,
  incoming: Incoming & { readonly labels: Labels; readonly asideName: string },
  signal: AbortSignal,
): Promise<string | null> {
  const { name, labels, asideName } = incoming;
  const kind = isPathVolume(name) ? 'path' : 'volume';
  const suffix = asideName.slice(asideOf({ kind, name }, '').length);
  checkVolumeName(suffix);
  const transfers = await engine.volumes.transfers();
  const install = async (until: AbortSignal): Promise<string | null> => {
    const dir = await transfers.received(incoming);
    const source = kind === 'path' && singleFileLabel in labels ? join(dir, singleFileName) : dir;
    return replace(engine, { name, suffix, source, labels }, until);
  };
  return lockOf(engine)(name, () =>
    whileStopped(engine, { name, signal }, install).finally(() => transfers.discard(incoming)),
  );
}

async function replace(
  engine: PlaceEngine,
  { source, labels, ...note }: Note & { readonly source: string; readonly labels: Labels },
  signal: AbortSignal,
): Promise<string | null> {
  const place = openPlace(engine, note);
  await place.check();
  const file = join(notesDirOf(engine), storedNameOf(note.name).slice(0, 200));
  let mark: string | undefined;
  try {
    await writeNote(file, note);
    mark = await place.stage(async () => source, signal);
    await writeNote(file, { ...note, mark });
    await place.swap(mark, { labels, signal });
  } catch (error) {
    // A container that has started meanwhile must not lose the files that it sees.
    await (isAppError(error, 'ENGINE_VOLUME_IN_USE') ? place.finish(mark) : takeBack(place, mark));
    throw error;
  } finally {
    await removeNote(file);
  }
  return place.finish(mark, labels);
}

/**
 * Gives their former files back to the places that a power cut has left halfway. Call it before any container starts.
 * Each note gets one attempt, because a later one could remove what containers have written since.
 */
export async function undoInterrupted(engine: PlaceEngine, log: Log): Promise<void> {
  for (const name of await listDir(notesDirOf(engine))) {
    const file = join(notesDirOf(engine), name);
    const note = parseJsonText(noteShape, (await readTextIfThere(file)) ?? '', file);
    try {
      // A name with a dot is that of a note that was still being written.
      if (note.kind === 'parsed' && !name.startsWith('.'))
        await takeBack(openPlace(engine, note.value), note.value.mark);
    } catch (error) {
      log.error('volume.install-not-undone', { error: String(error) });
    }
    await removeNote(file);
  }
}

async function takeBack(place: OpenPlace, mark: string | undefined): Promise<void> {
  if (mark !== undefined) await place.undo(mark);
  await place.finish(mark);
}

function notesDirOf(engine: PlaceEngine): string {
  return join(engine.info().dataRoot, 'volumes', installNotesName);
}

async function writeNote(file: string, note: Note): Promise<void> {
  await ensureDir(dirname(file));
  await writeFileDurable(file, JSON.stringify(note));
}

async function removeNote(file: string): Promise<void> {
  await removeTree(file);
  await syncDir(dirname(file));
}
