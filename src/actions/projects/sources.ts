import {
  deploySource,
  inspectRevision,
  type ProjectSource,
  readSource,
  type SourceEvent,
  type SourceRequest,
} from '../../api/sources.ts';
import { AppError } from '../../base/app-error.ts';
import { derived } from '../../base/derived.ts';
import { limits } from '../../base/limits.ts';
import type { Queries } from '../../manager/queries.ts';
import type { RevisionObject, SourceFile } from '../../model/objects.ts';
import { isOfStack } from '../../model/services/service-kinds.ts';
import { isLimited } from '../../model/access/user.ts';
import { readPlainFile } from '../../os/plain-file.ts';
import { type Action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import { defaultDirOf } from '../confine/own-dir.ts';
import type { Context } from '../context.ts';
import type { Node } from '../node.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { bytesFromBase64 } from '../../base/base64.ts';
import { overridePath } from '../../model/revisions/override.ts';
import { type RevisionSource, typedFileRecords } from '../../model/revisions/revision-source.ts';
import type { StoredRevision } from '../../model/revisions/stored-revision.ts';
import { revisionFor } from '../revisions/actions.ts';
import { overrideOf, variablesOf } from '../revisions/variables.ts';
import { checkProjectName } from './project-name.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import { gitSourceOf } from '../git/records.ts';
import { revisionProject, summarizeRevisions } from '../../cluster/decide/rollback.ts';
import type { EditorJob, JobAccess, SourceJob } from '../../model/source-jobs.ts';
import type { JobEvent } from '../../api/job-events.ts';

/** Compose files as text, for clients that don't have them. */
export const sourceActions: readonly Action[] = [
  managerAction(inspectRevision, async ({ queries }, { project, revision }) => ({
    project: revisionProject(queries.view(), project, revision),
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
  const number = summarizeRevisions(queries.view(), projectName).find((one) => one.isPresent)?.number;
  return queries.all('revision').find((one) => one.projectName === projectName && one.number === number);
}

/** The node with the files. A worker could not deploy them, and one that is down can't be asked. */
export function homeOf({ queries, node }: Context, projectName: string, { via, user }: Caller): Node {
  const home = queries.get('node', queries.get('project', projectName)?.nodeId ?? '');
  return node(
    via !== 'direct' && home?.role === 'manager' && home.status === 'ready' ? home.id : null,
    user,
  );
}

type Location = {
  readonly dir: string;
  readonly paths: readonly string[];
  readonly isHere: boolean;
  readonly revision: StoredRevision | null;
};

/** The paths of a project are whatever its last client has said, so only admins read what is there. */
function locationOf(context: Context, projectName: string, { user }: Caller): Location {
  checkProjectName(projectName);
  const { queries, nodeId } = context;
  const revision = revisionFor(context, { project: projectName, number: null }, { nodeId, user });
  const project = revision?.source ?? (isLimited(user) ? null : queries.get('project', projectName));
  const dir = project?.workingDir || defaultDirOf(context, projectName);
  const named = project?.configFiles ?? [];
  const areFiles = named.length > 0 && named.every((one) => one.startsWith('/'));
  return {
    dir,
    paths: areFiles || revision?.source ? named : [`${dir}/compose.yaml`],
    isHere: areFiles && (revision?.hasDirectory ?? !isLimited(user)),
    revision,
  };
}

function sourceOf(context: Context, projectName: string, caller: Caller): ProjectSource {
  const { queries, facts } = context;
  const { dir, paths, isHere, revision } = locationOf(context, projectName, caller);
  const stored = revision?.source
    ? textsOf(revision.source.files)
    : revision === null
      ? (queries.record(typedFileRecords, projectName)?.value ?? [])
      : (presentRevisionOf(queries, projectName)?.source ?? []);
  const read = (path: string): string | null => {
    const found = readPlainFile(path, { maxBytes: limits.storedSourceBytesMax });
    return found.kind === 'file' ? decodeSaved(found.content) : null;
  };
  return {
    revision: revision?.newest ?? 0,
    hostname: facts.hostname,
    files: paths.map((path) => ({
      path,
      // Its text would undo what was changed without it.
      storedText: revision?.isAmended ? null : (stored.find((one) => one.path === path)?.text ?? null),
      diskText: isHere ? read(path) : null,
    })),
    otherFiles: stored.filter(
      (one) => ![...paths, overridePath].includes(one.path) && isWithin(dir, one.path),
    ),
    workingDir: dir,
    lacks: revision?.lacks ?? [],
    repository: gitSourceOf(queries, projectName)?.settings.url,
  };
}

/** The files that the editor can show. */
function textsOf(files: RevisionSource['files']): SourceFile[] {
  return Object.entries(files).flatMap(([path, content]) => {
    const bytes = bytesFromBase64(content ?? '');
    const text =
      content === null || bytes.length > limits.storedSourceBytesMax ? '\0' : decodeSaved(bytes);
    return text.includes('\0') ? [] : [{ path, text }];
  });
}

async function* runWorker(
  context: Context,
  projectName: string,
  request: SourceRequest,
  caller: Caller,
): AsyncGenerator<SourceEvent, void, undefined> {
  const location = locationOf(context, projectName, caller);
  const { signal, user } = caller;
  // Before version 0.3.0, this was the only path that a deployer could name.
  const defaultDir = defaultDirOf(context, projectName);
  const isDefault =
    isLimited(user) && request.files.map((one) => one.path).join('\0') === `${defaultDir}/compose.yaml`;
  const { dir, paths, revision } =
    isDefault && location.dir !== defaultDir
      ? { dir: defaultDir, paths: [`${defaultDir}/compose.yaml`], revision: null }
      : location;
  checkRequest(request, { dir, paths });
  signal.throwIfAborted();
  const specs = context.queries.services(projectName).map((one) => one.spec);
  const deployed = {
    profiles: specs.flatMap((one) => one.profiles ?? []),
    isStack: specs.some(isOfStack),
  };
  const job: EditorJob = {
    ...request,
    kind: 'editor',
    ...deployed,
    projectName,
    dir,
    revision,
    variables: variablesOf(context.queries, { project: projectName }),
    override: overrideOf(context.queries, projectName) ?? '',
  };
  yield* runJobAs(context, job, caller);
}

/** Runs a job in the name of the caller. That of a deployer has only the deployer's rights, and runs in a jail. */
export async function* runJobAs<Job extends SourceJob>(
  context: Context,
  job: Job,
  { user, signal }: Pick<Caller, 'user' | 'signal'>,
): AsyncGenerator<JobEvent<Job>, void, undefined> {
  const named = isLimited(user) ? user : user?.role === 'admin' ? { ...user, role: user.role } : null;
  const lent = named && context.access.lend(named);
  const token = lent && { FLOTILLA_ACCESS_TOKEN: lent.token.reveal() };
  let jail = null;
  try {
    const { openJail } = await import('./source-process.ts');
    jail = isLimited(user) ? await openJail(context, defaultDirOf(context, job.projectName)) : null;
    const access: JobAccess =
      jail === null
        ? { env: { ...context.daemon.clientEnv, ...token } }
        : { env: { ...token }, jail: jail.root };
    yield* runSourceJob<Job>(context, { ...job, ...access }, signal);
  } finally {
    lent?.end();
    await jail?.close();
  }
}

const workersMax = 8;
const workersOf = derived((_daemon: Context['daemon']) => ({ count: 0 }));

/** Runs a job in a process of its own. Errors: BASE_LIMIT, and those of the job. */
export async function* runSourceJob<Job extends SourceJob>(
  { daemon }: Pick<Context, 'daemon'>,
  job: Job & JobAccess,
  signal: AbortSignal,
): AsyncGenerator<JobEvent<Job>, void, undefined> {
  const workers = workersOf(daemon);
  if (workers.count >= workersMax)
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `this node is already loading ${workersMax} applications`,
      hint: 'try again in a moment',
    });
  workers.count += 1;
  try {
    yield* (await import('./source-process.ts')).startSourceProcess<Job>(job, signal).events;
  } finally {
    workers.count -= 1;
  }
}

function checkRequest(
  { files, otherFiles = [] }: SourceRequest,
  { dir, paths }: Pick<Location, 'dir' | 'paths'>,
): void {
  const outside = otherFiles.find(
    ({ path }) => !path.startsWith(`${dir}/`) || /\/\.{0,2}(?:\/|$)/.test(path),
  );
  if (outside !== undefined)
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: `${JSON.stringify(outside.path)} is not the path of a file below ${dir}`,
    });
  if (files.map((one) => one.path).join('\0') !== paths.join('\0'))
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: `the files of this application are ${paths.join(', ')}`,
      hint: 'it may have been deployed from another directory meanwhile: read its source again',
    });
  if (
    [...files, ...otherFiles].reduce((sum, one) => sum + Buffer.byteLength(one.text), 0) >
    limits.storedSourceBytesMax
  )
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `the files are larger than ${limits.storedSourceBytesMax} bytes`,
      hint: 'deploy them with flotilla compose up',
    });
}
