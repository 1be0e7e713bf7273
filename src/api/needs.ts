import {
  flag,
  integer,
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
  variants,
} from '../base/shape.ts';
import { claimsShape, conflictShape } from '../model/machine-survey.ts';
import { registryLogin } from './image-transfers.ts';
import { message, operation } from './operation.ts';

export type Need = ValueOf<typeof need>;
const need = named(
  'Need',
  'Something that a service needs of its node. `path` is its place in the compose file: `services.web.ports[0]`.',
  variants('kind', {
    mount: object({ kind: oneOf('mount'), path: text, source: text, target: text }),
    device: object({ kind: oneOf('device'), path: text, source: text }),
    port: object({
      kind: oneOf('port'),
      path: text,
      hostIp: text,
      port: integer,
      protocol: oneOf('tcp', 'udp'),
    }),
    image: object({ kind: oneOf('image'), path: text, reference: text, platform: optional(text) }),
  }),
);

export const checkNeedsOnNode = operation({
  method: 'POST',
  path: '/v1/node/needs',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  isBrief: true,
  summary:
    'Check that the node has these files and devices, that no other program uses these ports, and that it has these ' +
    'images or could pull them. Changes nothing. The error has one reason for each need that is not met',
  body: message(object({ needs: listOf(need), logins: listOf(registryLogin) })),
  response: message(none),
});

const betweenNodes = {
  method: 'POST',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  isBrief: true,
} as const;
const imageName = { reference: text, platform: optional(text) };

export const surveyNode = operation({
  ...betweenNodes,
  path: '/v1/node/survey',
  summary:
    "Compare these projects, volumes, paths and subnets with those of the machine's other engines and links",
  body: message(claimsShape),
  response: message(listOf(conflictShape)),
});

export const findDatabasesOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/databases/find',
  summary:
    'List the directories and files of databases in a path or a volume of the node. Each result begins with `source`',
  body: message(object({ source: text })),
  response: message(listOf(text)),
});

export const measureDataOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/data/measure',
  summary:
    'Measure a path or a volume of the node, for up to ten seconds. `ageMs`: the time since a file was last ' +
    'written; null if it has none. `database`: it has the directory of a database, or one that is a single file',
  body: message(object({ source: text })),
  response: message(
    object({
      sizeBytes: number,
      ageMs: nullable(number),
      database: optional(oneOf('directory', 'file')),
    }),
  ),
});

export const tryLoginOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/databases/login',
  summary: 'Try a password with the client in the container of a database',
  body: message(
    object({ containerId: text, family: text, host: text, user: text, password: text, database: text }),
  ),
  response: message(oneOf('accepted', 'rejected', 'unclear')),
});

export const findUnloggedKeysOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/databases/unlogged-keys',
  summary:
    'Ask a Redis whether it has keys that it saves in a dump, but not in a log. false if that is unclear',
  body: message(object({ containerId: text })),
  response: message(flag),
});

export type DatabaseImage = ValueOf<typeof databaseImage>;
const databaseImage = object({ id: text, environment: mapOf(text), volumes: listOf(text) });

export const pullDatabaseImageOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/databases/pull',
  summary:
    'Pull the newest image of a name without moving its tag, and describe it beside the present image',
  body: message(object({ reference: text, platform: optional(text), presentId: text })),
  response: message(object({ digest: text, present: databaseImage, next: databaseImage })),
});

export const readPostgresVersionsOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/databases/postgres-versions',
  summary:
    'Read the files PG_VERSION in a path or a volume of the node, by their directory below it. ' +
    'With `incomingId`, read the files that the node has received for that volume',
  body: message(object({ source: text, incomingId: optional(text) })),
  response: message(mapOf(text)),
});

export const findTagOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/tags/find',
  summary:
    'The image that has this name on the node, or null. `digest`: null unless it came from the registry in the ' +
    'name. `ageMs`: the time since it was built, pulled, loaded or tagged with this name; null if unknown',
  body: message(object(imageName)),
  response: message(
    nullable(
      object({
        id: text,
        digest: nullable(text),
        ageMs: nullable(number),
        architecture: optional(text),
      }),
    ),
  ),
});

export const resolveTagOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/tags/resolve',
  summary:
    'Ask the registry for the digest of this name, and for the ID of its image, which is null if the digest is ' +
    'the `known` one. Pulls nothing',
  body: message(object({ ...imageName, known: optional(text), logins: listOf(registryLogin) })),
  response: message(object({ digest: text, id: nullable(text) })),
});

export const renewTagOnNode = operation({
  ...betweenNodes,
  path: '/v1/node/tags/renew',
  summary:
    'If the node has pulled another image with this name more than `ageMs` ago, pull this digest and give it the name',
  body: message(object({ ...imageName, digest: text, ageMs: number, logins: listOf(registryLogin) })),
  response: message(none),
});
