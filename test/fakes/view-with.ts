import { put } from '../../src/cluster/decide/draft.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { emptyView, type View } from '../../src/cluster/state/view.ts';

/** `Queries.view` for a store that has only these objects. */
export function viewWith(...objects): () => View {
  const { view } = applyChanges(emptyView(), { revision: 1, timeMs: 0, changes: objects.map(put) });
  return () => view;
}
