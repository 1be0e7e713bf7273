import {
  compareProjectFiles,
  describeSentFilesOnNode,
  digestFilesOnNode,
  digestPathOnNode,
  findMissingFileContents,
  findSentPathsOnNode,
  inspectFilePlacing,
  missingContentsOnNode,
  packSentFilesOnNode,
  provideFileContents,
  pruneContentsOnNode,
  readContentsOnNode,
  receiveProjectFiles,
  sendProjectFiles,
  uploadFileContents,
  writeContentsOnNode,
} from '../../api/project-files.ts';
import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { nodesLacking } from '../../model/node-version.ts';
import { type Action, action, managerAction } from '../action.ts';
import type { Context } from '../context.ts';
import { checkProjectName } from '../projects/project-name.ts';
import type { FileContents } from '../../os/paths/file-contents.ts';
import { digestOfFile, digestOfPath } from './in-place.ts';
import { base64FromBytes } from '../../base/base64.ts';

/** The calls by which the files of a project reach the nodes. Their code is loaded on demand. */
export const projectFileActions: readonly Action[] = [
  managerAction(inspectFilePlacing, async ({ queries }) => ({
    isSupported: nodesLacking(queries.all('node'), 'placedFiles').length === 0,
  })),
  ...[sendProjectFiles, compareProjectFiles].map((operation) =>
    managerAction(operation, async (context, { project, body }, caller) => {
      checkProjectName(project);
      const { offer } = await import('./offers.ts');
      return offer(context, project, { ...body, dryRun: operation === compareProjectFiles }, caller);
    }),
  ),
  managerAction(findMissingFileContents, async (context, { project, body: { digests } }) => {
    if (digests.length > limits.askedContentsMax)
      throw new AppError({
        code: 'BASE_LIMIT',
        message: `the request has more than ${limits.askedContentsMax} digests, the limit for one call`,
        hint: 'ask in several calls',
      });
    const missing = (await contentsOf(context, project)).missing(digests);
    (await import('./contents.ts')).reserveContents(context, project, digests);
    return { digests: missing };
  }),
  ...[uploadFileContents, writeContentsOnNode].map((operation) =>
    action(operation, async (context, { project, body }) => {
      await (await contentsOf(context, project)).receive(body, limits.listedFilesBytesMax);
      return {};
    }),
  ),
  managerAction(
    provideFileContents,
    async (context, { project, body: { digests } }, { nodeId, signal }) => {
      // NOTE: a worker must not read the files of other nodes' applications.
      if (context.queries.tasks(project).every((one) => one.nodeId !== nodeId))
        throw new AppError({
          code: 'DAEMON_BAD_REQUEST',
          message: `this node has no container of ${project}`,
        });
      await (
        await import('./contents.ts')
      ).supplyContents(context, { project, nodeId, digests, signal });
      return {};
    },
  ),
  action(missingContentsOnNode, async (context, { project, body }) => ({
    digests: (await contentsOf(context, project)).missing(body.digests),
  })),
  action(readContentsOnNode, async (context, { project, body }) =>
    (await contentsOf(context, project)).read(body.digests),
  ),
  action(pruneContentsOnNode, async (context, { body }) => {
    await (await import('./on-node.ts')).pruneOnNode(context, body.kept);
    return {};
  }),
  action(receiveProjectFiles, async (context, { body }) =>
    (await import('./on-node.ts')).receiveOnNode(context, body),
  ),
  action(packSentFilesOnNode, async ({ daemon }, { body }) => {
    const packed = await (
      await import('../../agent/sent-files.ts')
    ).packSentFiles(`${daemon.rootDir}/agent`, body);
    return { files: packed && { digest: packed.digest, archive: base64FromBytes(packed.archive) } };
  }),
  action(describeSentFilesOnNode, async ({ daemon }, { body }) =>
    (await import('../../agent/sent-files.ts')).describeSentFiles(`${daemon.rootDir}/agent`, body),
  ),
  action(findSentPathsOnNode, async ({ daemon }, { body }) => {
    const { findSentPaths } = await import('../../agent/sent-files.ts');
    return { paths: await findSentPaths(`${daemon.rootDir}/agent`, body) };
  }),
  action(digestPathOnNode, async (_, { body }) => ({ digest: digestOfPath(body.path) })),
  action(digestFilesOnNode, async (_, { body }) => ({ digests: body.paths.map(digestOfFile) })),
];

async function contentsOf(context: Context, project: string): Promise<FileContents> {
  checkProjectName(project);
  return (await import('./contents.ts')).contentsHere(context, project);
}
