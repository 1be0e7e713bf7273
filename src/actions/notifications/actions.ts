import { listReceivers, putReceiver, removeReceiver, testReceiver } from '../../api/notifications.ts';
import { type Action, managerAction } from '../action.ts';

const load = (): Promise<typeof import('./receivers.ts')> => import('./receivers.ts');

/** The receivers of notifications. Their code is loaded by the first call. */
export const notificationActions: readonly Action[] = [
  managerAction(listReceivers, async (context) => (await load()).list(context)),
  managerAction(putReceiver, async (context, input, { warn }) =>
    (await load()).put(context, input, warn),
  ),
  managerAction(removeReceiver, async (context, { name }) => (await load()).remove(context, name)),
  managerAction(testReceiver, async (context, { name }, { signal }) =>
    (await load()).test(context, name, signal),
  ),
];
