import { derived } from '../../base/derived.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { View } from './view.ts';

/**
 * Returns a function that derives a value from all nodes, in no particular order, and keeps it until one of them
 * changes: callers ask once for each task. The value must not be changed.
 */
export function perNodes<T>(derive: (nodes: readonly NodeObject[]) => T): (view: View) => T {
  const valueOf = derived((table: View['tables']['node']) => derive([...table.values()]));
  return (view) => valueOf(view.tables.node);
}
