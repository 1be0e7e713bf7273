import type { UploadEvent, UploadRequest } from '../../../api/uploads.ts';
import { AppError } from '../../../base/app-error.ts';
import { badRequest } from '../../../base/bad-request.ts';
import { randomId } from '../../../base/ids.ts';
import { isEveryAddress } from '../../../base/ports.ts';
import { sha256Hex } from '../../../base/sha256.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { unnamed } from '../../../model/access/audit.ts';
import { commitLine, type GitRun, isFinished, runRecords, type RunRequest } from '../../../model/git.ts';
import { clusterGap } from '../../../model/node-version.ts';
import { groupCount } from '../../../model/uploads.ts';
import type { Caller } from '../../caller.ts';
import type { ManagerContext } from '../../context.ts';
import { EventQueue } from '../../event-queue.ts';
import { editAppOptions } from '../../revisions/app-options.ts';
import { urlsOfApplication } from '../previews/actions.ts';
import { checkApplicationName, checkFiles, checkSettingsSize } from '../put-source.ts';
import { readLog } from '../read-log.ts';
import { requestRun, sourceRecords, uploadRecords, includedRecords } from '../records.ts';
import { type Sender, senderKey } from './senders.ts';
import { usualTrialMs } from '../../../model/revisions/trial.ts';
import { workingRevision } from '../../../cluster/decide/releases/begin-release.ts';
import { includedProblem, runInputsProblem } from '../../../model/run-inputs.ts';

type Input = { readonly project: string; readonly id: string; readonly body: UploadRequest };

const waitingMax = 5;
const queuedEventsMax = 1000;

/**
 * Queues the run of an upload, or finds it again, and connects the caller to it until it ends.
 * Errors: DAEMON_BAD_REQUEST, BASE_LIMIT; those of `readLog`.
 */
export async function* deployUpload(
  context: ManagerContext,
  input: Input,
  { user, signal }: Caller,
): AsyncGenerator<UploadEvent, void, undefined> {
  const { project, id, body } = input;
  checkRequest(context, input);
  checkChoice(context, input);
  const runner = await context.daemon.git.runner();
  const [key, queue] = [senderKey(project, id), new EventQueue<UploadEvent>(queuedEventsMax)];
  const sender: Sender = {
    request: body,
    tell: (event) => queue.push(event),
    storeSettings: () => storeSettings(context, input),
    signal,
  };
  runner.senders.set(key, sender);
  try {
    const run = await queueRun(context, input, user?.name ?? unnamed.socket);
    const ahead = context.queries
      .record(runRecords, project)
      ?.value.find((one) => one.number < run && !isFinished(one) && one.releaseId === undefined);
    yield { kind: 'queued', run, after: ahead?.number };
    const passLog = async (): Promise<void> => {
      for await (const event of readLog(context, runner, { project, run, follow: true, signal }))
        await queue.push(event.kind === 'line' ? event : endOf(context, project, event.run));
    };
    passLog().then(
      () => queue.end(),
      (error: unknown) => queue.end(error),
    );
    yield* queue;
  } finally {
    if (runner.senders.get(key) === sender) runner.senders.delete(key);
  }
}

function checkRequest({ queries }: ManagerContext, { project, body }: Input): void {
  checkApplicationName(queries, project);
  checkFiles(body.files);
  const problem = runInputsProblem(body.inputs ?? {}) ?? includedProblem(body.included ?? []);
  if (problem !== null) throw badRequest(problem);
  if (body.groups.length !== groupCount) throw badRequest(`an upload has ${groupCount} groups`);
  const gap = clusterGap(queries.all('node'), 'uploads');
  if (gap !== null) throw badRequest(gap.message, gap.hint);
}

/** Queues the run of an upload unless it has one, and returns the run's number. */
function queueRun(context: ManagerContext, input: Input, user: string): Promise<number> {
  const { records, clock, random } = context;
  const { project, id } = input;
  const [origin, sourceId] = [originOf(input), randomId(random)];
  return records.edit((table) => {
    const runs = table.get(runRecords, project) ?? [];
    const known = runs.find((one) => one.upload?.id === id);
    if (known !== undefined && known.upload?.tree !== origin.upload?.tree)
      throw badRequest(`run ${known.number} has this ID, but other files`);
    if (known !== undefined) return known.number;
    if (runs.filter((one) => one.state === 'waiting').length >= waitingMax)
      throw new AppError({
        code: 'BASE_LIMIT',
        message: `${waitingMax} deployments of ${project} are waiting already`,
        hint: `flotilla git runs ${project}`,
      });
    if (table.get(uploadRecords, project) === null)
      table.put(uploadRecords, project, {
        id: sourceId,
        settings: { skipsOverride: true, trialMs: usualTrialMs },
      });
    return requestRun(table, project, { ...origin, trigger: 'sync', user, createdMs: clock.nowMs() });
  });
}

/** Describes the files of a run. With uncommitted changes, a part of their digest is appended to `commit`. */
function originOf({ id, body: { groups, head } }: Input): Omit<RunRequest, 'trigger' | 'createdMs'> {
  const tree = sha256Hex(groups.join(''));
  if (head === undefined) return { commit: tree, upload: { id, tree, of: 'directory' } };
  const { commit, subject, author, hasChanges } = head;
  return {
    commit: hasChanges ? `${commit.slice(0, 40)}${tree.slice(0, 24)}` : commit,
    subject: commitLine(subject),
    author: commitLine(author),
    upload: { id, tree, of: hasChanges ? 'changes' : 'commit' },
  };
}

/** Refuses other compose files or profiles than those of the application's repository. */
function checkChoice({ queries }: ManagerContext, { project, body }: Input): void {
  const repository = queries.record(sourceRecords, project)?.value ?? null;
  const flags = { files: '--file', profiles: '--profile' } as const;
  for (const key of ['files', 'profiles'] as const) {
    const given = body[key];
    if (repository === null || given === undefined) continue;
    if (JSON.stringify(given) === JSON.stringify(repository.settings[key] ?? [])) continue;
    const words = given.map((one) => `${flags[key]} ${shellWord(one)}`).join(' ');
    throw badRequest(
      `the repository of ${project} deploys other ${key}, so the next push would undo ${flags[key]}`,
      `leave it out, or change it for both: flotilla git update ${project} ${words || `${flags[key]} ''`}`,
    );
  }
}

/** Stores the options of an upload for its own run, and for later ones. The trial also holds for pushes. */
async function storeSettings(context: ManagerContext, input: Input): Promise<void> {
  const { records, queries } = context;
  const { project, body } = input;
  const { files, profiles, trialMs, options, included } = body;
  if ((files ?? profiles ?? trialMs ?? options ?? included) === undefined) return;
  const given = {
    ...(files && { files }),
    ...(profiles && { profiles }),
    ...(trialMs !== undefined && { trialMs }),
  };
  await records.edit((table) => {
    // The repository may have changed while the upload has waited.
    checkChoice(context, input);
    for (const sources of [uploadRecords, sourceRecords]) {
      const present = table.get(sources, project);
      if (present === null) continue;
      const source = { ...present, settings: { ...present.settings, ...given } };
      checkSettingsSize(source);
      table.put(sources, project, source);
    }
    if (included !== undefined) table.put(includedRecords, project, included);
    editAppOptions(table, queries, { project, options });
  });
}

function endOf(context: ManagerContext, project: string, run: GitRun): UploadEvent {
  const { queries } = context;
  const ports = queries.services(project).flatMap(({ name: service, spec }) =>
    (spec.ports ?? []).flatMap(({ published, host_ip: address, protocol = 'tcp' }) => {
      const isPublic = address === undefined || isEveryAddress(address);
      return isPublic && protocol === 'tcp' && Number(published) > 0
        ? { service, port: Number(published) }
        : [];
    }),
  );
  const revision = workingRevision(queries.view(), project)?.number;
  const release = queries.get('project', project)?.release;
  const result = release?.state === 'succeeded' && { isFirst: release.previousId === null };
  return { kind: 'ended', run, revision, ...result, urls: urlsOfApplication(context, project), ports };
}
