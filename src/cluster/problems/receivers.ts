import { testReceiver } from '../../model/problems/fix-actions.ts';
import { advice } from '../../model/problems/fix.ts';
import { outboxRecords } from '../../model/problems/notifications.ts';
import { recordsOf } from '../state/records.ts';
import type { Facts, Finding } from './finding.ts';

export function* failingReceivers({ view }: Facts): Iterable<Finding> {
  for (const { key: name, value } of recordsOf(view, outboxRecords)) {
    const { failure, rejected = [] } = value;
    const about = {
      kind: 'delivery-failed',
      severity: 'warning',
      subject: { type: 'receiver', name },
    } as const;
    const test = testReceiver(name);
    const fix = advice`check it with \`${test}\`, or replace it with \`flotilla notify add ${name} URL\``;
    if (failure !== undefined)
      yield {
        ...about,
        title: 'Not delivered',
        sinceMs: failure.sinceMs,
        cause:
          failure.isFinal === true
            ? `${name} has refused a message, which is not sent again`
            : `messages to ${name} can't be delivered, and are tried again`,
        detail: failure.message,
        fix,
      };
    for (const { address, sinceMs, message } of rejected)
      yield {
        ...about,
        key: `address/${address}`,
        title: 'Address rejected',
        sinceMs,
        cause: `the mail server of ${name} rejects ${address}, which therefore gets no messages`,
        detail: message,
        fix: advice`add ${name} again without that address, or repair the mailbox and run \`${test}\``,
      };
  }
}
