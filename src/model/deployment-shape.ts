import type { Deployment, DeploymentOptions, StandaloneContainer } from './deployment.ts';
import type { SourceFile } from './objects.ts';
import { nameShape, projectShape, serviceShape } from './project-shape.ts';
import {
  flag,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
  textLike,
} from '../base/shape.ts';
import { revisionSource } from './revisions/revision-source.ts';
import { trialDuration } from './revisions/trial.ts';

const base64: Shape<string> = textLike(
  'bytes in base64',
  /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/,
);
const sha256 = textLike('a SHA-256 in hex', /^[0-9a-f]{64}$/);
const data = mapOf(base64, nameShape);

const options: Shape<DeploymentOptions> = struct<DeploymentOptions>({
  services: listOf(text),
  scale: mapOf(number, nameShape),
  forceRecreate: flag,
  noRecreate: flag,
  alwaysRecreateDeps: flag,
  noDeps: flag,
  removeOrphans: flag,
  renewAnonVolumes: flag,
  noStart: flag,
  noRerun: optional(flag),
  isAtomic: optional(flag),
  trialMs: optional(trialDuration),
  stopGraceMs: nullable(number),
  pull: oneOf('always', 'missing', 'never', 'policy'),
  resolveImage: optional(oneOf('always', 'changed', 'never')),
});

type FilesOf = NonNullable<Deployment['files']>[string];

const serviceRunFields = { isAutoRemoved: flag, hasInputOnce: flag };

export const standaloneShape: Shape<StandaloneContainer> = named(
  'StandaloneContainer',
  'A container of its own. Its service is that of a compose file, with networks and volumes by their names.',
  struct<StandaloneContainer>({
    name: nullable(text),
    service: serviceShape,
    run: struct<StandaloneContainer['run']>(serviceRunFields),
    hasAllPorts: flag,
  }),
);

/**
 * The shape of a complete application. It is checked when an application arrives, so later code can rely on
 * the types.
 */
export const deploymentShape: Shape<Deployment> = named(
  'Deployment',
  'An application to deploy, with the content of its files in base64 and how to deploy it.',
  struct<Deployment>({
    project: projectShape,
    workingDir: text,
    checkoutDir: optional(text),
    isRemote: optional(flag),
    configFiles: listOf(text),
    serviceHashes: mapOf(text, nameShape),
    secretData: data,
    configData: data,
    files: optional(mapOf(struct<FilesOf>({ digest: sha256, parts: listOf(base64) }))),
    disabledServices: optional(listOf(text)),
    run: optional(
      struct<NonNullable<Deployment['run']>>({ ...serviceRunFields, of: nullable(text), service: text }),
    ),
    loadedFrom: optional(revisionSource),
    redeploy: optional(
      struct<NonNullable<Deployment['redeploy']>>({
        keptImages: listOf(text),
        restores: optional(number),
      }),
    ),
    isConfined: optional(flag),
    source: optional(listOf(struct<SourceFile>({ path: text, text }))),
    commit: optional(textLike('the hash of a commit', /^[0-9a-f]{40,64}$/)),
    baseRevision: optional(number),
    options,
  }),
);
