import { lstatSync } from 'node:fs';
import { type IgnoreRules, matchBelow, type ParentMatch } from '../../base/ignore.ts';
import { entriesIn } from '../compose-host.ts';

/**
 * Whether the files below a directory are known to exceed a size, without opening one. It follows no link, and doesn't
 * look for exceptions in ignored directories.
 */
export function hasMoreBytes(root: string, bytesMax: number, ignore: IgnoreRules | null): boolean {
  const dirs: { prefix: string; above: ParentMatch | null }[] = [{ prefix: '', above: null }];
  let sizeBytes = 0;
  for (const { prefix, above } of dirs)
    for (const entry of entriesIn(`${root}/${prefix}`)) {
      const path = prefix + entry.name;
      const found = ignore && matchBelow(ignore, path, above);
      if (found?.isIgnored === true) continue;
      if (entry.isDirectory()) dirs.push({ prefix: `${path}/`, above: found?.match ?? null });
      else sizeBytes += sizeOf(`${root}/${path}`);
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
