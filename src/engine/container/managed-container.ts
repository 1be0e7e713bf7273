import { derived } from '../../base/derived.ts';
import type { ContainerInfo, HealthState } from '../../model/container.ts';
import type { ContainerMount, ContainerSpec } from '../../model/container-spec.ts';
import { commandLine } from './process.ts';
import type { StoredState } from './stored-state.ts';

export type HealthLogLine = ContainerInfo['healthLog'][number];

/** The in-memory state of a container. Only changed while its lock is held, or when it exits. */
export type ManagedContainer = {
  readonly id: string;
  spec: ContainerSpec;
  state: StoredState;
  /** The targets of secrets whose content was lost in a reboot. */
  missingSecrets: readonly string[];
  /** true while a process is running or waiting to be released. */
  isLaunched: boolean;
  isPaused: boolean;
  /** How long it has been frozen for copies in all. A freeze that still lasts counts with its limit. */
  frozenMs: number;
  health: HealthState;
  healthLog: readonly HealthLogLine[];
  failingStreak?: number;
  /** The processes of the current run that the kernel has killed for memory, and when the last one was noticed. */
  oomKills?: { readonly count: number; readonly lastMs: number | null } | undefined;
  /** The `oom_score_adj` of the current run, once kill-order.ts has looked at it. */
  oomScore?: number | undefined;
  /** Called once, when the current run has ended. */
  exitWaiters: (() => void)[];
};

/** The volumes that only the image declares. */
export function imageMountsOf({
  state,
}: Pick<ManagedContainer, 'state'>): readonly Extract<ContainerMount, { kind: 'volume' }>[] {
  return state.imageVolumes.map(({ volumeName, target }) => ({
    kind: 'volume',
    volumeName,
    target,
    readOnly: false,
    noCopy: false,
    subpath: null,
  }));
}

export function mountsVolume({ spec, state }: ManagedContainer, name: string): boolean {
  return (
    spec.mounts.some((mount) => mount.kind === 'volume' && mount.volumeName === name) ||
    state.imageVolumes.some((one) => one.volumeName === name)
  );
}

export function newManagedContainer(
  id: string,
  spec: ContainerSpec,
  state: StoredState,
): ManagedContainer {
  return {
    id,
    spec,
    state,
    missingSecrets: [],
    isLaunched: false,
    isPaused: false,
    frozenMs: 0,
    health: 'none',
    healthLog: [],
    exitWaiters: [],
  };
}

export function isRunning(container: ManagedContainer): boolean {
  const run = container.state.run;
  return run !== null && run.wanted && run.finishedMs === null;
}

export function infoOf(container: ManagedContainer): ContainerInfo {
  const { spec, state } = container;
  const run = state.run;
  const hasRun = run !== null && run.wanted;
  return {
    id: container.id,
    name: spec.name,
    image: spec.image,
    imageId: state.image.id,
    labels: labelsOf(spec)(state.image.config),
    state: stateOf(container),
    pid: isRunning(container) ? (run?.pid ?? null) : null,
    createdMs: state.createdMs,
    startedMs: hasRun ? run.startedMs : null,
    finishedMs: hasRun ? run.finishedMs : null,
    exitCode: hasRun ? run.exitCode : null,
    oomKilled: hasRun && (run.oomKilled || container.oomKills !== undefined),
    ...(hasRun && container.oomKills?.lastMs != null ? { oomKilledMs: container.oomKills.lastMs } : {}),
    health: container.health,
    healthLog: container.healthLog,
    failingStreak: container.failingStreak ?? 0,
    command: commandLine(spec, state.image.config),
    exposedPorts: state.image.config.exposedPorts,
  };
}

type Labelled = Pick<ContainerInfo, 'labels'>;

/** A container is asked about several times for each step, and may have thousands of labels. */
const labelsOf = derived((spec: Labelled) =>
  derived((image: Labelled) => ({ ...image.labels, ...spec.labels })),
);

function stateOf(container: ManagedContainer): ContainerInfo['state'] {
  if (isRunning(container)) return container.isPaused ? 'paused' : 'running';
  return container.state.run?.wanted === true ? 'exited' : 'created';
}

/**
 * Whether device nodes in its file system can be used: only if the container may create them, or has access
 * to more devices than those in /dev.
 */
export function rootfsOf({ spec, state }: ManagedContainer): {
  readonly imageId: string;
  readonly hasDevices: boolean;
} {
  const namesIt = (names: readonly string[]): boolean =>
    names.some((name) => /^(?:CAP_)?(?:ALL|MKNOD)$/i.test(name));
  const canMakeNodes = namesIt(spec.capAdd) || !namesIt(spec.capDrop);
  return {
    imageId: state.image.id,
    hasDevices: spec.privileged || canMakeNodes || spec.deviceCgroupRules.length > 0,
  };
}
