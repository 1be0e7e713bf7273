import type { FieldChange } from './services/field-change.ts';

/**
 * - updating: containers are being replaced; completed: all have been replaced and monitored
 * - paused: a new container failed, and the others stay as they are until the next `up`
 * - rollback_started, rollback_completed, rollback_paused: the same for a rollback to the previous version
 */
export type UpdateState =
  | 'updating'
  | 'paused'
  | 'completed'
  | 'rollback_started'
  | 'rollback_paused'
  | 'rollback_completed';

/**
 * The progress of replacing a service's containers with the current version. Source: swarmkit's UpdateStatus.
 */
export type ServiceUpdate = {
  readonly state: UpdateState;
  /** The new version with its count of forced recreations, and the old one. */
  readonly to: UpdateVersion;
  readonly from: UpdateVersion;
  /** The store's revision when it began. */
  readonly revision: number;
  readonly startedMs: number;
  readonly endedMs: number | null;
  /** The number of containers to replace. */
  readonly total: number;
  /** Slots whose new container failed while the old one was still there: they keep the old one. */
  readonly failures: readonly UpdateFailure[];
  /** Slots that keep their new container although it failed. */
  readonly kept?: readonly KeptFailure[];
  /** Why it was paused instead of rolled back: a new version has opened the data. */
  readonly heldBecause?: string;
  readonly canary?: CanaryTrial;
  /** Why the containers are replaced: the first differences, and their number. Absent before version 0.5. */
  readonly cause?: { readonly changes: readonly FieldChange[]; readonly count: number } | 'command';
  /** Why it was paused or rolled back. */
  readonly message: string | null;
  /** The output of the containers whose failure paused the update or rolled it back, by container name. */
  readonly evidence?: Readonly<Record<string, TaskEvidence>>;
};

/** The trial of the new version with a share of the requests (`x-canary`). `skipped`: it has ended without a result. */
export type CanaryTrial = {
  readonly state: 'testing' | 'passed' | 'rejected' | 'skipped';
  /** What it gets while it is tested, and afterwards the reason for the result. */
  readonly reason: string;
};

export type UpdateVersion = { readonly specHash: string; readonly forceCount: number };

export function isSameVersion(a: UpdateVersion, b: UpdateVersion): boolean {
  return a.specHash === b.specHash && a.forceCount === b.forceCount;
}

export type UpdateFailure = {
  readonly slot: number;
  readonly containerName: string;
  /** `exited (1)`, `is unhealthy` … */
  readonly reason: string;
  /** The version that the slot keeps. */
  readonly from: UpdateVersion;
};

export type KeptFailure = Omit<UpdateFailure, 'from'> & { readonly failedMs: number };

/** The output of a container before it failed. */
export type TaskEvidence = {
  readonly log: readonly string[];
  /** The output of its health check. */
  readonly health: string | null;
};

export function evidenceLines(containerName: string, { log, health }: TaskEvidence): string[] {
  return [
    ...(health === null ? [] : [`the health check of ${containerName} said: ${health}`]),
    ...(log.length === 0 ? [] : [`the last output of ${containerName}:`]),
    ...log.map((line) => `  ${line}`),
  ];
}
