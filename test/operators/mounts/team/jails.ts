import { cpSync, mkdirSync, rmSync } from 'node:fs';
import { machineAt } from '../../directories.ts';
import { hostPaths } from '../../memory-files.ts';
import * as fake from '../../releases/fake-process.ts';
import { disks } from '../disks.ts';

// What runs get instead of a jail: a copy of its files, at the path that they have inside it.

/** By the root of the jail. */
const dirs = new Map<string, string>();
let jailCount = 0;

export async function openJail({ daemon }, dir: string) {
  const root = `${daemon.rootDir}/jails/${(jailCount += 1)}`;
  mkdirSync(root + dir, { recursive: true });
  dirs.set(root, dir);
  const close = async (): Promise<void> => {
    dirs.delete(root);
    rmSync(root, { recursive: true, force: true });
  };
  return { root, close };
}

export const { prepareSourceProcess } = fake;

export function startSourceProcess(job, signal: AbortSignal) {
  const dir = dirs.get(job.jail);
  if (dir !== undefined) cpSync(job.jail + dir, dir, { recursive: true });
  const jail = job.jail?.slice(disks.dir.length);
  const { binds } = machineAt(jail ?? job.env.FLOTILLA_SOCKET);
  const started = hostPaths.run(binds, () => fake.startSourceProcess({ ...job, jail }, signal));
  async function* events() {
    try {
      yield* started.events;
    } finally {
      if (dir !== undefined) rmSync(dir, { recursive: true, force: true });
    }
  }
  return { ...started, events: events() };
}
