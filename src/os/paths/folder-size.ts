import { lstatSync } from 'node:fs';
import {
  type IgnoreRules,
  matchBelow,
  mayHaveExceptionBelow,
  type ParentMatch,
} from '../../base/ignore.ts';
import { entriesIn } from '../compose-host.ts';
import { tarBlockBytes } from '../tar-header.ts';

/**
 * Estimates whether the tar archive of a directory would exceed a size. It opens no file, and follows no link.
 */
export function hasLargerArchive(root: string, bytesMax: number, ignore: IgnoreRules | null): boolean {
  const dirs: { prefix: string; above: ParentMatch | null }[] = [{ prefix: '', above: null }];
  let sizeBytes = 0;
  for (const { prefix, above } of dirs)
    for (const entry of entriesIn(`${root}/${prefix}`)) {
      const path = prefix + entry.name;
      const found = ignore && matchBelow(ignore, path, above);
      const isIgnored = ignore !== null && found?.isIgnored === true;
      if (entry.isDirectory() && (!isIgnored || mayHaveExceptionBelow(ignore, path)))
        dirs.push({ prefix: `${path}/`, above: found?.match ?? null });
      if (isIgnored) continue;
      const contentBlocks = entry.isFile() ? Math.ceil(sizeOf(`${root}/${path}`) / tarBlockBytes) : 0;
      sizeBytes += (1 + contentBlocks) * tarBlockBytes;
      if (sizeBytes > bytesMax) return true;
    }
  return false;
}

function sizeOf(path: string): number {
  try {
    return lstatSync(path).size;
  } catch {
    // Whoever reads the file reports that.
    return 0;
  }
}
