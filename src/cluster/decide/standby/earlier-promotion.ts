import { standbyRecords } from '../../../model/standby/standby.ts';
import type { Change } from '../../../model/transaction.ts';
import { putRecord, recordsOf } from '../../state/records.ts';
import { get, type View } from '../../state/view.ts';
import { standbyNamed } from './groups.ts';

/** `changes` note that a command has now named the volume. */
export type EarlierPromotion = { readonly copiedMs: number; readonly changes: readonly Change[] };

/** A script that promotes each volume in turn, or repeats its command, has ended after this time. */
const scriptMsMax = 15 * 60_000;

/**
 * Finds the failover or the promotion that has already done what `volume promote NAME` is meant to do.
 * That command must then neither fail nor promote the next copy, which would lose further writes.
 */
export function earlierPromotionOf(view: View, name: string, nowMs: number): EarlierPromotion | null {
  const statusOf = (nodeId = ''): string | undefined => get(view, 'node', nodeId)?.status;
  const isRecent = (timeMs = -Infinity): boolean => nowMs - timeMs <= scriptMsMax;
  const standby = standbyNamed(view, name);
  if (statusOf(standby?.group.nodeId) !== 'ready' || standby?.record.emptied) return null;
  for (const { key, value } of recordsOf(view, standbyRecords)) {
    const { promoted, askedMs, formerNodeId } = value;
    if (promoted === undefined) continue;
    const isFormerDown = statusOf(formerNodeId) === 'down';
    // Once the former node is back, a repeated command is meant to return the volume to it.
    if (isFormerDown && isRecent(askedMs?.[name])) return { copiedMs: promoted.copiedMs, changes: [] };
    if (!promoted.names.includes(name) || !(isFormerDown || isRecent(promoted.timeMs))) continue;
    const names = promoted.names.filter((one) => one !== name);
    const told = putRecord(standbyRecords, key, {
      ...value,
      promoted: { ...promoted, names },
      askedMs: { ...askedMs, [name]: nowMs },
    });
    return { copiedMs: promoted.copiedMs, changes: [told] };
  }
  return null;
}
