import { join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import {
  ensureDir,
  fileFacts,
  freeBytes,
  listDir,
  pathExists,
  removeTree,
  renameDurable,
  writeFileDurable,
} from '../../os/files.ts';
import { originLabel } from '../../model/data/snapshots.ts';
import { resolveLinks } from '../../os/exchange.ts';
import { type Pipe, requireProgram } from '../../os/programs/program-pipe.ts';
import {
  type CopyPass,
  receiveTree,
  runCopyScript,
  sendTree,
  syncTree,
} from '../../os/programs/rsync.ts';
import { measureData, type TreeSize } from '../../os/tree-size.ts';
import type { KeyedLock } from '../container/keyed-lock.ts';
import { lastReserveOf, roomIn, usableBytes, withinRoom } from './room.ts';
import { checkVolumeName, type StoredVolume, type VolumeFiles } from './volume-files.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';
import { storedNameOf } from './stored-name.ts';
import { resolveHostPath } from '../../os/paths/own-dir.ts';
import { steadyPlaceOf, wrapFile } from './path-volumes.ts';

/** The files that a move or a restore brings for a volume. `id` is that of the command. */
export type Incoming = { readonly name: string; readonly id: string };

type Labels = Readonly<Record<string, string>>;

/** How the files of volumes leave a node and arrive on one. */
export type VolumeTransfers = {
  /** Errors: ENGINE_PROGRAM_MISSING. */
  readonly survey: (
    names: readonly string[],
    hostname: string,
  ) => Promise<Readonly<TreeSize> & { readonly freeBytes: number; readonly roomBytes?: number }>;
  readonly send: (name: string, pipe: Pipe, signal: AbortSignal) => Promise<void>;
  readonly receive: (
    incoming: Incoming & { readonly pass: CopyPass },
    pipe: Pipe,
    signal: AbortSignal,
  ) => Promise<void>;
  /** Receives the files of another volume of this node as hard links, which need no space. */
  readonly link: (incoming: Incoming & { readonly from: string }, signal: AbortSignal) => Promise<void>;
  /** `fill` gets a directory, and creates `_data` in it, or discards the directory after using it. */
  readonly receiveBy: (
    incoming: Incoming,
    fill: (dir: string) => Promise<void>,
    signal: AbortSignal,
  ) => Promise<void>;
  /** The directory with the received files, without links. Errors: ENGINE_VOLUME_COPY if it is gone. */
  readonly received: (incoming: Incoming) => Promise<string>;
  /** Makes a volume of the received files, at once and durably. An existing one with files becomes `NAME.old`. */
  readonly makeVolume: (incoming: Incoming, labels: Labels) => Promise<void>;
  readonly discard: (incoming: Incoming) => Promise<void>;
  /** Gives a volume whose files were replaced a new time of creation, and these labels or else a new origin. */
  readonly renew: (name: string, labels?: Labels) => Promise<void>;
};

type Parts = {
  readonly root: string;
  readonly files: VolumeFiles;
  readonly locked: KeyedLock;
  readonly nowMs: () => number;
};

/**
 * Files arrive in `<root>/.incoming/<name>/<id>/_data`, where no container can mount them. The start of the daemon
 * removes them: after a power cut, their sizes and times would say nothing about their content.
 */
export function volumeTransfers(parts: Parts): VolumeTransfers {
  const { root, files } = parts;
  /** Also removes what an interrupted command has left. */
  const begin = async (incoming: Incoming): Promise<string> => {
    const dir = dirOf(root, incoming);
    if (await pathExists(dir)) return dir;
    await removeTree(join(dir, '..'));
    await ensureDir(root, 0o711);
    await ensureDir(dir, 0o700);
    return dir;
  };
  return {
    survey: async (names, hostname) => {
      requireProgram('rsync', hostname);
      await ensureDir(root, 0o711);
      const sizes = [
        ...(
          await measureData(
            names.map((name) => (isPathVolume(name) ? resolveHostPath(name) : files.dataOf(name))),
          )
        ).values(),
      ];
      return {
        // The times of the files are only reported for a single volume.
        ...(sizes.length === 1 ? sizes[0] : {}),
        sizeBytes: sizes.reduce((sum, one) => sum + one.sizeBytes, 0),
        fileCount: sizes.reduce((sum, one) => sum + one.fileCount, 0),
        freeBytes: await usableBytes(root),
        roomBytes: await roomIn(root),
      };
    },
    send: async (name, pipe, signal) => {
      const configPath = join(root, '.rsyncd.conf');
      checkVolumeName(storedNameOf(name));
      using held = new DisposableStack();
      const dir = isPathVolume(name) ? steadyPlaceOf(name, 'moving', held) : files.dataOf(name);
      if ((await fileFacts(dir))?.kind !== 'file')
        return await sendTree({ dir, configPath }, pipe, signal);
      const wrapped = join(root, '.incoming', storedNameOf(name), 'sent');
      await wrapFile(dir, wrapped, signal);
      await sendTree({ dir: wrapped, configPath }, pipe, signal).finally(() => removeTree(wrapped));
    },
    receive: async (incoming, pipe, signal) => {
      const dir = join(await begin(incoming), '_data');
      await ensureDir(dir, 0o755);
      const reserveBytes = lastReserveOf(await freeBytes(dir));
      await withinRoom({ dir, reserveBytes }, signal, (until) =>
        receiveTree({ dir, pass: incoming.pass }, pipe, until),
      );
    },
    link: async (incoming, signal) => {
      checkVolumeName(incoming.from);
      const dir = await begin(incoming);
      await runCopyScript(
        'cp -alT -- "$1" "$2"',
        [files.dataOf(incoming.from), join(dir, '_data')],
        signal,
      );
      await syncTree(dir, signal);
    },
    receiveBy: async (incoming, fill, signal) => {
      const dir = await begin(incoming);
      await fill(dir);
      if (await pathExists(dir)) await syncTree(dir, signal);
    },
    received: (incoming) => received(root, incoming),
    makeVolume: (incoming, labels) =>
      parts.locked(incoming.name, () => makeVolume(parts, incoming, labels)),
    renew: (name, given) =>
      parts.locked(name, async () => {
        const stored = await files.read(name);
        if (stored === null) return;
        const { [originLabel]: _, ...labels } = stored.labels;
        await files.write(name, { ...stored, labels: given ?? labels, createdMs: parts.nowMs() });
      }),
    discard: async (incoming) => {
      const dir = dirOf(root, incoming);
      if (await pathExists(dir)) await removeTree(join(dir, '..'));
    },
  };
}

function dirOf(root: string, { name, id }: Incoming): string {
  checkVolumeName(storedNameOf(name));
  checkVolumeName(id);
  return join(root, '.incoming', storedNameOf(name), id);
}

async function received(root: string, incoming: Incoming): Promise<string> {
  const dir = join(dirOf(root, incoming), '_data');
  if (await pathExists(dir)) return resolveLinks(dir);
  throw refusal(
    `the copy of volume ${incoming.name} is gone, because the daemon of its new node was restarted`,
  );
}

async function makeVolume(
  { root, files, nowMs }: Parts,
  incoming: Incoming,
  labels: Labels,
): Promise<void> {
  const { name } = incoming;
  const dir = dirOf(root, incoming);
  // The agent may have created it from its record, or a restore may have fetched another part for it before.
  if ((await listDir(files.dataOf(name))).length === 0) await files.discard(name);
  else await renameDurable(files.dirOf(name), files.dirOf(`${name}.old`));
  const stored: StoredVolume = {
    version: 1,
    driver: 'local',
    labels,
    options: {},
    createdMs: nowMs(),
    isFilled: false,
  };
  await writeFileDurable(join(dir, 'volume.json'), JSON.stringify(stored));
  await renameDurable(dir, files.dirOf(name));
  await removeTree(join(dir, '..'));
}

function refusal(message: string): AppError {
  return new AppError({ code: 'ENGINE_VOLUME_COPY', message, hint: 'nothing was changed' });
}
