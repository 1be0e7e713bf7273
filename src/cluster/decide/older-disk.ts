import type { NodeActivity } from '../../model/assignment.ts';
import { dataText } from '../../model/data/data-record.ts';
import type { NodeObject } from '../../model/objects.ts';
import { tasksOfNode, type View } from '../state/view.ts';
import { currentData } from './locations/node-data.ts';

/** A running node marks its disk every few seconds (membership/disk-mark.ts). */
const markAgeMsMax = 10_000;
const dataMax = 100;

/**
 * Notices that a node has booted from an older copy of its disk: the disk says that the machine was off at a time
 * when it is known to have run. In: the node before its introduction. Out: null if there is no such sign.
 */
export function olderDiskOf(
  view: View,
  node: NodeObject,
  { off, nowMs }: { readonly off: NonNullable<NodeActivity['off']>; readonly nowMs: number },
): NodeObject['olderDisk'] | null {
  const wasOff = (timeMs: number): boolean => timeMs > off.fromMs + markAgeMsMax && timeMs < off.toMs;
  const aheadMs = off.nowMs - nowMs;
  const { lastHeardMs = 0 } = node;
  // NOTE: the clocks may have differed as they do now, or the node's one may only be wrong since its boot.
  const heard = wasOff(lastHeardMs) && wasOff(lastHeardMs + aheadMs) ? [lastHeardMs] : [];
  const starts = tasksOfNode(view, node.id).flatMap(({ status }) => status.startedMs ?? []);
  const signs = [...heard, ...starts.filter(wasOff)];
  if (signs.length === 0) return null;
  return {
    stateMs: off.fromMs,
    ranUntilMs: signs.reduce((a, b) => Math.max(a, b)),
    noticedMs: nowMs,
    data: currentData(view, node).slice(0, dataMax).map(dataText),
  };
}
