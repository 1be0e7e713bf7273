import { realpath, stat, statfs } from 'node:fs/promises';
import { relative } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { listMounts } from '../mount.ts';

export type FileSystem = {
  /** Where it begins, relative to the source. Empty for the source's own. */
  readonly path: string;
  /** Whether every write gives a file another change time. */
  readonly hasExactTimes: boolean;
  /** Its pages are never written to a disk, so a write through mmap leaves no trace in the times. */
  readonly isInMemory: boolean;
};

/** Source: statfs(2): ext4, XFS, Btrfs. */
const exactTimesTypes: readonly number[] = [0xef53, 0x58465342, 0x9123683e];
/** tmpfs, ramfs, hugetlbfs. */
const inMemoryTypes: readonly number[] = [0x01021994, 0x858458f6, 0x958458f6];

/** The file systems that a copy of a source reads: its own, and those that are mounted below it. */
export async function fileSystemsOf(source: string): Promise<FileSystem[]> {
  const top = await realpath(source);
  const below = listMounts().flatMap(({ target }) => (isWithin(top, target) ? target : []));
  const found: FileSystem[] = [];
  for (const place of new Set([top, ...below])) {
    const type = await typeAt(place);
    if (type !== null)
      found.push({
        path: relative(top, place),
        hasExactTimes: exactTimesTypes.includes(type),
        isInMemory: inMemoryTypes.includes(type),
      });
  }
  return found;
}

/** Null for a mount that has no content: a device, a socket, or one that another mount hides. */
async function typeAt(place: string): Promise<number | null> {
  const facts = await stat(place).catch(() => null);
  return facts?.isDirectory() === true || facts?.isFile() === true
    ? (await statfs(place)).type >>> 0
    : null;
}
