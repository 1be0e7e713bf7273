import { soleWriterMs } from '../data/data-record.ts';
import { leaderlessRuleOf } from '../leaderless-rule.ts';
import type { TaskObject } from '../task-object.ts';

/*
 * The times of `failover: auto`. All are counted from the last contact between the leader and the node with the data:
 *
 * 1. The node's agent stops the containers (`stopAfterMs`).
 * 2. Their lease ends, and a separate process kills them, in case the agent is gone (`leaseFor`).
 * 3. The copy takes over (`failover_after`).
 */

/** The longest lease. Nodes of version 0.5 always use it, so a leader of that version waits long enough for any. */
export const leaseMsMax = 2 * 60_000;

/** The latest stop. It outlasts a slow election, and a later one would confirm more writes that the copy lacks. */
const stopMsMax = 30_000;

/** How long before a failover the lease ends. Finding the node down takes a few seconds, and so does the kill. */
const reserveMs = 15_000;

/** The lease that ends shortly before a copy takes over. */
export function leaseFor(failoverAfterMs: number): number {
  return Math.min(leaseMsMax, failoverAfterMs - reserveMs);
}

/** The lease that the leader has given a task; null if the task has none, or has the times of version 0.5. */
export function leaseOf(task: TaskObject): number | null {
  return leaderlessRuleOf(task).whenCutOff === 'stops-by-lease' ? (task.leaseMs ?? null) : null;
}

/** Whether the task's node has reported the task's present lease. Until then, it may follow the former one. */
export function isLeaseConfirmed(task: TaskObject): boolean {
  return leaseOf(task) === (task.status.leaseMs ?? null);
}

/** For how long a node without a leader lets a sole writer run. */
export function stopAfterMs(task: TaskObject): number {
  const leaseMs = leaseOf(task);
  return leaseMs === null ? soleWriterMs.silent : Math.min(stopMsMax, leaseMs - soleWriterMs.grace);
}

/** For how long a sole writer can write after its node has last heard the leader. */
export function writesForMs(task: TaskObject): number {
  const { silent, grace, margin } = soleWriterMs;
  // A node of version 0.5 renews the lease until it has stopped the container.
  const withoutLeaseMs = silent + grace + (task.awaitsLeader === true ? leaseMsMax : 0);
  return margin + Math.max(leaseOf(task) ?? withoutLeaseMs, task.status.leaseMs ?? withoutLeaseMs);
}
