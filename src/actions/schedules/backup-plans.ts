import type { ListedBackupSchedule } from '../../api/schedules.ts';
import { AppError } from '../../base/app-error.ts';
import { withoutLogins } from '../../base/shown-url.ts';
import type { Backups } from '../../manager/schedules/backups.ts';
import { lastBackupRecords } from '../../model/backups/records.ts';
import { addressOf, type BackupStorage } from '../../model/backups/storages.ts';
import { clusterGap } from '../../model/node-version.ts';
import { scheduleProblem, scheduleText } from '../../model/schedules/cron.ts';
import { type BackupPlan, keepAll } from '../../model/schedules/schedules.ts';
import { pathExists } from '../../os/files.ts';
import type { ManagerContext } from '../context.ts';
import { openFor as openApplication } from '../app-backups/backup.ts';
import { openForStore } from '../app-backups/store.ts';
import { checkInput } from '../data-steps/repository.ts';
import { openFor } from '../volume-data/backup.ts';
import { unattended } from '../data-steps/command.ts';
import { allSettings, type Update, withKeptSettings } from '../../model/kept-settings.ts';
import { backupSettings, subjectOf } from '../../model/schedules/backup-settings.ts';
import { Owners } from '../access/owners.ts';
import { frequencyMistake, frequencyText } from '../../model/schedules/frequency.ts';
import { frequencyOf } from '../../cluster/schedules/frequent-runs.ts';

type Named = { readonly name: string; readonly plan: BackupPlan };

/** `stored`: the variables of the storage that the request names. */
type Change = Named &
  Update & {
    readonly stored?: InRepository['repository'] | undefined;
    readonly byDefault?: InRepository['repository'] | undefined;
    readonly warn: (warning: string) => void;
  };

/** The plan that a request leads to. Errors: DAEMON_BAD_REQUEST. */
export function changedPlan(change: Change, existing: readonly Named[]): BackupPlan {
  const former = existing.find((one) => one.name === change.name)?.plan;
  const given = withRepository(change, existing);
  const present = former && { ...former, source: fittingSettings(former.source, given.source) };
  return withKeptSettings({ ...change, settings: backupSettings, present, given });
}

/** The settings of a source only hold for the same data. A dump stops nothing, and a still copy needs no container. */
function fittingSettings(former: BackupPlan['source'], given: BackupPlan['source']): object {
  if (former.kind !== given.kind || subjectOf(former) !== subjectOf(given)) return {};
  if (given.kind !== 'volume') return former;
  if (given.command !== undefined) return { ...former, isToStop: undefined, maxPauseMs: undefined };
  return given.isToStop === true ? { ...former, command: undefined, container: undefined } : former;
}

/** A plan without a repository gets that of a schedule for the same data, at best of the schedule that it changes. */
function withRepository(change: Change, existing: readonly Named[]): BackupPlan {
  const { name, plan, stored, update = false, reset = [] } = change;
  const { source } = plan;
  if (source.kind === 'store') {
    if (stored === undefined) return plan;
    throw refusal('files of the store go to a directory, not to a storage', 'use --store-snapshot');
  }
  const sourcesOf = (some: readonly Named[]): InRepository[] =>
    some.flatMap(({ plan: { source: one } }) =>
      one.kind === 'store' || placeOf(one) === '' ? [] : one,
    );
  const using = (repository: InRepository['repository']): BackupPlan => ({
    ...plan,
    source: { ...source, repository },
  });
  if (stored !== undefined) return using(stored);
  const own = sourcesOf(existing.filter((one) => one.name === name));
  if (placeOf(source) === '') {
    const same = [...own, ...sourcesOf(existing)].find((one) => subjectOf(one) === subjectOf(source));
    const repository = same?.repository ?? (own.length === 0 ? change.byDefault : undefined);
    return repository === undefined ? plan : using(repository);
  }
  // The same repository keeps its password and the variables of its storage.
  const former = own.find((one) => placeOf(one) === placeOf(source));
  const isKept = update && !reset.includes(allSettings) && former !== undefined;
  return isKept ? using({ ...former.repository, ...source.repository }) : plan;
}

/** A warning if the plan replaces the last schedule of other data, as a second `nightly` does. */
export function abandonedBy({ name, plan }: Named, existing: readonly Named[]): string | null {
  const former = existing.find((one) => one.name === name);
  if (former === undefined) return null;
  const subject = subjectOf(former.plan.source);
  const remaining = existing.map((one) => (one === former ? plan : one.plan));
  if (remaining.some((one) => subjectOf(one.source) === subject)) return null;
  return (
    `CLUSTER_BACKUP_ABANDONED: this has replaced ${name}, the only schedule of the ${subject}; ` +
    'to continue those backups, schedule them under another name'
  );
}

function placeOf({ repository }: InRepository): string {
  return addressOf(repository);
}

/** Finds now what would make every backup fail. Errors: CLUSTER_BACKUP_REFUSED; those of `volume backup`. */
export async function checkPlan(
  context: ManagerContext,
  {
    name,
    plan,
    isToCreate = false,
  }: { readonly name: string; readonly plan: BackupPlan; readonly isToCreate?: boolean | undefined },
  signal: AbortSignal,
): Promise<void> {
  checkName(name);
  const problem =
    scheduleProblem(plan) ??
    frequencyMistake(plan) ??
    (plan.everyMs === undefined ? null : clusterGap(context.queries.all('node'), 'frequentBackups'));
  if (problem !== null) throw refusal(problem.message, problem.hint);
  if (plan.keep < 1 || plan.keep > keepAll)
    throw refusal(
      `can't keep ${plan.keep} backups`,
      `keep 1 to ${keepAll}; to remove no backups: --keep all`,
    );
  const { source } = plan;
  if (source.kind !== 'store') await openRepositoryOf(context, { source, isToCreate }, signal);
  else if (!source.dir.startsWith('/') || source.dir.includes('\0'))
    throw refusal(
      `${JSON.stringify(source.dir)} is not an absolute path`,
      'name a directory on the managers',
    );
  else if (!(await pathExists(`${source.dir}/.`)))
    throw refusal(
      `${context.facts.hostname}, the leader, has no directory ${source.dir}`,
      'create or mount it on every manager',
    );
}

/** Of a schedule or a storage. */
export function checkName(name: string): void {
  if (!/^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,62}$/.test(name))
    throw refusal(
      `${JSON.stringify(name)} is not a valid name`,
      'use up to 63 letters, digits, "_", "." and "-"',
    );
}

type InRepository = Exclude<BackupPlan['source'], { readonly kind: 'store' }>;

async function openRepositoryOf(
  context: ManagerContext,
  { source, isToCreate }: { readonly source: InRepository; readonly isToCreate: boolean },
  signal: AbortSignal,
): Promise<void> {
  // Without a repository of its own, the backup of an application would open that of another schedule.
  checkInput({ repository: source.repository });
  const command = await unattended(context, signal);
  if (source.kind === 'volume') {
    await openFor(command, source.name, { ...source, isToCreate });
    return;
  }
  const gap = clusterGap(context.queries.all('node'), 'applicationSchedules');
  if (gap !== null) throw refusal(gap.message, gap.hint);
  const service = source.kind === 'application' ? source.rehearsal?.check?.service : undefined;
  if (
    source.kind === 'application' &&
    service !== undefined &&
    !context.queries.services(source.name).some((one) => one.name === service)
  )
    throw refusal(
      `${source.name} has no service ${service} to run the check`,
      `flotilla compose -p ${source.name} ps`,
    );
  if (source.kind === 'application')
    await openApplication(command, { ...source, project: source.name, isToCreate });
  else await openForStore(context, { ...source, isToCreate }, { signal, warn: () => undefined });
}

function sourceText(source: InRepository): string {
  return `${subjectOf(source)}${'command' in source ? ' (dump)' : ''}`;
}

export function listed(
  context: ManagerContext,
  { name, plan, nextMs, pausedMs, runs }: ReturnType<Backups['list']>[number],
  storages: readonly BackupStorage[],
): ListedBackupSchedule {
  const { source, keep } = plan;
  const frequency = frequencyOf(context.queries.view(), name);
  const places =
    source.kind === 'store'
      ? { source: 'store', target: source.dir }
      : {
          source: sourceText(source),
          target: withoutLogins(placeOf(source)),
          storage: storages.find((one) => one.schedules.includes(name))?.name,
        };
  return {
    name,
    ...places,
    schedule: frequency === null ? scheduleText(plan) : frequencyText(frequency),
    keep,
    nextMs,
    runs,
    plan: source.kind === 'store' ? plan : { ...plan, source: { ...source, repository: {} } },
    projectName: projectOf(context, source),
    provedMs:
      source.kind === 'application'
        ? context.queries.record(lastBackupRecords, `proved/${source.name}`)?.value.timeMs
        : undefined,
    ...(pausedMs === undefined ? {} : { pausedMs }),
  };
}

function projectOf(context: ManagerContext, source: BackupPlan['source']): string | undefined {
  if (source.kind === 'volume') return new Owners(context).ofVolume(source) ?? undefined;
  return source.kind === 'application' ? source.name : undefined;
}

export function refusal(message: string, hint: string): AppError {
  return new AppError({ code: 'CLUSTER_BACKUP_REFUSED', message, hint });
}
