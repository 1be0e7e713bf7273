import { receiveProjectFiles, type sendProjectFiles } from '../../api/project-files.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { cleanPath } from '../../base/clean-path.ts';
import type { ValueOf } from '../../base/shape.ts';
import { isLimited } from '../../model/access/user.ts';
import { isOwnPath, placeOf } from '../../model/confine/own-paths.ts';
import { isPermitted } from '../../model/confine/permits.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { Caller } from '../caller.ts';
import { permitsOf } from '../confine/holdings.ts';
import { notPermitted } from '../confine/refusal.ts';
import type { ManagerContext } from '../context.ts';
import { noteLinksOnNodes } from '../own-dirs/links.ts';
import { placesOf } from './places.ts';
import { isOverlapping } from '../../cluster/decide/locations/mounts.ts';
import { listsOfShell } from '../../cluster/decide/locations/shell-files.ts';
import { supports } from '../../model/node-version.ts';

type Place = { readonly path: string; readonly ownDir?: string };
type Offered = ValueOf<(typeof sendProjectFiles)['body']['shape']> & { readonly dryRun: boolean };
type Answer = ValueOf<(typeof sendProjectFiles)['response']['shape']>[number];

/** Compares a caller's files with a writable path on its nodes, or sends them there outside of a deployment. */
export async function offer(
  context: ManagerContext,
  project: string,
  body: Offered,
  caller: Caller,
): Promise<Answer[]> {
  const { entries, isComplete, dryRun } = body;
  checkPath(body.path, body.projectDir);
  if (body.workingDir !== undefined) checkPath(body.workingDir, body.projectDir);
  const { path, ownDir } = await placeOfOffer(context, project, body, caller);
  const having = nodesWith(context, project, path);
  const isForAll = body.isGlobal === true || (body.hasConstraints === true && having.length === 0);
  // The first node to get a path is the one that deploys.
  const first = context.queries.all('node').filter(({ id }) => isForAll || id === caller.nodeId);
  const others = (isForAll || having.length === 0 ? first : having).filter(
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
  const former = listsOfShell(context.records.read(), {
    projectName: project,
    path,
    isLocal: body.isLocal,
  });
  const send = async (node: NodeObject): Promise<Answer> => {
    const { id, hostname } = node;
    const own =
      supports(node, 'placedFiles') && having.includes(node) ? { ...sending, former } : sending;
    try {
      return {
        hostname,
        result: await context.node(id).call(receiveProjectFiles, { body: own }, caller.signal),
      };
    } catch (error) {
      if (!isAppError(error)) throw error;
      return { hostname, result: null, error: error.message };
    }
  };
  return Promise.all(others.map(send));
}

function checkPath(path: string, projectDir: string): void {
  if (path.startsWith('/') && path === cleanPath(path) && isWithin(projectDir, path)) return;
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: `${JSON.stringify(path)} is not a path in ${projectDir}`,
  });
}

/** Finds the place that a deployment would give the offered path. Errors: DAEMON_NOT_PERMITTED. */
async function placeOfOffer(
  context: ManagerContext,
  project: string,
  body: Offered,
  caller: Caller,
): Promise<Place> {
  const { path: source, target = '', projectDir, workingDir = projectDir, dryRun } = body;
  const isConfined = isLimited(caller.user) || body.isConfined === true;
  if (!isConfined && body.isRemote !== true) return { path: source };
  const places = await placesOf(context, { project, paths: [source], isConfined }, caller);
  const path =
    places === null
      ? source
      : placeOf({ source, target }, { workingDir, checkoutDir: projectDir }, places).path;
  if (places !== null && isOwnPath(path, places.ownDir)) return { path, ownDir: places.ownDir };
  const needed = { kind: dryRun ? 'path-ro' : 'path', value: path } as const;
  if (!isConfined || isPermitted(permitsOf(context, project), needed)) return { path };
  throw notPermitted(project, { ...needed, outsideOf: places?.ownDir }, 'the project');
}

function nodesWith({ queries }: ManagerContext, project: string, path: string): readonly NodeObject[] {
  const having = (matches: (source: string) => boolean): NodeObject[] =>
    queries
      .all('node')
      .filter(({ data = [] }) =>
        data.some((one) => one.projectName === project && one.kind === 'path' && matches(one.source)),
      );
  const exact = having((one) => one === path);
  return exact.length > 0 ? exact : having((one) => isOverlapping(one, path));
}
