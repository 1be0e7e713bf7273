import { messageOf } from '../../base/app-error.ts';
import { nextFrequentMs } from '../../cluster/schedules/frequent-runs.ts';
import { keptRuns } from '../../cluster/schedules/timetable.ts';
import { changesCollection, recordOf, recordsOf } from '../../cluster/state/records.ts';
import type { View } from '../../cluster/state/view.ts';
import {
  type BackupPlan,
  backupRecords,
  type FrequentRecord,
  frequentRecords,
  isOpen,
  type Run,
} from '../../model/schedules/schedules.ts';
import type { Controller, Due } from '../runner.ts';
import {
  backupMsMax,
  interruptedText,
  messageLengthMax,
  type PerformBackup,
  withoutSecrets,
} from './backup-run.ts';
import type { ScheduleParts } from './parts.ts';

type DueBackup = Due & { readonly plan: BackupPlan };

const costsMax = 3;

/** Makes the backups of `--every`. They have no queue, so that they wait for no other run, and for no rehearsal. */
export function frequentBackups(parts: ScheduleParts, perform: PerformBackup): Controller<DueBackup> {
  return {
    name: 'frequent backups',
    deadlineMs: backupMsMax,
    concerns: ({ events }) => changesCollection(events, backupRecords),
    due: (view) =>
      recordsOf(view, backupRecords).flatMap(({ key, value: { plan } }) => {
        const atMs = nextFrequentMs(view, key, parts.clock.nowMs());
        return atMs === null
          ? []
          : { key, atMs: hasOpenRun(view, key) ? 0 : atMs, plan, isCancellable: true };
      }),
    run: (due, signal) => runOnce({ ...parts, perform }, due, signal),
  };
}

async function runOnce(
  parts: ScheduleParts & { readonly perform: PerformBackup },
  { key: name, plan }: DueBackup,
  signal: AbortSignal,
): Promise<void> {
  const { store, clock, log, perform } = parts;
  // A former leader has left this run open.
  if (hasOpenRun(store.view(), name))
    return update(parts, name, (now) => ({ ...now, runs: now.runs.map(asEnded) }));
  const timeMs = clock.nowMs();
  const run: Run = {
    id: `every-${timeMs}`,
    trigger: 'schedule',
    timeMs,
    startedMs: timeMs,
    state: 'running',
  };
  await update(parts, name, (now) => ({ ...now, runs: keptRuns([run, ...now.runs]) }));
  const cost: number[] = [];
  const onSaved = (costMs: number): void => void cost.push(Math.round(costMs));
  const [state, text] = await perform({ name, plan, trigger: 'interval', onSaved }, signal).then(
    (made) => ['succeeded', made] as const,
    (error: unknown) => ['failed', messageOf(error)] as const,
  );
  const message = withoutSecrets(store.view(), plan, text).slice(0, messageLengthMax);
  if (state === 'failed') log.warn('manager.backup-failed', { schedule: name, error: message });
  const ended: Run = { ...run, state, message, endedMs: clock.nowMs() };
  await update(parts, name, ({ runs, costsMs }) => ({
    runs: runs.map((one) => (one.id === run.id ? ended : one)),
    costsMs: [...cost, ...costsMs].slice(0, costsMax),
  }));
}

function hasOpenRun(view: View, name: string): boolean {
  return recordOf(view, frequentRecords, name)?.value.runs.some(isOpen) === true;
}

function asEnded(run: Run): Run {
  return isOpen(run) ? { ...run, state: 'failed', message: interruptedText } : run;
}

function update(
  { records }: ScheduleParts,
  name: string,
  change: (now: FrequentRecord) => FrequentRecord,
): Promise<void> {
  return records.edit((table) => {
    if (table.get(backupRecords, name)?.plan.everyMs !== undefined)
      table.put(
        frequentRecords,
        name,
        change(table.get(frequentRecords, name) ?? { runs: [], costsMs: [] }),
      );
  });
}
