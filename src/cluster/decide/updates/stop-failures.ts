import type { AgentReport } from '../../../model/assignment.ts';
import { type StopFailure, stopFailures } from '../../../model/services/stop-failure.ts';
import type { Change } from '../../../model/transaction.ts';
import { putRecord, recordsOf, removeRecord } from '../../state/records.ts';
import { get, type View } from '../../state/view.ts';

const keptMax = 100;
const messageLengthMax = 1_000;

/** Records the failed `pre_stop` hooks of a report, each only once. The newest of the cluster are kept. */
export function decideStopFailures(
  view: View,
  { nodeId, tasks }: Pick<AgentReport, 'nodeId' | 'tasks'>,
): Change[] {
  const stored = new Map(recordsOf(view, stopFailures).map(({ key, value }) => [key, value]));
  const all = new Map(stored);
  for (const { taskId, status } of tasks) {
    const task = get(view, 'task', taskId);
    if (status.stopFailure === undefined || task?.nodeId !== nodeId) continue;
    const { containerId, containerName, projectName, serviceName } = task;
    const { timeMs, message } = status.stopFailure;
    const names = { containerId, containerName, projectName, serviceName };
    all.set(containerId, { ...names, timeMs, message: message.slice(0, messageLengthMax) });
  }
  return [...all.values()].sort(newestFirst).flatMap((one, index) => {
    const before = stored.get(one.containerId);
    if (index >= keptMax) return before === undefined ? [] : removeRecord(stopFailures, one.containerId);
    return before?.timeMs === one.timeMs ? [] : putRecord(stopFailures, one.containerId, one);
  });
}

export function lastStopFailure(
  view: View,
  of: Pick<StopFailure, 'projectName' | 'serviceName'>,
): StopFailure | undefined {
  return recordsOf(view, stopFailures)
    .map(({ value }) => value)
    .sort(newestFirst)
    .find((one) => one.projectName === of.projectName && one.serviceName === of.serviceName);
}

function newestFirst(a: StopFailure, b: StopFailure): number {
  return b.timeMs - a.timeMs;
}
