import type { Chunks } from '../base/chunked-list.ts';
import type { CertificateChanges, RoutedService } from './ingress/ingress.ts';
import type {
  ConfigObject,
  NetworkObject,
  PinnedImage,
  SecretObject,
  ServiceAddress,
  ServiceObject,
  ServiceRun,
  VolumeObject,
} from './objects.ts';
import type { TaskAttachment, TaskObject, TaskPort, TaskStatus } from './task-object.ts';
import type { OverlaySupport, PortProblem } from './node-network.ts';

/**
 * The origin of an assignment, and the state it is based on. Revisions and terms only grow within one
 * incarnation of a cluster, so a node can recognize outdated state and other clusters.
 */
export type Authority = {
  readonly clusterId: string;
  /** Increases when the cluster is recovered after losing its quorum. */
  readonly incarnation: number;
  readonly term: number;
  readonly revision: number;
};

/** The tasks of one node, and the networks and volumes that they use. */
export type NodeObjects = {
  readonly tasks: readonly AssignedTask[];
  readonly networks: readonly NetworkObject[];
  readonly volumes: readonly VolumeObject[];
  /**
   * Services with a virtual address on one of these networks, regardless of where their tasks are; missing in
   * assignments saved by older versions.
   */
  readonly services?: readonly ReachableService[];
  /** The nodes of the cluster that networks span, including this one; none on a laptop. */
  readonly nodes?: readonly ClusterNode[];
  /** Containers on other nodes that this node's containers or published ports can reach, sorted by ID. */
  readonly remoteTasks?: Chunks<RemoteTask>;
  /** The services with routes in the whole cluster, sorted by ID; missing if there are none. */
  readonly routed?: readonly RoutedService[];
};

export type ClusterNode = OverlaySupport & {
  readonly id: string;
  readonly hostname: string;
  readonly number: number;
  /** The address at which other nodes reach it. */
  readonly address: string;
  readonly otherAddresses?: readonly string[];
  /** Missing from a leader of version 0.4 or earlier. */
  readonly bootId?: string;
};

export type RemoteTask = {
  readonly id: string;
  readonly nodeId: string;
  readonly serviceId: string;
  readonly serviceName: string;
  readonly containerId: string;
  readonly containerName: string;
  /** Only on networks that this node has a container on; sorted by their IDs. */
  readonly attachments: readonly Pick<TaskAttachment, 'networkId' | 'ip' | 'ip6' | 'aliases'>[];
  /** null: it publishes no port on every node, and has no route. */
  readonly entrance: RemoteEntrance | null;
  readonly state: RemoteTaskState;
  /** It replaces another container, or is being restarted by a command. */
  readonly isSuccessor: boolean;
  /** It is leaving, and its node is down, so nobody closes its connections. Missing: it is not. */
  readonly isLost?: boolean;
};

/** The ports that lead to a container on another node, and its address for them. */
export type RemoteEntrance = {
  readonly networkId: string;
  readonly isEncrypted: boolean;
  readonly ip: string;
  /** null or missing: it has none on this network; older managers don't send it. */
  readonly ip6?: string | null;
  /** The prefix length of the block of its node that has `ip`. Missing: other nodes only route that address. */
  readonly blockPrefix?: number;
  /** Whether it has an IPv6 address on any network: only agents of earlier versions use this. */
  readonly hasIp6: boolean;
  readonly ports: readonly TaskPort[];
};

/**
 * - serving: it gets new connections
 * - running: it is unhealthy, or its node is lost or stopping, so it only gets them if no container is serving
 * - coming: it is about to run, or does not listen yet
 * - idle: it has ended, was stopped, or waits for its restart policy
 * - leaving: it is being removed
 */
export type RemoteTaskState = 'serving' | 'running' | 'coming' | 'idle' | 'leaving';

export type ReachableService = {
  readonly id: string;
  readonly name: string;
  readonly projectName: string;
  readonly addresses: readonly ServiceAddress[];
  /** Further names that resolve to its address, by network ID. */
  readonly aliases: Readonly<Record<string, readonly string[]>>;
  /** It has one container, which connects from the service's address. These names of it resolve to that, too. */
  readonly soleNames?: readonly string[];
};

/**
 * What every message about the desired state of one node has. See assignment-update.ts.
 *
 * NOTE: objects that are missing here must not be removed, because the manager may have lost them. A removal
 * is explicit: a task or volume whose `desired` is `removed` stays in the assignment until the node has
 * confirmed its removal, and is only then deleted from the store.
 */
export type AssignmentHead = {
  readonly authority: Authority;
  /** Ids of objects that the node no longer needs. */
  readonly gone: readonly string[];
  /**
   * The authority in the node's hello, set once the manager has adopted what it did not know
   * (decide/adopt.ts). It lets a node follow a manager whose store was replaced or is older; null if the node
   * had not followed anyone.
   */
  readonly succeeds: Authority | null;
};

/** Takes the place of an update if the leader or the agent is of version 0.2 or earlier. */
export type Assignment = SentObjects &
  AssignmentHead & {
    readonly nodeId: string;
    /** True for a complete assignment; false for the changes since the previous one. */
    readonly isWhole: boolean;
    /** Of everything that the node has been sent: see assignment-hash.ts. */
    readonly hash: string;
  };

export type SentObjects = OwnObjects & SharedObjects;

/** Secrets and configs are sent separately, and only once, no matter how many tasks use them. */
export type OwnObjects = {
  readonly tasks: readonly SentTask[];
  readonly volumes: readonly VolumeObject[];
  readonly secrets: readonly SecretObject[];
  readonly configs: readonly ConfigObject[];
  /** Missing if nothing has changed. */
  readonly certificates?: CertificateChanges;
};

/** What a node knows from the directory. */
export type SharedObjects = {
  readonly networks: readonly NetworkObject[];
  readonly services: readonly ReachableService[];
  /** This list and the next one are missing in assignments from older managers. */
  readonly nodes?: readonly ClusterNode[];
  readonly remoteTasks?: readonly RemoteTask[];
  /** Missing if it is empty. Nodes of version 0.1 don't get it. */
  readonly routed?: readonly RoutedService[];
};

export type SentTask = Omit<AssignedTask, 'secrets' | 'configs'> & {
  readonly secretIds: readonly string[];
  readonly configIds: readonly string[];
};

/**
 * What exists on a node when its session begins, for a manager that may not know about it. Only includes
 * tasks that have a container.
 */
export type HeldObjects = NodeObjects & {
  /** The authority of its last assignment. */
  readonly authority: Authority;
  /** The boot ID that the status of its tasks is from. */
  readonly bootId: string;
  /** Some of its tasks were already unknown to the manager of that assignment. Missing up to version 0.4. */
  readonly hasUnnamed?: boolean;
};

/**
 * `spec` is null if the task's version of the service is no longer stored: the task can then only be stopped
 * or removed.
 */
export type AssignedTask = {
  readonly task: TaskObject;
  readonly service: {
    readonly id: string;
    readonly name: string;
    readonly projectName: string;
    readonly workingDir: string;
    /** See `ProjectObject`. */
    readonly ownDir?: string;
    /** The leader places the files of writable paths. One of version 0.5 leaves that to the agent. */
    readonly hasPlacedFiles?: boolean;
    readonly configFiles: readonly string[];
    readonly run?: ServiceRun;
    readonly keepsTemplates?: boolean;
    /** The task is being removed from an application that stays, so the end of its log is kept. */
    readonly keepsLog?: boolean;
    readonly formerRoutePorts?: readonly number[];
  };
  readonly spec: ServiceObject['spec'] | null;
  readonly refs: ServiceObject['refs'] | null;
  /** null or missing: the image that the name in `spec` refers to. */
  readonly image?: PinnedImage | null;
  readonly secrets: readonly SecretObject[];
  readonly configs: readonly ConfigObject[];
  /** DNS responses on the networks of this node depend on it. */
  readonly isInRotation: boolean;
};

/** What a node is doing when its session begins. Agents of version 0.3 and earlier don't send it. */
export type NodeActivity = {
  /** The IDs of the tasks whose containers run, and have not been told to stop. */
  readonly running: readonly string[];
  /** Those of them that are healthy or have no health check. */
  readonly healthy: readonly string[];
  readonly isShuttingDown: boolean;
  /** `nowMs`: the time of the hello, by the same clock. */
  readonly off?: (OffSpan & { readonly nowMs: number }) | undefined;
};

/** When a machine was off before its present boot, according to its disk and its clock. */
export type OffSpan = { readonly fromMs: number; readonly toMs: number };

/** What a node reports about itself when it changes. */
export type NodeNews = Pick<AgentReport, 'hostSubnets' | 'portProblems' | 'overlay'>;

/** The status of an agent's tasks and volumes: the only data that agents send to the manager. */
export type AgentReport = {
  readonly nodeId: string;
  readonly tasks: readonly { readonly taskId: string; readonly status: TaskStatus }[];
  /** Volumes that were removed as requested. */
  readonly removedVolumes: readonly string[];
  /**
   * The subnets that the node can reach by other routes, if they have changed since its hello, for example
   * because a VPN connected.
   */
  readonly hostSubnets?: readonly string[];
  /** All published ports that don't work on the node, if they have changed. */
  readonly portProblems?: readonly PortProblem[];
  /** Set once, as an answer to an assignment of a manager whose networks span nodes, and when it changes. */
  readonly overlay?: OverlaySupport;
};
