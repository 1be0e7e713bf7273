import {
  flag,
  listOf,
  mapOf,
  named,
  none,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
  integer,
} from '../base/shape.ts';
import { message, operation } from './operation.ts';

const role = oneOf('manager', 'worker');
const availability = oneOf('active', 'pause', 'drain');

export type NodeSummary = ValueOf<typeof nodeSummary>;
const nodeSummary = named(
  'NodeSummary',
  'A node of the cluster. `unknown`: it has not connected yet. `lastContactMs` is set while it is down. ' +
    '`isSelf`: the node that responds.',
  object({
    id: text,
    version: integer,
    createdMs: number,
    updatedMs: number,
    hostname: text,
    isSelf: flag,
    status: oneOf('unknown', 'ready', 'down'),
    lastContactMs: nullable(number),
    /** Another machine uses a copy of its data directory, and was rejected. */
    isCopied: optional(flag),
    availability,
    role,
    /** null for a worker. */
    managerStatus: nullable(oneOf('leader', 'reachable', 'unreachable')),
    address: nullable(text),
    /** With the port; only of a manager. */
    managerAddress: optional(text),
    labels: mapOf(text),
    engineLabels: mapOf(text),
    os: text,
    architecture: text,
    cpuCount: number,
    memoryBytes: number,
    daemonVersion: text,
    /** The containers that still run on a drained node; only for a single node. */
    remaining: optional(
      listOf(object({ containerName: text, state: oneOf('moving', 'stays', 'stuck'), reason: text })),
    ),
    /** What only this node has; only for a single node. */
    data: optional(
      listOf(object({ kind: oneOf('volume', 'path', 'anonymous'), name: text, services: listOf(text) })),
    ),
  }),
);

export const listNodes = operation({
  method: 'GET',
  path: '/v1/nodes',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the nodes of the cluster',
  response: message(listOf(nodeSummary)),
});

export const inspectNode = operation({
  method: 'GET',
  path: '/v1/nodes/{node}',
  permission: 'read',
  runsOn: 'leader',
  summary: 'Inspect a node by ID, hostname, a prefix of its ID, or `self`',
  parameters: { node: text },
  response: message(nodeSummary),
});

export const updateNode = operation({
  method: 'POST',
  path: '/v1/nodes/{node}',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Change the availability, the role or the labels of a node. `forgottenData`: paths on it, or services with ' +
    'anonymous volumes there, that services may start without',
  parameters: { node: text },
  body: message(
    object({
      availability: optional(availability),
      role: optional(role),
      addedLabels: optional(mapOf(text)),
      removedLabels: optional(listOf(text)),
      forgottenData: optional(listOf(text)),
    }),
  ),
  response: message(nodeSummary),
});

export const removeNode = operation({
  method: 'DELETE',
  path: '/v1/nodes/{node}',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Remove a node from the cluster. `force`: even if it is reachable, or has data, which is then lost ' +
    'to the cluster',
  parameters: { node: text, force: optional(flag) },
  response: message(none),
});

export type PathEntry = ValueOf<typeof pathEntry>;
const pathEntry = object({ name: text, modifiedMs: number });

export const listPathOnNode = operation({
  method: 'POST',
  path: '/v1/node/path-entries',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary:
    'The first entries of a directory on the node, or those of `names` that it has. A file has the one entry `.`',
  body: message(object({ path: text, names: optional(listOf(text)) })),
  response: message(listOf(pathEntry)),
});

export const giveUpPathsOnNode = operation({
  method: 'POST',
  path: '/v1/node/awaited-paths/give-up',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary:
    'Let the containers of the node start without the files of these paths. Returns those that one has waited for',
  body: message(object({ paths: listOf(text) })),
  response: message(listOf(text)),
});
