import type { Project, Service } from './project.ts';
import type { Scaling } from './services/autoscale.ts';
import type { ClusterRestore } from './data/cluster-restore.ts';
import type { ClusterTrust } from './cluster-trust.ts';
import type { ClusterTuning } from './cluster-tuning.ts';
import type { DataHold } from './data/data-hold.ts';
import type { DataRecord } from './data/data-record.ts';
import type { Route } from './ingress/ingress.ts';
import type { ObjectBase, ObjectKind } from './object-base.ts';
import type { OverlaySupport, PortProblem } from './node-network.ts';
import type { RecordObject } from './record.ts';
import type { DeploymentRecord } from './revisions/deployment-record.ts';
import type { ServiceUpdate, UpdateVersion } from './service-update.ts';
import type { ObjectError, TaskObject } from './task-object.ts';
import type { KeptSource } from './revisions/revision-source.ts';
import type { Release } from './revisions/release.ts';
import type { KeptHostname } from './data/hostnames.ts';
import type { Ownership } from './access/ownership.ts';
import type { PlacedFiles } from './data/placed-files.ts';

export type ClusterObject = ObjectBase<'cluster'> & {
  readonly name: string;
  /**
   * The newest format that all voters support; newer kinds of entries are only proposed from that level on.
   */
  readonly featureLevel: number;
  /** Address pools for networks without a configured subnet, and the prefix length of each network. */
  readonly addressPools: readonly { readonly cidr: string; readonly prefixLength: number }[];
  /** Absent until `swarm init`. */
  readonly trust?: ClusterTrust;
  /** `--dispatcher-heartbeat`; absent unless it was set. */
  readonly heartbeatMs?: number;
  readonly tuning?: ClusterTuning;
  /** The number that a node got last; see `NodeObject.number`. */
  readonly lastNodeNumber?: number;
  /** Absent if it was never restored or recovered. */
  readonly restore?: ClusterRestore;
  /** The host names of data that has been left without a container, as by `down`. */
  readonly hostnames?: readonly KeptHostname[];
};

export type NodeObject = ObjectBase<'node'> & {
  readonly hostname: string;
  /**
   * unknown: it has not connected since it joined, or since a restore. down: no contact for a while; its
   * containers may still be running.
   */
  readonly status: 'unknown' | 'ready' | 'down';
  /** pause: it gets no new tasks. drain: its tasks also move to other nodes. */
  readonly availability: 'active' | 'pause' | 'drain';
  readonly role: 'manager' | 'worker';
  /**
   * A manager's member id in the store; absent if there is only one manager. A demoted node keeps its last
   * one.
   */
  readonly memberId?: string;
  /** The last contact, written when it goes down; null while it is up. */
  readonly lastContactMs?: number | null;
  /** While it is down: when it has certainly still run. `lastContactMs` is later if the leader was new. */
  readonly lastHeardMs?: number;
  /** When it was last down. */
  readonly lastOutage?: { readonly beganMs: number; readonly endedMs: number };
  /**
   * Its last boot from an older copy of its disk. The disk is of `stateMs`, although the node ran until `ranUntilMs`.
   * `data`: what it had then, as `dataText` names it.
   */
  readonly olderDisk?: {
    readonly stateMs: number;
    readonly ranUntilMs: number;
    readonly noticedMs: number;
    readonly data: readonly string[];
  };
  /** When it last said that it has followed a later state than the store has. A worker's word changes nothing. */
  readonly aheadMs?: number;
  /** When its daemon announced that it stops; absent once it has connected again. */
  readonly stoppedMs?: number;
  /**
   * Its machine has announced a shutdown, which only holds for that boot. `isStopping`: the moves are over, and the
   * remaining containers are about to stop.
   */
  readonly shutdown?: {
    readonly bootId: string;
    readonly sinceMs: number;
    readonly isStopping: boolean;
    /** The containers whose data has standby copies have ended, although their tasks don't say so. */
    readonly hasStoppedWriters?: boolean;
  };
  readonly labels: Readonly<Record<string, string>>;
  readonly os: string;
  readonly architecture: string;
  readonly cpuCount: number;
  readonly memoryBytes: number;
  readonly daemonVersion: string;
  /** The kernel's boot ID: a new one means that none of the earlier processes exist any more. */
  readonly bootId: string;
  /** It has not reported since the managers were rebooted, or since it was down: its tasks may have changed. */
  readonly isUnconfirmed?: boolean;
  /** It has not connected since the cluster was restored: it may run containers that are newer than the store. */
  readonly isAwaited?: boolean;
  /** Earlier boot IDs, oldest first; only the last ones are kept. */
  readonly formerBootIds?: readonly string[];
  /** Boot IDs of other machines that use a copy of its data directory: they are rejected. */
  readonly copyBootIds?: readonly string[];
  /** Subnets that the host can reach; new networks avoid them. */
  readonly hostSubnets: readonly string[];
  /** Ports of services that don't answer there; absent if there are none. */
  readonly portProblems?: readonly PortProblem[];
  /** The address for other nodes; null on a laptop. */
  readonly address: string | null;
  /** The addresses of its interfaces; absent up to version 0.3. */
  readonly hostAddresses?: readonly string[];
  /** Further addresses from which the leader has seen it, or by which a node has joined it; the newest first. */
  readonly seenAddresses?: readonly string[];
  /** Identifies the CAs that it trusts; missing on a laptop. */
  readonly trustDigest?: string;
  /** Labels from the daemon's configuration; `engine.labels.*` in a constraint. */
  readonly engineLabels: Readonly<Record<string, string>>;
  /** Absent if networks don't span this node: a laptop, or an older version. */
  readonly overlay?: OverlaySupport;
  /** 1 to 4094, set with `overlay`. Numbers of removed nodes are reused as late as possible. */
  readonly number?: number;
  /** What containers have written there, oldest first; absent if there never was anything. */
  readonly data?: readonly DataRecord[];
  /** The paths whose data has moved to another node, oldest first: see cluster/decide/locations/left-paths.ts. */
  readonly leftPaths?: readonly VolumeObject[];
  /** Its data that is being moved, backed up or restored; absent if there is none. */
  readonly holds?: readonly DataHold[];
};

/** A compose project. Its id is its name. */
export type ProjectObject = ObjectBase<'project'> & {
  readonly name: string;
  readonly workingDir: string;
  /** The top of a pushed commit, if the compose file lies below it. */
  readonly checkoutDir?: string;
  /** The directory in which pushes and deployers may mount anything. Its nodes guard it before they mount a path. */
  readonly ownDir?: string;
  /** The node that host paths in the compose file refer to; absent if unknown. */
  readonly nodeId?: string;
  /** See cluster/decide/locations/home.ts. Absent until version 0.5.0 or later deploys it. */
  readonly homeNodeId?: string;
  readonly configFiles: readonly string[];
  /** `removed`: it is deleted when nothing is left except volumes that are kept. */
  readonly desired: 'present' | 'removed';
  /** Absent if no service has files for a writable path. */
  readonly placedFiles?: PlacedFiles;
  /** Its last atomic deployment. */
  readonly release?: Release;
};

export type NetworkObject = ResourceBase<'network'> & {
  readonly name: string;
  /** null: it does not belong to a project. */
  readonly projectName: string | null;
  /** The key in the file: `default`, `front`. */
  readonly key: string;
  readonly driver: string;
  readonly isInternal: boolean;
  readonly isAttachable: boolean;
  readonly enableIpv6: boolean;
  readonly labels: Readonly<Record<string, string>>;
  readonly options: Readonly<Record<string, string>>;
  /** The configuration in the file. */
  readonly ipam: readonly {
    readonly subnet: string | null;
    readonly gateway: string | null;
    readonly ipRange: string | null;
    readonly auxAddresses: Readonly<Record<string, string>>;
  }[];
  /** Set by the allocator; null before. */
  readonly subnet: string | null;
  readonly gateway: string | null;
  readonly subnet6: string | null;
  readonly gateway6: string | null;
  /**
   * The address that was allocated last: the next search starts after it, so that released addresses are
   * reused as late as possible.
   */
  readonly addressCursor: string | null;
  /**
   * The parts of the subnet that belong to nodes, in the order in which they were claimed: packets to their
   * addresses go to that node. Absent: the network does not span nodes.
   */
  readonly blocks?: readonly NetworkBlock[];
  /** The same as `addressCursor` for each node, by its ID. */
  readonly blockCursors?: Readonly<Record<string, string>>;
  /** `removed`: it is deleted when it has no tasks left. */
  readonly desired: 'present' | 'removed';
  /** Why it has no subnet; null if it has one, or none was allocated yet. */
  readonly error: ObjectError | null;
  /** A hash of the definition: if it changes, the network is recreated. */
  readonly specHash: string;
};

/** `subnet` is IPv4. The IPv6 addresses of its containers are derived from their IPv4 addresses. */
export type NetworkBlock = { readonly nodeId: string; readonly subnet: string };

export type VolumeObject = ResourceBase<'volume'> & {
  readonly name: string;
  readonly projectName: string | null;
  readonly key: string;
  readonly driver: string;
  readonly options: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** The node that has the data; null until a task needs it. */
  readonly nodeId: string | null;
  /** Its node was removed, and a backup has its files. This only counts until it has a node again. */
  readonly isLost?: boolean;
  /** `down` has left it behind, and its application was no restored copy. */
  readonly isOfOriginal?: boolean;
  readonly desired: 'present' | 'removed';
  readonly specHash: string;
};

/** The content of a secret or config. It never changes: new content becomes a new object. */
export type DataObject<Kind extends 'secret' | 'config'> = ResourceBase<Kind> & {
  readonly name: string;
  readonly projectName: string | null;
  readonly key: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly dataBase64: string;
  /** sha256 of the content, hex. */
  readonly digest: string;
};
export type SecretObject = DataObject<'secret'>;
export type ConfigObject = DataObject<'config'>;

export type ResourceObject = NetworkObject | VolumeObject | SecretObject | ConfigObject;
type ResourceBase<Kind extends 'network' | 'volume' | 'secret' | 'config'> = ObjectBase<Kind> &
  Ownership;

/** The store objects that a service's spec referred to when it was deployed. */
export type ServiceRefs = {
  /** Key in the file → network id. */
  readonly networks: Readonly<Record<string, string>>;
  /** Key in the file → volume id. */
  readonly volumes: Readonly<Record<string, string>>;
  readonly secrets: Readonly<Record<string, string>>;
  readonly configs: Readonly<Record<string, string>>;
};

/** The image itself: its name may refer to a newer one by now. */
export type PinnedImage = {
  readonly id: string;
  /** `repo@sha256:…`, to pull it again; null for an image without a registry. */
  readonly digest: string | null;
  /**
   * When a deployment chose it, or a node pulled it for that. An image that got the name on a node before that is
   * outdated.
   */
  readonly chosenMs?: number;
  /** Only of an image without a registry, which can't have a variant for another one. */
  readonly architecture?: string;
};

/** A complete definition of a service, from which its containers can be created. */
export type ServiceVersion = {
  readonly spec: Service;
  readonly refs: ServiceRefs;
  /** null if it was deployed without: the image that the name in `spec` refers to. */
  readonly image?: PinnedImage | null;
  readonly specHash: string;
};

/**
 * An earlier version, with the number of containers that the service had then. The number is absent if an older
 * release deployed it.
 */
export type FormerVersion = ServiceVersion &
  Partial<Pick<ServiceObject, 'replicas' | 'isScaledByHand'>> & {
    /** A later version has opened its data, so it only returns if the user asks for it. */
    readonly isSuperseded?: boolean;
    /** All its containers had exited with 0, as those of a migration do. */
    readonly hasCompleted?: boolean;
  };

/** For a service without a compose file: a container of `flotilla run` or `compose run`. */
export type ServiceRun = {
  /** The service of the compose file that it was copied from; null: none. */
  readonly of: string | null;
  /** It is removed, with its anonymous volumes, when its process has ended (`--rm`). */
  readonly isAutoRemoved: boolean;
  /** Its input is closed when the attached client disconnects. */
  readonly hasInputOnce: boolean;
};

/** A service's version, kept for rollbacks. Several revisions can share it. */
export type DefinitionObject = ObjectBase<'definition'> &
  ServiceVersion & {
    readonly projectName: string;
    readonly serviceName: string;
  };

export type SourceFile = { readonly path: string; readonly text: string };

/** The state of an application after a deployment, which `compose rollback` can restore. */
export type RevisionObject = ObjectBase<'revision'> & {
  readonly projectName: string;
  /** Starts at 1. An earlier revision that is deployed again is copied to a new one. */
  readonly number: number;
  /** On such a copy, and on an edit of a revision: when the original was first deployed. */
  readonly originalMs?: number;
  readonly workingDir: string;
  readonly configFiles: readonly string[];
  /** When it was deployed, if the update of a service then failed: this state was never reached. */
  readonly failedDeployMs?: number;
  readonly deployment?: DeploymentRecord;
  /** The last commit that has led to this content. */
  readonly commit?: string;
  /** Says why, if a canary was rejected. */
  readonly rejection?: string;
  /** What it was loaded from. Absent: an earlier release has made it. */
  readonly kept?: KeptSource;
  /** Its compose files, if version 0.2.0 has deployed them as text and not saved them. */
  readonly source?: readonly SourceFile[];
  readonly services: Readonly<
    Record<string, { readonly definitionId: string; readonly replicas: number }>
  >;
  readonly networks: NonNullable<Project['networks']>;
  readonly volumes: NonNullable<Project['volumes']>;
};

export type ServiceObject = ObjectBase<'service'> & {
  readonly projectName: string;
  /** The key in the file: `web`. */
  readonly name: string;
  /** The canonical definition, as printed by `compose config`. */
  readonly spec: Service;
  readonly refs: ServiceRefs;
  readonly image?: PinnedImage | null;
  /** A hash of spec, refs and image: tasks with another hash are outdated. */
  readonly specHash: string;
  /** The last version that was rolled out to all containers: the target of a rollback. */
  readonly previous: FormerVersion | null;
  /**
   * Further versions that are still used by containers, because a new deployment may start before the
   * previous one has finished.
   */
  readonly versions?: readonly FormerVersion[];
  readonly replicas: number;
  /** `replicas` was set by a command, and stays until a compose file names a number. */
  readonly isScaledByHand?: boolean;
  /** The last changes of `replicas` by the autoscaler, oldest first. */
  readonly scalings?: readonly Scaling[];
  /** A rollback has restored its version, so that is not tried as a canary. */
  readonly isRestored?: boolean;
  /** Ports that have lost their routes while the containers stayed. Proxies may still have requests for them. */
  readonly formerRoutePorts?: readonly number[];
  /** Routes as they last worked, before they got another port while the containers stayed. */
  readonly formerRoutes?: readonly Route[];
  /** Routes that have moved to another service, which has no ready container yet: see lent-routes.ts. */
  readonly lentRoutes?: readonly Route[];
  /** Slots whose containers another tool has taken over or removed. They stay empty until the next deployment. */
  readonly vacantSlots?: readonly number[];
  /** What `compose config --hash` prints for `spec`; missing if no compose file has defined it. */
  readonly composeHash?: string;
  /** The nodes that had files in its paths when it was deployed, unless all had. */
  readonly nodesWithFiles?: readonly string[];
  /** The node of each slot of a global service on a cluster; absent where slots are free to be anywhere. */
  readonly places?: readonly ServicePlace[];
  /**
   * `stopped`: its containers are kept but not running (`compose stop`). `removed`: it is being removed, in
   * reverse dependency order.
   */
  readonly desired: 'running' | 'stopped' | 'removed';
  /** Increased by `compose restart`: tasks with a lower count restart their container in place. */
  readonly restartCount: number;
  /** The grace period of the last stop or removal (`-t`), in milliseconds; null: as in the file. */
  readonly stopGraceMs: number | null;
  /** The signal of the last stop or restart, if the command named one. */
  readonly stopSignal?: string | null;
  /** Also removes the anonymous volumes of its containers. */
  readonly removeVolumes: boolean;
  /** Increased by `--force-recreate`: tasks with a lower count are outdated. */
  readonly forceCount: number;
  /**
   * The dependencies that the last command did not name, and that don't hold back its containers. Removed when they
   * have started, so that the order applies again after a reboot.
   */
  readonly ignoredDependencies?: readonly string[];
  /** What it was before its last change, if that has kept its version: a limit, a scale or a forced update. */
  readonly beforeChange?: FormerVersion;
  /** Its last change was `service rollback`. */
  readonly isRolledBackByHand?: boolean;
  /** The dependency that has failed while this service waited for it. See held-dependents.ts. */
  readonly failedDependency?: string | null;
  /** Slots whose containers keep an earlier version while `specHash` is the current one: `up --no-recreate`. */
  readonly spared?: {
    readonly specHash: string;
    readonly slots: Readonly<Record<number, UpdateVersion>>;
  };
  /** The last update of its containers; missing if there was none. */
  readonly update?: ServiceUpdate | null;
  /**
   * Its virtual addresses, set by the allocator and kept for its lifetime; missing before, and with
   * `endpoint_mode: dnsrr`.
   */
  readonly addresses?: readonly ServiceAddress[];
  /** When a client last put its definition by itself, even the same one; absent after any other deployment. */
  readonly putMs?: number;
  /** Templates in its variables are not Swarm's, but those of the program. */
  readonly keepsTemplates?: boolean;
  /** Absent for a service of a compose file. */
  readonly run?: ServiceRun;
};

export type ServicePlace = { readonly slot: number; readonly nodeId: string };

/** A service's virtual address on one network. */
export type ServiceAddress = {
  readonly networkId: string;
  readonly ip: string;
  readonly ip6: string | null;
};

export type StoredObject =
  | ClusterObject
  | NodeObject
  | ProjectObject
  | NetworkObject
  | VolumeObject
  | SecretObject
  | ConfigObject
  | DefinitionObject
  | RevisionObject
  | ServiceObject
  | TaskObject
  | RecordObject;

export type ObjectOfKind<Kind extends ObjectKind> = Extract<StoredObject, { readonly kind: Kind }>;
