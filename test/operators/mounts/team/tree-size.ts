import { existsSync, readdirSync, type Stats, statSync } from 'node:fs';
import { join } from 'node:path';
import type { TreeSize } from '../../../../src/os/tree-size.ts';
import { pathHere } from '../disks.ts';

// What daemons get instead of src/os/tree-size.ts, whose program would answer after any amount of virtual time.

export { measureTrees as measureData };
export { treeSizes } from '../../memory-files.ts';

export async function measureTrees(dirs: readonly string[]): Promise<Map<string, TreeSize>> {
  return new Map(dirs.map((dir) => [dir, sizeOf(pathHere(dir))]));
}

export function sizeOf(path: string): TreeSize {
  const files = filesAt(path);
  const times = files.map((one) => one.mtimeMs);
  return {
    sizeBytes: files.reduce((sum, one) => sum + one.size, 0),
    fileCount: files.length,
    ...(files.length > 0 && {
      modified: { oldestMs: Math.min(...times), newestMs: Math.max(...times) },
    }),
  };
}

function filesAt(path: string): Stats[] {
  if (!existsSync(path)) return [];
  const stats = statSync(path);
  return stats.isDirectory() ? readdirSync(path).flatMap((one) => filesAt(join(path, one))) : [stats];
}
