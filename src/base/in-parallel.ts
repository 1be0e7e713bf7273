/**
 * Calls `action` for each item, `atOnce` at a time. The first failure aborts the others, and is thrown when all have
 * ended.
 */
export async function inParallel<T>(
  items: readonly T[],
  options: { readonly atOnce: number; readonly signal: AbortSignal },
  action: (item: T, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const work = [...items];
  const stop = new AbortController();
  const signal = AbortSignal.any([options.signal, stop.signal]);
  const runners = Array.from({ length: Math.min(options.atOnce, work.length) }, async () => {
    try {
      for (let item = work.shift(); item !== undefined; item = work.shift()) await action(item, signal);
    } catch (error) {
      stop.abort(error);
    }
  });
  await Promise.all(runners);
  stop.signal.throwIfAborted();
}
