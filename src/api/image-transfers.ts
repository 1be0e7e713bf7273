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
  type ValueOf,
  variants,
} from '../base/shape.ts';
import { bytes, events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';

const texts = listOf(text);

export type RegistryLogin = ValueOf<typeof registryLogin>;
export const registryLogin = named(
  'RegistryLogin',
  'Credentials for one registry, which are not sent to others: a user name and password, or an identity ' +
    'token.',
  object({
    registry: text,
    username: optional(text),
    password: optional(text),
    identityToken: optional(text),
  }),
);

export const tagImage = operation({
  method: 'POST',
  path: '/v1/images/{name...}/tag',
  permission: 'change',
  runsOn: 'here',
  summary: 'Create a tag that refers to an image',
  parameters: { name: text, target: text },
  response: message(object({})),
});

export const pushImage = operation({
  method: 'POST',
  path: '/v1/images/{name...}/push',
  permission: 'change',
  runsOn: 'here',
  summary: 'Push an image to the registry in its name',
  parameters: { name: text },
  body: message(object({ login: optional(registryLogin) })),
  response: events(
    named(
      'PushEvent',
      'Progress of a push; `pushed` is the last event.',
      variants('kind', {
        progress: changeEvent,
        pushed: object({
          kind: oneOf('pushed'),
          reference: text,
          digest: text,
          manifestBytes: number,
        }),
      }),
    ),
  ),
});

export const saveImages = operation({
  method: 'GET',
  path: '/v1/image-archive',
  permission: 'read',
  runsOn: 'here',
  summary:
    "Save images as a tar archive: an OCI layout with Docker's manifest.json. A name without a tag " +
    'saves all its tags',
  parameters: { names: texts },
  response: bytes('application/x-tar'),
});

const loadedImage = named(
  'LoadedImage',
  'An image from the archive, with its names.',
  object({ id: text, names: texts }),
);

export const loadImages = operation({
  method: 'POST',
  path: '/v1/image-archive',
  permission: 'change',
  runsOn: 'here',
  summary:
    'Load images from a tar archive created by `save`, Docker, Podman or skopeo. `as`: they get the names ' +
    '`as`-0, `as`-1 and so on, instead of those in the archive',
  parameters: { as: optional(text) },
  body: bytes('application/x-tar'),
  response: events(loadedImage),
});

export const shareImages = operation({
  method: 'POST',
  path: '/v1/images/share',
  permission: 'change',
  runsOn: 'manager',
  summary:
    'Copy images of this node to the other managers of the cluster, without layers that they have. If one ' +
    "can't be reached, this is a warning. Workers get the images that their containers need from a manager",
  body: message(object({ names: texts })),
  response: events(changeEvent),
});

export const findImageOnNode = operation({
  method: 'POST',
  path: '/v1/nodes/{node}/images/{name...}',
  permission: 'read',
  callers: 'managers',
  runsOn: 'namedNode',
  isBrief: true,
  summary:
    'The ID of an image on a node, with the diff IDs of its layers; null: it has none with this name. ' +
    '`present`: those of the requested layers that the node has',
  parameters: { node: text, name: text },
  body: message(object({ layers: texts })),
  response: message(object({ id: nullable(text), layers: texts, present: texts })),
});

export const saveImageOnNode = operation({
  method: 'POST',
  path: '/v1/nodes/{node}/saved-images/{name...}',
  permission: 'change',
  callers: 'managers',
  runsOn: 'namedNode',
  summary:
    'Save an image on a node as a tar archive, which may be compressed. `without`: the diff IDs of layers to omit',
  parameters: { node: text, name: text },
  body: message(object({ without: texts })),
  response: bytes('application/x-tar'),
});

export const loadImageOnNode = operation({
  method: 'POST',
  path: '/v1/nodes/{node}/image-archive',
  permission: 'change',
  callers: 'managers',
  runsOn: 'namedNode',
  isBrief: true,
  summary:
    'Load one image from a tar archive on a node, which may lack layers that the node has. An image other ' +
    'than `id` is rejected. `names`: its names, instead of those in the archive',
  parameters: { node: text, id: text, names: optional(texts) },
  body: bytes('application/x-tar'),
  response: events(loadedImage),
});

export const importImage = operation({
  method: 'POST',
  path: '/v1/images/import',
  permission: 'change',
  runsOn: 'here',
  summary:
    'Create an image from the tar archive of a file system. `changes`: Dockerfile instructions that ' +
    "don't change files. `url`: the archive is downloaded from there, and the body is not read",
  parameters: {
    url: optional(text),
    name: optional(text),
    platform: optional(text),
    comment: optional(text),
    changes: optional(texts),
  },
  body: bytes('application/x-tar'),
  response: message(object({ id: text })),
});

export type HistoryEntry = ValueOf<typeof historyEntry>;
const historyEntry = named(
  'HistoryEntry',
  "One step of an image's history.",
  object({ createdMs: number, createdBy: text, comment: text, sizeBytes: number }),
);

export const imageHistory = operation({
  method: 'GET',
  path: '/v1/images/{name...}/history',
  permission: 'read',
  runsOn: 'here',
  summary: 'Show the history of an image, newest step first',
  parameters: { name: text },
  response: message(listOf(historyEntry)),
});

export const pruneImages = operation({
  method: 'POST',
  path: '/v1/images/prune',
  permission: 'change',
  runsOn: 'here',
  summary: 'Remove images that no container uses',
  body: message(
    object({
      /** Includes images with a tag. */
      areAll: flag,
      untilMs: nullable(number),
      labels: texts,
      withoutLabels: texts,
    }),
  ),
  response: message(
    named(
      'PrunedImages',
      'The removed images, and the freed space. `kept`: the IDs of unused images that applications may need.',
      object({ untagged: texts, deleted: texts, kept: texts, reclaimedBytes: number }),
    ),
  ),
});

export const checkLogin = operation({
  method: 'POST',
  path: '/v1/registry-login',
  isQuery: true,
  permission: 'change',
  runsOn: 'here',
  summary: 'Check credentials with their registry',
  body: message(registryLogin),
  response: message(object({})),
});

export const inspectRemoteImage = operation({
  method: 'POST',
  path: '/v1/registry/manifest',
  isQuery: true,
  permission: 'change',
  runsOn: 'here',
  summary:
    'Show the digest and the platforms that a name has in its registry, without pulling the image',
  body: message(object({ name: text, login: optional(registryLogin) })),
  response: message(
    object({
      mediaType: text,
      digest: text,
      sizeBytes: number,
      manifest: text,
      platforms: listOf(object({ os: text, architecture: text, variant: text })),
    }),
  ),
});

export const listImageTags = operation({
  method: 'POST',
  path: '/v1/registry/tags',
  isQuery: true,
  permission: 'change',
  runsOn: 'here',
  summary: 'List the tags that a repository has in its registry',
  body: message(object({ name: text, login: optional(registryLogin) })),
  response: message(texts),
});

export const searchImages = operation({
  method: 'POST',
  path: '/v1/registry/search',
  isQuery: true,
  permission: 'change',
  runsOn: 'here',
  summary:
    'Search Docker Hub, or the registry that the term starts with, for repositories. `limit`: 1 to 100, by ' +
    'default 25',
  body: message(object({ term: text, limit: optional(integer), login: optional(registryLogin) })),
  response: message(listOf(object({ name: text, description: text, stars: number, isOfficial: flag }))),
});

/** The fields that Docker knows; those without a value are left out. Times in nanoseconds. */
export const inspectedImageConfig = {
  User: optional(text),
  ExposedPorts: optional(mapOf(object({}))),
  Env: optional(texts),
  Entrypoint: optional(texts),
  Cmd: optional(texts),
  Volumes: optional(mapOf(object({}))),
  WorkingDir: optional(text),
  Labels: optional(mapOf(text)),
  StopSignal: optional(text),
  ArgsEscaped: optional(flag),
  Healthcheck: optional(
    object({
      Test: optional(texts),
      Interval: optional(number),
      Timeout: optional(number),
      StartPeriod: optional(number),
      StartInterval: optional(number),
      Retries: optional(number),
    }),
  ),
  OnBuild: optional(texts),
  Shell: optional(texts),
};

export type InspectedImage = ValueOf<typeof inspectedImage>;
export const inspectedImage = named(
  'InspectedImage',
  'With the field names of `docker image inspect`.',
  object({
    Id: text,
    RepoTags: texts,
    RepoDigests: texts,
    Parent: optional(text),
    Comment: text,
    Created: text,
    Author: text,
    Config: object(inspectedImageConfig),
    Architecture: text,
    Variant: optional(text),
    Os: text,
    Size: number,
    RootFS: object({ Type: text, Layers: texts }),
  }),
);
