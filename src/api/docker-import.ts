import {
  flag,
  integer,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  textLike,
  type ValueOf,
  variants,
} from '../base/shape.ts';
import {
  dockerSide,
  dockerVolume,
  importedFields,
  importRecord,
} from '../model/backups/docker-import.ts';
import { deploymentShape } from '../model/deployment-shape.ts';
import { networkShape } from '../model/project-shape.ts';
import { connection, events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';

export type DockerImport = ValueOf<typeof dockerImport>;
const dockerImport = named(
  'DockerImport',
  'Applications of Docker that move together, in the order of their deployment. `networks`, `volumes` and `data` ' +
    'are what they use, but do not create.',
  object({
    applications: listOf(
      object({
        ...importedFields,
        deployment: deploymentShape,
        images: mapOf(object({ id: text, digest: nullable(text), architecture: optional(text) })),
        hostnames: listOf(object({ serviceName: text, slot: integer, name: text })),
      }),
    ),
    docker: dockerSide,
    networks: listOf(object({ name: text, network: networkShape })),
    volumes: listOf(object({ name: text, options: mapOf(text), labels: mapOf(text) })),
    data: listOf(
      object({
        kind: oneOf('secret', 'config'),
        name: text,
        labels: mapOf(text),
        dataBase64: nullable(text),
      }),
    ),
    nodeLabels: mapOf(text),
    isDryRun: optional(flag),
    replacesNewer: optional(flag),
  }),
);

export const importFromDocker = operation({
  method: 'POST',
  path: '/v1/docker-imports',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    "Move applications with their data from the Docker on the caller's node, which must have their images. If the " +
    'client disconnects before they start, they return to Docker. `isDryRun`: only check. ' +
    "`replacesNewer`: also if Flotilla's data is newer",
  body: message(dockerImport),
  response: events(changeEvent),
});

export const listDockerImports = operation({
  method: 'GET',
  path: '/v1/docker-imports',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'List the imports from Docker that are neither finished nor undone',
  response: message(listOf(importRecord)),
});

export const endDockerImport = operation({
  method: 'POST',
  path: '/v1/docker-imports/{id}/end',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    "`undo`: return the applications to Docker, with their newer data. `finish`: remove Docker's containers. " +
    '`replacesNewer`: undo even if Docker has written to its volumes since the import',
  parameters: { id: text },
  body: message(object({ how: oneOf('undo', 'finish'), replacesNewer: optional(flag) })),
  response: events(changeEvent),
});

const copy = { socketPath: text, volume: dockerVolume, id: textLike('the ID of an import', /^\w+$/) };

export type ImportStep = ValueOf<typeof importStep>;
const importStep = named(
  'ImportStep',
  "A node's part in an import from Docker.",
  variants('kind', {
    docker: object({
      kind: oneOf('docker'),
      verb: oneOf('check', 'stop', 'confirm', 'start', 'remove'),
      docker: dockerSide,
    }),
    /** `ownName`: that of Flotilla's volume, if it is not Docker's. */
    measure: object({ kind: oneOf('measure'), ...copy, ownName: optional(text) }),
    /** `backFrom`: the copy goes from this volume to Docker. */
    copy: object({ kind: oneOf('copy'), ...copy, backFrom: optional(text) }),
    fetch: object({ kind: oneOf('fetch'), ...copy, name: text, suffix: text }),
    return: object({ kind: oneOf('return'), ...copy, backFrom: text }),
    discard: object({ kind: oneOf('discard'), ...copy }),
  }),
);

export type ImportStepResult = ValueOf<typeof importStepResult>;
export const importStepResult = object({
  sizeBytes: optional(number),
  roomBytes: optional(number),
  /** The last write to the volume in Docker, and to Flotilla's. Missing if it is empty. */
  writtenMs: optional(number),
  ownWrittenMs: optional(number),
  /** Of `check`: when Docker created the oldest of the containers and services. */
  createdMs: optional(number),
  inode: optional(text),
  /** Where Docker's former files are. */
  kept: optional(text),
  isDockerGone: optional(flag),
});

export const takeImportStep = operation({
  method: 'POST',
  path: '/v1/nodes/{node}/import-steps',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'namedNode',
  summary:
    'Take a step of an import on a node. Frames carry the progress of a copy; the last has the result',
  parameters: { node: text },
  body: message(importStep),
  response: connection('flotilla'),
});
