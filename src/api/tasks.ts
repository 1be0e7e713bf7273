import { errorFactShape } from '../base/error-envelope.ts';
import {
  flag,
  listOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
  integer,
} from '../base/shape.ts';
import { taskStates } from '../model/task-object.ts';
import { message, operation } from './operation.ts';

export type TaskSummary = ValueOf<typeof taskSummary>;
export const taskSummary = named(
  'TaskSummary',
  'One container of a service, with its desired and its current state. `isBound`: ' +
    'it stays on a node that is drained or down, because its data is there. `isFormer`: ' +
    'it was replaced and its container removed, so it has no container ID. ' +
    '`nodeId` and `hostname` are null while it has no node.',
  object({
    id: text,
    projectName: text,
    serviceName: text,
    /** Its service was created by itself, without a compose file. */
    isAlone: optional(flag),
    slot: integer,
    containerId: text,
    containerName: text,
    image: text,
    nodeId: nullable(text),
    hostname: nullable(text),
    desired: oneOf('fetched', 'prepared', 'running', 'stopped', 'removed'),
    state: oneOf(...taskStates),
    sinceMs: number,
    exitCode: nullable(integer),
    health: optional(oneOf('none', 'starting', 'healthy', 'unhealthy')),
    restarts: optional(integer),
    /** It has exited with 0, and is not meant to run again. */
    isDone: optional(flag),
    /** Its service has another definition by now. */
    isOutdated: optional(flag),
    reserved: optional(object({ nanoCpus: number, memoryBytes: number })),
    isBound: flag,
    isFormer: optional(flag),
    error: nullable(
      object({ code: text, message: text, hint: nullable(text), fact: optional(errorFactShape) }),
    ),
    ports: listOf(object({ hostIp: text, hostPort: integer, containerPort: integer, protocol: text })),
  }),
);

export const listTasks = operation({
  method: 'GET',
  path: '/v1/tasks',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the containers of services on all nodes, including those that are waiting for a node',
  parameters: {
    project: optional(text),
    service: optional(text),
    node: optional(text),
    /** Also the last ones that were replaced, after their successors. */
    former: optional(flag),
  },
  response: message(listOf(taskSummary)),
});
