/** The last time that a cluster continued from an older state: a backup, or the log of a single manager. */
export type ClusterRestore = {
  readonly timeMs: number;
  /** Where that state is in the history of the cluster. Objects with a higher version have changed since. */
  readonly incarnation: number;
  readonly revision: number;
  /** How long its workers have to connect before they are down. */
  readonly waitMs: number;
  /** Its nodes, and those that have come back since: one of them that is missing in the store was removed. */
  readonly nodeIds: readonly string[];
  /** Those that had not connected since an earlier restore. Missing: an earlier release has made this one. */
  readonly stillAwaitedIds?: readonly string[];
  /** The version of each of its services, by ID. */
  readonly specHashes: Readonly<Record<string, string>>;
  /** Volumes, by ID, and slots with anonymous volumes whose containers were gone when their node came back. */
  readonly missing?: readonly { readonly nodeId: string; readonly id: string }[];
  /** Its other managers, until they have come back as nodes of this cluster. */
  readonly managers: readonly { readonly nodeId: string; readonly address: string }[];
};
