import type { LogLine } from '../../model/container.ts';
import { mergeByTime } from '../../model/history/merge-by-time.ts';

/** The log lines of one container: first the existing ones, then new ones. */
export class ContainerLines {
  readonly #lines: AsyncIterator<LogLine>;
  /** The line that is being read. */
  #next: Promise<IteratorResult<LogLine>> | null = null;
  #isPresent = false;
  #endPast: () => void = () => undefined;

  /** `read` calls back when all existing lines have been returned. */
  constructor(read: (onPresent: () => void) => AsyncIterable<LogLine>) {
    const lines = read(() => {
      this.#isPresent = true;
      this.#endPast();
    });
    this.#lines = lines[Symbol.asyncIterator]();
    // Start reading now. Errors are reported to the caller of `next`.
    this.#readNext().catch(() => undefined);
  }

  /** null at the end. */
  async next(): Promise<LogLine | null> {
    const result = await this.#readNext();
    if (result.done === true) return null;
    this.#next = null;
    return result.value;
  }

  /** null at the end, or when only new lines can follow. */
  nextPast(): Promise<LogLine | null> {
    if (this.#isPresent) return Promise.resolve(null);
    return new Promise((resolve, reject) => {
      this.#endPast = () => resolve(null);
      this.#readNext().then((result) => {
        if (this.#isPresent) return;
        if (result.done !== true) this.#next = null;
        resolve(result.done === true ? null : result.value);
      }, reject);
    });
  }

  /** The caller is done: the reader releases its resources. */
  async close(): Promise<void> {
    await this.#lines.return?.();
  }

  #readNext(): Promise<IteratorResult<LogLine>> {
    this.#next ??= this.#lines.next();
    return this.#next;
  }
}

export type MergedLine<S> = { readonly source: S; readonly line: LogLine };

/** Merges the existing lines of several containers by time. The order of each container's lines is kept. */
export function mergePast<S extends Pick<ContainerLines, 'nextPast'>>(
  sources: readonly S[],
): AsyncGenerator<MergedLine<S>, void, undefined> {
  async function* pastOf(source: S): AsyncGenerator<MergedLine<S>> {
    for (let line = await source.nextPast(); line !== null; line = await source.nextPast())
      yield { source, line };
  }
  return mergeByTime(sources.map(pastOf), (one) => one.line);
}
