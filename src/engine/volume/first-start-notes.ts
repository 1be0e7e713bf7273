import { join } from 'node:path';
import { identityOf } from '../../os/exchange.ts';
import { readTextIfThere, removeFile, syncDir, writeFileDurable } from '../../os/files.ts';
import type { Volumes } from '../engine.ts';
import type { VolumeFiles } from './volume-files.ts';

/**
 * Keeps a note beside a volume during a database's first start. The note has the inode of the files and the volume's
 * time of creation, so it doesn't count for restored or promoted files.
 */
export function firstStartNotes(files: VolumeFiles): Volumes['firstStart'] {
  const pathOf = (name: string): string => join(files.dirOf(name), 'first-start');
  const noteFor = async (name: string): Promise<string> =>
    `${(await identityOf(files.dataOf(name)))?.inode} ${(await files.read(name))?.createdMs}`;
  return {
    begin: async (name) => writeFileDurable(pathOf(name), await noteFor(name)),
    isOpen: async (name) => (await readTextIfThere(pathOf(name))) === (await noteFor(name)),
    end: async (name) => {
      await removeFile(pathOf(name));
      await syncDir(files.dirOf(name));
    },
  };
}
