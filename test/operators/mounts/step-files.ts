import * as exchanging from '../../../src/os/exchange.ts';
import * as files from '../../../src/os/files.ts';
import * as syncFiles from '../../../src/os/sync-files.ts';
import { pathHere, unpackFiles as unpackOnDisk } from './disks.ts';

// What the steps of backups and restores get instead of the file system: the disk of the machine that takes the step.

function onDisk<Args extends unknown[], Result>(real: (...given: Args) => Result) {
  const placed = (one: unknown) =>
    typeof one === 'string' && one.startsWith('/') ? pathHere(one) : one;
  return (...given: Args): Result => real(...(given.map(placed) as Args));
}

export const exchange = onDisk(exchanging.exchange);
export const identityOf = onDisk(exchanging.identityOf);
export const resolveLinks = onDisk(exchanging.resolveLinks);
export const ensureDir = onDisk(files.ensureDir);
export const fileFacts = onDisk(files.fileFacts);
export const isReadOnly = onDisk(files.isReadOnly);
export const listDir = onDisk(files.listDir);
export const pathExists = onDisk(files.pathExists);
export const readTextIfThere = onDisk(files.readTextIfThere);
export const realPathOrSame = onDisk(files.realPathOrSame);
export const removeTree = onDisk(files.removeTree);
export const renamePath = onDisk(files.renamePath);
export const writeFileDurable = onDisk(files.writeFileDurable);
export const unpackFiles = onDisk(unpackOnDisk);
export const setOwnerAndMode = onDisk(syncFiles.setOwnerAndMode);

// No simulated power cut loses a file.
export async function syncDir(): Promise<void> {}

export { renamePath as moveTree, renamePath as renameDurable, syncDir as syncTree };
export * from '../../../src/os/packed-files.ts';
export { freeBytes } from '../memory-files.ts';

/** Only `database upgrade` writes such a file, and no story has that command. */
export function openGrowing(): never {
  throw new Error('the simulation lacks growing files');
}
