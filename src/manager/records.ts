import type { View } from '../cluster/state/view.ts';
import { recordsLevel } from '../model/record.ts';
import type { Decision, Planner } from './planner.ts';
import type { ClusterStore } from './store/store.ts';

/** Reads and writes records (cluster/state/records.ts). */
export type Records = {
  /** The state on this manager, which may be behind the leader's. */
  readonly read: () => View;
  /**
   * Only on the leader. `decide` sees all earlier writes, may run more than once, and may change other objects in the
   * same entry. Errors: those of `prepare`, and of `Planner.submit`.
   */
  readonly write: <T>(decide: Decision<T>) => Promise<T>;
  /** Call it before any other decision that writes a record. Errors: MANAGER_FEATURE_LEVEL. */
  readonly prepare: () => Promise<void>;
};

export function createRecords(store: ClusterStore, planner: Planner): Records {
  const prepare = async (): Promise<void> => store.requireLevel?.(recordsLevel);
  return {
    read: () => store.view(),
    write: async (decide) => {
      // NOTE: the store would reject the whole entry, with the decisions of others in it.
      await prepare();
      return (await planner.submit(decide)).result;
    },
    prepare,
  };
}
