import {
  flag,
  integer,
  integerFrom,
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
import { appOptions } from '../model/app-options.ts';
import { gitRun } from '../model/git.ts';
import { previewsMax } from '../model/git-previews.ts';
import { registryLogin } from './image-transfers.ts';
import { events, message, operation } from './operation.ts';
import { trialDuration } from '../model/revisions/trial.ts';

const variables = mapOf(nullable(text), textLike('the name of a variable', /^[A-Za-z_][\w.-]*$/));

export const branchPattern: RegExp = /^[^\0- ~^:?*[\\]{0,255}$/;

export type GitSettings = ValueOf<typeof gitSettings>;
export const gitSettings = named(
  'GitSettings',
  'How an application is deployed from a repository. `pollMs` 0: never. `secrets`: variables that logs hide. In an ' +
    'update, missing keys and variables stay, and null or "" removes one. A limit for builds of 0 is the default. ' +
    '`tags`: a pattern, whose highest tag is deployed in place of a branch. `reportsStatus`: runs set the status of ' +
    'their commits, with `statusToken` or `token`. `statusUrl`: the page of the repository, if `url` does not tell it.',
  object({
    url: optional(text),
    branch: optional(textLike('the name of a branch', branchPattern)),
    tags: optional(
      textLike(
        'the name of a tag, with * for any text, and [0-9] for one of these characters',
        /^(?:[^\0- ~^:?[\\]|\[!?[\w.-]{1,64}\]){0,255}$/,
      ),
    ),
    files: optional(listOf(text)),
    skipsOverride: optional(flag),
    profiles: optional(listOf(text)),
    testService: optional(text),
    testHasEgress: optional(flag),
    buildCpus: optional(number),
    buildMemoryBytes: optional(integer),
    buildConstraints: optional(listOf(text)),
    pushesImages: optional(flag),
    trialMs: optional(trialDuration),
    pollMs: optional(integerFrom(0, 86_400_000)),
    hasWebhook: optional(flag),
    previews: optional(
      listOf(textLike('the name of a branch, with * for any text', /^[^\0- ~^:?[\\]{1,255}$/)),
    ),
    previewDomain: optional(
      textLike(
        'a domain in lower case, such as preview.example.com',
        /^(?:[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?(?:\.[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?)*)?$/,
      ),
    ),
    previewsMax: optional(integerFrom(1, previewsMax)),
    webhookSecret: optional(text),
    username: optional(textLike('one line', /^[^\0\r\n]*$/)),
    token: optional(text),
    sshKey: optional(text),
    reportsStatus: optional(flag),
    statusUrl: optional(text),
    statusToken: optional(text),
    variables: optional(variables),
    secrets: optional(variables),
    logins: optional(listOf(registryLogin)),
    options: optional(appOptions),
  }),
);

export type GitSource = ValueOf<typeof gitSource>;
const gitSource = named(
  'GitSource',
  'A repository that deploys an application. `branch` "": the default one. `problem`: why polling fails, ' +
    'or why a new tag is not deployed. `publicKey`: of a deploy key that was generated.',
  object({
    project: text,
    url: text,
    branch: text,
    tags: optional(text),
    pollMs: integer,
    trialMs: optional(integer),
    hasWebhook: flag,
    files: optional(listOf(text)),
    profiles: optional(listOf(text)),
    testService: optional(text),
    buildCpus: optional(number),
    buildMemoryBytes: optional(integer),
    buildConstraints: optional(listOf(text)),
    previews: optional(listOf(text)),
    previewDomain: optional(text),
    options: optional(appOptions),
    publicKey: optional(text),
    problem: optional(text),
    reportsStatus: optional(flag),
    statusUrl: optional(text),
    statusProblem: optional(text),
    pausedMs: optional(number),
    lastRun: nullable(gitRun),
  }),
);

const project = { project: text };

export const listGitSources = operation({
  method: 'GET',
  path: '/v1/git',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the repositories that deploy applications',
  response: message(listOf(gitSource)),
});

export const putGitSource = operation({
  method: 'PUT',
  path: '/v1/git/{project}',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Deploy an application from a repository, now and after each push; with `update`, change the settings. A ' +
    'generated webhook secret is only returned here',
  parameters: { ...project, update: optional(flag) },
  body: message(gitSettings),
  response: message(
    object({
      run: nullable(integer),
      noRunBecause: optional(text),
      webhookUrl: optional(text),
      webhookSecret: optional(text),
      publicKey: optional(text),
    }),
  ),
});

export const removeGitSource = operation({
  method: 'DELETE',
  path: '/v1/git/{project}',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Forget a repository with its secrets and runs. The application keeps running',
  parameters: project,
  response: message(object({})),
});

export const syncGitSource = operation({
  method: 'POST',
  path: '/v1/git/{project}/runs',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Start a run for the newest commit, even if it has been tried before, or for a tag or commit',
  parameters: {
    ...project,
    ref: optional(textLike('a tag or a commit', /^[^\0- ~^:?*[\\+-][^\0- ~^:?*[\\]{0,254}$/)),
  },
  response: message(object({ run: integer })),
});

export const pauseGitSource = operation({
  method: 'POST',
  path: '/v1/git/{project}/pause',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Stop deploying pushes. `continuing`: the runs that were asked for, or that are rolling out already',
  parameters: project,
  response: message(object({ continuing: listOf(integer) })),
});

export const resumeGitSource = operation({
  method: 'POST',
  path: '/v1/git/{project}/resume',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Deploy pushes again. `run` deploys what was pushed during the pause',
  parameters: project,
  response: message(object({ run: nullable(integer) })),
});

export const cancelGitRuns = operation({
  method: 'POST',
  path: '/v1/git/{project}/cancel',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Cancel the runs in progress, and wait until they have ended. The services return to the previous revision. ' +
    '`upload`: only the run of the upload with this ID',
  parameters: { ...project, upload: optional(text) },
  response: message(listOf(gitRun)),
});

export const noteGitPush = operation({
  method: 'POST',
  path: '/v1/git/{project}/pushes',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Start a run for a webhook whose signature a manager has checked. Each `delivery` is accepted once',
  parameters: { ...project, delivery: text, commit: optional(text) },
  response: message(object({ run: integer })),
});

export const listGitRuns = operation({
  method: 'GET',
  path: '/v1/git/{project}/runs',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the last ten runs, the newest first',
  parameters: project,
  response: message(listOf(gitRun)),
});

export const readGitLog = operation({
  method: 'GET',
  path: '/v1/git/{project}/log',
  // Builds and tests may print variables.
  permission: 'change',
  runsOn: 'leader',
  summary: 'Read the output of a run, by default of the newest one, and then its state',
  parameters: { ...project, run: optional(integer), follow: optional(flag) },
  response: events(
    variants('kind', {
      line: object({ kind: oneOf('line'), text }),
      run: object({ kind: oneOf('run'), run: gitRun }),
    }),
  ),
});

export type GitPreview = ValueOf<typeof gitPreview>;
const gitPreview = named(
  'GitPreview',
  'A branch that is deployed as an application of its own. `project`: the name of that application, which the ' +
    'operations on runs also take.',
  object({
    project: text,
    branch: text,
    urls: listOf(text),
    createdMs: number,
    isRemoving: flag,
    lastRun: nullable(gitRun),
  }),
);

export const listGitPreviews = operation({
  method: 'GET',
  path: '/v1/git/{project}/previews',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the previews of a repository, the oldest first',
  parameters: project,
  response: message(listOf(gitPreview)),
});

export const syncGitPreviews = operation({
  method: 'POST',
  path: '/v1/git/{project}/previews',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Look at the branches of a repository soon, and add, update and remove its previews',
  parameters: project,
  response: message(object({})),
});

/** Where a manager receives webhooks, followed by the name of the application. It is not part of the API. */
export const webhookPath = '/hooks/git/';
