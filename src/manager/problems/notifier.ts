import { isEqual } from '../../base/record.ts';
import { AppError, isAppError, messageOf } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import { askedPauseMs, isFinal, retryAfterMsMax } from '../../base/failure.ts';
import type { Log } from '../../base/log.ts';
import { decideOutbox } from '../../cluster/notifications/decide.ts';
import { type Sightings, sightingsAfter } from '../../cluster/notifications/sightings.ts';
import { changesCollection, putRecord, recordOf, recordsOf } from '../../cluster/state/records.ts';
import type { View } from '../../cluster/state/view.ts';
import {
  emptyOutbox,
  type Outbox,
  outboxRecords,
  type Receiver,
  receiverRecords,
} from '../../model/problems/notifications.ts';
import {
  afterDelivery,
  type Delivery,
  isAlarmUnheard,
  openDeliveries,
  type Outcome,
  type RefusedAddress,
  tidied,
} from '../../model/problems/outbox.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import type { Records } from '../records.ts';
import type { Controller, Due, Term } from '../runner.ts';
import type { ClusterStore } from '../store/store.ts';

export type NotifierParts = {
  readonly store: ClusterStore;
  readonly records: Records;
  readonly clock: Clock;
  readonly log: Log;
  readonly problems: () => Promise<readonly ClusterProblem[]>;
  /** Errors: DAEMON_NOTIFY_FAILED. */
  readonly deliver: (
    receiver: Receiver,
    delivery: Delivery,
    signal: AbortSignal,
  ) => Promise<readonly RefusedAddress[]>;
};

/** `version`: that of the receiver. */
type DueDelivery = Due & {
  readonly name: string;
  readonly receiver: Receiver;
  readonly version: number;
  readonly delivery: Delivery;
};

const roundMs = 5_000;
const heartbeatMs = 60_000;
const messagePauses = { firstMs: 5_000, longestMs: 5 * 60_000 };
const heartbeatPauses = { firstMs: 5_000, longestMs: heartbeatMs };
/** After so many failed rounds, no alarm can be stored, and so none reaches anybody. */
const failedRoundsMax = 3;

/** What the leader does for the receivers during one term. It only writes to the store if there is news. */
export function notifier(parts: NotifierParts, { wake }: Term): Controller[] {
  const { store, clock, log } = parts;
  const startMs = clock.monotonicMs();
  let sightings: Sightings = new Map();
  let failedRounds = 0;
  const news: Controller = {
    name: 'notifications',
    concerns: ({ events }) => changesCollection(events, receiverRecords),
    due: (view) => {
      const basis = recordsOf(view, receiverRecords)
        .map((one) => one.version)
        .join();
      return outboxesOf(view).size === 0 ? [] : [{ key: 'round', basis }];
    },
    run: async () => {
      const problems = await parts.problems();
      const [nowMs, watchedMs] = [clock.nowMs(), clock.monotonicMs() - startMs];
      sightings = sightingsAfter(sightings, problems, watchedMs);
      for (const name of outboxesOf(store.view()).keys())
        await update(parts, name, (outbox, { view, receiver, id }) => {
          const round = { view, problems, nowMs, watchedMs, sightings };
          return decideOutbox(round, { name, receiver, outbox, id });
        });
      if (failedRounds > 0) wake();
      failedRounds = 0;
      return roundMs;
    },
    noteFailure: (_, { error, count }) => {
      log.warn('manager.step-failed', { of: news.name, error: messageOf(error) });
      failedRounds = count;
    },
  };
  return [news, deliveries(parts, () => failedRounds >= failedRoundsMax)];
}

/** A receiver gets one request at a time, and each message has its own pauses. */
function deliveries(parts: NotifierParts, isNewsLost: () => boolean): Controller<DueDelivery> {
  const { store, clock } = parts;
  /** By key: outcomes that the store has not taken yet. A leader that fails before that sends the message twice. */
  const unstored = new Map<string, Outcome>();
  return {
    name: 'deliveries',
    concerns: ({ events }) =>
      [receiverRecords, outboxRecords].some((one) => changesCollection(events, one)),
    due: (view) => dueDeliveries(view, { nowMs: clock.nowMs(), isNewsLost: isNewsLost() }),
    hasRoom: ({ name }, running) => !running.some((one) => one.name === name),
    run: async ({ key, name, receiver, version, delivery }, signal) => {
      const outcome = unstored.get(key) ?? (await attempt(parts, { receiver, delivery }, signal));
      if (outcome.kind === 'answered' && delivery.message !== null) unstored.set(key, outcome);
      const isReplaced = recordOf(store.view(), receiverRecords, name)?.version !== version;
      const refusals = outcome.kind === 'failed' ? [outcome] : outcome.refused;
      const nowMs = clock.nowMs();
      if (!isReplaced || outcome.kind === 'answered')
        await update(parts, name, (outbox, now) =>
          afterDelivery(outbox, { receiver: now.receiver, delivery, outcome, nowMs }),
        );
      unstored.delete(key);
      const temporary = refusals.find((one) => !one.isFinal);
      if (temporary !== undefined)
        throw new AppError({ code: 'DAEMON_NOTIFY_FAILED', message: temporary.message });
      return delivery.message === null ? heartbeatMs : 0;
    },
  };
}

function dueDeliveries(
  view: View,
  { nowMs, isNewsLost }: { readonly nowMs: number; readonly isNewsLost: boolean },
): DueDelivery[] {
  const outboxes = outboxesOf(view);
  const isSilent = (isNewsLost && outboxes.size > 0) || isAlarmUnheard(outboxes);
  return recordsOf(view, receiverRecords).flatMap(({ key: name, value: receiver, version }) => {
    const outbox = outboxOf(view, name);
    const { notBeforeMs = 0, messages } = outbox;
    const isHeartbeat = receiver.type === 'heartbeat';
    const beats = isSilent ? [] : [{ message: null, to: [] }];
    return (isHeartbeat ? beats : openDeliveries(receiver, outbox)).map((delivery) => ({
      key: `${name} ${delivery.message?.id ?? 'heartbeat'}`,
      // NOTE: a time that is further ahead comes from a wrong clock.
      atMs: notBeforeMs > nowMs + retryAfterMsMax ? 0 : notBeforeMs,
      // When a message comes or goes, the others are tried again, so that they keep their order if they can.
      basis: `${version} ${messages.map((one) => one.id).join()}`,
      pauses: isHeartbeat ? heartbeatPauses : messagePauses,
      name,
      receiver,
      version,
      delivery,
    }));
  });
}

async function attempt(
  { deliver, clock }: NotifierParts,
  { receiver, delivery }: Pick<DueDelivery, 'receiver' | 'delivery'>,
  signal: AbortSignal,
): Promise<Outcome> {
  try {
    return { kind: 'answered', refused: await deliver(receiver, delivery, signal) };
  } catch (error) {
    if (signal.aborted || !isAppError(error, 'DAEMON_NOTIFY_FAILED')) throw error;
    const pauseMs = askedPauseMs(error);
    const notBeforeMs = pauseMs > 0 ? clock.nowMs() + pauseMs : undefined;
    return { kind: 'failed', message: error.message, isFinal: isFinal(error), notBeforeMs };
  }
}

/** Of all receivers but heartbeats, by name. */
export function outboxesOf(view: View): Map<string, Outbox> {
  const receivers = recordsOf(view, receiverRecords).filter((one) => one.value.type !== 'heartbeat');
  return new Map(receivers.map(({ key }) => [key, outboxOf(view, key)]));
}

function outboxOf(view: View, name: string): Outbox {
  return recordOf(view, outboxRecords, name)?.value ?? emptyOutbox;
}

/** Does nothing if the receiver has been removed, or if the outbox stays the same. */
async function update(
  { store, records }: NotifierParts,
  name: string,
  change: (outbox: Outbox, of: { view: View; receiver: Receiver; id: string }) => Outbox,
): Promise<void> {
  const decide = (view: View, id: string): ReturnType<typeof putRecord>[] => {
    const receiver = recordOf(view, receiverRecords, name)?.value;
    if (receiver === undefined) return [];
    const before = outboxOf(view, name);
    const after = tidied(change(before, { view, receiver, id }));
    return isEqual(after, before) ? [] : [putRecord(outboxRecords, name, after)];
  };
  if (decide(store.view(), '').length > 0)
    await records.write((view, ids) => ({ changes: decide(view, ids.id()), result: null }));
}
