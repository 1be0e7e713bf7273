import { type Frequency, frequencyFor } from '../../model/schedules/frequency.ts';
import { backupRecords, frequentRecords, type Run } from '../../model/schedules/schedules.ts';
import { isOneOff, isWorking } from '../decide/run-once.ts';
import { recordOf } from '../state/records.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';

/** How often a schedule makes backups now; null if it only has its `cron`. */
export function frequencyOf(view: View, name: string): Frequency | null {
  const everyMs = recordOf(view, backupRecords, name)?.value.plan.everyMs;
  return everyMs === undefined
    ? null
    : frequencyFor(everyMs, recordOf(view, frequentRecords, name)?.value.costsMs ?? []);
}

/** The runs of a schedule, together with its frequent ones; newest first. */
export function allRunsOf(view: View, name: string): readonly Run[] {
  const runs = recordOf(view, backupRecords, name)?.value.runs ?? [];
  const frequent = recordOf(view, frequentRecords, name)?.value.runs;
  return frequent === undefined ? runs : [...runs, ...frequent].toSorted((a, b) => b.timeMs - a.timeMs);
}

/** When the next frequent run begins, which is an interval after the last run of any kind; null: never. */
export function nextFrequentMs(view: View, name: string, nowMs: number): number | null {
  const frequency = frequencyOf(view, name);
  if (frequency === null || recordOf(view, backupRecords, name)?.value.pausedMs !== undefined)
    return null;
  // NOTE: a run in the future means that a clock was wrong.
  const starts = allRunsOf(view, name).flatMap(({ startedMs = Infinity }) =>
    startedMs <= nowMs ? startedMs : [],
  );
  return Math.max(nowMs, Math.max(...starts) + frequency.intervalMs);
}

/**
 * Whether a one-off service of an application is at work, also through `compose run`, or a step of `pre_start`. Other
 * runs and scheduled jobs don't count, because they could keep all backups away.
 */
export function isMigrationRunning(view: View, projectName: string): boolean {
  const services = servicesOfProject(view, projectName);
  return services.some(
    ({ id, run }) =>
      (run === undefined || services.some((one) => one.name === run.of && isOneOff(view, one))) &&
      tasksOfService(view, id).some(
        (task) => get(view, 'node', task.nodeId ?? '')?.status === 'ready' && isWorking(view, task),
      ),
  );
}
