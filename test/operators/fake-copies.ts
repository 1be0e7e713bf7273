import { dirname } from 'node:path';
import { AppError } from '../../src/base/app-error.ts';
import type { Engine } from '../../src/engine/engine.ts';
import { stillCopyOf } from '../../src/engine/volume/still-copies.ts';
import type { Pipe } from '../../src/os/programs/program-pipe.ts';
import { entriesAt, machineAt, removeCopies } from './directories.ts';
import { receiveEntries, sendEntries } from './transfers.ts';

// What backups and standby copies get instead of the freezer and rsync: see stand-ins.ts.
export * from '../../src/engine/volume/still-copies.ts';

type Part = { readonly generation: number; readonly name: string };

export async function takeStillCopy(
  engine: Engine,
  wanted: { readonly id: string; readonly sources: readonly string[]; readonly signal: AbortSignal },
): Promise<{ readonly timeMs: number; readonly pauseMs: number; readonly dirs: readonly string[] }> {
  const machine = machineAt(engine.info().dataRoot);
  await machine.work('makes a still copy', wanted.signal);
  const dirs = wanted.sources.map((source) => `${stillCopyOf(engine, wanted.id, source).dir}/_data`);
  const contents = await Promise.all(wanted.sources.map(entriesAt));
  for (const [index, dir] of dirs.entries()) machine.copies.set(dir, new Set(contents[index]));
  return { timeMs: machine.process.clock.nowMs(), pauseMs: 0, dirs };
}

export const keepStillCopy = dropStillCopy;

export async function dropStillCopy(engine: Engine, id: string): Promise<void> {
  removeCopies(dirname(stillCopyOf(engine, id, '').dir));
}

export async function roomIn(): Promise<number> {
  return 1e9;
}

export async function changedFiles(): Promise<object> {
  return { newBytes: 1, isBaseKnown: true, hasSuspects: false };
}

export async function sendTree({ dir }: { readonly dir: string }, pipe: Pipe, signal: AbortSignal) {
  await machineAt(dir).work('sends a still copy', signal);
  await sendEntries(await entriesAt(`${dir}/_data`), pipe);
}

export class Generations {
  readonly dir: string;

  constructor(dataRoot: string, id: string) {
    this.dir = `${dataRoot}/volumes/_standby/${id}`;
  }

  async begin(): Promise<number | undefined> {
    removeCopies(`${this.dir}/part`);
    return this.#complete().at(-1);
  }

  async receive({ name }: Part, pipe: Pipe, signal: AbortSignal): Promise<void> {
    const entries = await receiveEntries(pipe, signal);
    await machineAt(this.dir).work('receives a standby copy', signal);
    machineAt(this.dir).copies.set(`${this.dir}/part/${name}`, new Set(entries));
  }

  async seal(generation: number, signal: AbortSignal): Promise<void> {
    const { copies } = machineAt(this.dir);
    await machineAt(this.dir).work('seals a standby copy', signal);
    for (const [path, entries] of Array.from(copies))
      if (path.startsWith(`${this.dir}/part/`))
        copies.set(path.replace('/part/', `/${generation}/`), entries);
    removeCopies(`${this.dir}/part`);
  }

  async link({ generation, name }: Part, target: string, signal: AbortSignal): Promise<void> {
    const { copies } = machineAt(this.dir);
    await machineAt(this.dir).work('links a standby copy', signal);
    const all = this.#complete();
    const entries = copies.get(
      `${this.dir}/${all.includes(generation) ? generation : all.at(-1)}/${name}`,
    );
    if (entries === undefined)
      throw new AppError({
        code: 'ENGINE_STANDBY_MISSING',
        message: `the standby copy of ${name} is missing`,
      });
    copies.set(target, new Set(entries));
  }

  async removeBefore(generation: number): Promise<void> {
    for (const one of this.#complete()) if (one < generation) removeCopies(`${this.dir}/${one}`);
  }

  async removeAll(): Promise<void> {
    removeCopies(this.dir);
  }

  #complete(): number[] {
    const below = [...machineAt(this.dir).copies.keys()].filter((path) =>
      path.startsWith(`${this.dir}/`),
    );
    return below
      .map((path) => Number.parseInt(path.slice(this.dir.length + 1)))
      .filter(Number.isInteger)
      .sort((a, b) => a - b);
  }
}

export { freeBytes as usableBytes } from './fake-disk.ts';
export { lastReserveOf } from '../../src/engine/volume/room.ts';

export const withinRoom = (_, signal, copy) => copy(signal);

/** The simulated disks never fill up, so a resting copy stays. */
export async function restStillCopy(): Promise<void> {}

export async function withStillCopy(
  _engine: unknown,
  _id: string,
  use: () => Promise<void>,
): Promise<boolean> {
  await use();
  return true;
}
