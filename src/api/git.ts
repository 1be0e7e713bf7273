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
  type Shape,
  struct,
  text,
  textLike,
  type ValueOf,
  variants,
} from '../base/shape.ts';
import type { GitRun } from '../model/git.ts';
import { registryLogin } from './image-transfers.ts';
import { events, message, operation } from './operation.ts';

export const gitRun: Shape<GitRun> = named(
  'GitRun',
  'One attempt to deploy the newest commit of a branch.',
  struct<GitRun>({
    number: integer,
    trigger: oneOf('add', 'update', 'push', 'poll', 'sync'),
    state: oneOf('waiting', 'running', 'deployed', 'failed', 'superseded', 'unchanged'),
    commit: optional(text),
    subject: optional(text),
    createdMs: number,
    endedMs: optional(number),
    message: optional(text),
  }),
);

const variables = mapOf(nullable(text), textLike('the name of a variable', /^[A-Za-z_][\w.-]*$/));

export type GitSettings = ValueOf<typeof gitSettings>;
export const gitSettings = named(
  'GitSettings',
  'How an application is deployed from a repository. `pollMs` 0: never. `secrets`: variables that logs hide. In an ' +
    'update, missing keys and variables stay, and null or "" removes one.',
  object({
    url: optional(text),
    branch: optional(textLike('the name of a branch', /^[^\0- ~^:?*[\\]{0,255}$/)),
    files: optional(listOf(text)),
    profiles: optional(listOf(text)),
    testService: optional(text),
    pushesImages: optional(flag),
    pollMs: optional(integerFrom(0, 86_400_000)),
    hasWebhook: optional(flag),
    webhookSecret: optional(textLike('at least 16 characters without spaces', /^[!-~]{16,256}$/)),
    username: optional(textLike('one line', /^[^\0\r\n]*$/)),
    token: optional(textLike('one line', /^[^\0\r\n]*$/)),
    sshKey: optional(text),
    variables: optional(variables),
    secrets: optional(variables),
    logins: optional(listOf(registryLogin)),
  }),
);

export type GitSource = ValueOf<typeof gitSource>;
const gitSource = named(
  'GitSource',
  'A repository that deploys an application. `branch` "": the default one. `problem`: why polling fails. ' +
    '`publicKey`: of a deploy key that was generated.',
  object({
    project: text,
    url: text,
    branch: text,
    pollMs: integer,
    hasWebhook: flag,
    publicKey: optional(text),
    problem: optional(text),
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
  summary: 'Start a run for the newest commit, even if it has been tried before',
  parameters: project,
  response: message(object({ run: integer })),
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

/** Where a manager receives webhooks, followed by the name of the application. It is not part of the API. */
export const webhookPath = '/hooks/git/';
