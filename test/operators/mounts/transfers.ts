import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathVolume as realPathVolume } from '../../../src/engine/volume/path-volumes.ts';
import { storedNameOf } from '../../../src/engine/volume/stored-name.ts';
import type { Incoming, VolumeTransfers } from '../../../src/engine/volume/volume-transfers.ts';
import { isPathVolume, singleFileName } from '../../../src/model/data/path-volume.ts';
import type { Pipe } from '../../../src/os/programs/program-pipe.ts';
import type { Machine } from '../machine.ts';
import { receiveEntries, sendEntries } from '../transfers.ts';
import { disks, pathHere, pathOn, resolveHostPath } from './disks.ts';

// What moves and standby copies get instead of rsync: copies of real files. A pipe only carries their place.

let sentCount = 0;

/** Keeps owners, modes and times. */
export function copyExactly(source: string, target: string): void {
  rmSync(target, { recursive: true, force: true });
  mkdirSync(dirname(target), { recursive: true });
  execFileSync('cp', ['-aT', source, target]);
}

/** A single file travels as a directory. */
export async function sendFiles(source: string, pipe: Pipe): Promise<void> {
  const name = join(disks.dir, 'sent', `${(sentCount += 1)}`);
  copyExactly(source, statSync(source).isFile() ? join(name, singleFileName) : name);
  await sendEntries([{ name, modifiedMs: 0 }], pipe);
}

export async function receiveFiles(target: string, pipe: Pipe, signal: AbortSignal): Promise<void> {
  const [{ name }] = await receiveEntries(pipe, signal);
  replace(target, name);
}

function replace(target: string, source: string): void {
  rmSync(target, { recursive: true, force: true });
  mkdirSync(dirname(target), { recursive: true });
  renameSync(source, target);
}

export const pathVolume: typeof realPathVolume = (name) => {
  const found = realPathVolume(pathHere(name));
  return found && { ...found, name };
};

export function transfersOnDisk({ name: machineName, engine }: Machine): Partial<VolumeTransfers> {
  const dirOf = ({ name, id }: Incoming): string =>
    pathOn(machineName, `/incoming/${storedNameOf(name)}/${id}`);
  const placeOf = (name: string): string =>
    resolveHostPath(
      pathOn(machineName, isPathVolume(name) ? name : `${engine.info().dataRoot}/volumes/${name}/_data`),
    );
  return {
    send: (name, pipe) => sendFiles(placeOf(name), pipe),
    receive: (incoming, pipe, signal) => receiveFiles(join(dirOf(incoming), '_data'), pipe, signal),
    receiveBy: (incoming, fill) => {
      mkdirSync(dirOf(incoming), { recursive: true });
      return fill(dirOf(incoming));
    },
    received: async (incoming) => join(dirOf(incoming), '_data'),
    makeVolume: async (incoming, labels) => {
      await engine.volumes.create({ name: incoming.name, labels, driver: 'local', options: {} });
      replace(placeOf(incoming.name), join(dirOf(incoming), '_data'));
    },
    discard: async (incoming) => rmSync(dirOf(incoming), { recursive: true, force: true }),
  };
}

type Part = { readonly generation: number; readonly name: string };

/** The standby copies of one group on the machine that handles the current call. */
export class Generations {
  readonly dir: string;

  constructor(dataRoot: string, id: string) {
    this.dir = pathHere(`${dataRoot}/volumes/_standby/${id}`);
  }

  async begin(): Promise<number | undefined> {
    return this.#complete()
      .sort((a, b) => a - b)
      .at(-1);
  }

  receive({ name }: Part, pipe: Pipe, signal: AbortSignal): Promise<void> {
    return receiveFiles(join(this.dir, 'part', storedNameOf(name)), pipe, signal);
  }

  async seal(generation: number): Promise<void> {
    replace(join(this.dir, `${generation}`), join(this.dir, 'part'));
  }

  async link({ generation, name }: Part, target: string): Promise<void> {
    copyExactly(join(this.dir, `${generation}`, storedNameOf(name)), target);
  }

  async removeBefore(generation: number): Promise<void> {
    for (const one of this.#complete())
      if (one < generation) rmSync(join(this.dir, `${one}`), { recursive: true });
  }

  async removeAll(): Promise<void> {
    rmSync(this.dir, { recursive: true, force: true });
  }

  #complete(): number[] {
    return (existsSync(this.dir) ? readdirSync(this.dir) : []).map(Number).filter(Number.isInteger);
  }
}
