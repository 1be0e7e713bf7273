/** What the proxy of one node has sent to one container, on any node. */
export type TaskTraffic = {
  readonly taskId: string;
  /** Totals: see `NodeSample.epoch`. */
  readonly requests: number;
  /** The requests with a status of 500 to 599. */
  readonly errors: number;
  readonly inFlight: number;
};

/** What a running container uses. `cpuMs` is the total since its start. */
export type TaskUsage = {
  readonly taskId: string;
  readonly cpuMs: number;
  readonly memoryBytes: number;
  /** The machine's memory, if it is not limited. */
  readonly memoryLimitBytes: number;
};

/** The measurements of one node at one time. They are never stored. */
export type NodeSample = {
  /** Changes when the totals of `traffic` begin at 0 again, as after a reload of the proxy. */
  readonly epoch: string;
  /** By the node's own clock. */
  readonly monotonicMs: number;
  readonly traffic: readonly TaskTraffic[];
  /** Of the node's own containers. */
  readonly usage: readonly TaskUsage[];
};

/** `usageOf`: the IDs of the services whose containers are measured. Traffic is always included. */
export type SampleRequest = { readonly usageOf: readonly string[] | 'all' };

export type Samples = {
  readonly nodes: ReadonlyMap<string, NodeSample>;
  /** Nodes that are ready, but have not answered in time, or are of a version without samples. */
  readonly missing: readonly string[];
};

export const noSamples: Samples = { nodes: new Map(), missing: [] };
