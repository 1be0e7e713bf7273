import { fdFiles } from '../../os/fd-files.ts';
import { statFileSync } from '../../os/sync-files.ts';
import { headBytesMax, parseRecord } from './log-format.ts';
import { logFiles } from './log-rotation.ts';
import type { LogPosition } from './log-walker.ts';

/** Several of conmon's records fit into this. */
const probeBytes = 32 * 1024;
/** Reading this much is quick, and finds the earlier parts of a long line. */
const marginBytes = 256 * 1024;
/** A bisection would not notice that the clock was set back. */
const probesPerStep = 16;
/** The times of records and files are not exactly in order. */
const slackMs = 1_000;

type OpenFile = Readonly<Record<'fd' | 'inode' | 'sizeBytes' | 'modifiedMs', number>>;
type Span = Readonly<Record<'low' | 'high', number>>;

/**
 * A record shortly before the first one of this time, or before the clock was set back, because any time may hide
 * there. null: the log has no file.
 */
export function positionBefore(path: string, sinceMs: number): LogPosition | null {
  let position: LogPosition | null = null;
  for (const file of openFiles(path)) {
    let span = firstPart(file, { low: 0, high: file.sizeBytes }, sinceMs);
    const isFound = span !== null;
    let low = span?.low ?? file.sizeBytes;
    while (span !== null && span.high - span.low > marginBytes) {
      span = firstPart(file, span, sinceMs);
      low = span?.low ?? low;
    }
    const offset = low > marginBytes ? (recordAfter(file.fd, low - marginBytes)?.offset ?? 0) : 0;
    position = { inode: file.inode, offset };
    if (isFound) break;
  }
  return position;
}

/** Whether the time goes back after a position, where it is `timeMs`. It probes at growing distances. */
export function isSetBackAfter(path: string, position: LogPosition | null, timeMs: number): boolean {
  let offset: number | null = null;
  let [lastMs, stepBytes] = [timeMs, 1024];
  for (const { fd, inode, sizeBytes } of openFiles(path)) {
    if (inode === position?.inode) offset = position.offset;
    if (offset === null) continue;
    for (; offset < sizeBytes; offset += stepBytes) {
      const nextMs = recordAfter(fd, offset)?.timeMs ?? lastMs;
      if (nextMs < lastMs - slackMs) return true;
      [lastMs, stepBytes] = [nextMs, Math.ceil(1.25 * stepBytes)];
    }
    offset = 0;
  }
  return false;
}

/** The first part of a span in which the time reaches `sinceMs` or goes back. */
function firstPart(file: OpenFile, span: Span, sinceMs: number): Span | null {
  const stepBytes = Math.max(marginBytes, Math.ceil((span.high - span.low) / probesPerStep));
  let lowMs = timeAt(file, span.low);
  for (let { low } = span; low < span.high; low += stepBytes) {
    const high = Math.min(low + stepBytes, span.high);
    const highMs = timeAt(file, high);
    if (highMs >= sinceMs || highMs < lowMs - slackMs) return { low, high };
    lowMs = highMs;
  }
  return null;
}

function timeAt({ fd, modifiedMs }: OpenFile, offset: number): number {
  return recordAfter(fd, offset)?.timeMs ?? modifiedMs + slackMs;
}

/** The oldest first. Each is open until the next one is taken. */
function* openFiles(path: string): Generator<OpenFile> {
  for (const file of logFiles(path)) {
    if (statFileSync(file) === null) continue;
    const fd = fdFiles.openRead(file);
    try {
      const facts = statFileSync(`/proc/self/fd/${fd}`);
      if (facts !== null) yield { ...facts, fd };
    } finally {
      fdFiles.close(fd);
    }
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
