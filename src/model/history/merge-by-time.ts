import { partitionPoint } from '../../base/partition-point.ts';
import type { LogLine } from '../container.ts';

type Timed = Pick<LogLine, 'time' | 'isPartial'>;
type Head<T> = Timed & { readonly source: AsyncIterator<T>; readonly item: T };

/** Merges logs by time, and keeps the order of each. An item that is no line (null) passes at once. */
export async function* mergeByTime<T>(
  logs: readonly AsyncIterable<T>[],
  lineOf: (item: T) => Timed | null,
): AsyncGenerator<T, void, undefined> {
  const sources = logs.map((one) => one[Symbol.asyncIterator]());
  // The next item of each log, the oldest last.
  const heads: Head<T>[] = [];
  const insert = (source: AsyncIterator<T>, next: IteratorResult<T>, isRest: boolean): void => {
    if (next.done === true) return;
    const { time = '', isPartial = false } = lineOf(next.value) ?? {};
    // The rest of a long line follows immediately.
    const position = isRest ? heads.length : partitionPoint(heads, (one) => one.time > time);
    heads.splice(position, 0, { source, item: next.value, time, isPartial });
  };
  try {
    const firsts = await Promise.all(sources.map(async (one) => [one, await one.next()] as const));
    for (const [source, first] of firsts) insert(source, first, false);
    for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
      yield head.item;
      insert(head.source, await head.source.next(), head.isPartial);
    }
  } finally {
    // A log that still waits for its first line must not delay the error of another.
    void Promise.allSettled(sources.map(async (one) => one.return?.()));
  }
}
