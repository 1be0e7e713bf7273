import {
  deploySource,
  inspectRevision,
  type ProjectSource,
  readSource,
  type SourceEvent,
  type SourceRequest,
} from '../../api/sources.ts';
import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import type { Queries } from '../../manager/queries.ts';
import type { RevisionObject } from '../../model/objects.ts';
import { isOfStack } from '../../model/service-kinds.ts';
import { isLimited } from '../../model/user.ts';
import { readPlainFile } from '../../os/plain-file.ts';
import { type Action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import type { Context } from '../context.ts';
import type { Node } from '../node.ts';

/** Compose files as text, for clients that don't have them. */
export const sourceActions: readonly Action[] = [
  managerAction(inspectRevision, async ({ queries }, { project, revision }) => ({
    project: queries.revisionProject(project, revision),
  })),
  managerAction(readSource, async (context, input, caller) => {
    const home = homeOf(context, input.project, caller);
    return home.isHere
      ? sourceOf(context, input.project, caller)
      : home.call(readSource, input, caller.signal);
  }),
  managerAction(deploySource, (context, input, caller) => {
    const home = homeOf(context, input.project, caller);
    return home.isHere
      ? runWorker(context, input.project, input.body, caller)
      : home.events(deploySource, input, caller.signal);
  }),
];

/** The running revision. */
export function presentRevisionOf(queries: Queries, projectName: string): RevisionObject | undefined {
  const number = queries.revisions(projectName).find((one) => one.isPresent)?.number;
  return queries.all('revision').find((one) => one.projectName === projectName && one.number === number);
}

/** The node with the files. A worker could not deploy them, and one that is down can't be asked. */
function homeOf({ queries, node }: Context, projectName: string, { via, user }: Caller): Node {
  const home = queries.get('node', queries.get('project', projectName)?.nodeId ?? '');
  return node(
    via !== 'direct' && home?.role === 'manager' && home.status === 'ready' ? home.id : null,
    user,
  );
}

/** Errors: DAEMON_BAD_REQUEST. */
export function checkProjectName(projectName: string): void {
  if (!/^[a-z0-9][a-z0-9_-]{0,254}$/.test(projectName))
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: `${JSON.stringify(projectName)} is not a valid name for an application`,
      hint: 'use lowercase letters, digits, hyphens and underscores, and begin with a letter or digit',
    });
}

type Location = { readonly dir: string; readonly paths: readonly string[]; readonly isHere: boolean };

/** The directory and the files of a project are whatever its last client has said, so only admins get there. */
function locationOf(
  { queries, daemon, nodeId, links }: Context,
  projectName: string,
  { user }: Caller,
): Location {
  checkProjectName(projectName);
  const project = isLimited(user) ? null : queries.get('project', projectName);
  const dir = project?.workingDir || `${daemon.rootDir}/projects/${projectName}`;
  const named = project?.configFiles ?? [];
  const areFiles = named.length > 0 && named.every((one) => one.startsWith('/'));
  return {
    dir,
    paths: areFiles ? named : [`${dir}/compose.yaml`],
    isHere: areFiles && (links === null || (project?.nodeId ?? nodeId) === nodeId),
  };
}

function sourceOf(context: Context, projectName: string, caller: Caller): ProjectSource {
  const { queries, facts } = context;
  const { paths, isHere } = locationOf(context, projectName, caller);
  const stored = presentRevisionOf(queries, projectName)?.source ?? [];
  const read = (path: string): string | null => {
    const found = readPlainFile(path, { maxBytes: limits.storedSourceBytesMax });
    return found.kind === 'file' ? new TextDecoder().decode(found.content) : null;
  };
  return {
    revision: queries.revisions(projectName)[0]?.number ?? 0,
    hostname: facts.hostname,
    files: paths.map((path) => ({
      path,
      storedText: stored.find((one) => one.path === path)?.text ?? null,
      diskText: isHere ? read(path) : null,
    })),
  };
}

const workersMax = 8;
let workers = 0;

/** Loading a project can take seconds, so a process of its own does it, as a client of this daemon. */
async function* runWorker(
  context: Context,
  projectName: string,
  request: SourceRequest,
  caller: Caller,
): AsyncGenerator<SourceEvent, void, undefined> {
  const { dir, paths } = locationOf(context, projectName, caller);
  const { signal, user } = caller;
  checkRequest(request, paths);
  signal.throwIfAborted();
  const specs = context.queries.services(projectName).map((one) => one.spec);
  const deployed = {
    profiles: specs.flatMap((one) => one.profiles ?? []),
    isStack: specs.some(isOfStack),
  };
  workers += 1;
  const lent = isLimited(user) ? context.access.lend(user) : null;
  let jail = null;
  try {
    const { openJail, startSourceProcess } = await import('./source-process.ts');
    jail = lent === null ? null : await openJail(context, dir);
    const place =
      lent === null
        ? { env: context.daemon.clientEnv }
        : { env: { FLOTILLA_ACCESS_TOKEN: lent.token.reveal() }, jail: jail?.root };
    yield* startSourceProcess<SourceEvent>(
      { ...request, ...deployed, ...place, projectName, dir },
      signal,
    ).events;
  } finally {
    workers -= 1;
    lent?.end();
    await jail?.close();
  }
}

function checkRequest({ files }: SourceRequest, paths: readonly string[]): void {
  if (files.map((one) => one.path).join('\0') !== paths.join('\0'))
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: `the files of this application are ${paths.join(', ')}`,
      hint: 'it may have been deployed from another directory meanwhile: read its source again',
    });
  if (files.reduce((sum, one) => sum + Buffer.byteLength(one.text), 0) > limits.storedSourceBytesMax)
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `the compose files are larger than ${limits.storedSourceBytesMax} bytes`,
      hint: 'deploy them with flotilla compose up',
    });
  if (workers >= workersMax)
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `this node is already loading ${workersMax} applications`,
      hint: 'try again in a moment',
    });
}
