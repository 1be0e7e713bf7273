import type { RecentKey } from '../../../model/node-version.ts';
import type { NetworkObject, NodeObject } from '../../../model/objects.ts';

/** What a task requires of a node. Units: billionths of a CPU, bytes. */
export type Demand = {
  readonly constraints: readonly string[];
  /** Label keys to spread over, coarsest first: `node.labels.zone`. */
  readonly spreadOver: readonly string[];
  readonly platforms: readonly { readonly os: string; readonly architecture: string }[];
  readonly nanoCpus: number;
  readonly memoryBytes: number;
  /** Published ports, such as `8080/tcp`, and those with `mode: host`. */
  readonly ports: readonly string[];
  readonly hostPorts: readonly string[];
  /** 0: no limit. */
  readonly replicasMaxPerNode: number;
  /** A key of its service that outdated nodes don't support. */
  readonly recentKey?: RecentKey | null;
  /** Its networks that span nodes. */
  readonly networks: readonly Pick<NetworkObject, 'name' | 'options'>[];
  /** A container of `run`: as with Docker, it also starts on a node that is paused or drained. */
  readonly isOneOff?: boolean;
  /** The node with its data, and the services that have to run on the same node. */
  readonly ties: readonly Tie[];
  /** Nodes that have to remove an old volume first. */
  readonly oldVolumes: readonly { readonly nodeId: string; readonly name: string }[];
  /** The total resources of unplaced services that have to run on the same node. */
  readonly companions: readonly { readonly name: string; readonly demand: Demand }[];
};

/** A task is bound to one of these nodes, and why. */
export type Tie = { readonly nodeIds: readonly string[]; readonly reason: string };

/** A node and its free resources. */
export type Candidate = {
  readonly node: NodeObject;
  readonly free: { readonly nanoCpus: number; readonly memoryBytes: number };
  /** Port → the task that uses it. */
  readonly usedPorts: ReadonlyMap<string, string>;
  /** The number of tasks that should run on it. */
  readonly tasks: number;
  readonly tasksOfService: number;
  /** Those of the service's tasks that are being replaced. They use the node, but don't count for the spread. */
  readonly outgoing: number;
  /** Tasks of services that form a cluster with this one (kin.ts). */
  readonly kin?: number;
  /** Recent failures of the service on it. */
  readonly failures: number;
};
