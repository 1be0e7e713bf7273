import type { ServiceObject } from '../../model/objects.ts';
import { type Frequency, frequencyFor } from '../../model/schedules/frequency.ts';
import { backupRecords, frequentRecords, type Run } from '../../model/schedules/schedules.ts';
import { resultOf } from '../decide/revisions/deployment-result.ts';
import { skewMsMax } from '../../model/backups/protection.ts';
import { isOneOff, isWorking } from '../decide/run-once.ts';
import { recordOf } from '../state/records.ts';
import { get, revisionsOfProject, servicesOfProject, tasksOfService, type View } from '../state/view.ts';

/** How often a schedule makes backups now; null if it only has its `cron`. */
export function frequencyOf(view: View, name: string): Frequency | null {
  const everyMs = recordOf(view, backupRecords, name)?.value.plan.everyMs;
  return everyMs === undefined
    ? null
    : frequencyFor(everyMs, recordOf(view, frequentRecords, name)?.value.costsMs ?? []);
}

/** The runs of a schedule, together with its frequent ones; newest first. */
export function allRunsOf(view: View, name: string, nowMs: number): readonly Run[] {
  const runs = recordOf(view, backupRecords, name)?.value.runs ?? [];
  const frequent = recordOf(view, frequentRecords, name)?.value.runs;
  // A run in the future was made while a clock was wrong, and must not hide the results since.
  const orderOf = ({ timeMs }: Run): number => (timeMs > nowMs + skewMsMax ? 0 : timeMs);
  return frequent === undefined
    ? runs
    : [...runs, ...frequent].toSorted((a, b) => orderOf(b) - orderOf(a));
}

/** When the next frequent run begins, which is an interval after the last run of any kind; null: never. */
export function nextFrequentMs(view: View, name: string, nowMs: number): number | null {
  const frequency = frequencyOf(view, name);
  if (frequency === null || recordOf(view, backupRecords, name)?.value.pausedMs !== undefined)
    return null;
  const starts = allRunsOf(view, name, nowMs).flatMap(({ startedMs = Infinity }) =>
    startedMs <= nowMs ? startedMs : [],
  );
  return Math.max(nowMs, Math.max(...starts) + frequency.intervalMs);
}

/** A one-off service in `compose run` has no deployment, and may be a forgotten shell. */
const runMsMax = 10 * 60_000;

/**
 * Names the container in which an open deployment runs a one-off service or a step of `pre_start`, or in which `compose
 * run` has just begun a one-off service. Other runs and jobs don't count, because they could keep all backups away.
 */
export function runningMigration(view: View, projectName: string, nowMs: number): string | undefined {
  const services = servicesOfProject(view, projectName);
  const isOpen = revisionsOfProject(view, projectName).some((one) => resultOf(one) === 'running');
  const isAwaited = ({ run, createdMs }: ServiceObject): boolean =>
    run === undefined
      ? isOpen
      : nowMs - createdMs < runMsMax &&
        services.some((one) => one.name === run.of && isOneOff(view, one));
  return services
    .filter(isAwaited)
    .flatMap(({ id }) => tasksOfService(view, id))
    .find((task) => get(view, 'node', task.nodeId ?? '')?.status === 'ready' && isWorking(view, task))
    ?.containerName;
}
