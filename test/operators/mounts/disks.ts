import { setImmediate, setTimeout } from 'node:timers/promises';
import * as receiving from '../../../src/agent/receive-files.ts';
import * as sent from '../../../src/agent/sent-files.ts';
import { isWithin } from '../../../src/base/absolute-path.ts';
import * as packing from '../../../src/os/packed-files.ts';
import { FilledPath } from '../../../src/os/paths/filled-path.ts';
import * as ownDirs from '../../../src/os/paths/own-dir.ts';
import { machinesByName } from '../directories.ts';
import { hostPaths } from '../memory-files.ts';
import { World } from '../world.ts';

// What daemons get in the place of the functions that reach paths of their host: the same, on the machine's disk.

/**
 * `dir` has all files of a story. Clients run in this process, and see the paths in `dir` as they are. So does the
 * server if `isClientOnServer`. Any other path lies in the machine's directory in `dir/disks`.
 */
export const disks = { dir: '', isClientOnServer: false };

// No simulated power cut loses a file, and this would wait for all writes of this host.
FilledPath.prototype.sync = async () => undefined;

export function pathOn(machineName: string, path: string): string {
  const isSeenAsItIs =
    isWithin(`${disks.dir}/disks`, path) ||
    isWithin(`${disks.dir}/${machineName}/data`, path) ||
    (machineName === 'n1' && disks.isClientOnServer && isWithin(disks.dir, path));
  return isSeenAsItIs ? path : `${disks.dir}/disks/${machineName}${path}`;
}

/** The same on the machine that handles the current call. */
export function pathHere(path: string): string {
  const machine = machinesByName.values().find((one) => one.binds === hostPaths.getStore());
  return pathOn(machine?.name ?? 'n1', path);
}

export function resolveHostPath(path: string): string {
  return ownDirs.resolveHostPath(pathHere(path));
}

/** An agent doesn't say on which machine it runs. */
export function guardOwnDir(dir: string): void {
  for (const name of machinesByName.keys()) ownDirs.guardOwnDir(pathOn(name, dir));
}

export const receiveFiles: typeof receiving.receiveFiles = (dataDir, sending) =>
  onDisk(receiving.receiveFiles(...placed(dataDir, sending)));

export const receiveUnpacked: typeof receiving.receiveUnpacked = (dataDir, sending) =>
  onDisk(receiving.receiveUnpacked(...placed(dataDir, sending)));

export const packSentFiles: typeof sent.packSentFiles = (dataDir, wanted) =>
  onDisk(sent.packSentFiles(...placed(dataDir, wanted)));

export const describeSentFiles: typeof sent.describeSentFiles = (dataDir, wanted) =>
  onDisk(sent.describeSentFiles(...placed(dataDir, wanted)));

export const findSentPaths: typeof sent.findSentPaths = async (dataDir, { project, paths }) => {
  const found: string[] = [];
  for (const path of paths) {
    const [dir, real] = placed(dataDir, { path });
    if ((await onDisk(sent.findSentPaths(dir, { project, paths: [real.path] }))).length > 0)
      found.push(path);
  }
  return found;
};

export const unpackFiles: typeof packing.unpackFiles = (...given) =>
  onDisk(packing.unpackFiles(...given));

export const openArchive: typeof packing.openArchive = (...given) =>
  onDisk(packing.openArchive(...given));

export * from '../../../src/os/packed-files.ts';
export { ownDirOf } from '../../../src/os/paths/own-dir.ts';
export { measureOwnDir, ownDirNames, removeOwnDir, untrustedPaths } from '../fake-host-paths.ts';

/** In a real daemon, actions and the agent name the same `dataDir`. */
function placed<Sending extends { readonly path: string }>(
  dataDir: string,
  sending: Sending,
): [string, Sending] {
  const [name] = dataDir.slice(disks.dir.length + 1).split('/');
  return [`${disks.dir}/${name}/agent`, { ...sending, path: pathOn(name, sending.path) }];
}

const pending = new Set<Promise<unknown>>();

function onDisk<T>(work: Promise<T>): Promise<T> {
  const ended = work.catch(() => undefined).finally(() => pending.delete(ended));
  pending.add(ended);
  return work;
}

/** No virtual time passes while a real file is in use. */
export class WorldWithDisks extends World {
  protected override async settle(): Promise<void> {
    for (;;) {
      await setImmediate();
      if (pending.size > 0) await Promise.all(pending);
      else if (process.getActiveResourcesInfo().some((one) => /^FSReq|^CloseReq|^Process/.test(one)))
        await setTimeout(1);
      else return;
    }
  }
}
