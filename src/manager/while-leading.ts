import type { ClusterStore } from './store/store.ts';

/**
 * Calls `begin` for each term in which this member leads, also if it already does. The signal is aborted when that term
 * ends. The returned function ends it for good.
 */
export function whileLeading(
  store: Pick<ClusterStore, 'leadership' | 'onLeadership'>,
  begin: (signal: AbortSignal) => void,
): () => void {
  let current: { readonly term: number; readonly end: AbortController } | null = null;
  const follow = (): void => {
    const { isLeader, term } = store.leadership();
    if (isLeader && current?.term === term) return;
    current?.end.abort();
    current = isLeader ? { term, end: new AbortController() } : null;
    if (current !== null) begin(current.end.signal);
  };
  const unsubscribe = store.onLeadership(follow);
  follow();
  return () => {
    unsubscribe();
    current?.end.abort();
  };
}
