import {
  flag,
  integer,
  listOf,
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
import { uploadEntry } from '../model/uploads.ts';
import { registryLogin } from './image-transfers.ts';
import { bytes, events, message, operation } from './operation.ts';
import { trialDuration } from '../model/revisions/trial.ts';
import { codeOrigin } from '../model/code-origin.ts';
import { runInputs } from '../model/run-inputs.ts';

const parameters = { project: text, id: textLike('32 hexadecimal digits', /^[0-9a-f]{32}$/) };

export type UploadRequest = ValueOf<typeof uploadRequest>;
const uploadRequest = object({
  groups: listOf(textLike('a SHA-256', /^[0-9a-f]{64}$/)),
  head: optional(
    object({
      commit: textLike('the hash of a commit', /^[0-9a-f]{40,64}$/),
      subject: text,
      author: text,
      hasChanges: flag,
    }),
  ),
  files: optional(listOf(text)),
  profiles: optional(listOf(text)),
  trialMs: optional(trialDuration),
  options: optional(appOptions),
  included: optional(listOf(text)),
  ignoredMounts: optional(listOf(text)),
  inputs: optional(runInputs),
  logins: optional(listOf(registryLogin)),
});

export type UploadEvent = ValueOf<typeof uploadEvent>;
const uploadEvent = variants('kind', {
  queued: object({ kind: oneOf('queued'), run: integer, after: optional(integer) }),
  group: object({ kind: oneOf('group'), number: integer, entries: listOf(uploadEntry) }),
  'files-wanted': object({ kind: oneOf('files-wanted') }),
  line: object({ kind: oneOf('line'), text }),
  ended: object({
    kind: oneOf('ended'),
    run: gitRun,
    revision: optional(integer),
    isFirst: optional(flag),
    urls: listOf(text),
    ports: listOf(object({ service: text, port: integer })),
  }),
});

export const deployUpload = operation({
  method: 'PUT',
  path: '/v1/projects/{project}/uploads/{id}',
  permission: 'change',
  runsOn: 'leader',
  summary:
    "Deploy the caller's files with the run of a push, and follow that run. The caller chooses `id`, and repeats " +
    'the call if it breaks off. `groups`: the digests of the groups of files. Each `group` event lists what the ' +
    'leader has of a group that differs, and `files-wanted` then asks for the difference',
  parameters,
  body: message(uploadRequest),
  response: events(uploadEvent),
});

export const sendUploadFiles = operation({
  method: 'POST',
  path: '/v1/projects/{project}/uploads/{id}/files',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Send the files that a run has asked for. Inside gzip: a length of four bytes (big endian), so many bytes of ' +
    'JSON with the names in `removed` and the entries in `written`, and the contents of those entries',
  parameters,
  body: bytes('application/gzip'),
  response: message(object({})),
});

export type KnownCode = ValueOf<typeof inspectCode.response.shape>;
export const inspectCode = operation({
  method: 'GET',
  path: '/v1/projects/{project}/code',
  permission: 'read',
  runsOn: 'manager',
  summary:
    "Show where an application's code has come from, and the options that its next upload gets. " +
    '`withRollback` adds the revision that a rollback would choose',
  parameters: { project: text, withRollback: optional(flag) },
  response: message(
    object({
      files: listOf(text),
      profiles: listOf(text),
      included: optional(listOf(text)),
      trialMs: optional(integer),
      options: optional(appOptions),
      origin: optional(codeOrigin),
      rollbackRevision: optional(integer),
    }),
  ),
});

export const noteCodeOrigin = operation({
  method: 'PUT',
  path: '/v1/projects/{project}/code/origin',
  permission: 'change',
  runsOn: 'leader',
  summary:
    "Remember the repository of an upload that was deployed: the SHA-256 of each remote's HOST/PATH, and the " +
    'first commits of its history',
  parameters: { project: text },
  body: message(codeOrigin),
  response: message(object({})),
});
