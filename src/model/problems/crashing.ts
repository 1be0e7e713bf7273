import type { TaskObject, TaskStatus } from '../task-object.ts';

/** A container that has crashed several times counts as recovered once it has run for at least this long. */
const recoveredMs = 20_000;
/** A start that follows a failure later than this has another reason. */
const backoffMsMax = 90_000;
/** A container that exits with 0 sooner than this, and is restarted, has not done any work. */
const shortRunMs = 10_000;

/** `(137) because it ran out of memory` */
export function exitText({ exitCode, oomKilled }: Pick<TaskStatus, 'exitCode' | 'oomKilled'>): string {
  return `(${exitCode ?? '?'})${oomKilled ? ' because it ran out of memory' : ''}`;
}

/** The ends of the last failed runs in a task's slot, oldest first. A move to another node doesn't clear them. */
export function crashesOf({ earlierFailuresMs = [], failuresMs = [] }: TaskObject): number[] {
  return [...earlierFailuresMs, ...failuresMs];
}

/** A container that keeps crashing may be running most of the time, so it has to outlast its earlier runs. */
export function isCrashing(task: TaskObject, nowMs: number): boolean {
  const { desired, status } = task;
  const { state, exitCode, startedMs, finishedMs } = status;
  if (desired !== 'running') return false;
  if (state === 'restarting') return exitCode !== 0 || (finishedMs ?? 0) - (startedMs ?? 0) < shortRunMs;
  const [beforeMs, lastMs] = crashesOf(task).slice(-2);
  if (state === 'exited' || beforeMs === undefined || lastMs === undefined) return false;
  const waitedMs = Math.min(backoffMsMax, (state === 'running' ? (startedMs ?? 0) : nowMs) - lastMs);
  return nowMs - lastMs - Math.max(0, waitedMs) < Math.max(recoveredMs, 2 * (lastMs - beforeMs));
}

/** When the kernel last killed the container, or one of its processes, for memory; null if that is not known. */
export function oomKilledMsOf({ status, lastFailure, failuresMs }: TaskObject): number | null {
  return status.oomKilledMs ?? (lastFailure?.oomKilled === true ? failuresMs?.at(-1) : null) ?? null;
}
