import { startChild } from './spawn.ts';
import { keptEntriesGlob } from './paths/staging-names.ts';

/** The maximum number of paths in one command line. */
const batchSize = 200;
const redisLog = /\.(\d{1,12})\.incr\.aof$/;

/**
 * The size of the files in each directory tree; missing trees are omitted. Hard links count once, holes in files
 * don't count, nor do directories. It takes longer the more files there are. `find` never follows symbolic links
 * or enters other file systems, even if files change in the meantime.
 */
export async function treeSizes(dirs: readonly string[]): Promise<ReadonlyMap<string, number>> {
  return new Map(Array.from(await measureTrees(dirs), ([dir, one]) => [dir, one.sizeBytes]));
}

export type TreeSize = {
  sizeBytes: number;
  fileCount: number;
  /** `logNumber`: the highest number in the names of Redis's logs. */
  modified?: { oldestMs: number; newestMs: number; logNumber?: number };
};

/**
 * Like `treeSizes`, with the number of files, and the range of their times of modification. When `signal` is
 * aborted, it returns what it has counted.
 */
export function measureTrees(
  dirs: readonly string[],
  signal?: AbortSignal,
): Promise<ReadonlyMap<string, TreeSize>> {
  return measure(dirs, { scope: ['-xdev'], signal });
}

/** Measures what a copy of each tree reads: with the disks below it, and without the former files that they keep. */
export function measureData(dirs: readonly string[]): Promise<ReadonlyMap<string, TreeSize>> {
  return measure(dirs, { scope: ['-name', keptEntriesGlob, '-prune', '-o'] });
}

/** `scope`: the arguments that tell `find` what to leave out. */
type Search = { readonly scope: readonly string[]; readonly signal?: AbortSignal | undefined };

async function measure(dirs: readonly string[], search: Search): Promise<ReadonlyMap<string, TreeSize>> {
  const sizes = new Map<string, TreeSize>();
  for (let at = 0; at < dirs.length && search.signal?.aborted !== true; at += batchSize)
    await addSizes(dirs.slice(at, at + batchSize), sizes, search);
  return sizes;
}

async function addSizes(
  dirs: readonly string[],
  sizes: Map<string, TreeSize>,
  { scope, signal }: Search,
): Promise<void> {
  // NOTE: only a starting point can be called `.`, whatever names a container gives to its files.
  const start = ['(', '-name', '.', '-printf', String.raw`%H\0`, ')'];
  const file = ['!', '-type', 'd', '-printf', String.raw`%s %b %n %D:%i %T@ %f\0`];
  const child = startChild(
    ['find', ...dirs.map((dir) => `${dir}/.`), ...scope, ...start, '-o', ...file],
    { stdio: ['ignore', 'pipe', 'ignore'], ...(signal && { signal }) },
  );
  let tree: TreeSize = { sizeBytes: 0, fileCount: 0 };
  let linked = new Set<string>();
  let rest = '';
  for await (const chunk of child.stdout?.setEncoding('utf8') ?? []) {
    const records = `${rest}${String(chunk)}`.split('\0');
    rest = records.pop() ?? '';
    for (const record of records) {
      if (record.startsWith('/')) {
        tree = { sizeBytes: 0, fileCount: 0 };
        linked = new Set();
        sizes.set(record.slice(0, -'/.'.length), tree);
        continue;
      }
      const [size = '', blocks = '', names = '', inode = '', seconds = ''] = record.split(' ');
      if (names !== '1' && linked.has(inode)) continue;
      if (names !== '1') linked.add(inode);
      tree.sizeBytes += Math.min(Number(size), Number(blocks) * blockBytes);
      tree.fileCount += 1;
      const ms = Math.floor(Number(seconds) * 1000);
      const { oldestMs = ms, newestMs = ms } = tree.modified ?? {};
      const logNumber = Math.max(tree.modified?.logNumber ?? 0, Number(redisLog.exec(record)?.[1] ?? 0));
      tree.modified = {
        oldestMs: Math.min(oldestMs, ms),
        newestMs: Math.max(newestMs, ms),
        ...(logNumber > 0 && { logNumber }),
      };
    }
  }
  await child.ended.catch((error: unknown) => {
    if (signal?.aborted !== true) throw error;
  });
}

/** Of the unit in which `find` and stat(2) report blocks. */
const blockBytes = 512;
