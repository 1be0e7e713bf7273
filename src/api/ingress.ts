import {
  flag,
  integer,
  integerFrom,
  listOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../base/shape.ts';
import { certificateStatus } from './certificates.ts';
import { routeHistoryShape } from '../model/problems/route-history.ts';
import { events, message, operation } from './operation.ts';
import { type Settings, updateParameters, updateSummary } from '../model/kept-settings.ts';

export type RouteSummary = ValueOf<typeof routeSummary>;
const routeSummary = named(
  'RouteSummary',
  'A route of `x-ingress`. `url` has the port of the node that was asked. `ready` of its `containers` get requests. ' +
    '`waitsFor`: the application in `moved_from`, while it still has the route.',
  object({
    url: text,
    host: text,
    path: text,
    port: integer,
    tls: oneOf('auto', 'internal', 'off', 'secret'),
    redirectFrom: listOf(text),
    certificates: listOf(object({ host: text, status: certificateStatus })),
    projectName: text,
    serviceName: text,
    containers: integer,
    ready: integer,
    isInMaintenance: optional(flag),
    waitsFor: optional(text),
  }),
);

const problemFields = { code: text, message: text, hint: nullable(text) };
export type ProxyProblem = ValueOf<typeof proxyProblem>;
const proxyProblem = object({ node: text, ...problemFields });

export const listRoutes = operation({
  method: 'GET',
  path: '/v1/ingress/routes',
  permission: 'read',
  runsOn: 'leader',
  summary:
    'List the routes of all applications or of one, and the nodes whose proxy does not serve them',
  parameters: { project: optional(text) },
  response: message(object({ routes: listOf(routeSummary), problems: listOf(proxyProblem) })),
});

export const maintenanceSettings: Settings = { allow: 'allow' };

export const startMaintenance = operation({
  method: 'PUT',
  path: '/v1/projects/{project}/maintenance',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Show the maintenance page on all routes of an application, except to the addresses and subnets in `allow`. ' +
    `Answers when the proxies have switched, with those that have not. ${updateSummary}`,
  parameters: { project: text, ...updateParameters },
  body: message(object({ allow: optional(listOf(text)) })),
  response: message(object({ problems: listOf(proxyProblem), allow: optional(listOf(text)) })),
});

export const endMaintenance = operation({
  method: 'DELETE',
  path: '/v1/projects/{project}/maintenance',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Let the routes of an application lead to its containers again',
  parameters: { project: text },
  response: message(object({ problems: listOf(proxyProblem) })),
});

export type AccessEntry = ValueOf<typeof accessEntry>;
const accessEntry = named(
  'AccessEntry',
  'A request that a proxy has answered. `path` is without the query. `end` is `--`, or says how the request was cut ' +
    "off, in the letters of HAProxy's termination state. Names are null if the route or container is gone.",
  object({
    timeMs: number,
    node: text,
    client: text,
    method: text,
    host: text,
    path: text,
    protocol: text,
    status: integer,
    sizeBytes: number,
    durationMs: number,
    end: text,
    projectName: nullable(text),
    serviceName: nullable(text),
    containerName: nullable(text),
  }),
);

const logParameters = {
  project: optional(text),
  host: optional(text),
  tail: optional(integerFrom(0, Number.MAX_SAFE_INTEGER)),
  follow: optional(flag),
};

export const readAccessLog = operation({
  method: 'GET',
  path: '/v1/ingress/logs',
  permission: 'read',
  runsOn: 'leader',
  summary:
    'The latest requests through the proxies of all nodes, oldest first. `tail` is 100 unless it is given',
  parameters: logParameters,
  response: events(accessEntry),
});

export const readAccessLogOnNode = operation({
  method: 'GET',
  path: '/v1/node/proxy/logs',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary:
    "The latest requests through this node's proxy. null follows the last of those before the call",
  parameters: logParameters,
  response: events(nullable(accessEntry)),
});

export type NodeProxyReport = ValueOf<typeof nodeProxyReport>;
const nodeProxyReport = object({
  address: nullable(text),
  httpPort: integer,
  httpsPort: integer,
  problems: listOf(object({ ...problemFields, port: nullable(integer) })),
  isBehind: optional(flag),
  firewall: listOf(object({ code: text, message: text, commands: listOf(text) })),
  /** Only without `awaited`. Version 0.3 has none. */
  history: optional(listOf(routeHistoryShape)),
});

export const inspectProxyOnNode = operation({
  method: 'POST',
  path: '/v1/node/proxy',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  isBrief: true,
  summary:
    "Where this node's proxy listens, and why it does not run, or could not be started. With `awaited`, first wait " +
    'until it serves these routes of an application, and test the firewall. `isBehind`: they have not arrived',
  body: message(object({ awaited: optional(object({ project: text, digest: text })) })),
  response: message(nodeProxyReport),
});
