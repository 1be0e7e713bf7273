import {
  listOf,
  named,
  number,
  object,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../base/shape.ts';
import { ownDataShape } from '../data/own-data.ts';
import { conflictShape } from '../machine-survey.ts';

export type NodeUsage = ValueOf<typeof nodeUsageShape>;
export const nodeUsageShape = named(
  'NodeUsage',
  'What all programs of a machine use. `cpuShare`: 0 to 1, of all its CPUs. The disk is that of the data directory.',
  object({
    cpuShare: number,
    memoryBytes: number,
    memoryFreeBytes: number,
    diskPath: text,
    diskBytes: number,
    diskFreeBytes: number,
    diskInodes: optional(number),
    diskFreeInodes: optional(number),
  }),
);

/** A volume, the files that a container has written outside of its volumes, or the log of a container. */
export type DiskUser = ValueOf<typeof diskUserShape>;
const diskUserShape = object({
  kind: oneOf('volume', 'container', 'log'),
  name: text,
  containerId: optional(text),
  sizeBytes: number,
  fileCount: number,
});

/** All of the build cache, or all images that no container uses. */
export type UnusedData = ValueOf<typeof unusedDataShape>;
const unusedDataShape = object({ kind: oneOf('cache', 'images'), sizeBytes: number, fileCount: number });

/** A task that its node only runs with a leader. `paused`: the last leader had stopped it for the moment. */
export type WithheldTask = ValueOf<typeof withheldShape>;
const withheldShape = object({ taskId: text, reason: oneOf('data', 'secrets', 'paused') });

/** What only a node itself knows. The leader asks for it when it needs it, and never stores it. */
export type NodeReport = ValueOf<typeof nodeReportShape>;
export const nodeReportShape = object({
  timeMs: number,
  usage: nodeUsageShape,
  /** Listeners of the daemon that could not be opened, by the name of their setting. */
  closedListeners: listOf(object({ setting: text, sinceMs: number, error: text })),
  /** The nodes whose containers it can't reach. */
  silentNodes: listOf(text),
  /** The numbers of the nodes whose machines answer its probes. */
  reachedNodes: optional(listOf(number)),
  /** The nodes to which it sends smaller packets, because large ones vanish. */
  narrowPaths: optional(listOf(object({ hostname: text, mtu: number }))),
  /** The machines that this manager is turning away. */
  refusals: optional(listOf(object({ nodeId: text, address: text, reason: text }))),
  /** The advertised address that it no longer has, and those that it has instead. */
  lostAddress: optional(object({ address: text, present: listOf(text) })),
  /** When its certificate is valid. */
  certificate: optional(object({ fromMs: time, untilMs: time })),
  /** Those of its store; a worker has none. */
  alarms: listOf(text),
  conflicts: optional(listOf(conflictShape)),
  /** Of the containers whose data Flotilla looks after. */
  ownData: optional(listOf(ownDataShape)),
  /** The directories with the files of removed containers whose data could not be saved in volumes. */
  keptChanges: optional(listOf(text)),
  withheld: optional(listOf(withheldShape)),
  /** While its disk is filling: the largest user, if it has a notable part in that. */
  diskUser: optional(diskUserShape),
  /** Instead of `diskUser`, if this is larger. A leader of version 0.4.0 would refuse a new kind there. */
  unusedData: optional(unusedDataShape),
  /** While it has little memory left: the container that uses the most. */
  lowMemory: optional(
    object({ freeBytes: number, totalBytes: number, containerName: text, usedBytes: number }),
  ),
});

/** `clockAheadMs`: by how much its clock is at least ahead of the leader's; negative if it is behind. */
export type ReceivedReport = NodeReport & { readonly clockAheadMs: number };
