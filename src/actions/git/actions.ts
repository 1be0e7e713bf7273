import * as git from '../../api/git.ts';
import { deployUpload, inspectCode, noteCodeOrigin, sendUploadFiles } from '../../api/uploads.ts';
import { AppError } from '../../base/app-error.ts';
import { type Action, managerAction } from '../action.ts';
import {
  deliveryRecords,
  forgetPushes,
  forgetRuns,
  found,
  requestRun,
  shownRuns,
  gitSourceIn,
  requireRuns,
  sourceRecords,
  tableOf,
  uploadRecords,
} from './records.ts';
import { unnamed } from '../../model/access/audit.ts';
import { isFinished, isOfRepository, pauseRecords, runRecords, runToFollow } from '../../model/git.ts';
import { appOptionRecords } from '../../model/app-options.ts';
import { keepVariables } from '../revisions/variables.ts';
import { controlActions } from './control-runs.ts';
import { senderKey } from './uploads/senders.ts';
import { previewActions } from './previews/actions.ts';
import { variablesChangedMs } from '../revisions/variables.ts';
import { knownCode, storeOrigin } from './uploads/known-code.ts';

/** An older replay only makes the leader look at the branch. */
const deliveriesMax = 1000;

export const gitActions: readonly Action[] = [
  ...controlActions,
  ...previewActions,
  managerAction(git.listGitSources, async ({ queries, daemon }) => {
    const sources = queries.records(sourceRecords);
    const runner = sources.length === 0 ? null : await daemon.git.runner();
    return sources.map(({ key: project, value: { settings, publicKey } }) => {
      const { url = '', branch = '', pollMs = 0, hasWebhook = false } = settings;
      const lastRun = shownRuns(queries, project)[0] ?? null;
      return {
        project,
        url,
        branch,
        tags: settings.tags || undefined,
        pollMs,
        hasWebhook,
        trialMs: settings.trialMs,
        files: settings.files,
        profiles: settings.profiles,
        testService: settings.testService,
        buildCpus: settings.buildCpus,
        buildMemoryBytes: settings.buildMemoryBytes,
        buildConstraints: settings.buildConstraints,
        previews: settings.previews,
        previewDomain: settings.previewDomain,
        options: queries.record(appOptionRecords, project)?.value,
        publicKey,
        pausedMs: queries.record(pauseRecords, project)?.value,
        problem: runner?.problemOf(project),
        reportsStatus: settings.reportsStatus,
        statusUrl: settings.statusUrl || undefined,
        statusProblem: runner?.statusProblemOf(project),
        lastRun,
      };
    });
  }),
  managerAction(git.putGitSource, async (context, input, caller) =>
    (await import('./put-source.ts')).putSource(context, input, caller),
  ),
  managerAction(git.removeGitSource, ({ records }, { project }) =>
    records.edit((table) => {
      const { files, profiles, skipsOverride, trialMs } = found(
        table.get(sourceRecords, project),
        project,
      ).settings;
      const uploads = table.get(uploadRecords, project);
      const open = table
        .get(runRecords, project)
        ?.filter((one) => !isOfRepository(one) && !isFinished(one));
      // The variables belong to the application, also those that version 0.2.0 has stored with the repository.
      keepVariables(table, project);
      (uploads === null ? forgetRuns : forgetPushes)(table, project);
      table.remove(sourceRecords, project);
      if (uploads === null) return {};
      // `flotilla deploy` goes on, with the repository's choices.
      table.put(runRecords, project, open ?? []);

      table.put(uploadRecords, project, {
        ...uploads,
        settings: { files, profiles, skipsOverride, trialMs },
      });
      return {};
    }),
  ),
  managerAction(git.syncGitSource, ({ records, queries, clock }, { project, ref }, caller) =>
    records.edit((table) => {
      found(gitSourceIn(table, project), project);
      const user = caller.user?.name ?? unnamed.socket;
      const runs = ref === undefined ? (table.get(runRecords, project) ?? []) : [];
      const follows = runToFollow(runs, variablesChangedMs(queries, project))?.number;
      const request = { trigger: 'sync', ref, user, ...(follows !== undefined && { follows }) } as const;
      return { run: requestRun(table, project, { ...request, createdMs: clock.nowMs() }) };
    }),
  ),
  managerAction(git.noteGitPush, ({ records, clock }, { project, delivery, commit }) =>
    records.edit((table) => {
      found(table.get(sourceRecords, project), project);
      if (table.get(pauseRecords, project) !== null)
        throw new AppError({
          code: 'DAEMON_GIT_PAUSED',
          message: 'the repository is paused',
          hint: `flotilla git resume ${project}`,
        });
      const seen = table.get(deliveryRecords, project) ?? [];
      if (seen.includes(delivery))
        throw new AppError({
          code: 'DAEMON_WEBHOOK_REPLAYED',
          message: 'this webhook has been delivered before',
          hint: `to deploy again: flotilla git sync ${project}`,
        });
      table.put(deliveryRecords, project, [delivery, ...seen].slice(0, deliveriesMax));
      return { run: requestRun(table, project, { trigger: 'push', commit, createdMs: clock.nowMs() }) };
    }),
  ),
  managerAction(git.listGitRuns, async ({ queries }, { project }) => {
    requireRuns(tableOf(queries), project);
    return shownRuns(queries, project);
  }),
  managerAction(deployUpload, async function* (context, input, caller) {
    yield* (await import('./uploads/deploy-upload.ts')).deployUpload(context, input, caller);
  }),
  managerAction(inspectCode, async ({ queries }, { project, withRollback }) =>
    knownCode(queries, project, withRollback === true),
  ),
  managerAction(noteCodeOrigin, async ({ records }, { project, body }) => {
    await records.edit((table) => storeOrigin(table, project, body));
    return {};
  }),
  managerAction(sendUploadFiles, async ({ daemon }, { project, id, body }) => {
    const deliver = (await daemon.git.runner()).senders.get(senderKey(project, id))?.deliver;
    if (deliver === undefined)
      throw new AppError({ code: 'DAEMON_GIT_FAILED', message: 'no run waits for these files' });
    await deliver(body);
    return {};
  }),
  managerAction(git.readGitLog, async function* (context, input, { signal }) {
    requireRuns(tableOf(context.queries), input.project);
    const runner = await context.daemon.git.runner();
    yield* (await import('./read-log.ts')).readLog(context, runner, { ...input, signal });
  }),
];
