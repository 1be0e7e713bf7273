import {
  flag,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
  type ValueOf,
  integer,
} from '../base/shape.ts';
import type { ImageConfig, ImageInfo } from '../model/container.ts';
import { inspectedImage, registryLogin } from './image-transfers.ts';
import { events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';

const texts = listOf(text);

const image: Shape<ImageInfo> = named(
  'Image',
  'An image on this node. `id` is the digest of its configuration.',
  struct<ImageInfo>({
    isCopy: optional(flag),
    id: text,
    tags: texts,
    repoDigests: texts,
    createdMs: number,
    sizeBytes: number,
    os: text,
    architecture: text,
    config: struct<ImageConfig>({
      user: text,
      env: texts,
      entrypoint: texts,
      cmd: texts,
      workingDir: text,
      labels: mapOf(text),
      exposedPorts: texts,
      volumes: texts,
      stopSignal: text,
      healthcheck: nullable(
        object({
          test: texts,
          intervalMs: number,
          timeoutMs: number,
          startPeriodMs: number,
          startIntervalMs: number,
          retries: integer,
        }),
      ),
    }),
  }),
);

export type WantedImage = ValueOf<typeof wantedImage>;
const wantedImage = named(
  'WantedImage',
  'An image to pull. `missing` only pulls it if it is not on the node; `never` fails in that case.',
  object({ reference: text, platform: optional(text), policy: oneOf('always', 'missing', 'never') }),
);

export const listImages = operation({
  method: 'GET',
  path: '/v1/images',
  permission: 'read',
  runsOn: 'here',
  summary: 'List images',
  response: message(listOf(image)),
});

export const inspectImage = operation({
  method: 'GET',
  path: '/v1/images/{name...}',
  permission: 'read',
  runsOn: 'here',
  summary: 'Inspect an image by reference, ID, or a prefix of its ID',
  parameters: { name: text },
  response: message(inspectedImage),
});

export const removeImage = operation({
  method: 'DELETE',
  path: '/v1/images/{name...}',
  permission: 'change',
  runsOn: 'here',
  summary: 'Remove an image, or one of its names',
  parameters: { name: text, force: optional(flag) },
  response: message(
    named('RemovedImage', 'The removed names and digests.', object({ untagged: texts, deleted: texts })),
  ),
});

export const pullImages = operation({
  method: 'POST',
  path: '/v1/images/pull',
  permission: 'change',
  runsOn: 'here',
  summary: 'Pull images from their registries concurrently',
  body: message(
    object({
      images: listOf(wantedImage),
      ignoreFailures: optional(flag),
      logins: optional(listOf(registryLogin)),
    }),
  ),
  response: events(changeEvent),
});

export const pinServiceImages = operation({
  method: 'POST',
  path: '/v1/images/pin',
  isQuery: true,
  permission: 'read',
  runsOn: 'here',
  summary: 'Resolve the images of services to their current digests in the registries',
  body: message(object({ images: mapOf(text) })),
  response: message(mapOf(text)),
});
