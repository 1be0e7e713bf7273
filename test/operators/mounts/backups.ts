import { cpSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Incoming, VolumeTransfers } from '../../../src/engine/volume/volume-transfers.ts';
import type { Repository } from '../../../src/os/programs/restic-process.ts';
import * as restic from '../fake-restic.ts';
import type { Machine } from '../machine.ts';
import { disks, pathHere, pathOn } from './disks.ts';

// What backups and restores get instead of restic, still copies and the transfers of volumes: copies of real files.
export * from '../fake-restic.ts';
export * from '../fake-copies.ts';

const exactly = { recursive: true, verbatimSymlinks: true, preserveTimestamps: true };

export const backUp: typeof restic.backUp = async (own, source, tags) => {
  if (!('dir' in source)) return restic.backUp(own, source, tags);
  const { name, dir } = source;
  const saved = await restic.backUp(own, { name, input: (async function* () {})() }, tags);
  cpSync(pathHere(join(dir, name)), join(disks.dir, 'restic', saved.id, name), exactly);
  return saved;
};

export async function restoreFiles(_: Repository, id: string, dir: string): Promise<void> {
  cpSync(join(disks.dir, 'restic', id), pathHere(dir), exactly);
}

/** No container writes during a backup. */
export async function keepStillCopy() {}

export async function takeStillCopy(_: unknown, { sources }: { readonly sources: readonly string[] }) {
  return { timeMs: 0, pauseMs: 0, dirs: sources };
}

export { resolveHostPath as steadyPlaceOf } from './disks.ts';

export function transfersOnDisk({ name: machineName, engine }: Machine): Partial<VolumeTransfers> {
  const dirOf = ({ name, id }: Incoming): string => pathOn(machineName, `/incoming/${name}/${id}`);
  return {
    receiveBy: (incoming, fill) => fill(dirOf(incoming)),
    install: async (incoming) => {
      const { name, labels } = incoming;
      const { mountpoint } = await engine.volumes.create({ name, labels, driver: 'local', options: {} });
      mkdirSync(dirname(pathOn(machineName, mountpoint)), { recursive: true });
      renameSync(join(dirOf(incoming), '_data'), pathOn(machineName, mountpoint));
      return false;
    },
    discard: async (incoming) => rmSync(dirOf(incoming), { recursive: true, force: true }),
  };
}
