import type { Duty } from '../manager/runner.ts';
import { receiverRecords } from '../model/problems/notifications.ts';
import { hasRecordOf } from '../model/record.ts';
import { asManager, type Context } from './context.ts';

/** The leader's work that needs actions. Only call it on a manager. */
export function dutiesOf(context: Context): Duty[] {
  return [
    {
      isNeeded: (objects) => hasRecordOf(objects, receiverRecords),
      load: async (term) => (await import('./notifications/lead.ts')).lead(asManager(context), term),
    },
  ];
}
