import { standbyRecords } from '../../../model/standby/standby.ts';
import type { Change } from '../../../model/transaction.ts';
import { putRecord, recordsOf } from '../../state/records.ts';
import { get, type View } from '../../state/view.ts';
import { standbyNamed } from './groups.ts';

/** `changes` note that a command has now named the volume, so the next command promotes it again. */
export type EarlierPromotion = { readonly copiedMs: number; readonly changes: readonly Change[] };

/** A script that promotes each volume in turn has ended after this time. */
const scriptMsMax = 15 * 60_000;

/**
 * Finds the failover, or the promotion of a companion, that has already done what `volume promote NAME` is meant to do.
 * That command must then neither fail nor promote the next copy, which would lose further writes.
 */
export function earlierPromotionOf(view: View, name: string, nowMs: number): EarlierPromotion | null {
  const statusOf = (nodeId = ''): string | undefined => get(view, 'node', nodeId)?.status;
  const standby = standbyNamed(view, name);
  if (statusOf(standby?.group.nodeId) !== 'ready' || standby?.record.emptied) return null;
  for (const { key, value } of recordsOf(view, standbyRecords)) {
    const { promoted, formerNodeId } = value;
    if (promoted?.names.includes(name) !== true) continue;
    if (nowMs - promoted.timeMs > scriptMsMax && statusOf(formerNodeId) !== 'down') continue;
    const names = promoted.names.filter((one) => one !== name);
    const told = putRecord(standbyRecords, key, { ...value, promoted: { ...promoted, names } });
    return { copiedMs: promoted.copiedMs, changes: [told] };
  }
  return null;
}
