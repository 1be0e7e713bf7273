import { humanDuration } from '../../base/units.ts';
import { lossRecords, openLossOf, type SuspectedLoss } from '../../model/backups/records.ts';
import { isFinished, lastTried, pauseRecords, runRecords, stateText } from '../../model/git.ts';
import {
  acceptBackupLoss,
  cancelJobRun,
  deployBranch,
  restoreApplication,
  restoreVolume,
  resumeBackups,
  resumePushes,
  runBackup,
} from '../../model/problems/fix-actions.ts';
import { advice } from '../../model/problems/fix.ts';
import {
  type BackupPlan,
  type BackupRecord,
  backupRecords,
  isOpen,
  jobRecords,
  lastResult,
  type Run,
  frequentRecords,
} from '../../model/schedules/schedules.ts';
import { subjectOf } from '../../model/schedules/backup-settings.ts';
import { scopedName } from '../../model/services/names.ts';
import { isDelayed } from '../schedules/backup-runs.ts';
import { jobsOfProject } from '../schedules/job-deployment.ts';
import { recordOf, recordsOf } from '../state/records.ts';
import { allOf, servicesOfProject } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { releaseOf } from '../decide/releases/release-outcome.ts';
import { allRunsOf, frequencyOf } from '../schedules/frequent-runs.ts';

type Failure = Pick<Finding, 'kind' | 'title' | 'cause' | 'detail' | 'sinceMs' | 'fix'>;

/** With `concurrency: queue`, no run is skipped, so a run that has waited this long shows that one hangs. */
const queuedMsMax = 60 * 60_000;
/** Backups are made one at a time, and a large one takes hours. */
const backupLateMsMax = 6 * 60 * 60_000;
const frequentLateMsMax = 30 * 60_000;

/** Only jobs with a schedule: whoever starts a job by hand sees its result. */
export function* failingJobs({ view, nowMs }: Facts): Iterable<Finding> {
  for (const { value } of recordsOf(view, jobRecords)) {
    const { projectName, runs, queuedMs } = value;
    const job = jobsOfProject(view, projectName).find((one) => one.name === value.name);
    if (job?.desired !== 'running' || (job.spec.triggers?.schedule ?? []).length === 0) continue;
    const name = scopedName(projectName, value.name);
    const open = runs.find(isOpen);
    const isBlocking =
      open !== undefined &&
      (runs.some((one) => one.state === 'skipped' && one.timeMs > open.timeMs) ||
        nowMs - (queuedMs ?? nowMs) > queuedMsMax);
    const failure = isBlocking
      ? hungRun(name, open, nowMs)
      : failedRun({
          kind: 'job-failed',
          title: 'Job failed',
          name,
          runs,
          fix: `correct what \`flotilla job logs ${name}\` shows; the next successful run ends this problem`,
        });
    if (failure !== null)
      yield {
        ...failure,
        key: 'runs',
        severity: 'warning',
        subject: { type: 'job', name },
        projectName,
        serviceName: value.name,
      };
  }
}

function hungRun(name: string, { timeMs, container }: Run, nowMs: number): Failure {
  const span = humanDuration((nowMs - timeMs) / 1000).toLowerCase();
  return {
    kind: 'job-hung',
    title: 'Job hangs',
    sinceMs: timeMs,
    cause: `a run of ${name} has not ended after ${span}, so its next runs can't start`,
    fix: advice`cancel it with \`${cancelJobRun(container ?? '')}\`, and give the job a time limit with \`x-timeout\``,
  };
}

/** It counts from the first failure since the last success. */
function failedRun(
  of: Pick<Finding, 'kind' | 'title' | 'fix'> & { name: string; runs: readonly Run[] },
): Failure | null {
  const { kind, title, name, runs, fix } = of;
  const last = lastResult(runs);
  if (last?.state !== 'failed') return null;
  const successMs = runs.find((one) => one.state === 'succeeded')?.timeMs ?? -Infinity;
  const first = runs.findLast((one) => one.state === 'failed' && one.timeMs > successMs) ?? last;
  const code = (last.exitCode ?? 0) === 0 ? '' : ` (exit code ${last.exitCode})`;
  return {
    kind,
    title,
    sinceMs: first.endedMs ?? first.timeMs,
    cause: `the last run of ${name} failed${code}`,
    detail: last.message,
    fix,
  };
}

export function* failingBackups(facts: Facts): Iterable<Finding> {
  const { view } = facts;
  for (const { key: name, value, createdMs } of recordsOf(view, backupRecords)) {
    const { source } = value.plan;
    const volume =
      source.kind === 'volume' ? allOf(view, 'volume').find((one) => one.name === source.name) : null;
    const projectName = source.kind === 'application' ? source.name : (volume?.projectName ?? undefined);
    const about = { subject: { type: 'backup', name }, projectName };
    const isGone =
      source.kind === 'application'
        ? servicesOfProject(view, source.name).length === 0
        : volume === undefined;
    const fix = isGone
      ? `${subjectOf(source)} is gone; bring it back, or remove the schedule, whose backups stay: ` +
        `\`flotilla backup rm ${name}\``
      : advice`remove the cause, and try again: \`${runBackup(name)}\``;
    const failure =
      pausedBackup(name, value) ??
      (isDelayed(value)
        ? null
        : failedRun({ kind: 'backup-failed', title: 'Backup failed', name, runs: value.runs, fix })) ??
      lateFrequentBackup(facts, name, fix) ??
      overdueBackup(facts, { ...value, name, createdMs });
    if (failure !== null) yield { ...failure, ...about, key: 'runs', severity: 'critical' };
    const loss = shrunkBackup(facts, name, source);
    if (loss !== null) yield { ...loss, ...about, severity: 'critical' };
  }
}

/** Reports two failed frequent runs in a row, or one that doesn't end. The next run makes up for a single failure. */
function lateFrequentBackup({ view, nowMs }: Facts, name: string, fix: Finding['fix']): Failure | null {
  const frequency = frequencyOf(view, name);
  if (frequency === null) return null;
  const runs = allRunsOf(view, name, nowMs);
  if (runs.filter((one) => !isOpen(one))[1]?.state === 'failed' && lastResult(runs)?.state === 'failed')
    return failedRun({ kind: 'backup-failed', title: 'Backup failed', name, runs, fix });
  const open = recordOf(view, frequentRecords, name)?.value.runs.find(isOpen);
  // The first backup uploads all data.
  const lateMsMax =
    lastResult(runs) === undefined ? backupLateMsMax : frequency.intervalMs + frequentLateMsMax;
  if (open === undefined || nowMs - open.timeMs <= lateMsMax) return null;
  return {
    kind: 'backup-overdue',
    title: 'Backup overdue',
    sinceMs: open.timeMs,
    cause: `a run of ${name} has not ended after ${humanDuration((nowMs - open.timeMs) / 1000).toLowerCase()}`,
    detail: open.message,
    fix:
      open.message === undefined
        ? 'it may have much to upload: let it end'
        : 'let what it waits for end, or cancel that',
  };
}

function shrunkBackup({ view }: Facts, name: string, source: BackupPlan['source']): Failure | null {
  const loss = openLossOf(recordOf(view, lossRecords, name)?.value);
  if (loss === undefined) return null;
  const restore = advice`${restoreAdvice(source, loss)}, and then run \`${runBackup(name).command}\``;
  return {
    kind: 'backup-shrunk',
    title: 'Data may be lost',
    cause: `${loss.cause} since backup ${loss.backup}, which schedule ${name} therefore keeps`,
    fix: advice`to get the data back, ${restore}; if it was deleted on purpose: \`${acceptBackupLoss(name)}\``,
  };
}

function restoreAdvice(source: BackupPlan['source'], { backup, volume }: SuspectedLoss): Finding['fix'] {
  if (volume !== undefined) return advice`run \`${restoreVolume(volume, backup)}\``;
  if (source.kind === 'application')
    return advice`run \`${restoreApplication(source.name, backup)}\`, which replaces all of the application's data`;
  if (source.kind !== 'volume') return 'restore the store from that backup (see docs/recovery.md)';
  return source.command === undefined
    ? advice`run \`${restoreVolume(source.name, backup)}\``
    : `run \`flotilla volume restore --snapshot ${backup} --load COMMAND ${source.name}\``;
}

function pausedBackup(name: string, { pausedMs }: BackupRecord): Failure | null {
  if (pausedMs === undefined) return null;
  return {
    kind: 'backup-paused',
    title: 'Backup paused',
    sinceMs: pausedMs,
    cause: `schedule ${name} has been paused since the store was restored, so it makes no backups`,
    fix: advice`once the data is restored: \`${resumeBackups(name)}\``,
  };
}

function overdueBackup(
  { view, nowMs, nextTime }: Facts,
  { name, plan, runs, createdMs }: BackupRecord & { readonly name: string; readonly createdMs: number },
): Failure | null {
  const success = runs.find((one) => one.state === 'succeeded');
  const dueMs = nextTime(plan, success?.endedMs ?? createdMs) ?? Infinity;
  if (nowMs - dueMs <= backupLateMsMax) return null;
  const ahead = recordsOf(view, backupRecords).find(({ value }) =>
    value.runs.some((one) => one.state === 'running'),
  );
  const isQueued = ahead !== undefined && runs.findLast(isOpen)?.state === 'waiting';
  return {
    kind: 'backup-overdue',
    title: 'Backup overdue',
    sinceMs: dueMs,
    cause:
      `a backup of ${name} was due ` +
      `${humanDuration((nowMs - dueMs) / 1000).toLowerCase()} ago, and has not been made`,
    detail: isQueued ? `waiting: schedule ${ahead.key} is at work` : runs.findLast(isOpen)?.message,
    fix: advice`\`flotilla backup history ${name}\` shows why, and \`${runBackup(name)}\` makes one now`,
  };
}

export function* failedGitRuns({ view }: Facts): Iterable<Finding> {
  for (const { key: projectName, value: runs } of recordsOf(view, runRecords)) {
    // The command of an upload reports its own failure.
    const last = lastTried(runs.filter((one) => one.upload === undefined || one.state === 'deployed'));
    const release = releaseOf(view, projectName);
    // A failed release is a problem of its own.
    const isListed =
      last?.hasFailedTrial === true || (release?.state === 'failed' && release.id === last?.releaseId);
    // The release of the next run ends that problem, and the old failure must not come back as news.
    const isReplaced = last?.releaseId !== undefined && !runs.every(isFinished);
    const correction = `correct what \`flotilla git logs ${projectName}\` shows`;
    if (last !== undefined && stateText(last) === 'failed' && !isListed && !isReplaced)
      yield {
        kind: 'git-run-failed',
        severity: 'warning',
        title: 'Push failed',
        subject: { type: 'repository', name: projectName },
        projectName,
        sinceMs: last.endedMs,
        cause: `run ${last.number} has failed to deploy ${last.commit?.slice(0, 7) ?? 'the newest commit'}`,
        detail: last.message?.split('\n')[0],
        fix: advice`${correction}; if that needs no push, run \`${deployBranch(projectName)}\``,
      };
  }
}

export function* pausedRepositories({ view }: Facts): Iterable<Finding> {
  for (const { key: projectName, value: sinceMs } of recordsOf(view, pauseRecords))
    yield {
      kind: 'git-paused',
      severity: 'warning',
      title: 'Pushes paused',
      isPlanned: true,
      subject: { type: 'repository', name: projectName },
      projectName,
      sinceMs,
      cause: `the repository of ${projectName} is paused, so pushes are not deployed`,
      fix: advice`when the branch can be deployed again: \`${resumePushes(projectName)}\``,
    };
}

export function* unreachableRepositories({ pollErrors }: Facts): Iterable<Finding> {
  for (const [projectName, detail] of pollErrors)
    yield {
      kind: 'git-unreachable',
      severity: 'warning',
      title: 'Pushes go unnoticed',
      subject: { type: 'repository', name: projectName },
      projectName,
      cause: `the repository of ${projectName} can't be read, so pushes are not deployed`,
      detail,
      fix: `check the Git server; to change the URL or the token: \`flotilla git update ${projectName}\``,
    };
}
