import type { FormerLists } from './sent-files.ts';

/** What the leader has placed in the writable paths of an application: cluster/decide/locations/placed-files.ts. */
export type PlacedFiles = {
  /** Counts the deployments. Each one has its files placed again, because a path may have changed in the meantime. */
  readonly round: number;
  readonly paths: readonly PlacedPath[];
};

export type PlacedPath = {
  readonly path: string;
  /** Empty if a restore brings the data, to whichever node. */
  readonly nodeId: string;
  /** Those of the last attempt. `round` is -1 once the data has been replaced. */
  readonly digest: string;
  readonly round: number;
  /** The last lists that the data got, oldest first. When the data moves, they tell its new node what was placed. */
  readonly lists: readonly PlacedList[];
  /** The last list is more than an empty directory. */
  readonly hasFiles?: boolean;
  readonly outcome?: PlacingOutcome;
  /** Why the last attempt has failed. */
  readonly error?: string;
};

/** `isUnversioned`: it has come from a project without version control. Absent for the list of a backup. */
export type PlacedList = {
  readonly digest: string;
  readonly placedMs: number;
  readonly isUnversioned?: boolean;
};

/** `removed` and `differing` have the names of the first files in the path. `differing`: the node keeps its own. */
export type PlacingOutcome = {
  readonly writtenCount: number;
  readonly removed: readonly string[];
  readonly removedCount: number;
  readonly differing: readonly string[];
  readonly differingCount: number;
};

/**
 * What a deployment does to a path whose running revision has no list. `names`: the entries that a rollback needs from
 * the node; empty if the deployment changes nothing there.
 */
export type UnlistedChange = {
  readonly path: string;
  readonly nodeId: string;
  readonly names: readonly string[];
  readonly former: FormerLists;
};
