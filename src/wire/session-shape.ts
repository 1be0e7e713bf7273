import { isRecord } from '../base/record.ts';
import {
  flag,
  listOf,
  mapOf,
  nullable,
  number,
  object,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
  time,
  variants,
  integer,
} from '../base/shape.ts';
import type { AgentReport, HeldObjects } from '../model/assignment.ts';
import {
  assignmentShape,
  assignmentUpdateShape,
  authorityShape,
  nodeObjectsFields,
  overlaySupportShape,
  taskStatusShape,
} from '../model/assignment-shape.ts';
import type { PortProblem } from '../model/node-network.ts';
import type { NodeSample, TaskTraffic, TaskUsage } from '../model/samples.ts';
import type { AgentMessage, ManagerMessage, NodeFacts } from './session.ts';

const facts: Shape<NodeFacts> = struct<NodeFacts>({
  nodeId: text,
  hostname: text,
  os: text,
  architecture: text,
  cpuCount: integer,
  memoryBytes: number,
  daemonVersion: text,
  bootId: text,
  hostSubnets: listOf(text),
  address: optional(text),
  hostAddresses: optional(listOf(text)),
  trustDigest: optional(text),
  overlay: optional(overlaySupportShape),
});

const held: Shape<HeldObjects> = struct<HeldObjects>({
  ...nodeObjectsFields,
  authority: authorityShape,
  bootId: text,
  hasUnnamed: optional(flag),
});

const report: Shape<AgentReport> = struct<AgentReport>({
  nodeId: text,
  tasks: listOf(struct<AgentReport['tasks'][number]>({ taskId: text, status: taskStatusShape })),
  removedVolumes: listOf(text),
  hostSubnets: optional(listOf(text)),
  portProblems: optional(
    listOf(struct<PortProblem>({ hostPort: integer, protocol: oneOf('tcp', 'udp'), message: text })),
  ),
  overlay: optional(overlaySupportShape),
});

const sample: Shape<NodeSample> = struct<NodeSample>({
  epoch: text,
  monotonicMs: number,
  traffic: listOf(
    struct<TaskTraffic>({ taskId: text, requests: integer, errors: integer, inFlight: integer }),
  ),
  usage: listOf(
    struct<TaskUsage>({ taskId: text, cpuMs: number, memoryBytes: number, memoryLimitBytes: number }),
  ),
});

const agentMessages = {
  hello: object({
    kind: oneOf('hello'),
    facts,
    held: nullable(held),
    follows: optional(authorityShape),
    sections: optional(mapOf(text)),
    hasSamples: optional(flag),
    activity: optional(
      object({
        running: listOf(text),
        healthy: listOf(text),
        isShuttingDown: flag,
        off: optional(object({ fromMs: time, toMs: time, nowMs: number })),
      }),
    ),
  }),
  report: object({ kind: oneOf('report'), report }),
  'ask-whole': object({ kind: oneOf('ask-whole') }),
  applied: object({ kind: oneOf('applied'), revision: integer }),
  'ask-applied': object({ kind: oneOf('ask-applied'), revision: integer }),
  sample: object({ kind: oneOf('sample'), round: integer, sample }),
  'ask-drained': object({ kind: oneOf('ask-drained'), taskId: text, round: integer }),
  idle: object({ kind: oneOf('idle'), taskId: text, round: integer }),
};
export const agentMessageShape: Shape<AgentMessage> = variants('kind', agentMessages);

/** Whether only a newer agent has messages of this kind: it works with managers that ignore them. */
export function isNewerMessage(value: unknown): boolean {
  return (
    isRecord(value) && typeof value['kind'] === 'string' && !Object.hasOwn(agentMessages, value['kind'])
  );
}

export type KnownManagers = {
  /** Addresses, the leader's first. */
  readonly managers: readonly string[];
  /** IDs of nodes that are no longer trusted as managers; absent from earlier versions. */
  readonly formerManagers?: readonly string[] | undefined;
  /** Where else each of `managers` may answer; absent up to version 0.3. */
  readonly otherAddresses?: Readonly<Record<string, readonly string[]>> | undefined;
};

/** The first message of a session. `needsHeld`: as in `Greeting`; missing: true. */
export type ManagersNews = KnownManagers & { readonly needsHeld?: boolean | undefined };

/** session-link.ts handles all but assignments; the agent never sees them. */
export type LinkMessage =
  | ManagerMessage
  | ({ readonly kind: 'managers' } & ManagersNews)
  | { readonly kind: 'role' }
  | { readonly kind: 'refused'; readonly reason: string }
  | { readonly kind: 'call'; readonly callId: string };

export const linkMessageShape: Shape<LinkMessage> = variants('kind', {
  managers: object({
    kind: oneOf('managers'),
    managers: listOf(text),
    formerManagers: optional(listOf(text)),
    otherAddresses: optional(mapOf(listOf(text))),
    needsHeld: optional(flag),
  }),
  role: object({ kind: oneOf('role') }),
  refused: object({ kind: oneOf('refused'), reason: text }),
  call: object({ kind: oneOf('call'), callId: text }),
  update: object({ kind: oneOf('update'), update: assignmentUpdateShape }),
  assignment: object({ kind: oneOf('assignment'), assignment: assignmentShape }),
  'applied-everywhere': object({ kind: oneOf('applied-everywhere'), revision: integer }),
  'ask-sample': object({
    kind: oneOf('ask-sample'),
    round: integer,
    serviceIds: nullable(listOf(text)),
  }),
  'ask-idle': object({ kind: oneOf('ask-idle'), taskId: text, round: integer }),
  drained: object({ kind: oneOf('drained'), taskId: text, round: integer }),
});
