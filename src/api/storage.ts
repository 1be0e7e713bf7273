import {
  flag,
  integer,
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
import { bytes, events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';
import { repository, storage } from './volume-data.ts';

export type VolumeEntry = ValueOf<typeof volumeEntry>;
const volumeEntry = named(
  'VolumeEntry',
  'An entry of a directory in a volume. `target`: the text of a symbolic link.',
  object({
    name: text,
    kind: oneOf('dir', 'file', 'symlink', 'other'),
    sizeBytes: number,
    modifiedMs: number,
    target: optional(text),
  }),
);

/** `node`: by default, the one that has the volume's data. */
const inVolume = { name: text, path: optional(text), node: optional(text) };

export const listVolumeFiles = operation({
  method: 'GET',
  path: '/v1/volumes/{name}/files',
  // The files may contain passwords.
  permission: 'change',
  runsOn: 'manager',
  summary:
    'List a directory of a volume on any node. Links are never followed. `total` also counts the entries that ' +
    'did not fit',
  parameters: inVolume,
  response: message(object({ entries: listOf(volumeEntry), total: integer })),
});

export const downloadFromVolume = operation({
  method: 'GET',
  path: '/v1/volumes/{name}/content',
  permission: 'change',
  runsOn: 'manager',
  summary:
    'Read a file of a volume on any node, or a directory as a tar archive. Links are never followed',
  parameters: inVolume,
  response: bytes('application/octet-stream'),
});

export const listVolumeSnapshots = operation({
  method: 'POST',
  path: '/v1/volumes/{name}/list-snapshots',
  isQuery: true,
  permission: 'admin',
  runsOn: 'manager',
  summary:
    'List the snapshots of a volume, newest first. With an empty `repository`, that of its schedule is used',
  parameters: { name: text },
  body: message(object({ repository, storage })),
  response: message(
    listOf(object({ id: text, timeMs: number, sizeBytes: optional(number), isDump: flag })),
  ),
});

export type NodeImages = ValueOf<typeof nodeImages>;
const nodeImages = named(
  'NodeImages',
  'The images and the unused build cache of a node. `images` is null if the node has not answered. `use` is `kept` ' +
    'if no container has the image, but a service, a job or a rollback needs it. `ownBytes`: without shared layers.',
  object({
    node: text,
    hostname: text,
    images: nullable(
      listOf(
        object({
          id: text,
          tags: listOf(text),
          createdMs: number,
          sizeBytes: number,
          ownBytes: number,
          use: oneOf('used', 'kept', 'unused'),
        }),
      ),
    ),
    cacheBytes: number,
  }),
);

export const listClusterImages = operation({
  method: 'GET',
  path: '/v1/cluster-images',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'List the images of all nodes with their use, and the size of their build caches',
  response: message(listOf(nodeImages)),
});

export const freeSpace = operation({
  method: 'POST',
  path: '/v1/cluster-images/prune',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Remove these images from these nodes, if they are still unused. `withCache`: also the build cache of the node',
  body: message(
    object({ nodes: listOf(object({ node: text, images: listOf(text), withCache: flag })) }),
  ),
  response: events(changeEvent),
});
