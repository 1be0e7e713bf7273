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
  struct,
  text,
  type ValueOf,
  variants,
  integer,
} from '../base/shape.ts';
import type { BuildEvent } from '../model/build-plan.ts';
import { userShape } from '../model/access/user.ts';
import { registryLogin } from './image-transfers.ts';
import { bytes, events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';

const texts = listOf(text);

/**
 * NOTE: only the names of secrets are stored. Their contents are passed in memory to the steps that need
 * them.
 */
export type ImageBuildRequest = ValueOf<typeof buildOrder>;
const buildOrder = named(
  'BuildOrder',
  'What to build. Without `dockerfile.text`, the Dockerfile is read from the main context, which is ' +
    'named "".',
  object({
    dockerfile: object({ name: text, text: optional(text) }),
    contexts: mapOf(
      variants('kind', {
        /**
         * `ignored`: the patterns of its ignore file, with which Dockerfiles can be checked. `hasIgnoredInputs`: it
         * has its Dockerfile and ignore file even if they are ignored; no step then sees them. `isListing`: it has
         * only the headers of its top level, and the build asks for the further headers and files that it needs.
         */
        archive: object({
          kind: oneOf('archive'),
          id: text,
          ignored: optional(texts),
          hasIgnoredInputs: optional(flag),
          isListing: optional(flag),
        }),
        /** `id`: the local image that the reference stands for. */
        image: object({
          kind: oneOf('image'),
          reference: text,
          isBuilt: optional(flag),
          id: optional(text),
        }),
        remote: object({ kind: oneOf('remote'), url: text }),
      }),
    ),
    references: texts,
    args: mapOf(text),
    labels: mapOf(text),
    target: optional(text),
    platform: optional(text),
    network: optional(oneOf('default', 'none', 'host')),
    /** Permits `RUN --network=host`. */
    allowsHostNetwork: optional(flag),
    extraHosts: optional(listOf(object({ name: text, ip: text }))),
    shmSizeBytes: optional(integer),
    ulimits: optional(listOf(object({ name: text, soft: integer, hard: integer }))),
    /** Base64. */
    secrets: optional(mapOf(text)),
    sshSockets: optional(mapOf(text)),
    noCache: optional(flag),
    noCacheStages: optional(texts),
    pull: optional(flag),
    /** Images whose cached steps are used: registries are asked for them first. Missing ones are reported. */
    cacheFrom: optional(texts),
    /** Whether the image carries the cached steps that led to it. */
    hasInlineCache: optional(flag),
    /** Images to create that only carry cached steps; `hasAllStages`: also those of stages that were copied from. */
    cacheImages: optional(listOf(object({ reference: text, hasAllStages: flag }))),
    /** Credentials for the registries of the base images. */
    logins: optional(listOf(registryLogin)),
    /** Limits for each RUN instruction. */
    resources: optional(
      object({
        memoryBytes: optional(integer),
        memorySwapBytes: optional(number),
        cpuShares: optional(integer),
        cpuPeriodUs: optional(integer),
        cpuQuotaUs: optional(number),
        cpusetCpus: optional(text),
        cpusetMems: optional(text),
      }),
    ),
    /** Only validates the Dockerfile. */
    check: optional(flag),
  }),
);

export const sendBuildContext = operation({
  method: 'POST',
  path: '/v1/builds/contexts',
  permission: 'change',
  runsOn: 'here',
  summary:
    'Upload the context of a build as a tar archive, compressed or not. It is deleted after the build ' +
    'that refers to its ID. `node`: the ID of another node that will build. `listing`: the ID of the listing ' +
    'whose build has asked for these files',
  parameters: { node: optional(text), listing: optional(text) },
  body: bytes('application/x-tar'),
  response: message(named('BuildContext', 'An uploaded context.', object({ id: text }))),
});

const progressKinds = {
  step: struct<Extract<BuildEvent, { kind: 'step' }>>({
    kind: oneOf('step'),
    id: integer,
    title: text,
    line: optional(integer),
    key: optional(text),
    state: oneOf('started', 'cached', 'done', 'failed', 'canceled'),
    tookMs: number,
  }),
  output: struct<Extract<BuildEvent, { kind: 'output' }>>({
    kind: oneOf('output'),
    id: integer,
    stream: oneOf('stdout', 'stderr'),
    text,
  }),
  pull: object({ kind: oneOf('pull'), event: changeEvent }),
  finding: object({
    kind: oneOf('finding'),
    severity: oneOf('error', 'warning'),
    code: text,
    message: text,
    hint: optional(text),
    line: integer,
    column: integer,
    length: integer,
  }),
  dockerfile: object({
    kind: oneOf('dockerfile'),
    text,
    stages: optional(
      listOf(object({ name: nullable(text), instructions: listOf(object({ line: integer, text })) })),
    ),
  }),
  /** Only if the order has a listing. `paths`: in latin1, as `packFolder` takes them; missing: all files. */
  'files-wanted': object({
    kind: oneOf('files-wanted'),
    context: text,
    isListing: flag,
    paths: optional(texts),
  }),
  built: object({ kind: oneOf('built'), image: text }),
};

export type BuildProgress = ValueOf<typeof buildProgress>;
const buildProgress = named(
  'BuildProgress',
  'Progress of a build: its steps and their output, pulled images, diagnostics for the Dockerfile, ' +
    'and the ID of the new image.',
  variants('kind', progressKinds),
);

export const buildImage = operation({
  method: 'POST',
  path: '/v1/builds',
  permission: 'change',
  runsOn: 'here',
  summary:
    'Build an image from a Dockerfile. `node`: the ID of another node that builds it, and from which this manager ' +
    'then gets it',
  parameters: { node: optional(text) },
  body: message(buildOrder),
  response: events(buildProgress),
});

export const buildOnNode = operation({
  method: 'POST',
  path: '/v1/nodes/{node}/builds',
  permission: 'change',
  callers: 'managers',
  runsOn: 'namedNode',
  summary:
    'Build an image for a manager. A worker knows no permits, so `permits` has those of the projects of `user`, and ' +
    'an empty list for each other project',
  parameters: { node: text },
  body: message(object({ order: buildOrder, user: optional(userShape), permits: mapOf(texts) })),
  response: events(buildProgress),
});

export type BuildQuestion = ValueOf<typeof question>;
const question = object({
  kind: oneOf('question'),
  about: oneOf('login', 'context', 'secret', 'ssh'),
  name: text,
  /** Of a context: the paths and patterns that steps read; missing: everything. */
  paths: optional(texts),
});

export type BuildAnswer = ValueOf<typeof answer>;
const answer = object({
  kind: oneOf('answer'),
  /** The ID of an uploaded context, a secret in base64, or the socket of an agent; missing: there is none. */
  value: optional(text),
  login: optional(registryLogin),
});

export type DialogueMessage = ValueOf<typeof dialogueMessage>;
const dialogueMessage = variants('kind', {
  order: object({ kind: oneOf('order'), order: buildOrder }),
  answer,
});

export const buildInDialogue = operation({
  method: 'POST',
  path: '/v1/builds/dialogue',
  permission: 'change',
  runsOn: 'here',
  summary:
    'Build an image, and ask the client for what the Dockerfile needs: logins, secrets, SSH agents, and ' +
    'contexts whose `id` is "". The client sends the order, then one answer to each question',
  body: events(dialogueMessage),
  response: events(variants('kind', { ...progressKinds, question })),
});

export const exportImageFiles = operation({
  method: 'GET',
  path: '/v1/images/{name...}/files',
  permission: 'read',
  runsOn: 'here',
  summary: "Read an image's file system as a tar archive, without device files",
  parameters: { name: text },
  response: bytes('application/x-tar'),
});

export const pruneBuildCache = operation({
  method: 'POST',
  path: '/v1/builds/prune',
  permission: 'change',
  runsOn: 'here',
  summary: 'Remove entries from the build cache, except for those that a running build uses',
  body: message(
    object({
      /** Also steps whose layers belong to images, and the directories of cache mounts. */
      areAll: flag,
      /** Only what has not been used since then. */
      untilMs: nullable(number),
      /** Stops when this much is left. */
      keepBytes: nullable(integer),
    }),
  ),
  response: message(
    named(
      'PrunedBuildCache',
      'The IDs of the removed layers and cache directories, the number of removed steps, and the freed space.',
      object({ removed: texts, steps: integer, reclaimedBytes: number }),
    ),
  ),
});
