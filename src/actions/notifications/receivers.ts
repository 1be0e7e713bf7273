import { type ListedReceiver, type ReceiverRequest, receiverSettings } from '../../api/notifications.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { isFinal } from '../../base/failure.ts';
import { outboxesOf } from '../../manager/problems/notifier.ts';
import type { RecordTable } from '../../manager/records.ts';
import {
  emptyOutbox,
  type Notice,
  outboxRecords,
  type Receiver,
  receiverRecords,
} from '../../model/problems/notifications.ts';
import {
  afterDelivery,
  afterRepair,
  isAlarmUnheard,
  type Outcome,
  tidied,
} from '../../model/problems/outbox.ts';
import type { ManagerContext } from '../context.ts';
import { sourceRecords } from '../git/records.ts';
import { newWebhookSecret } from '../git/webhooks.ts';
import { deliver } from './deliver.ts';
import { fittingSettings, readReceiver } from './read-receiver.ts';
import { type Update, withKeptSettings } from '../../model/kept-settings.ts';

const receiversMax = 50;

export function list({ queries, store }: ManagerContext): ListedReceiver[] {
  const isUnheard = isAlarmUnheard(outboxesOf(store.view()));
  return queries.records(receiverRecords).map(({ key: name, value }) => {
    const { type, url, mail, projects, severity, withReleases } = value;
    const outbox = queries.record(outboxRecords, name)?.value;
    const failures = [outbox?.failure, ...(outbox?.rejected ?? [])].flatMap((one) => one?.message ?? []);
    if (type === 'heartbeat' && isUnheard) failures.push('stopped, because alarms reach nobody');
    return {
      name,
      type,
      target: mail?.to.join(', ') ?? new URL(url).host,
      projects,
      severity,
      withReleases,
      waiting: outbox?.messages.length ?? 0,
      failure: failures.join('; ') || null,
    };
  });
}

/** A receiver that is changed keeps its secret and its waiting messages. Errors: DAEMON_NOTIFY_REFUSED, BASE_LIMIT. */
export async function put(
  { records, queries }: ManagerContext,
  { name, body, ...update }: Update & { readonly name: string; readonly body: ReceiverRequest },
  warn: (warning: string) => void,
): Promise<{ readonly type: string; readonly secret?: string }> {
  const warnings: string[] = [];
  const former = queries.record(receiverRecords, name)?.value;
  const request = withKeptSettings({
    ...update,
    settings: receiverSettings,
    present: former && fittingSettings(former, body),
    given: body,
    warn: (one) => warnings.push(one),
  });
  const receiver = readReceiver(name, request);
  const { type } = receiver;
  const newSecret = newWebhookSecret();
  const added = await records.edit((table) => {
    const known = table.get(receiverRecords, name);
    if (known === null && queries.records(receiverRecords).length >= receiversMax)
      throw new AppError({
        code: 'BASE_LIMIT',
        message: `there are already ${receiversMax} receivers`,
        hint: 'remove one: flotilla notify rm NAME',
      });
    if ((known?.type === 'heartbeat') !== (type === 'heartbeat')) table.remove(outboxRecords, name);
    else repair(table, name, receiver);
    const signing = type === 'webhook' ? { secret: known?.secret ?? newSecret } : {};
    table.put(receiverRecords, name, { ...receiver, ...signing });
    return { type, ...signing };
  });
  warnings.push(...warningsAbout(queries, receiver));
  if (warnings.length > 0) warn(warnings.join('; '));
  return added;
}

function warningsAbout(queries: ManagerContext['queries'], { projects, url }: Receiver): string[] {
  const unknown = projects.filter(
    (one) => queries.get('project', one) === null && queries.record(sourceRecords, one) === null,
  );
  const { protocol, port } = new URL(url);
  return [
    ...(unknown.length > 0
      ? [`no such application: ${unknown.join(', ')} (flotilla status lists all applications)`]
      : []),
    ...(protocol === 'smtp:' && port === '465'
      ? ['port 465 usually needs smtps:// instead of smtp://']
      : []),
  ];
}

function repair(table: RecordTable, name: string, receiver: Receiver): void {
  const outbox = table.get(outboxRecords, name);
  if (outbox !== null) table.put(outboxRecords, name, tidied(afterRepair(outbox, receiver)));
}

/** Errors: DAEMON_NOTIFY_NOT_FOUND. */
export function remove({ records }: ManagerContext, name: string): Promise<null> {
  return records.edit((table) => {
    found(table.get(receiverRecords, name), name);
    table.remove(receiverRecords, name);
    table.remove(outboxRecords, name);
    return null;
  });
}

/**
 * A test that is accepted ends the problems of the receiver, and one that is refused is a problem.
 * Errors: DAEMON_NOTIFY_NOT_FOUND, DAEMON_NOTIFY_FAILED.
 */
export async function test(context: ManagerContext, name: string, signal: AbortSignal): Promise<null> {
  const receiver = found(context.queries.record(receiverRecords, name)?.value, name);
  const timeMs = context.clock.nowMs();
  const notice: Notice = {
    event: 'test',
    subject: `receiver ${name}`,
    projectName: null,
    sinceMs: timeMs,
    text: 'notifications arrive here',
  };
  const id = `test-${Buffer.from(context.random.bytes(12)).toString('hex')}`;
  const message = receiver.type === 'heartbeat' ? null : { id, timeMs, notices: [notice], omitted: 0 };
  const note = (outcome: Outcome): Promise<void> =>
    context.records.edit((table) => {
      if (table.get(receiverRecords, name)?.url !== receiver.url) return;
      const delivery = { message, to: receiver.mail?.to ?? [] };
      const outbox = table.get(outboxRecords, name) ?? emptyOutbox;
      table.put(
        outboxRecords,
        name,
        tidied(afterDelivery(outbox, { receiver, delivery, outcome, nowMs: timeMs })),
      );
    });
  const refused = await deliver(context, { receiver, message }, signal).catch(async (error: unknown) => {
    if (isAppError(error, 'DAEMON_NOTIFY_FAILED') && isFinal(error))
      await note({ kind: 'failed', message: error.message, isFinal: true });
    throw error;
  });
  if (refused.some((one) => one.isFinal)) await note({ kind: 'answered', refused });
  if (refused.length > 0)
    throw new AppError({
      code: 'DAEMON_NOTIFY_FAILED',
      message: refused.map((one) => one.message).join('; '),
      hint: refused.some((one) => one.isFinal)
        ? 'add the receiver again with the right addresses, and with a login if the server needs one'
        : 'try again later',
    });
  const { failure, rejected } = context.queries.record(outboxRecords, name)?.value ?? {};
  if (failure !== undefined || rejected !== undefined)
    await context.records.edit((table) => {
      const now = table.get(receiverRecords, name);
      if (now?.url !== receiver.url) return;
      // With a new version of the receiver, its waiting messages are tried at once.
      table.put(receiverRecords, name, now);
      repair(table, name, now);
    });
  return null;
}

function found(receiver: Receiver | null | undefined, name: string): Receiver {
  if (receiver != null) return receiver;
  throw new AppError({
    code: 'DAEMON_NOTIFY_NOT_FOUND',
    message: `no such receiver: ${name}`,
    hint: 'flotilla notify ls',
  });
}
