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
  syncDir,
  writeFileDurable,
} from '../../os/files.ts';
import { originLabel } from '../../model/data/snapshots.ts';
import { exchange } from '../../os/exchange.ts';
import { type Pipe, requireProgram } from '../../os/programs/program-pipe.ts';
import {
  type CopyPass,
  receiveTree,
  runCopyScript,
  sendTree,
  syncTree,
} from '../../os/programs/rsync.ts';
import { measureTrees, type TreeSize } from '../../os/tree-size.ts';
import type { KeyedLock } from '../container/keyed-lock.ts';
import { lastReserveOf, roomIn, usableBytes, withinRoom } from './room.ts';
import { checkVolumeName, type StoredVolume, type VolumeFiles } from './volume-files.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';
import { storedNameOf } from './stored-name.ts';
import { resolveHostPath } from '../../os/paths/own-dir.ts';
import { installPath, steadyPlaceOf, wrapFile } from './path-volumes.ts';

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
  /**
   * Makes the received files those of the volume, at once and durably. If it had files, they become the volume `aside`:
   * returns whether it had.
   */
  readonly install: (
    incoming: Incoming & { readonly labels: Labels },
    aside: { readonly name: string; readonly labels: Labels },
  ) => Promise<boolean>;
  readonly discard: (incoming: Incoming) => Promise<void>;
  /** Gives a volume whose files were replaced a new origin, as `install` does. */
  readonly renew: (name: string) => Promise<void>;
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
          await measureTrees(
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
    install: (incoming, aside) => parts.locked(incoming.name, () => install(parts, incoming, aside)),
    renew: (name) =>
      parts.locked(name, async () => {
        const stored = await files.read(name);
        if (stored === null) return;
        const { [originLabel]: _, ...labels } = stored.labels;
        await files.write(name, { ...stored, labels, createdMs: parts.nowMs() });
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

async function install(
  { root, files, nowMs }: Parts,
  ...[incoming, aside]: Parameters<VolumeTransfers['install']>
): Promise<boolean> {
  const { name, labels } = incoming;
  const dir = dirOf(root, incoming);
  if (!(await pathExists(join(dir, '_data'))))
    throw refusal(
      `the copy of volume ${name} is gone, because the daemon of its new node was restarted`,
    );
  if (isPathVolume(name))
    return installPath(join(dir, '_data'), {
      name,
      labels,
      suffix: aside.name.slice(name.length),
    }).finally(() => removeTree(join(dir, '..')));
  checkVolumeName(aside.name);
  const existing = await files.read(name);
  if (Object.keys(existing?.options ?? {}).length > 0)
    throw refusal(`the new node has a volume ${name} with driver options`);
  const stored: StoredVolume = {
    version: 1,
    driver: 'local',
    labels,
    options: {},
    createdMs: nowMs(),
    isFilled: false,
  };
  const first = existing === null ? { name, labels } : aside;
  await writeFileDurable(join(dir, 'volume.json'), JSON.stringify({ ...stored, labels: first.labels }));
  await renameDurable(dir, files.dirOf(first.name));
  await removeTree(join(dir, '..'));
  if (existing === null) return false;
  // The volume has all its old files or all its new ones, whenever the power fails.
  exchange(files.dataOf(name), files.dataOf(aside.name));
  await Promise.all([name, aside.name].map((one) => syncDir(files.dirOf(one))));
  await files.write(name, stored);
  if ((await listDir(files.dataOf(aside.name))).length > 0) return true;
  await files.discard(aside.name);
  return false;
}

function refusal(message: string): AppError {
  return new AppError({ code: 'ENGINE_VOLUME_COPY', message, hint: 'nothing was changed' });
}
