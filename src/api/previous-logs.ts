import { integer, listOf, number, object, optional, text } from '../base/shape.ts';
import { logLine } from './containers.ts';
import { events, operation } from './operation.ts';
import { projectLogEvent } from './projects.ts';

const range = {
  project: text,
  service: optional(listOf(text)),
  tail: optional(integer),
  since: optional(number),
  until: optional(number),
};

export const previousProjectLogs = operation({
  method: 'GET',
  path: '/v1/projects/{project}/previous-logs',
  permission: 'read',
  runsOn: 'leader',
  summary:
    'Read the output of containers that were replaced: sorted by time for a period, and otherwise by container',
  parameters: { ...range, index: optional(integer) },
  response: events(projectLogEvent),
});

export const previousLogsOnNode = operation({
  method: 'GET',
  path: '/v1/nodes/{node}/previous-logs/{project}',
  permission: 'read',
  callers: 'managers',
  runsOn: 'namedNode',
  summary: 'Read the output of the replaced containers of an application that a node has kept',
  parameters: { node: text, ...range },
  response: events(object({ serviceName: text, slot: integer, removedMs: number, line: logLine })),
});
