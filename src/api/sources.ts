import { errorFactShape } from '../base/error-envelope.ts';
import {
  anything,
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
import { registryLogin } from './image-transfers.ts';
import { events, message, operation } from './operation.ts';
import { plan } from './plan.ts';
import { changeEvent } from './progress.ts';

export const inspectRevision = operation({
  method: 'GET',
  path: '/v1/projects/{project}/revisions/{revision}',
  permission: 'read',
  runsOn: 'leader',
  summary:
    'Show a revision of an application in the form of `compose config`. Its secrets and configs are external',
  parameters: { project: text, revision: integer },
  response: message(object({ project: anything })),
});

export type ProjectSource = ValueOf<typeof projectSource>;
const projectSource = named(
  'ProjectSource',
  'The compose files of an application. `revision`: its newest one, or 0. `storedText`: the text that the running ' +
    'revision was deployed from. `diskText`: the file on the node `hostname`. `otherFiles`: the small text files ' +
    'that it has besides, such as `.env`. `lacks`: what was not kept. `repository`: its next push replaces an edit.',
  object({
    revision: integer,
    hostname: text,
    files: listOf(object({ path: text, storedText: nullable(text), diskText: nullable(text) })),
    otherFiles: optional(listOf(object({ path: text, text }))),
    workingDir: optional(text),
    lacks: optional(listOf(text)),
    repository: optional(text),
  }),
);

export const readSource = operation({
  method: 'GET',
  path: '/v1/projects/{project}/source',
  // The files may contain passwords.
  permission: 'change',
  runsOn: 'manager',
  summary: 'Read the compose files of an application. One that does not exist has one empty file',
  parameters: { project: text },
  response: message(projectSource),
});

export type SourceRequest = ValueOf<typeof sourceRequest>;
const sourceRequest = object({
  /** `replaces`: also writes `text` to the file, which must still have this content. */
  files: listOf(object({ path: text, text, replaces: optional(text) })),
  /** Files that are new or edited, such as `.env`. A new one has to be below the working directory. */
  otherFiles: optional(listOf(object({ path: text, text }))),
  mode: oneOf('check', 'plan', 'deploy'),
  baseRevision: optional(integer),
  /** Only for a plan: the variables and profiles of a run, in place of those that the revision was given. */
  run: optional(object({ variables: mapOf(text), profiles: listOf(text) })),
  /** For private images. The services keep them, as after `up`. */
  logins: optional(listOf(registryLogin)),
});

export type SourceEvent = ValueOf<typeof sourceEvent>;
export const sourceEvent = named(
  'SourceEvent',
  'Errors and warnings with their positions (0: none), the plan, or the progress of the deployment.',
  variants('kind', {
    diagnostics: object({
      kind: oneOf('diagnostics'),
      diagnostics: listOf(
        object({
          severity: oneOf('error', 'warning'),
          code: text,
          message: text,
          hint: optional(text),
          fact: optional(errorFactShape),
          file: optional(text),
          line: number,
          column: number,
          length: optional(number),
        }),
      ),
    }),
    plan: object({ kind: oneOf('plan'), plan }),
    change: object({ kind: oneOf('change'), event: changeEvent }),
  }),
);

export const deploySource = operation({
  method: 'POST',
  path: '/v1/projects/{project}/source',
  permission: 'change',
  runsOn: 'manager',
  summary:
    "Check, plan or deploy the text of an application's compose files. All else is as in the revision " +
    'that runs. Refused if the newest revision is not `baseRevision`. A file is only written if `replaces` has its ' +
    'present content',
  parameters: { project: text },
  body: message(sourceRequest),
  response: events(sourceEvent),
});

export const findNewerImages = operation({
  method: 'GET',
  path: '/v1/projects/{project}/newer-images',
  permission: 'read',
  runsOn: 'leader',
  summary:
    'Ask the registries whether the tags of services refer to other images than the deployed ones. `problem`: ' +
    'why that is unknown',
  parameters: { project: text },
  response: message(
    listOf(object({ service: text, image: text, isNewer: flag, problem: optional(text) })),
  ),
});

export const updateImages = operation({
  method: 'POST',
  path: '/v1/projects/{project}/newer-images',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Pull the images of these services, and update one after the other. Nothing else changes',
  parameters: { project: text },
  body: message(object({ services: listOf(text) })),
  response: events(changeEvent),
});
