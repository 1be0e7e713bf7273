import { flag, listOf, mapOf, nullable, number, object, optional, text } from '../base/shape.ts';
import { formerLists, sendResult, sentEntry } from '../model/data/sent-files.ts';
import { bytes, message, operation } from './operation.ts';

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
      /** These let the path be found if the project is on another machine: see `Deployment.isRemote`. */
      workingDir: optional(text),
      target: optional(text),
      isRemote: optional(flag),
      /** A global service mounts it. */
      isGlobal: optional(flag),
      /** If no node has the path, any node may get it. */
      hasConstraints: optional(flag),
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
  isQuery: true,
  summary: 'Show what sending these files would change. This needs no contents',
});

export const receiveProjectFiles = operation({
  method: 'POST',
  path: '/v1/node/project-files',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary: 'Give a writable path of a project on the node the files that it lacks',
  body: message(
    object({
      ...sending,
      project: text,
      ownDir: optional(text),
      dryRun: flag,
      former: optional(formerLists),
      /** The containers that write to the path or below it. New entries get their owners from these. */
      writers: optional(listOf(object({ name: text, containerId: text, user: optional(text) }))),
    }),
  ),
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

export const packSentFilesOnNode = operation({
  method: 'POST',
  path: '/v1/node/sent-files',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary:
    'Pack the files that a writable path on the node has got from its project, as far as no container has changed ' +
    'them: those under version control, and those of `names`. null: they are too large',
  body: message(object({ project: text, path: text, names: listOf(text), former: formerLists })),
  response: message(object({ files: nullable(object({ digest: text, archive: text })) })),
});

export const describeSentFilesOnNode = operation({
  method: 'POST',
  path: '/v1/node/sent-file-facts',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary:
    'For each of these files in a writable path: the digest that the node last got from the project, and the file ' +
    'that it has now',
  body: message(object({ project: text, path: text, entries: listOf(sentEntry) })),
  response: message(
    listOf(
      object({
        received: nullable(text),
        present: nullable(object({ digest: text, modifiedMs: number, changedMs: number })),
      }),
    ),
  ),
});

export const findSentPathsOnNode = operation({
  method: 'POST',
  path: '/v1/node/sent-paths',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary: 'Those of these paths on the node that have got files from their project',
  body: message(object({ project: text, paths: listOf(text) })),
  response: message(object({ paths: listOf(text) })),
});

export const digestFilesOnNode = operation({
  method: 'POST',
  path: '/v1/node/file-digests',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary: "The SHA-256 of each of these files on the node; null for one that can't be read",
  body: message(object({ paths: listOf(text) })),
  response: message(object({ digests: listOf(nullable(text)) })),
});

export const inspectFilePlacing = operation({
  method: 'GET',
  path: '/v1/projects/{project}/files/placing',
  permission: 'read',
  runsOn: 'leader',
  summary: "Show whether all nodes are new enough for a laptop's files to be kept with their revision",
  parameters: { project: text },
  response: message(object({ isSupported: flag })),
});

const digests = message(object({ digests: listOf(text) }));
const contents = bytes('application/octet-stream');
const nothing = message(object({}));
const ofProject = { method: 'POST', parameters: { project: text } } as const;
const onNode = { ...ofProject, permission: 'admin', callers: 'managers', runsOn: 'here' } as const;

export const findMissingFileContents = operation({
  ...ofProject,
  path: '/v1/projects/{project}/files/missing-contents',
  isQuery: true,
  permission: 'change',
  runsOn: 'leader',
  summary:
    "List those of these SHA-256 digests whose contents the leader lacks for the application's files",
  body: digests,
  response: digests,
});

export const uploadFileContents = operation({
  ...ofProject,
  path: '/v1/projects/{project}/files/contents',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Upload the contents of files that are too large for the store. Each is 64 hex digits of its SHA-256, 16 decimal ' +
    'digits of its size, and its bytes',
  body: contents,
  response: nothing,
});

export const provideFileContents = operation({
  ...ofProject,
  path: '/v1/cluster/file-contents/{project}',
  permission: 'read',
  callers: 'nodes',
  runsOn: 'leader',
  summary:
    'Copy contents of files to the calling node, which has to have a container of that application',
  body: digests,
  response: nothing,
});

export const missingContentsOnNode = operation({
  ...onNode,
  path: '/v1/node/file-contents/{project}/missing',
  summary: 'List those of these digests whose contents the node lacks',
  body: digests,
  response: digests,
});

export const readContentsOnNode = operation({
  ...onNode,
  path: '/v1/node/file-contents/{project}/reading',
  summary: 'Read contents of files on the node',
  body: digests,
  response: contents,
});

export const writeContentsOnNode = operation({
  ...onNode,
  path: '/v1/node/file-contents/{project}',
  summary: 'Store contents of files on the node',
  body: contents,
  response: nothing,
});

export const pruneContentsOnNode = operation({
  ...onNode,
  parameters: {},
  path: '/v1/node/file-contents',
  summary: 'Remove all contents of files on the node but these, which are given by application',
  body: message(object({ kept: mapOf(listOf(text)) })),
  response: nothing,
});
