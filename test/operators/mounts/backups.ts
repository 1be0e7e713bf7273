import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Engine } from '../../../src/engine/engine.ts';
import type { Pipe } from '../../../src/os/programs/program-pipe.ts';
import type { Repository } from '../../../src/os/programs/restic-process.ts';
import { machineAt } from '../directories.ts';
import * as restic from '../fake-restic.ts';
import { disks, pathHere, resolveHostPath } from './disks.ts';
import { copyExactly, sendFiles } from './transfers.ts';

// What backups and standby copies get instead of restic and still copies: copies of real files.
export * from '../fake-restic.ts';
export * from '../fake-copies.ts';
export { Generations, pathVolume } from './transfers.ts';

export const backUp: typeof restic.backUp = async (own, source, tags) => {
  if (!('dir' in source)) {
    const saved = await restic.backUp(own, source, tags);
    const { text } = restic.repository.snapshots.find((one) => one.id === saved.id);
    mkdirSync(join(disks.dir, 'restic', saved.id), { recursive: true });
    writeFileSync(join(disks.dir, 'restic', saved.id, source.name), text);
    return saved;
  }
  const { name, dir } = source;
  const saved = await restic.backUp(own, { name, input: (async function* () {})() }, tags);
  copyExactly(pathHere(join(dir, name)), join(disks.dir, 'restic', saved.id, name));
  return saved;
};

export async function restoreFiles(_: Repository, id: string, dir: string): Promise<void> {
  const saved = join(disks.dir, 'restic', id);
  for (const name of readdirSync(saved)) copyExactly(join(saved, name), join(pathHere(dir), name));
}

/** No container writes during a copy, so the original serves as its still copy. */
export async function takeStillCopy(
  engine: Engine,
  { sources }: { readonly sources: readonly string[] },
) {
  return { timeMs: machineAt(engine.info().dataRoot).process.clock.nowMs(), pauseMs: 0, dirs: sources };
}

export function stillCopyOf(_engine: Engine, _id: string, source: string) {
  return { source, dir: resolveHostPath(source.replace(/\/$/, '')) };
}

export function sendTree({ dir }: { readonly dir: string }, pipe: Pipe): Promise<void> {
  return sendFiles(dir, pipe);
}

export async function keepStillCopy() {}

export { keepStillCopy as dropStillCopy, keepStillCopy as wrapFile };
export { resolveHostPath as steadyPlaceOf, resolveHostPath as placeToRead };
