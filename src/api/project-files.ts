import { flag, listOf, nullable, object, optional, text } from '../base/shape.ts';
import { sendResult, sentEntry } from '../model/data/sent-files.ts';
import { message, operation } from './operation.ts';

const sending = {
  path: text,
  /** Parents first. */
  entries: listOf(sentEntry),
  /** The project has no other entries under version control there. */
  isComplete: flag,
};

const offered = {
  method: 'POST',
  permission: 'change',
  runsOn: 'leader',
  parameters: { project: text },
  body: message(
    object({
      ...sending,
      /** The project's directory, which has the path. */
      projectDir: text,
      /** The deployment is limited as a deployer's is, whoever sends it. */
      isConfined: optional(flag),
      /** A global service mounts it. */
      isGlobal: optional(flag),
      /** The node of the caller has these very files, so it is left out. */
      isLocal: optional(flag),
    }),
  ),
  response: message(
    listOf(object({ hostname: text, result: nullable(sendResult), error: optional(text) })),
  ),
} as const;

export const sendProjectFiles = operation({
  ...offered,
  path: '/v1/projects/{project}/files',
  summary:
    'Send the files of a writable path of a project to the nodes that have the path, or are going to get it. ' +
    'A node that could not be asked has no result',
});

export const compareProjectFiles = operation({
  ...offered,
  path: '/v1/projects/{project}/files/comparison',
  summary: 'Show what sending these files would change. This needs no contents',
});

export const receiveProjectFiles = operation({
  method: 'POST',
  path: '/v1/node/project-files',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary: 'Give a writable path of a project on the node the files that it lacks',
  body: message(object({ ...sending, project: text, ownDir: optional(text), dryRun: flag })),
  response: message(sendResult),
});

export const digestPathOnNode = operation({
  method: 'POST',
  path: '/v1/node/path-digest',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary:
    "The digest that a deployed copy of a path on the node would have; null if it can't be copied",
  body: message(object({ path: text })),
  response: message(object({ digest: nullable(text) })),
});
