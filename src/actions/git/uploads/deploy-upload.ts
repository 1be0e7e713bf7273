import type { UploadEvent, UploadRequest } from '../../../api/uploads.ts';
import { AppError } from '../../../base/app-error.ts';
import { badRequest } from '../../../base/bad-request.ts';
import { randomId } from '../../../base/ids.ts';
import { isEveryAddress } from '../../../base/ports.ts';
import { sha256Hex } from '../../../base/sha256.ts';
import { unnamed } from '../../../model/access/audit.ts';
import { commitLine, type GitRun, isFinished, runRecords, type RunRequest } from '../../../model/git.ts';
import { clusterGap } from '../../../model/node-version.ts';
import { groupCount } from '../../../model/uploads.ts';
import type { Caller } from '../../caller.ts';
import type { ManagerContext } from '../../context.ts';
import { EventQueue } from '../../event-queue.ts';
import { urlsOfApplication } from '../previews/actions.ts';
import { checkApplicationName, checkFiles } from '../put-source.ts';
import { readLog } from '../read-log.ts';
import { requestRun, uploadRecords } from '../records.ts';
import { type Sender, senderKey } from './senders.ts';
import { checkChoice, storeSettings } from './upload-settings.ts';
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
    storeSettings: (run) => storeSettings(context, input, run),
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
