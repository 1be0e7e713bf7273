import {
  flag,
  integer,
  listOf,
  named,
  none,
  nullable,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../base/shape.ts';
import { receiverTypes } from '../model/problems/notifications.ts';
import { severityShape } from '../model/problems/problem.ts';
import { message, operation } from './operation.ts';
import { type Settings, updateParameters, updateSummary } from '../model/kept-settings.ts';

export type ListedReceiver = ValueOf<typeof listedReceiver>;
const listedReceiver = named(
  'Receiver',
  'Where notifications go. `target`: its server, or its e-mail ' +
    'addresses; the rest of a URL is a secret. `projects` is ' +
    'empty for all. `waiting`: the messages that have not been delivered yet. `failure`: why.',
  object({
    name: text,
    type: text,
    target: text,
    projects: listOf(text),
    severity: severityShape,
    withReleases: flag,
    waiting: integer,
    failure: nullable(text),
  }),
);

export const listReceivers = operation({
  method: 'GET',
  path: '/v1/receivers',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'List the receivers of notifications',
  response: message(listOf(listedReceiver)),
});

export type ReceiverRequest = ValueOf<typeof receiverRequest>;
const receiverRequest = object({
  url: text,
  type: optional(oneOf(...receiverTypes)),
  projects: optional(listOf(text)),
  severity: optional(severityShape),
  withReleases: optional(flag),
  from: optional(text),
  to: optional(listOf(text)),
  certificate: optional(text),
});

export const receiverSettings: Settings = {
  type: 'type',
  app: 'projects',
  severity: 'severity',
  releases: 'withReleases',
  to: 'to',
  from: 'from',
  certificate: 'certificate',
};

export const putReceiver = operation({
  method: 'PUT',
  path: '/v1/receivers/{name}',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Add a receiver of notifications, or change one. Without `type`, that follows from the URL. `from` and `to` are ' +
    'for e-mail, and so is `certificate`: that of the mail server or of its authority, as PEM. ' +
    `\`secret\` signs the requests of a webhook. ${updateSummary}`,
  parameters: { name: text, ...updateParameters },
  body: message(receiverRequest),
  response: message(object({ type: text, secret: optional(text) })),
});

export const removeReceiver = operation({
  method: 'DELETE',
  path: '/v1/receivers/{name}',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Remove a receiver, with the messages that wait for it',
  parameters: { name: text },
  response: message(none),
});

export const testReceiver = operation({
  method: 'POST',
  path: '/v1/receivers/{name}/test',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Send a test message to a receiver, and fail if it is not accepted',
  parameters: { name: text },
  response: message(none),
});
