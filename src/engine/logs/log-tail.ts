import { limits } from '../../base/limits.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { statFileSync } from '../../os/sync-files.ts';
import { headBytesMax, recordHead } from './log-format.ts';
import { logFiles } from './log-rotation.ts';
import type { LogPosition } from './log-walker.ts';

const chunkBytes = 64 * 1024;
const newline = 10;

/** The position to start at, and how many lines after it are older than the requested ones. */
export type TailStart = { readonly position: LogPosition | null; readonly skippedLines: number };

/**
 * Finds the last complete lines of a log, searching from its end: the parts of a line count as one, and so
 * does an incomplete line. `turn` lets other work run in between.
 */
export async function tailStart(
  path: string,
  wantedLines: number,
  turn: () => Promise<void>,
): Promise<TailStart> {
  const files = logFiles(path);
  const counter = new BackwardCounter(wantedLines);
  let position: LogPosition | null = null;
  for (const file of files.toReversed()) {
    if (statFileSync(file) === null) continue;
    const fd = fdFiles.openRead(file);
    try {
      const inode = statFileSync(`/proc/self/fd/${fd}`)?.inode ?? 0;
      let sinceTurnBytes = 0;
      for (const record of recordsBackward(fd)) {
        position ??= { inode, offset: record.offset + record.bytes };
        if (counter.isDone(record.head, record.bytes)) {
          return { position, skippedLines: counter.olderLines };
        }
        position = { inode, offset: record.offset };
        sinceTurnBytes += record.bytes;
        if (sinceTurnBytes < limits.logBytesPerTurn) continue;
        sinceTurnBytes = 0;
        await turn();
      }
      position ??= { inode, offset: 0 };
    } finally {
      fdFiles.close(fd);
    }
  }
  return { position, skippedLines: counter.olderLines };
}

/** What is being searched for in a stream, going backwards to the start of a line. */
type Inside = 'nothing' | 'wanted' | 'older';

class BackwardCounter {
  readonly #wantedLines: number;
  readonly #inside: Record<'stdout' | 'stderr', Inside> = { stdout: 'nothing', stderr: 'nothing' };
  #foundLines = 0;
  #beyondBytes = 0;
  olderLines = 0;

  constructor(wantedLines: number) {
    this.#wantedLines = wantedLines;
  }

  /** Returns true if this record and all before it are not needed. */
  isDone(head: string, bytes: number): boolean {
    const [, , stream, tag] = recordHead.exec(head) ?? [];
    if (stream !== 'stdout' && stream !== 'stderr') return false;
    // An incomplete line will be new when it ends: if no old lines are requested, it is included.
    const isNew = this.#wantedLines === 0 && tag === 'P' && this.#inside[stream] === 'nothing';
    const isFull = this.#foundLines >= this.#wantedLines && !isNew;
    if (tag === 'E') {
      this.#inside.stdout = 'nothing';
      this.#inside.stderr = 'nothing';
      return isFull;
    }
    if (isFull) this.#beyondBytes += bytes;
    if (tag === 'P' && this.#inside[stream] !== 'nothing') return this.#isFarBeyond();
    this.#inside[stream] = isFull ? 'older' : 'wanted';
    if (!isFull) {
      this.#foundLines += 1;
      return false;
    }
    if (!Object.values(this.#inside).includes('wanted') || this.#isFarBeyond()) return true;
    this.olderLines += 1;
    return false;
  }

  /** The start of the last requested line may be far back, among many lines of the other stream. */
  #isFarBeyond(): boolean {
    return this.#beyondBytes > limits.logLineLengthMax;
  }
}

type RecordPlace = { readonly offset: number; readonly bytes: number; readonly head: string };

/** The records of a file in reverse order, except for an incomplete one. */
function* recordsBackward(fd: number): Generator<RecordPlace> {
  const buffer = Buffer.alloc(chunkBytes + headBytesMax);
  let end: number | null = null;
  for (let to = fdFiles.sizeBytes(fd); to > 0; to = Math.max(0, to - chunkBytes)) {
    const from = Math.max(0, to - chunkBytes);
    // With some of the following bytes, because a record's start may extend into them.
    const bytes = fdFiles.read(fd, buffer.subarray(0, to - from + headBytesMax), from);
    const place = (at: number, next: number): RecordPlace => ({
      offset: from + at,
      bytes: next - from - at,
      head: buffer.toString('latin1', at, Math.min(at + headBytesMax, bytes, next - from - 1)),
    });
    for (let at = buffer.lastIndexOf(newline, to - from - 1); at >= 0;) {
      if (end !== null) yield place(at + 1, end);
      end = from + at + 1;
      at = at === 0 ? -1 : buffer.lastIndexOf(newline, at - 1);
    }
    if (from === 0 && end !== null) yield place(0, end);
  }
}
