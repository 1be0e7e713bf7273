import {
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
  flag,
} from '../base/shape.ts';
import { message, operation } from './operation.ts';

const kind = oneOf('secret', 'config');

export type DataSummary = ValueOf<typeof summary>;
const summary = named(
  'DataSummary',
  'A secret or config. `projectName`: null if it was created by hand. `dataBase64`: only of a config, and ' +
    'only when it is inspected. `isInUse`: only in a list.',
  object({
    id: text,
    version: integer,
    name: text,
    projectName: nullable(text),
    labels: mapOf(text),
    createdMs: number,
    updatedMs: number,
    isInUse: optional(flag),
    dataBase64: optional(text),
  }),
);

export const listData = operation({
  method: 'GET',
  path: '/v1/data/{kind}',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List secrets or configs',
  parameters: { kind },
  response: message(listOf(summary)),
});

export const inspectData = operation({
  method: 'GET',
  path: '/v1/data/{kind}/{name}',
  permission: 'read',
  runsOn: 'leader',
  summary:
    'Inspect a secret or config by ID, name, or a prefix of its ID. Nothing returns the content of a secret',
  parameters: { kind, name: text },
  response: message(summary),
});

export const createData = operation({
  method: 'POST',
  path: '/v1/data/{kind}',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Create a secret or config that does not belong to an application',
  parameters: { kind },
  body: message(object({ name: text, labels: optional(mapOf(text)), dataBase64: text })),
  response: message(object({ id: text })),
});

export const labelData = operation({
  method: 'PUT',
  path: '/v1/data/{kind}/{name}',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Replace the labels of a secret or config. `dataBase64`: only if it has this content',
  parameters: { kind, name: text },
  body: message(object({ labels: mapOf(text), dataBase64: optional(text) })),
  response: message(none),
});

export const removeData = operation({
  method: 'DELETE',
  path: '/v1/data/{kind}/{name}',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Remove a secret or config, unless a service uses it',
  parameters: { kind, name: text },
  response: message(none),
});
