import { isAppError } from '../../../base/app-error.ts';
import { shutdownOf } from '../../../model/node-availability.ts';
import { get, type View } from '../../state/view.ts';
import { copyOf, type Standby, standbysOf } from './groups.ts';
import { standbyNode } from './rounds.ts';

/* A node that shuts down hands its data over: it stops the writers, and then gets one more standby copy. */

/** When the shutdown of the group's node began; undefined unless that node has stopped its writers. */
export function stoppedForShutdownMs(view: View, { group }: Standby): number | undefined {
  const shutdown = shutdownOf(get(view, 'node', group.nodeId));
  return shutdown?.hasStoppedWriters === true ? shutdown.sinceMs : undefined;
}

/** Whether the copy has every write, because nothing has run on the volumes since it was made. */
export function isHandedOver(view: View, standby: Standby): boolean {
  const shutdownMs = stoppedForShutdownMs(view, standby);
  return shutdownMs !== undefined && copyOf(view, standby)?.shutdownMs === shutdownMs;
}

/**
 * Whether the group's node is expected back with writes that the copy lacks. If all managers have rebooted, too, it may
 * have found no leader to announce its shutdown to.
 */
export function isRebootAwaited(view: View, standby: Standby): boolean {
  const node = get(view, 'node', standby.group.nodeId);
  return (
    (shutdownOf(node) !== undefined || node?.isUnconfirmed === true) && !isHandedOver(view, standby)
  );
}

/** Counts the groups of a node that lack their last copy: those that can still get it, and the others. */
export function countHandovers(
  view: View,
  nodeId: string,
  nowMs: number,
): { readonly copyingCount: number; readonly uncopiedCount: number } {
  const open = standbysOf(view).filter(
    (one) => one.isDeclared && one.group.nodeId === nodeId && !isHandedOver(view, one),
  );
  const copyingCount = open.filter((one) => canBeCopied(view, one, nowMs)).length;
  return { copyingCount, uncopiedCount: open.length - copyingCount };
}

function canBeCopied(view: View, standby: Standby, nowMs: number): boolean {
  if (standby.record.emptied !== undefined) return false;
  try {
    standbyNode(view, standby, nowMs);
    return true;
  } catch (error) {
    if (isAppError(error, 'CLUSTER_STANDBY_FAILED')) return false;
    throw error;
  }
}
