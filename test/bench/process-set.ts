import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';
import { processMemory } from './harness.ts';

const pageBytes =
  Number(/^KernelPageSize:\s+(\d+) kB/m.exec(readFileSync('/proc/self/smaps', 'utf8'))?.[1]) * 1024;
const presentBit = 1n << 63n;
const frameMask = (1n << 55n) - 1n;

/**
 * The sum of the PSS that these processes have on a machine of their own: each page that any of them has in memory
 * counts once. The kernel's own figure is lower here, because it divides the pages of Node.js and of libraries among
 * all processes that map them, also those of other simulated machines and of the benchmark. Needs root.
 * Source: Linux, Documentation/admin-guide/mm/pagemap.rst.
 */
export function exclusivePssBytes(pids: readonly number[]): number {
  const frames = new Set(pids.flatMap(framesOf));
  if (frames.has(0n)) throw new Error('the kernel hides the page frames of processes from this user');
  return frames.size * pageBytes;
}

/** The part that is not a copy of a file. The rest depends on how much of each program the kernel has cached. */
export function anonymousBytes(pids: readonly number[]): number {
  return pids
    .map((pid) => /^Pss_Anon:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1])
    .reduce((sum, kb) => sum + Number(kb) * 1024, 0);
}

function framesOf(pid: number): bigint[] {
  const mappings = readFileSync(`/proc/${pid}/smaps`, 'utf8').matchAll(
    /^([0-9a-f]+)-([0-9a-f]+) [^]*?^Rss:\s+(\d+)/gm,
  );
  const fd = openSync(`/proc/${pid}/pagemap`, 'r');
  try {
    return [...mappings]
      .filter(([, , , residentKb]) => residentKb !== '0')
      .flatMap(([, start = '', end = '']) => {
        const first = Number.parseInt(start, 16) / pageBytes;
        const entries = new BigUint64Array(Number.parseInt(end, 16) / pageBytes - first);
        readSync(fd, entries, 0, entries.byteLength, first * entries.BYTES_PER_ELEMENT);
        return Array.from(
          entries.filter((one) => (one & presentBit) !== 0n),
          (one) => one & frameMask,
        );
      });
  } finally {
    closeSync(fd);
  }
}

/** What each program adds to those before it, in MB: `10 × conmon 4.2 (resident 21.3), …`. */
export function describeMemory(pids: readonly number[]): string {
  const counted: number[] = [];
  return [...Map.groupBy(pids, programOf)]
    .map(([name, own]) => {
      const before = exclusivePssBytes(counted);
      counted.push(...own);
      const [added, resident] = [
        exclusivePssBytes(counted) - before,
        own.reduce((sum, one) => sum + processMemory(one).rssBytes, 0),
      ].map((bytes) => (bytes / 1e6).toFixed(1));
      return `${own.length > 1 ? `${own.length} × ` : ''}${name} ${added} (resident ${resident})`;
    })
    .join(', ');
}

/** For Node.js, the name of the script. */
export function programOf(pid: number): string {
  const argv = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  return (argv.find((one) => /\.c?js$/.test(one)) ?? argv[0] ?? '').replace(/.*\//, '');
}

export function childrenOf(pid: number): number[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
    (readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').match(/\d+/g) ?? []).map(Number),
  );
}
