import { gunzipSync } from 'node:zlib';
import {
  compareProjectFiles,
  digestPathOnNode,
  receiveProjectFiles,
  sendProjectFiles,
} from '../../api/project-files.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { bytesFromBase64 } from '../../base/base64.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { limits } from '../../base/limits.ts';
import type { ValueOf } from '../../base/shape.ts';
import { isLimited } from '../../model/access/user.ts';
import { isOwnPath, ownPathOf } from '../../model/confine/own-paths.ts';
import { isPermitted } from '../../model/confine/permits.ts';
import type { SentEntry } from '../../model/data/sent-files.ts';
import type { NodeObject } from '../../model/objects.ts';
import { packFiles } from '../../os/packed-files.ts';
import { guardOwnDir, resolveHostPath } from '../../os/paths/own-dir.ts';
import { type Action, action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import { permitsOf } from '../confine/holdings.ts';
import { ownDirFor, staysInPlace } from '../confine/own-dir.ts';
import { notPermitted } from '../confine/refusal.ts';
import type { ManagerContext } from '../context.ts';
import { noteLinksOnNodes } from '../own-dirs/links.ts';
import { checkProjectName } from './project-name.ts';

type Place = { readonly path: string; readonly ownDir?: string };
type Offered = ValueOf<(typeof sendProjectFiles)['body']['shape']> & { readonly dryRun: boolean };
type Answer = ValueOf<(typeof sendProjectFiles)['response']['shape']>[number];

/** Writable paths of a project get the files of a caller who has them on another machine. */
export const projectFileActions: readonly Action[] = [
  managerAction(sendProjectFiles, (context, { project, body }, caller) =>
    offer(context, project, { ...body, dryRun: false }, caller),
  ),
  managerAction(compareProjectFiles, (context, { project, body }, caller) =>
    offer(context, project, { ...body, dryRun: true }, caller),
  ),
  action(receiveProjectFiles, async ({ daemon }, { body: { project, ownDir, dryRun, ...sending } }) => {
    if (ownDir !== undefined && !dryRun) guardOwnDir(ownDir);
    const contents = dryRun ? {} : { contentOf: contentReader() };
    const { receiveFiles } = await import('../../agent/receive-files.ts');
    return receiveFiles(`${daemon.rootDir}/agent`, { ...sending, projectName: project, ...contents });
  }),
  action(digestPathOnNode, async (_, { body }) => {
    try {
      return {
        digest: packFiles(resolveHostPath(body.path), limits.deployedFilesUnpackedMax)?.digest ?? null,
      };
    } catch {
      return { digest: null };
    }
  }),
];

async function offer(
  context: ManagerContext,
  project: string,
  body: Offered,
  caller: Caller,
): Promise<Answer[]> {
  checkProjectName(project);
  const { entries, isComplete, dryRun } = body;
  checkPath(body);
  const { path, ownDir }: Place =
    isLimited(caller.user) || body.isConfined === true ? confinedPlace(context, project, body) : body;
  const nodes =
    body.isGlobal === true ? context.queries.all('node') : nodesWith(context, project, path, caller);
  const others = nodes.filter(
    ({ id }) => body.isLocal !== true || path !== body.path || id !== caller.nodeId,
  );
  if (others.length > 0)
    await noteLinksOnNodes(context, {
      projectName: project,
      ownDir,
      paths: [path],
      isDryRun: dryRun,
      signal: caller.signal,
    });
  const sending = { project, path, entries, isComplete, dryRun, ...(ownDir && { ownDir }) };
  const send = async ({ id, hostname }: NodeObject): Promise<Answer> => {
    try {
      return {
        hostname,
        result: await context.node(id).call(receiveProjectFiles, { body: sending }, caller.signal),
      };
    } catch (error) {
      if (!isAppError(error)) throw error;
      return { hostname, result: null, error: error.message };
    }
  };
  return Promise.all(others.map(send));
}

function checkPath({ path, projectDir }: Offered): void {
  if (path.startsWith('/') && path === cleanPath(path) && isWithin(projectDir, path)) return;
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: `${JSON.stringify(path)} is not a path in ${projectDir}`,
  });
}

/** A deployer's path lies where its deployment puts it. Errors: DAEMON_NOT_PERMITTED. */
function confinedPlace(
  context: ManagerContext,
  project: string,
  { path: given, projectDir, dryRun }: Offered,
): Place {
  const ownDir = ownDirFor(context, project);
  const stays = ownDir === undefined || isWithin(ownDir, given) || staysInPlace(context, project)(given);
  const path = stays ? given : ownPathOf(given, projectDir, ownDir);
  if (ownDir !== undefined && isOwnPath(path, ownDir)) return { path, ownDir };
  const needed = { kind: dryRun ? 'path-ro' : 'path', value: path } as const;
  if (isPermitted(permitsOf(context, project), needed)) return { path };
  throw notPermitted(project, { ...needed, outsideOf: ownDir }, 'the project');
}

/** The nodes that have the path. The first one to get it is the node that deploys. */
function nodesWith(
  { queries }: ManagerContext,
  project: string,
  path: string,
  caller: Caller,
): readonly NodeObject[] {
  const all = queries.all('node');
  const having = (matches: (source: string) => boolean): NodeObject[] =>
    all.filter(({ data = [] }) =>
      data.some((one) => one.projectName === project && one.kind === 'path' && matches(one.source)),
    );
  const choices = [
    having((one) => one === path),
    having((one) => isWithin(one, path) || isWithin(path, one)),
  ];
  return choices.find((nodes) => nodes.length > 0) ?? all.filter(({ id }) => id === caller.nodeId);
}

/** All contents of a call together have one limit. */
function contentReader(): (entry: SentEntry) => Uint8Array | null {
  let leftBytes = limits.deployedFilesUnpackedMax;
  return ({ content }) => {
    if (content === undefined) return null;
    const bytes = gunzipSync(bytesFromBase64(content), { maxOutputLength: leftBytes + 1 });
    leftBytes = Math.max(0, leftBytes - bytes.length);
    return bytes;
  };
}
