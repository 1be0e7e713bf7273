import type { Authority } from '../../model/assignment.ts';
import { get, type View } from '../state/view.ts';
import { restoreAwaiting } from './restore.ts';

/** The store's place in the history of its cluster. `ledFromRevision`: where the present term began. */
export type StorePlace = Omit<Authority, 'revision'> & { readonly ledFromRevision: number };

/**
 * Whether the store may lack something of the state that a node has last followed. If not, the store has been through
 * that state: whatever the node has beyond the store was removed since, and the node's disk has gone back in time.
 */
export function isStoreBehind(
  view: View,
  store: StorePlace,
  { nodeId, follows }: { readonly nodeId: string; readonly follows: Authority },
): boolean {
  if (follows.clusterId !== store.clusterId || follows.incarnation > store.incarnation) return true;
  // A store that has gone back counts the same revisions again, but in a new term.
  if (follows.incarnation === store.incarnation)
    return follows.revision > (follows.term === store.term ? view.revision : store.ledFromRevision);
  const restore = restoreAwaiting(view, nodeId);
  // A node that is not awaited has connected since the restore.
  if (restore === null) return get(view, 'node', nodeId) === undefined;
  if (follows.incarnation === restore.incarnation) return follows.revision > restore.revision;
  return (
    follows.incarnation > restore.incarnation || (restore.stillAwaitedIds?.includes(nodeId) ?? true)
  );
}
