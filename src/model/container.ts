/** What the engine reports about a container. */
export type ContainerState = 'created' | 'running' | 'paused' | 'exited';

/** Whether a container has processes. */
export function isUp({ state }: { readonly state: string }): boolean {
  return state === 'running' || state === 'paused';
}

export type HealthState = 'none' | 'starting' | 'healthy' | 'unhealthy';

export type ContainerInfo = {
  readonly id: string;
  readonly name: string;
  readonly image: string;
  readonly imageId: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly state: ContainerState;
  readonly pid: number | null;
  readonly createdMs: number;
  readonly startedMs: number | null;
  readonly finishedMs: number | null;
  readonly exitCode: number | null;
  readonly oomKilled: boolean;
  /** When the kernel last killed one of its processes for memory, while it kept running. */
  readonly oomKilledMs?: number;
  readonly health: HealthState;
  /** The results of up to five last probes, the newest last. */
  readonly healthLog: readonly {
    readonly startedMs: number;
    readonly endedMs: number;
    readonly exitCode: number;
    readonly output: string;
  }[];
  /** The probes that have failed since the last success, except in the start period. */
  readonly failingStreak?: number;
  /** The complete command line, for `ps`. */
  readonly command: readonly string[];
  /** `EXPOSE` of its image: `80/tcp`. */
  readonly exposedPorts: readonly string[];
};

/** What the processes of a container use now, and have used since its start. */
export type ContainerUsage = {
  readonly cpuMs: number;
  readonly memoryBytes: number;
  /** The machine's memory, if it is not limited. */
  readonly memoryLimitBytes: number;
  readonly network: { readonly receivedBytes: number; readonly sentBytes: number };
  readonly disk: { readonly readBytes: number; readonly writtenBytes: number };
  readonly processes: number;
};

type Traffic = Readonly<Record<'bytes' | 'packets' | 'errors' | 'dropped', number>>;

/** The kernel's counters for a container. */
export type ContainerCounters = {
  readonly timeMs: number;
  /** `machineNs`: the time of all `count` CPUs since the boot, idle or not. */
  readonly cpu: Readonly<
    Record<
      | 'totalNs'
      | 'userNs'
      | 'kernelNs'
      | 'periods'
      | 'throttledPeriods'
      | 'throttledNs'
      | 'machineNs'
      | 'count',
      number
    >
  >;
  /** `usedBytes` includes the cache. `details`: memory.stat. */
  readonly memory: {
    readonly usedBytes: number;
    readonly limitBytes: number;
    readonly details: Readonly<Record<string, number>>;
  };
  readonly processes: number;
  readonly processesMax: number | null;
  readonly disks: readonly Readonly<Record<'major' | 'minor' | 'readBytes' | 'writtenBytes', number>>[];
  readonly links: Readonly<Record<string, { readonly received: Traffic; readonly sent: Traffic }>>;
};

export type ContainerEvent =
  | {
      readonly kind: 'renamed';
      readonly containerId: string;
      readonly timeMs: number;
      readonly oldName: string;
    }
  | { readonly kind: 'created'; readonly containerId: string; readonly timeMs: number }
  /** Its process is paused until every listener has returned. */
  | { readonly kind: 'starting'; readonly containerId: string; readonly timeMs: number }
  | {
      readonly kind: 'started';
      readonly containerId: string;
      readonly timeMs: number;
      readonly pid: number;
    }
  /** `stop` sends a signal: the stop signal, or SIGKILL after the grace period. */
  | {
      readonly kind: 'stopping';
      readonly containerId: string;
      readonly timeMs: number;
      readonly signal: number;
    }
  | {
      readonly kind: 'exited';
      readonly containerId: string;
      readonly timeMs: number;
      readonly exitCode: number;
      readonly oomKilled: boolean;
    }
  /** The kernel has killed one of its processes for memory, and it keeps running. */
  | { readonly kind: 'oom'; readonly containerId: string; readonly timeMs: number }
  | {
      readonly kind: 'health';
      readonly containerId: string;
      readonly timeMs: number;
      readonly health: HealthState;
    }
  | { readonly kind: 'removed'; readonly containerId: string; readonly timeMs: number };

export type LogLine = {
  readonly stream: 'stdout' | 'stderr';
  readonly timeMs: number;
  /** RFC 3339 with nanoseconds, as written by conmon. */
  readonly time: string;
  readonly text: string;
  /** true if the line is very long and continues in the next one of the same stream. */
  readonly isPartial: boolean;
  /** true if there is no line break at its end, yet or because the container has exited. */
  readonly isUnfinished?: boolean;
};

/** The last output of a container that was replaced. */
export type PreviousLog = {
  readonly projectName: string;
  readonly serviceName: string;
  readonly slot: number;
  readonly removedMs: number;
  readonly lines: AsyncIterable<LogLine>;
};

/** A progress event of a pull. `id` is a layer's short digest or the image reference. */
export type PullProgress = {
  readonly id: string;
  readonly status:
    | 'resolving'
    | 'waiting'
    | 'downloading'
    | 'extracting'
    | 'exists'
    | 'complete'
    | 'pulled';
  readonly currentBytes?: number;
  readonly totalBytes?: number;
};

/** A progress event of a push. `id` is a layer's short diff ID. */
export type PushProgress = {
  readonly id: string;
  readonly status: 'preparing' | 'compressing' | 'pushing' | 'exists' | 'mounted' | 'pushed';
  readonly currentBytes?: number;
  readonly totalBytes?: number;
  /** The repository that the layer was mounted from. */
  readonly from?: string;
};

export type ImageInfo = {
  /** Digest of the image's configuration: `sha256:…`. */
  readonly id: string;
  /** The image's names in short form, such as `nginx:latest`. */
  readonly tags: readonly string[];
  /** `repo@sha256:…` for the manifests that it was pulled with. */
  readonly repoDigests: readonly string[];
  readonly createdMs: number;
  readonly sizeBytes: number;
  readonly os: string;
  readonly architecture: string;
  readonly config: ImageConfig;
  /** It came from another node. */
  readonly isCopy?: boolean;
};

/** The part of an OCI image configuration that affects containers (OCI image-spec, config.md). */
export type ImageConfig = {
  readonly user: string;
  readonly env: readonly string[];
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  readonly workingDir: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly exposedPorts: readonly string[];
  readonly volumes: readonly string[];
  readonly stopSignal: string;
  readonly healthcheck: {
    readonly test: readonly string[];
    readonly intervalMs: number;
    readonly timeoutMs: number;
    readonly startPeriodMs: number;
    readonly startIntervalMs: number;
    readonly retries: number;
  } | null;
};

export type VolumeInfo = {
  readonly name: string;
  readonly mountpoint: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly options: Readonly<Record<string, string>>;
  readonly createdMs: number;
};

/** Why a running container can't get a memory limit; null if it can. The kernel can drop the cache of files. */
export function memoryRefusal(
  { usedBytes, details }: ContainerCounters['memory'],
  limitBytes: number,
): string | null {
  const cached = (name: string): number => details[`total_${name}`] ?? details[name] ?? 0;
  const neededBytes = usedBytes - cached('active_file') - cached('inactive_file');
  return limitBytes > 0 && neededBytes > limitBytes
    ? `unable to set memory limit to ${limitBytes} (current usage: ${neededBytes})`
    : null;
}
