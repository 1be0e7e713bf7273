import type { ErrorFact } from '../base/error-fact.ts';
import type { HealthState, ImageInfo } from './container.ts';
import type { ContainerUpdate } from './services/updated-spec.ts';
import type { ObjectBase } from './object-base.ts';
import type { TaskEvidence, UpdateVersion } from './service-update.ts';

/**
 * The state of a task. This is the usual order; a restart goes from `exited` back to `starting`.
 * - new: created, nothing allocated; pending: has its addresses, waits for a node; assigned: has a node
 * - fetched: its image is on the node, nothing else has been created
 * - preparing: filesystem and network are being created; prepared: ready to start; starting; running
 * - restarting: its process exited, and the restart policy will start it again; stopping; exited: the
 *   container exists, but its process does not; rejected: it could not be created (see error); removed:
 *   nothing is left
 */
export type TaskState = (typeof taskStates)[number];

export const taskStates = [
  'new',
  'pending',
  'assigned',
  'fetched',
  'preparing',
  'prepared',
  'starting',
  'running',
  'restarting',
  'stopping',
  'exited',
  'rejected',
  'removed',
] as const;

/**
 * - fetched: its image is pulled, but nothing is created, because the container that it replaces still has the
 *   name, the address and the ports
 * - prepared: everything except the start, because its dependencies are not ready
 * - stopped: not running; the container is kept
 */
export type TaskDesired = 'fetched' | 'prepared' | 'running' | 'stopped' | 'removed';

/** Whether a task may get its image or its container, but may not start yet. */
export function awaitsStart({ desired }: { readonly desired: TaskDesired }): boolean {
  return desired === 'fetched' || desired === 'prepared';
}

export type ObjectError = {
  readonly code: string;
  readonly message: string;
  readonly hint: string | null;
  readonly fact?: ErrorFact | undefined;
};

export type TaskStatus = {
  readonly state: TaskState;
  /**
   * The desired state that this status refers to; null before the first report. A status for an earlier
   * desired state says nothing about the current one.
   */
  readonly desired: TaskDesired | null;
  readonly health: HealthState;
  readonly exitCode: number | null;
  readonly startedMs: number | null;
  readonly finishedMs: number | null;
  readonly oomKilled: boolean;
  /** When the kernel last killed a process of this run for memory, while the container kept running. */
  readonly oomKilledMs?: number;
  /** The number of restarts by the restart policy. */
  readonly restarts: number;
  /** The last `ServiceObject.restartCount` that the container was restarted for. */
  readonly restartCountDone: number;
  /** Why it is `rejected` or waiting. */
  readonly error: ObjectError | null;
  /** Properties of its image, known once the node has it. */
  readonly image?: TaskImage;
  /** The output of the container at its last failure. */
  readonly evidence?: TaskEvidence;
  /** While it is `fetched`: for how many more containers of its service the node had memory, if it has one of them. */
  readonly roomForCopies?: number;
  /** It replaces another container, and does not listen yet: new connections have to wait. */
  readonly isWarmingUp?: boolean;
  /** It is running, but has not listened on this port of a route since its start. */
  readonly closedPort?: ClosedPort;
  /** It has exited with 0, and has anonymous volumes, which are all empty. */
  readonly areVolumesEmpty?: boolean;
  /** It is an added database whose volume was empty, and has never been healthy. */
  readonly isFirstStartOpen?: boolean;
  /** It is new, has exited without a change to its data, and stays down for at least `untouchedHoldMs`. */
  readonly isDataUntouched?: boolean;
  /** The `leaseMs` of its task that the node follows. */
  readonly leaseMs?: number;
  /** The last failure of a `pre_stop` hook. Only in reports: the manager stores it as a record. */
  readonly stopFailure?: { readonly timeMs: number; readonly message: string };
  /**
   * The last run that has failed and was restarted. Only in reports, because a later report may replace the one with
   * the state `restarting` before the manager has read that.
   */
  readonly lastFailure?: FailedRun;
};

/** How a run has ended. `wasUnhealthy`: its restart policy has stopped it for that reason. */
export type RunEnd = Pick<TaskStatus, 'exitCode' | 'oomKilled'> & { readonly wasUnhealthy?: boolean };
export type FailedRun = RunEnd & { readonly finishedMs: number };

/**
 * `isOverdue`: for longer than `listenMsMax`, or by an evident mistake.
 * `isAdded`: the route is newer than the container's readiness.
 */
export type ClosedPort = {
  readonly port: number;
  readonly isOverdue: boolean;
  readonly isAdded?: boolean;
  /** The first few ports that it listens on instead: for other hosts, and only on its loopback addresses. */
  readonly otherPorts?: readonly number[];
  readonly localPorts?: readonly number[];
};

/** Whether a container gets no requests on a port. A mistake in an added route leaves the other routes alone. */
export function isClosedFor(closed: ClosedPort | null | undefined, port?: number): boolean {
  return closed != null && (closed.isAdded !== true || closed.port === port);
}

export const listenMsMax = 60_000;
export const untouchedHoldMs = 10_000;

export type TaskImage = {
  readonly id: string;
  /** The image declares volumes: their data is passed on when the container is replaced. */
  readonly hasVolumes: boolean;
  /** Their targets; missing if there are none, or too many. */
  readonly volumes?: readonly string[];
  readonly hasHealthcheck: boolean;
  /** To show what its containers run, so very long ones are cut; missing if it has none. */
  readonly entrypoint?: readonly string[];
  readonly cmd?: readonly string[];
  /** Its variable that names the data directory of a database, such as `PGDATA`. */
  readonly dataDir?: string | undefined;
  /** `80/tcp`. Missing if there are none. */
  readonly exposedPorts?: readonly string[];
  readonly origin?: ImageOrigin;
};

/** What `compose images` shows of an image on another node. */
export type ImageOrigin = Pick<ImageInfo, 'createdMs' | 'sizeBytes' | 'os' | 'architecture'>;

/** `hostIp` is '' if the file has none: see published-ips.ts. */
export type TaskPort = {
  readonly hostIp: string;
  readonly hostPort: number;
  readonly containerPort: number;
  readonly protocol: 'tcp' | 'udp';
  /** Every node forwards this port to the container; otherwise only its own node does. */
  readonly isOnEveryNode?: boolean;
};

export type TaskAttachment = {
  readonly networkId: string;
  readonly ip: string;
  readonly ip6: string | null;
  readonly mac: string | null;
  readonly aliases: readonly string[];
  /** Set if networks were connected or disconnected since; otherwise, it follows from the order. */
  readonly interfaceName?: string;
  /** As given to `network connect`; missing: as in the service. */
  readonly gatewayPriority?: number;
};

export type TaskRollout = {
  /** It runs beside the container that it replaces until that one is gone (`order: start-first`). */
  readonly isSideBySide: boolean;
  /** When it was first running and healthy; null before. */
  readonly readyMs: number | null;
  /** The version of the container that it replaces. */
  readonly from: UpdateVersion;
  /** That container was unhealthy, so this one only has to run: going back would gain nothing. */
  readonly isHealthIgnored?: boolean;
};

/** How a task ended. `shutdown`: it was replaced while it was running or waiting. */
export type TaskEnd = {
  readonly state: 'complete' | 'failed' | 'rejected' | 'shutdown';
  readonly endedMs: number;
  readonly exitCode?: number;
  readonly error?: string;
};

/** What is kept of a task after its removal, while its slot exists. */
export type FormerTask = TaskEnd & {
  readonly id: string;
  readonly image: string;
  readonly nodeId: string;
};

export type TaskStart = { readonly nodeId: string; readonly startedMs: number };

/** One container of a service, from its creation to its removal. */
export type TaskObject = ObjectBase<'task'> & {
  readonly projectName: string;
  readonly serviceId: string;
  readonly serviceName: string;
  /** Starts at 1; the replacement of a removed task gets the same slot. */
  readonly slot: number;
  readonly containerName: string;
  /**
   * 64 hexadecimal characters, chosen by the manager, so that a repeated creation does not create a second
   * container.
   */
  readonly containerId: string;
  /** The host name that has come with its data; absent: its short ID. */
  readonly hostname?: string;
  readonly specHash: string;
  readonly forceCount: number;
  readonly restartCount: number;
  readonly nodeId: string | null;
  /** Resources that are reserved for it on its node; absent: none. Units: billionths of a CPU, bytes. */
  readonly reserved?: { readonly nanoCpus: number; readonly memoryBytes: number };
  /** What `update` has changed for this container alone, until the next deployment of its service. */
  readonly overrides?: ContainerUpdate;
  /** In the order of the interfaces: eth0 first. Empty until all of them are allocated. */
  readonly attachments: readonly TaskAttachment[];
  /**
   * Network ID → the address of the container that it replaces. It gets the same address again, so that
   * clients that resolve the name only once, such as nginx, keep reaching the service.
   */
  readonly inheritedIps: Readonly<Record<string, string>>;
  /** IDs of the containers whose namespaces it joins: if one of them is replaced, so is this one. */
  readonly joins: readonly string[];
  /** The host ports that lead to it. */
  readonly ports: readonly TaskPort[];
  /** true once attachments and ports have been allocated; both may be empty. */
  readonly isAllocated: boolean;
  /** Set if it replaces another container in an update. */
  readonly rollout?: TaskRollout;
  /** The ends of its recent failed runs on this node, oldest first; only the last ones are kept. */
  readonly failuresMs?: readonly number[];
  /** The same for the containers of its version that had its slot before, on whichever node. */
  readonly earlierFailuresMs?: readonly number[];
  /** How the last of these runs has ended. The status forgets that when the container starts again. */
  readonly lastFailure?: RunEnd;
  /**
   * Why its replacement runs on another node: it keeps failing on this one, or can't start there.
   * NOTE: read this and the other fields about moves through task-move.ts.
   */
  readonly misplacedBecause?: string;
  /** Until then, it is replaced by a task on an emptier node: `service rebalance`. */
  readonly rebalanceUntilMs?: number;
  /** It is only being removed because its node is down, so the node's return can undo that. */
  readonly isReinstatable?: boolean;
  /** When such a removal was last undone. */
  readonly reinstatedMs?: number;
  /** Its work must run once. This is when the leader stopped waiting for its node. */
  readonly givenUpMs?: number;
  /** The other containers that have begun the same work, because a node was lost. */
  readonly otherStarts?: readonly TaskStart[];
  /** The node that had its slot, and went down or shut down. Absent once the service has been spread again. */
  readonly displacedFrom?: string;
  /** Nodes that the containers before it had to leave, and until when they are avoided. */
  readonly avoidedNodes?: readonly {
    readonly nodeId: string;
    readonly untilMs: number;
    readonly reason: string;
  }[];
  readonly desired: TaskDesired;
  /**
   * It exited with 0 by itself and counts as completed: only a command runs it again (`up`, `start`,
   * `restart`).
   */
  readonly isDone: boolean;
  /** The `startedMs` of the run that a reboot has ended, if it was not restarted. */
  readonly rebootedRunMs?: number;
  /** The `startedMs` that it had when a command last asked for its start; 0 if it had never run. */
  readonly wokenRunMs?: number;
  /** The grace period for stopping it, if a command set one. */
  readonly stopGraceMs: number | null;
  /** The signal with which a command stops or restarts it, if it named one. */
  readonly stopSignal?: string | null;
  /**
   * Its replacement or other containers of its service are serving: connections that have reached this
   * container are accepted before it stops.
   */
  readonly isDraining?: boolean;
  /** It is being removed before it got a container. */
  readonly isWithdrawn?: boolean;
  /** Nothing else may write to its shared storage: its node stops it when it loses contact with the leader. */
  readonly isSoleWriter?: boolean;
  /** A standby copy may have taken over: after a reboot, its node only starts it when it has heard the leader. */
  readonly awaitsLeader?: boolean;
  /** With `failover: auto`, it is killed this long after its node's last contact. See standby/lease.ts. */
  readonly leaseMs?: number | null;
  /** Its data could be restored on another node, so its own node doesn't start it without a leader. */
  readonly hasBackup?: boolean;
  /** It is only stopped for a backup or a restore: its node starts it when it loses contact with the leader. */
  readonly resumesAlone?: boolean;
  /** It runs the steps of `pre_start` that run once for all containers of its version. */
  readonly isFirstOfVersion?: boolean;
  /** Also removes its anonymous volumes. */
  readonly removeVolumes: boolean;
  /** Set when its removal begins, if it had ended before. */
  readonly end?: TaskEnd;
  /** The tasks that had its slot before, newest first; only the last ones are kept. */
  readonly former?: readonly FormerTask[];
  readonly status: TaskStatus;
};

/** Whether it is stopped because its node has rebooted, and not because somebody has asked for that. */
export function isStoppedByReboot({ desired, rebootedRunMs, status }: TaskObject): boolean {
  return desired === 'stopped' && rebootedRunMs === status.startedMs;
}

/** The time for a move that evens out the nodes. A large image may have to be pulled, and a slow program to start. */
export const moveMsMax: number = 15 * 60_000;
