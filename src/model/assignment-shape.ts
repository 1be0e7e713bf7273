import { errorFactShape } from '../base/error-envelope.ts';
import {
  flag,
  listOf,
  mapOf,
  nullable,
  number,
  object,
  oneOf,
  optional,
  pair,
  type Shape,
  struct,
  text,
  time,
  textLike,
  integer,
  integerFrom,
  variants,
} from '../base/shape.ts';
import type { AssignmentUpdate } from './assignment-update.ts';
import type {
  AssignedTask,
  Assignment,
  Authority,
  ClusterNode,
  ReachableService,
  RemoteEntrance,
  RemoteTask,
  SentTask,
} from './assignment.ts';
import type { SavedSection } from './directory/directory-copy.ts';
import type { SectionChanges, SectionUpdate, SimilarTasks } from './directory/sections.ts';
import { certificateChangesShape, routedServiceShape } from './ingress/ingress-shape.ts';
import type { OverlaySupport } from './node-network.ts';
import type {
  ConfigObject,
  NetworkBlock,
  NetworkObject,
  PinnedImage,
  SecretObject,
  ServiceAddress,
  ServiceRefs,
  ServiceRun,
  VolumeObject,
} from './objects.ts';
import {
  type FailedRun,
  type FormerTask,
  type ImageOrigin,
  type ObjectError,
  type TaskAttachment,
  type TaskDesired,
  type TaskEnd,
  type TaskImage,
  type TaskObject,
  type TaskPort,
  type TaskRollout,
  taskStates,
  type TaskStart,
  type TaskStatus,
} from './task-object.ts';
import type { ObjectKind } from './object-base.ts';
import type { TaskEvidence, UpdateVersion } from './service-update.ts';
import { containerUpdateShape } from './services/updated-spec.ts';
import { serviceShape } from './project-shape.ts';

const texts = listOf(text);
const labels = mapOf(text);

function baseOf<Kind extends ObjectKind>(kind: Kind) {
  return { kind: oneOf(kind), id: text, version: integer, createdMs: number, updatedMs: number };
}

const error: Shape<ObjectError> = struct<ObjectError>({
  code: text,
  message: text,
  hint: nullable(text),
  fact: optional(errorFactShape),
});
const refs: Shape<ServiceRefs> = struct<ServiceRefs>({
  networks: labels,
  volumes: labels,
  secrets: labels,
  configs: labels,
});
const address: Shape<ServiceAddress> = struct<ServiceAddress>({
  networkId: text,
  ip: text,
  ip6: nullable(text),
});

const ownership = { ownerName: optional(nullable(text)), namedFor: optional(text) };

const network: Shape<NetworkObject> = struct<NetworkObject>({
  ...baseOf('network'),
  ...ownership,
  name: text,
  projectName: nullable(text),
  key: text,
  driver: text,
  isInternal: flag,
  isAttachable: flag,
  enableIpv6: flag,
  labels,
  options: labels,
  ipam: listOf(
    struct<NetworkObject['ipam'][number]>({
      subnet: nullable(text),
      gateway: nullable(text),
      ipRange: nullable(text),
      auxAddresses: labels,
    }),
  ),
  subnet: nullable(text),
  gateway: nullable(text),
  subnet6: nullable(text),
  gateway6: nullable(text),
  addressCursor: nullable(text),
  blocks: optional(listOf(struct<NetworkBlock>({ nodeId: text, subnet: text }))),
  blockCursors: optional(labels),
  desired: oneOf('present', 'removed'),
  error: nullable(error),
  specHash: text,
});

const volume: Shape<VolumeObject> = struct<VolumeObject>({
  ...baseOf('volume'),
  ...ownership,
  name: text,
  projectName: nullable(text),
  key: text,
  driver: text,
  options: labels,
  labels,
  nodeId: nullable(text),
  isLost: optional(flag),
  isOfOriginal: optional(flag),
  desired: oneOf('present', 'removed'),
  specHash: text,
});

const dataFields = {
  ...ownership,
  name: text,
  projectName: nullable(text),
  key: text,
  labels,
  dataBase64: text,
  digest: text,
};
const secret: Shape<SecretObject> = struct<SecretObject>({ ...baseOf('secret'), ...dataFields });
const config: Shape<ConfigObject> = struct<ConfigObject>({ ...baseOf('config'), ...dataFields });

export const taskDesiredShape: Shape<TaskDesired> = oneOf(
  'fetched',
  'prepared',
  'running',
  'stopped',
  'removed',
);

export const failedRunShape: Shape<FailedRun> = struct<FailedRun>({
  exitCode: nullable(integer),
  oomKilled: flag,
  wasUnhealthy: optional(flag),
  finishedMs: time,
});

export const taskStatusShape: Shape<TaskStatus> = struct<TaskStatus>({
  state: oneOf(...taskStates),
  desired: nullable(taskDesiredShape),
  health: oneOf('none', 'starting', 'healthy', 'unhealthy'),
  exitCode: nullable(integer),
  startedMs: nullable(time),
  finishedMs: nullable(time),
  oomKilled: flag,
  oomKilledMs: optional(time),
  restarts: integer,
  restartCountDone: integer,
  error: nullable(error),
  image: optional(
    struct<TaskImage>({
      id: text,
      hasVolumes: flag,
      volumes: optional(texts),
      hasHealthcheck: flag,
      entrypoint: optional(texts),
      cmd: optional(texts),
      dataDir: optional(text),
      exposedPorts: optional(texts),
      origin: optional(
        struct<ImageOrigin>({ createdMs: time, sizeBytes: number, os: text, architecture: text }),
      ),
    }),
  ),
  evidence: optional(struct<TaskEvidence>({ log: texts, health: nullable(text) })),
  isWarmingUp: optional(flag),
  closedPort: optional(
    struct<NonNullable<TaskStatus['closedPort']>>({
      port: integer,
      isOverdue: flag,
      isAdded: optional(flag),
      otherPorts: optional(listOf(integer)),
      localPorts: optional(listOf(integer)),
    }),
  ),
  isFirstStartOpen: optional(flag),
  areVolumesEmpty: optional(flag),
  isDataUntouched: optional(flag),
  leaseMs: optional(number),
  roomForCopies: optional(integer),
  stopFailure: optional(struct<NonNullable<TaskStatus['stopFailure']>>({ timeMs: time, message: text })),
  lastFailure: optional(failedRunShape),
});

const port: Shape<TaskPort> = struct<TaskPort>({
  hostIp: text,
  hostPort: integer,
  containerPort: integer,
  protocol: oneOf('tcp', 'udp'),
  isOnEveryNode: optional(flag),
});

const endFields = {
  state: oneOf('complete', 'failed', 'rejected', 'shutdown'),
  endedMs: number,
  exitCode: optional(integer),
  error: optional(text),
};

const task: Shape<TaskObject> = struct<TaskObject>({
  ...baseOf('task'),
  projectName: text,
  serviceId: text,
  serviceName: text,
  slot: integer,
  containerName: text,
  containerId: text,
  specHash: text,
  forceCount: integer,
  restartCount: integer,
  nodeId: nullable(text),
  reserved: optional(
    struct<NonNullable<TaskObject['reserved']>>({ nanoCpus: number, memoryBytes: number }),
  ),
  attachments: listOf(
    struct<TaskAttachment>({
      networkId: text,
      ip: text,
      ip6: nullable(text),
      mac: nullable(text),
      aliases: texts,
      interfaceName: optional(text),
      gatewayPriority: optional(number),
    }),
  ),
  inheritedIps: labels,
  hostname: optional(text),
  joins: texts,
  ports: listOf(port),
  isAllocated: flag,
  rollout: optional(
    struct<TaskRollout>({
      isSideBySide: flag,
      readyMs: nullable(number),
      from: struct<UpdateVersion>({ specHash: text, forceCount: integer }),
      isHealthIgnored: optional(flag),
    }),
  ),
  desired: taskDesiredShape,
  isDone: flag,
  rebootedRunMs: optional(number),
  wokenRunMs: optional(number),
  stopGraceMs: nullable(number),
  stopSignal: optional(nullable(text)),
  isDraining: optional(flag),
  isWithdrawn: optional(flag),
  isSoleWriter: optional(flag),
  awaitsLeader: optional(flag),
  leaseMs: optional(nullable(number)),
  resumesAlone: optional(flag),
  isFirstOfVersion: optional(flag),
  overrides: optional(containerUpdateShape),
  failuresMs: optional(listOf(number)),
  earlierFailuresMs: optional(listOf(number)),
  lastFailure: optional(
    struct({ exitCode: nullable(integer), oomKilled: flag, wasUnhealthy: optional(flag) }),
  ),
  misplacedBecause: optional(text),
  rebalanceUntilMs: optional(number),
  hasBackup: optional(flag),
  isReinstatable: optional(flag),
  givenUpMs: optional(number),
  otherStarts: optional(listOf(struct<TaskStart>({ nodeId: text, startedMs: number }))),
  reinstatedMs: optional(number),
  displacedFrom: optional(text),
  avoidedNodes: optional(listOf(struct({ nodeId: text, untilMs: number, reason: text }))),
  removeVolumes: flag,
  end: optional(struct<TaskEnd>(endFields)),
  former: optional(listOf(struct<FormerTask>({ ...endFields, id: text, image: text, nodeId: text }))),
  status: taskStatusShape,
});

const serviceRunShape: Shape<ServiceRun> = struct<ServiceRun>({
  of: nullable(text),
  isAutoRemoved: flag,
  hasInputOnce: flag,
});

const taskFields = {
  task,
  service: struct<AssignedTask['service']>({
    id: text,
    name: text,
    projectName: text,
    workingDir: text,
    ownDir: optional(text),
    hasPlacedFiles: optional(flag),
    configFiles: texts,
    run: optional(serviceRunShape),
    keepsTemplates: optional(flag),
    keepsLog: optional(flag),
    formerRoutePorts: optional(listOf(integer)),
  }),
  spec: nullable(serviceShape),
  refs: nullable(refs),
  image: optional(
    nullable(
      struct<PinnedImage>({
        id: text,
        digest: nullable(text),
        chosenMs: optional(number),
        architecture: optional(text),
      }),
    ),
  ),
  isInRotation: flag,
};
const assignedTask: Shape<AssignedTask> = struct<AssignedTask>({
  ...taskFields,
  secrets: listOf(secret),
  configs: listOf(config),
});
const sentTask: Shape<SentTask> = struct<SentTask>({
  ...taskFields,
  secretIds: texts,
  configIds: texts,
});

const reachable: Shape<ReachableService> = struct<ReachableService>({
  id: text,
  name: text,
  projectName: text,
  addresses: listOf(address),
  aliases: mapOf(texts),
  soleNames: optional(texts),
});

/**
 * NOTE: an invalid key would prevent all other nodes from configuring their encryption. The last character has two
 * unused bits: with another spelling, a node could claim the key of another one.
 */
export const overlaySupportShape: Shape<OverlaySupport> = struct<OverlaySupport>({
  publicKey: nullable(textLike('a WireGuard key in base64', /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/)),
  acceptsDirect: optional(flag),
});

const clusterNode: Shape<ClusterNode> = struct<ClusterNode>({
  id: text,
  hostname: text,
  number: integer,
  address: text,
  otherAddresses: optional(texts),
  bootId: optional(text),
  publicKey: nullable(text),
  acceptsDirect: optional(flag),
});

const remoteState = oneOf('serving', 'running', 'coming', 'idle', 'leaving');

const remoteTask: Shape<RemoteTask> = struct<RemoteTask>({
  id: text,
  nodeId: text,
  serviceId: text,
  serviceName: text,
  containerId: text,
  containerName: text,
  attachments: listOf(
    struct<RemoteTask['attachments'][number]>({
      networkId: text,
      ip: text,
      ip6: nullable(text),
      aliases: texts,
    }),
  ),
  entrance: nullable(
    struct<RemoteEntrance>({
      networkId: text,
      isEncrypted: flag,
      ip: text,
      ip6: optional(nullable(text)),
      blockPrefix: optional(integerFrom(1, 32)),
      hasIp6: flag,
      ports: listOf(port),
    }),
  ),
  state: remoteState,
  isSuccessor: flag,
  isLost: optional(flag),
});

export const authorityShape: Shape<Authority> = struct<Authority>({
  clusterId: text,
  incarnation: integer,
  term: integer,
  revision: integer,
});

/** The assignment of a node, as read from disk or from a connection. */
export const nodeObjectsFields = {
  tasks: listOf(assignedTask),
  networks: listOf(network),
  volumes: listOf(volume),
  services: optional(listOf(reachable)),
  nodes: optional(listOf(clusterNode)),
  remoteTasks: optional(listOf(listOf(remoteTask))),
  routed: optional(listOf(routedServiceShape)),
};

export const savedSectionShape: Shape<SavedSection> = struct<SavedSection>({
  section: text,
  version: text,
  readBy: text,
  network: optional(network),
});

const sectionChanges: Shape<SectionChanges> = struct<SectionChanges>({
  put: listOf(
    variants('kind', {
      network: object({ kind: oneOf('network'), value: network }),
      service: object({ kind: oneOf('service'), value: reachable }),
      node: object({ kind: oneOf('node'), value: clusterNode }),
      routed: object({ kind: oneOf('routed'), value: routedServiceShape }),
    }),
  ),
  tasks: listOf(struct<SimilarTasks>({ first: remoteTask, others: listOf(texts) })),
  states: listOf(pair(text, remoteState)),
  routed: optional(
    listOf(object({ service: routedServiceShape, goneServers: listOf(pair(text, text)) })),
  ),
  gone: texts,
});

const ownFields = {
  authority: authorityShape,
  tasks: listOf(sentTask),
  volumes: listOf(volume),
  certificates: optional(certificateChangesShape),
  secrets: listOf(secret),
  configs: listOf(config),
  gone: texts,
  succeeds: nullable(authorityShape),
};

export const assignmentUpdateShape: Shape<AssignmentUpdate> = struct<AssignmentUpdate>({
  ...ownFields,
  sequence: integer,
  isContinuation: optional(flag),
  sections: listOf(
    struct<SectionUpdate>({
      section: text,
      version: text,
      isWhole: flag,
      changes: optional(sectionChanges),
    }),
  ),
  left: texts,
});

export const assignmentShape: Shape<Assignment> = struct<Assignment>({
  ...ownFields,
  nodeId: text,
  isWhole: flag,
  networks: listOf(network),
  services: listOf(reachable),
  nodes: optional(listOf(clusterNode)),
  remoteTasks: optional(listOf(remoteTask)),
  routed: optional(listOf(routedServiceShape)),
  hash: text,
});
