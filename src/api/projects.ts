import {
  flag,
  listOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
  variants,
  integer,
} from '../base/shape.ts';
import { uploadKinds } from '../model/revisions/upload-kind.ts';
import { deploymentResults } from '../model/revisions/deployment-record.ts';
import { logParameters } from './log-parameters.ts';
import { events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';

const texts = listOf(text);
const project = { project: text };
/** Empty or missing: all services. */
const services = optional(texts);
/**
 * The services of the compose file, regardless of profiles. If one of them is not deployed, stopping it
 * does nothing; for `down`, containers of other services are orphans. null or missing: the compose file
 * is unknown.
 */
const knownServices = optional(nullable(texts));
/**
 * The names of the volumes that the compose file declares, except for external ones: others are kept. null or
 * missing: the compose file is unknown, and all volumes of the application are removed.
 */
const knownVolumes = optional(nullable(texts));
/** The images of the services in the compose file. `rmi: all` removes them even if nothing is deployed. */
const knownImages = optional(texts);
/** The names of networks that the compose file declares as external: they are kept. */
const externalNetworks = optional(texts);
/** The grace period for stopping containers; null or missing: the service's own. */
const graceMs = optional(nullable(number));
/** How long to wait for the goal. The change itself continues after a timeout. */
const timeoutMs = optional(nullable(number));
/** Only reports what would happen; changes nothing. */
const dryRun = optional(flag);

export type ProjectLogEvent = ValueOf<typeof projectLogEvent>;
export const projectLogEvent = named(
  'ProjectLogEvent',
  "The output of an application's containers, their exits, and replacements. `containers` comes first " +
    "and lists their names. `unreachable`: a node whose containers' output is missing from here on. " +
    '`replaced`: when the container of this line was replaced.',
  variants('kind', {
    containers: object({ kind: oneOf('containers'), names: texts }),
    line: object({
      kind: oneOf('line'),
      container: text,
      service: text,
      stream: oneOf('stdout', 'stderr'),
      time: text,
      text,
      isPartial: flag,
      replaced: optional(text),
    }),
    exited: object({
      kind: oneOf('exited'),
      container: text,
      service: text,
      exitCode: integer,
      isRestarting: flag,
      /** A deployment replaces or removes the container, and its service goes on. */
      isFollowedUp: optional(flag),
    }),
    recreated: object({ kind: oneOf('recreated'), container: text, service: text }),
    unreachable: object({ kind: oneOf('unreachable'), node: text }),
  }),
);

export const listProjects = operation({
  method: 'GET',
  path: '/v1/projects',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List applications',
  response: message(
    listOf(
      named(
        'ProjectSummary',
        'An application, and the location of its compose files.',
        object({ name: text, workingDir: text, configFiles: texts }),
      ),
    ),
  ),
});

export type Revision = ValueOf<typeof revision>;
const revision = named(
  'Revision',
  'An application as it was deployed, and what was changed then. `subject` and `author` are those of the commit, ' +
    'and `run` has the log of a push. `restores`: the revision that a rollback has restored. ' +
    '`upload`: `flotilla deploy` has sent that `commit`, uncommitted `changes` to it, or a `directory` without Git. ' +
    '`restoredFrom`: the snapshot of a restore, or `Docker` for an import. ' +
    '`dataRestores`: later restores of its data. ' +
    '`adoptedFrom`: the nodes whose containers were newer than the store, and have made this revision. ' +
    '`hasNewCode` and `newSettings` compare it with the last revision that has run before it.',
  object({
    number: integer,
    deployedMs: number,
    isPresent: flag,
    commit: optional(text),
    result: optional(oneOf(...deploymentResults)),
    user: optional(text),
    subject: optional(text),
    author: optional(text),
    run: optional(integer),
    upload: optional(oneOf(...uploadKinds)),
    restores: optional(integer),
    restoredFrom: optional(text),
    dataRestores: optional(listOf(object({ timeMs: number, from: text }))),
    adoptedFrom: optional(texts),
    failedService: optional(text),
    trialEndsMs: optional(number),
    hasNewCode: optional(flag),
    newSettings: optional(texts),
    changes: texts,
  }),
);

export const listRevisions = operation({
  method: 'GET',
  path: '/v1/projects/{project}/revisions',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the last ten revisions of an application, the newest first',
  parameters: project,
  response: message(listOf(revision)),
});

export const inspectDeployment = operation({
  method: 'GET',
  path: '/v1/projects/{project}/revisions/{revision}/deployment',
  // Builds and tests may print variables.
  permission: 'change',
  runsOn: 'leader',
  summary: 'Show the log of the last deployment of a revision, and what a rollback to it would warn of',
  parameters: { ...project, revision: integer },
  response: message(object({ log: texts, rollbackWarnings: texts, failedOutput: optional(texts) })),
});

export type ServiceExplanation = ValueOf<typeof serviceExplanation>;
const serviceExplanation = named(
  'ServiceExplanation',
  'Why the containers of a service are as they are, in sentences. `brief`: the same for a few containers.',
  object({ service: text, lines: texts, brief: optional(texts) }),
);

export const explainServices = operation({
  method: 'GET',
  path: '/v1/projects/{project}/why',
  permission: 'read',
  runsOn: 'leader',
  summary: 'Explain what services wait for, and why they were restarted or replaced',
  parameters: { ...project, service: services },
  response: message(listOf(serviceExplanation)),
});

export const rollbackProject = operation({
  method: 'POST',
  path: '/v1/projects/{project}/rollback',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Restore a revision with the settings that it had, by default the previous one',
  parameters: project,
  body: message(object({ revision: optional(integer), wait: optional(flag), timeoutMs, dryRun })),
  response: events(changeEvent),
});

export const rollbackCode = operation({
  method: 'POST',
  path: '/v1/projects/{project}/rollback-code',
  permission: 'change',
  runsOn: 'manager',
  summary:
    'Deploy the code of a revision with the present settings, and wait until it is healthy. By default, that is the ' +
    'last revision that has worked and has other code',
  parameters: project,
  body: message(object({ revision: optional(integer), timeoutMs, dryRun })),
  response: events(changeEvent),
});

export const stopProject = operation({
  method: 'POST',
  path: '/v1/projects/{project}/stop',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Stop services and keep their containers',
  parameters: project,
  body: message(object({ services, knownServices, graceMs, dryRun })),
  response: events(changeEvent),
});

export const startProject = operation({
  method: 'POST',
  path: '/v1/projects/{project}/start',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Start stopped services; with `wait`, until they are healthy',
  parameters: project,
  body: message(object({ services, knownServices, wait: optional(flag), timeoutMs, dryRun })),
  response: events(changeEvent),
});

export const restartProject = operation({
  method: 'POST',
  path: '/v1/projects/{project}/restart',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Restart services and, without `noDeps`, those that have to be restarted with them',
  parameters: project,
  body: message(object({ services, knownServices, graceMs, noDeps: optional(flag), dryRun })),
  response: events(changeEvent),
});

export const downProject = operation({
  method: 'POST',
  path: '/v1/projects/{project}/down',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Stop and remove containers and networks and, if requested, volumes, orphans and images',
  parameters: project,
  body: message(
    object({
      services,
      graceMs,
      volumes: optional(flag),
      removeOrphans: optional(flag),
      rmi: optional(nullable(oneOf('local', 'all'))),
      knownImages,
      knownServices,
      knownVolumes,
      externalNetworks,
      dryRun,
    }),
  ),
  response: events(changeEvent),
});

export type Belonging = ValueOf<typeof belonging>;
const belonging = object({ kind: text, names: texts, isKept: flag });

export const listBelongings = operation({
  method: 'GET',
  path: '/v1/projects/{project}/belongings',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'List all that an application has, or has left. `isKept`: its removal keeps this for a week',
  parameters: project,
  response: message(listOf(belonging)),
});

export const removeApplication = operation({
  method: 'DELETE',
  path: '/v1/projects/{project}/belongings',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Remove an application with all that it has left, and keep its data for a week. It can be repeated',
  parameters: project,
  response: events(changeEvent),
});

export const removeServices = operation({
  method: 'POST',
  path: '/v1/projects/{project}/rm',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Remove the containers of stopped services until the next `up`; with `stop`, of running ones too',
  parameters: project,
  body: message(
    object({ services, knownServices, stop: optional(flag), volumes: optional(flag), dryRun }),
  ),
  response: events(changeEvent),
});

export const projectLogs = operation({
  method: 'GET',
  path: '/v1/projects/{project}/logs',
  permission: 'read',
  runsOn: 'leader',
  summary:
    'Read the output of services. With `attach`, also follows containers that start later, until all ' +
    'have exited',
  parameters: {
    ...project,
    service: optional(texts),
    index: optional(integer),
    attach: optional(flag),
    ...logParameters,
  },
  response: events(projectLogEvent),
});
