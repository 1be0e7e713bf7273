import type { MountRow } from './data/mount-table.ts';

/** What a change would do. */
export type Plan = {
  /** Images that are missing on this machine, and whether they will be pulled or built. */
  readonly images: readonly { readonly name: string; readonly action: 'pull' | 'build' }[];
  readonly objects: readonly PlannedObject[];
  readonly services: readonly PlannedService[];
  /** Absent if no job changes. */
  readonly jobs?: readonly PlannedJob[];
  /** Services of which no container changes. */
  readonly unchanged: readonly string[];
  /** What happens to containers, in order. */
  readonly steps: readonly PlannedStep[];
  /** The names of the stored variables that the files use. Absent if there are none. */
  readonly variables?: readonly string[];
  /** The mounts of the application after the change. Absent if there are none. */
  readonly mounts?: readonly MountRow[];
  /** The files that the caller's machine would send. Absent if there are none. */
  readonly sent?: readonly PlannedFiles[];
  /** The revision whose deployment has not ended yet. */
  readonly runningRevision?: number;
  /** Dangers to data. Absent if there are none. */
  readonly warnings?: readonly string[];
};

export type PlannedFiles = {
  /** A mounted path, as the compose file names it. */
  readonly path: string;
  /** Relative to that path. The empty name is the path itself. */
  readonly names: readonly string[];
  /** Services only read the path, so a copy of it travels with every deployment. */
  readonly isCopy: boolean;
};

export type PlannedObject = {
  readonly kind: 'network' | 'volume';
  readonly name: string;
  readonly action: 'create' | 'remove';
};

export type PlannedJob = {
  readonly name: string;
  readonly action: 'create' | 'adjust' | 'start' | 'stop' | 'remove';
  readonly reasons: readonly string[];
};

export type PlannedService = {
  readonly name: string;
  readonly containers: readonly {
    readonly name: string;
    /** `adjust`: the container keeps running, with new limits or files. */
    readonly action: 'create' | 'recreate' | 'restart' | 'start' | 'stop' | 'remove' | 'adjust';
  }[];
  readonly reasons: readonly string[];
  /** How running containers are replaced, and why in this way; null if none is replaced. */
  readonly order: { readonly order: 'start-first' | 'stop-first'; readonly reason: string } | null;
  /** What happens if the new version fails; absent if no running container is replaced. */
  readonly onFailure?: string;
  /** What the new version gets as a canary; absent without one. */
  readonly canary?: string;
  /** The effect on connections; null if there is none. */
  readonly connections: string | null;
  /** On a cluster, where its data is: `volume shop_data on node2`. Absent if it has none. */
  readonly data?: readonly string[];
  /** Why a new container would find no node; absent if all would get one. */
  readonly obstacle?: string;
};

export type PlannedStep = {
  readonly action: 'create' | 'start' | 'stop' | 'remove' | 'rename';
  readonly container: string;
  /** The new name of a container that is renamed. */
  readonly to?: string;
};
