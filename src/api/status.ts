import {
  flag,
  integer,
  integerFrom,
  listOf,
  named,
  nullable,
  object,
  optional,
  text,
  type ValueOf,
  number,
} from '../base/shape.ts';
import { protectionShape } from '../model/backups/protection.ts';
import { mountRowShape } from '../model/data/mount-table.ts';
import { nodeReportShape, nodeUsageShape } from '../model/problems/node-report.ts';
import { problemShape } from '../model/problems/problem.ts';
import { silenceDaysMax, silenceShape } from '../model/problems/silences.ts';
import { message, operation } from './operation.ts';

export type ClusterStatus = ValueOf<typeof clusterStatus>;
const clusterStatus = named(
  'ClusterStatus',
  'The applications with their containers and URLs, all that is wrong, and what the nodes use. `usage` is null for a ' +
    'node that is down, slow or of version 0.2. `ready`: the desired containers that are healthy and listen on ' +
    'the ports of their routes. `isUnknown`: the counts may be outdated, because there is no quorum or a node has ' +
    'not answered. `serverErrors`: the 5xx responses of the last five minutes, but none from before an update. ' +
    '`waits`: what deployments, backups and removals are waiting for.',
  object({
    applications: listOf(
      object({
        name: text,
        running: integer,
        desired: integer,
        ready: optional(integer),
        urls: listOf(text),
        isInMaintenance: optional(flag),
        isUnknown: optional(flag),
        trialEndsMs: optional(number),
      }),
    ),
    problems: listOf(problemShape),
    nodes: listOf(object({ id: text, hostname: text, usage: nullable(nodeUsageShape) })),
    silences: optional(listOf(silenceShape)),
    waits: optional(listOf(object({ projectName: nullable(text), text }))),
    /** These three are only in the status of one application. */
    serverErrors: optional(integer),
    protection: optional(protectionShape),
    mounts: optional(listOf(mountRowShape)),
  }),
);

export const getStatus = operation({
  method: 'GET',
  path: '/v1/status',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the applications and the problems of the cluster, or those of one application',
  parameters: { project: optional(text) },
  response: message(clusterStatus),
});

const silenceBody = message(object({ durationMs: integerFrom(0, silenceDaysMax * 86_400_000) }));

export const silenceApplication = operation({
  method: 'PUT',
  path: '/v1/projects/{project}/silence',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Send no notifications about the problems of an application for a time. A duration of 0 ends that',
  parameters: { project: text },
  body: silenceBody,
  response: message(silenceShape),
});

export const silenceNode = operation({
  method: 'PUT',
  path: '/v1/nodes/{node}/silence',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Send no notifications about the problems of a node for a time. A duration of 0 ends that',
  parameters: { node: text },
  body: silenceBody,
  response: message(silenceShape),
});

export const getNodeReport = operation({
  method: 'GET',
  path: '/v1/node/report',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  isBrief: true,
  summary: "This node's time, its use of CPU, memory and disk, and what only it knows to be wrong",
  response: message(nodeReportShape),
});
