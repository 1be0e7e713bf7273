import type { Measured } from '../../cluster/decide/standby/last-copy.ts';
import type { CopiedVolume, StandbyCopy, StandbyStatus } from '../../model/standby/standby.ts';
import type { TaskObject } from '../../model/task-object.ts';

/** One copy of a group. `id`: the key of its record. */
export type Round = {
  readonly id: string;
  readonly generation: number;
  readonly fromNodeId: string;
  readonly toNodeId: string;
  readonly names: readonly string[];
  readonly slots: readonly string[];
  readonly tasks: readonly TaskObject[];
  readonly pauseMsMax: number;
  /** Gets the volumes as their node has them now, before any file is sent. */
  readonly beforeSending: (volumes: readonly CopiedVolume[]) => Promise<void>;
};

/** What a node keeps of a group's copies. Without either key, it removes everything. */
export type Kept = {
  /** It is the standby, and keeps this generation and later ones. */
  readonly generation?: number;
  /** It has the volumes, and keeps its still copy. `volume inspect` on a worker shows these. */
  readonly statuses?: readonly StandbyStatus[];
};

/** The work on the nodes, which actions/standby does for the leader. */
export type StandbyNodes = {
  readonly copy: (round: Round, signal: AbortSignal) => Promise<StandbyCopy>;
  readonly measure: (nodeId: string, names: readonly string[], signal: AbortSignal) => Promise<Measured>;
  readonly tidy: (
    nodeId: string,
    kept: Kept & { readonly id: string },
    signal: AbortSignal,
  ) => Promise<void>;
  /** Makes ordinary volumes of these parts of a copy, under new names. */
  readonly keep: (id: string, copy: StandbyCopy, signal: AbortSignal) => Promise<void>;
  /** What `volume promote` does. */
  readonly promote: (name: string, signal: AbortSignal) => Promise<void>;
};
