import {
  anything,
  flag,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
  integer,
  variants,
} from '../base/shape.ts';
import { events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';

export type ServiceSummary = ValueOf<typeof serviceSummary>;
export const serviceSummary = named(
  'ServiceSummary',
  'A service of an application, how many of its containers are running, and its last update.',
  object({
    id: text,
    version: integer,
    createdMs: number,
    updatedMs: number,
    projectName: text,
    serviceName: text,
    /** It was created by itself, without a compose file. */
    isAlone: optional(flag),
    mode: oneOf('replicated', 'global', 'replicated job', 'global job'),
    desired: oneOf('running', 'stopped', 'removed'),
    replicas: integer,
    runningReplicas: integer,
    /** Of a job: how many have succeeded. */
    completedReplicas: optional(integer),
    image: text,
    dependsOn: optional(listOf(text)),
    /** The volumes and paths that several containers of it would all write to. */
    commonWrites: optional(listOf(text)),
    /** Of the service itself, not of its containers. */
    labels: optional(mapOf(text)),
    ports: listOf(object({ hostIp: text, hostPort: text, containerPort: integer, protocol: text })),
    update: nullable(
      object({
        state: text,
        startedMs: number,
        endedMs: nullable(number),
        message: nullable(text),
      }),
    ),
  }),
);

export const listServices = operation({
  method: 'GET',
  path: '/v1/services',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the services of all applications, or of one',
  parameters: { project: optional(text) },
  response: message(listOf(serviceSummary)),
});

export const inspectService = operation({
  method: 'GET',
  path: '/v1/projects/{project}/services/{service}',
  permission: 'read',
  runsOn: 'leader',
  summary: 'Show a service with its definition, as `compose config` prints it',
  parameters: { project: text, service: text },
  response: message(
    named(
      'InspectedService',
      'A service, its definition, and the definition that it had before.',
      object({
        summary: serviceSummary,
        spec: anything,
        previousSpec: optional(anything),
        /** The names of its networks, secrets and configs, by their keys in `spec`. */
        names: optional(mapOf(mapOf(text))),
      }),
    ),
  ),
});

export const rollbackService = operation({
  method: 'POST',
  path: '/v1/projects/{project}/services/{service}/rollback',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Restore the definition that a service had before its last update',
  parameters: { project: text, service: text },
  response: events(changeEvent),
});

export const recreateService = operation({
  method: 'POST',
  path: '/v1/projects/{project}/services/{service}/recreate',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Replace the containers of a service, and keep its definition',
  parameters: { project: text, service: text },
  response: events(changeEvent),
});

export const rebalanceService = operation({
  method: 'POST',
  path: '/v1/projects/{project}/services/{service}/rebalance',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Move containers of a service to emptier nodes, one at a time, until the client disconnects',
  parameters: { project: text, service: text },
  response: events(
    variants('kind', {
      moved: object({ kind: oneOf('moved'), containerName: text, from: text, to: text }),
      stays: object({ kind: oneOf('stays'), reason: text }),
    }),
  ),
});

export const scaleProject = operation({
  method: 'POST',
  path: '/v1/projects/{project}/scale',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Set the number of containers of services. It is kept until a compose file specifies another one',
  parameters: { project: text },
  body: message(object({ replicas: mapOf(integer) })),
  response: events(changeEvent),
});
