import { isSameJson } from '../../base/record.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import type { View } from '../state/view.ts';
import { isReliable, stateOf } from './remote-tasks.ts';

/** Whether nodes may send connections to the wrong place for as long as they don't know of this event. */
export function isWithdrawal(view: View, event: StoreEvent): boolean {
  const [before, now] = event.kind === 'put' ? [event.previous, event.object] : [event.object, null];
  if (before?.kind === 'node') return now?.kind !== 'node' || (isReliable(before) && !isReliable(now));
  if (before?.kind !== 'task') return false;
  const state = stateOf(view, before);
  if (state !== 'serving' && state !== 'running') return false;
  if (now?.kind !== 'task' || ![state, 'serving'].includes(stateOf(view, now))) return true;
  const { closedPort } = now.status;
  return (
    now.attachments !== before.attachments ||
    now.ports !== before.ports ||
    (closedPort !== undefined && !isSameJson(closedPort, before.status.closedPort))
  );
}
