import type { ListedBackupSchedule } from '../../api/schedules.ts';
import { AppError } from '../../base/app-error.ts';
import { withoutLogins } from '../../base/shown-url.ts';
import type { Backups } from '../../manager/schedules/backups.ts';
import { scheduleProblem, scheduleText } from '../../model/cron.ts';
import type { BackupPlan } from '../../model/schedules.ts';
import { pathExists } from '../../os/files.ts';
import type { ManagerContext } from '../context.ts';
import { openFor } from '../volume-data/backup.ts';

const keepMax = 10_000;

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
  if (!/^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,62}$/.test(name))
    throw refusal(
      `${JSON.stringify(name)} is not a valid name`,
      'use up to 63 letters, digits, "_", "." and "-"',
    );
  const problem = scheduleProblem(plan);
  if (problem !== null) throw refusal(problem.message, problem.hint);
  if (plan.keep < 1 || plan.keep > keepMax)
    throw refusal(`can't keep ${plan.keep} backups`, `keep 1 to ${keepMax}`);
  const { source } = plan;
  if (source.kind === 'volume') {
    const command = { context, holds: await context.holds(), signal, nodeOf: context.queries.node };
    await openFor(command, source.name, { ...source, isToCreate });
  } else if (!source.dir.startsWith('/') || source.dir.includes('\0'))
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

export function listed({
  name,
  plan,
  nextMs,
  runs,
}: ReturnType<Backups['list']>[number]): ListedBackupSchedule {
  const { source, keep } = plan;
  const places =
    source.kind === 'store'
      ? { source: 'store', target: source.dir }
      : {
          source: `volume ${source.name}${source.command === undefined ? '' : ' (dump)'}`,
          target: withoutLogins(source.repository['RESTIC_REPOSITORY'] ?? ''),
        };
  return { name, ...places, schedule: scheduleText(plan), keep, nextMs, runs };
}

function refusal(message: string, hint: string): AppError {
  return new AppError({ code: 'CLUSTER_BACKUP_REFUSED', message, hint });
}
