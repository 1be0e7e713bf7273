import { dirname } from 'node:path';
import { limits } from '../../base/limits.ts';
import type { LogLine } from '../../model/container.ts';
import { pathExistsSync } from '../../os/sync-files.ts';
import { watchDir } from '../../os/watch-dir.ts';
import type { LogOptions } from '../engine.ts';
import { LineJoiner } from './line-joiner.ts';
import { lineSplitter, parseRecord } from './log-format.ts';
import { isSetBackAfter, positionBefore } from './log-search.ts';
import { tailStart, type TailStart } from './log-tail.ts';
import { LogWalker } from './log-walker.ts';

const recordBytesMax = 1024 * 1024;

/** The log of a container, and whether the container has exited. */
export type LogSource = {
  readonly path: string;
  readonly hasLog: boolean;
  readonly hasEnded: () => boolean;
  /** Calls back once when it has exited; the returned function cancels that. */
  readonly onEnd: (done: () => void) => () => void;
};

/**
 * Yields the lines of a container, oldest first. With `follow`, continues until the container has exited and
 * everything has been read, even if log files are rotated; it uses inotify instead of polling. With
 * `tailLines`, only reads the end of the log.
 */
export async function* readLogs(source: LogSource, options: LogOptions): AsyncGenerator<LogLine> {
  if (!source.hasLog || (options.tailLines === 0 && !options.follow)) return;
  const wake = waker(source, options);
  try {
    const start = await startOf(source.path, options);
    const reader = new RecordReader(source.path, start, options);
    try {
      for (;;) {
        const round = wake.round();
        const hasEnded = source.hasEnded();
        if (!hasEnded) wake.listen();
        yield* reader.lines();
        if (reader.isPastEnd || options.signal?.aborted === true) return;
        if (!options.follow || hasEnded) {
          yield* reader.rest();
          return;
        }
        reader.savePosition();
        options.onPresent?.();
        await wake.changedSince(round);
      }
    } finally {
      reader.close();
    }
  } finally {
    wake.stop();
  }
}

async function startOf(path: string, options: LogOptions): Promise<TailStart> {
  const { cursor, tailLines, sinceMs } = options;
  if (cursor !== undefined && cursor.position !== null)
    return { position: cursor.position, skippedLines: 0 };
  if (tailLines !== null) return tailStart(path, tailLines, turn);
  return { position: sinceMs === null ? null : positionBefore(path, sinceMs), skippedLines: 0 };
}

/** Lets other work in this process run. */
function turn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

class RecordReader {
  readonly #path: string;
  readonly #walker: LogWalker;
  readonly #options: LogOptions;
  readonly #splitter = lineSplitter(recordBytesMax);
  readonly #joiner = new LineJoiner();
  #skippedLines: number;
  #sinceTurnBytes = 0;
  #lastMs = 0;
  #isSetBack = false;
  /** The last line was after the requested range. */
  isPastEnd = false;

  constructor(path: string, start: TailStart, options: LogOptions) {
    this.#path = path;
    this.#walker = new LogWalker(path, start.position);
    this.#skippedLines = start.skippedLines;
    this.#options = options;
  }

  /** All lines that exist now. */
  async *lines(): AsyncGenerator<LogLine> {
    for (let chunk = this.#walker.next(); chunk !== null; chunk = this.#walker.next()) {
      const records = this.#splitter.push(chunk);
      for (const record of records.map(parseRecord)) {
        if (record === null) continue;
        if ('nextRunMs' in record) {
          yield* this.rest();
          if (!this.isPastEnd) this.#options.onNextRun?.(record.nextRunMs);
        } else yield* this.#wanted(this.#joiner.take(record));
        if (this.#options.signal?.aborted === true) return;
      }
      if (this.isPastEnd) {
        this.#isSetBack ||= isSetBackAfter(this.#path, this.#walker.position(), this.#lastMs);
        if (!this.#isSetBack) return;
      }
      this.#sinceTurnBytes += chunk.length;
      if (this.#sinceTurnBytes < limits.logBytesPerTurn) continue;
      this.#sinceTurnBytes = 0;
      await turn();
    }
  }

  /** Lines without a newline at the end. */
  *rest(): Generator<LogLine> {
    yield* this.#wanted(this.#joiner.rest());
  }

  /** NOTE: never within a line, whose beginning would be lost to the next reader. */
  savePosition(): void {
    if (this.#joiner.isEmpty) this.#updateCursor();
  }

  close(): void {
    this.#updateCursor();
    this.#walker.close();
  }

  #updateCursor(): void {
    const position = this.#walker.position();
    const { cursor } = this.#options;
    if (cursor === undefined || position === null) return;
    cursor.position = {
      inode: position.inode,
      offset: position.offset - this.#splitter.pendingBytes(),
    };
  }

  *#wanted(lines: readonly LogLine[]): Generator<LogLine> {
    const { sinceMs, untilMs } = this.#options;
    for (const line of lines) {
      if (this.#skippedLines > 0) {
        if (!line.isPartial) this.#skippedLines -= 1;
        continue;
      }
      this.#lastMs = line.timeMs;
      this.isPastEnd = untilMs !== null && line.timeMs > untilMs;
      if (!this.isPastEnd && (sinceMs === null || line.timeMs >= sinceMs)) yield line;
    }
  }
}

type Waker = {
  readonly listen: () => void;
  readonly round: () => number;
  readonly changedSince: (round: number) => Promise<void>;
  readonly stop: () => void;
};

/**
 * Counts events of the log, its container and the caller, so that none is missed between a check and a wait.
 */
function waker(source: LogSource, options: LogOptions): Waker {
  let count = 0;
  let notify: () => void = () => undefined;
  const bump = (): void => {
    count += 1;
    notify();
  };
  const dir = dirname(source.path);
  const stops: (() => void)[] = [];
  if (options.follow) {
    if (pathExistsSync(dir)) stops.push(watchDir(dir, bump, bump));
    options.signal?.addEventListener('abort', bump, { once: true });
    stops.push(() => options.signal?.removeEventListener('abort', bump));
  }
  let takeBack: () => void = () => undefined;
  return {
    // NOTE: for the current run: a slow reader may have missed an exit and the following start.
    listen: () => {
      takeBack();
      takeBack = source.onEnd(bump);
    },
    round: () => count,
    changedSince: async (round) => {
      if (count === round) await new Promise<void>((resolve) => (notify = resolve));
    },
    stop: () => {
      takeBack();
      for (const stop of stops) stop();
    },
  };
}
