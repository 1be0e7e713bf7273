import type { Clock } from '../base/clock.ts';
import { waitUntil } from '../base/wait-until.ts';
import { get } from '../cluster/state/view.ts';
import type { ClusterStore } from './store/store.ts';

/** With a full disk, the record can't be written, and the daemon still has to answer. */
const registrationMsMax = 15_000;

/** Resolves when the store has this node. A new store only gets it with the first message of the node's agent. */
export function whenRegistered(store: ClusterStore, nodeId: string, clock: Clock): Promise<void> {
  return waitUntil(
    () => get(store.view(), 'node', nodeId) !== undefined,
    (check) => store.onCommit(check),
    { clock, msMax: registrationMsMax },
  );
}
