import { fdFiles } from '../../os/fd-files.ts';
import { statFileSync } from '../../os/sync-files.ts';
import { headBytesMax, parseRecord } from './log-format.ts';
import { logFiles } from './log-rotation.ts';
import type { LogPosition } from './log-walker.ts';

/** Several of conmon's records fit into this. */
const probeBytes = 32 * 1024;
/** Reading this much is quick, and finds the earlier parts of a long line. */
const marginBytes = 256 * 1024;

/** A record shortly before the first one of this time, found by bisection. null: the log has no file. */
export function positionBefore(path: string, sinceMs: number): LogPosition | null {
  const files = logFiles(path);
  const file = files.find((one) => (statFileSync(one)?.modifiedMs ?? -1) >= sinceMs) ?? files.at(-1);
  if (file === undefined || statFileSync(file) === null) return null;
  const fd = fdFiles.openRead(file);
  try {
    let [low, high] = [0, fdFiles.sizeBytes(fd)];
    while (high - low > marginBytes) {
      const middle = Math.floor((low + high) / 2);
      if ((recordAfter(fd, middle)?.timeMs ?? Infinity) < sinceMs) low = middle;
      else high = middle;
    }
    const offset = low > marginBytes ? (recordAfter(fd, low - marginBytes)?.offset ?? 0) : 0;
    return { inode: statFileSync(`/proc/self/fd/${fd}`)?.inode ?? 0, offset };
  } finally {
    fdFiles.close(fd);
  }
}

function recordAfter(
  fd: number,
  from: number,
): { readonly offset: number; readonly timeMs: number } | null {
  const buffer = Buffer.allocUnsafe(probeBytes);
  const text = buffer.toString('latin1', 0, fdFiles.read(fd, buffer, from));
  for (const { index } of text.matchAll(/\n/g)) {
    const record = parseRecord(text.slice(index + 1, index + 1 + headBytesMax));
    if (record !== null && 'timeMs' in record)
      return { offset: from + index + 1, timeMs: record.timeMs };
  }
  return null;
}
