import { flag, listOf, named, number, object, optional, text, type ValueOf } from '../base/shape.ts';
import { incidentShape } from '../model/history/incident.ts';
import { seriesShape } from '../model/history/series.ts';
import { message, operation } from './operation.ts';

const recorded = { series: listOf(seriesShape), incidents: listOf(incidentShape), isPartial: flag };

export type History = ValueOf<typeof history>;
const history = named(
  'History',
  'A period in steps of `stepMs`, from `startMs` on. The requests among the `incidents` are examples. ' +
    '`isPartial`: there were too many other incidents to list them all. ' +
    '`missing`: nodes whose part is absent or has gaps.',
  object({
    startMs: number,
    untilMs: number,
    stepMs: number,
    nowMs: number,
    ...recorded,
    missing: listOf(object({ node: text, reason: text, isPartial: optional(flag) })),
  }),
);

export const readHistory = operation({
  method: 'GET',
  path: '/v1/history',
  permission: 'read',
  runsOn: 'leader',
  summary:
    'The load, requests and incidents of an application within the last two weeks, by default for up to a day. ' +
    'Without `project`, the load of the nodes and all problems. Times are in milliseconds since 1970',
  parameters: { project: optional(text), since: optional(number), until: optional(number) },
  response: message(history),
});

export type NodeHistory = ValueOf<typeof readHistoryOnNode.response.shape>;
export const readHistoryOnNode = operation({
  method: 'GET',
  path: '/v1/node/history',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary: "This node's part of the history",
  parameters: { project: optional(text), since: number, until: number },
  response: message(object({ ...recorded, failure: optional(text) })),
});
