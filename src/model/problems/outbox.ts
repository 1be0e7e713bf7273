import {
  failureIdOf,
  type Notice,
  type Notification,
  type Outbox,
  type Receiver,
} from './notifications.ts';

// What becomes of the messages in an outbox, as pure functions.

export type Refusal = { readonly message: string; readonly isFinal: boolean };
export type RefusedAddress = Refusal & { readonly address: string };

/** `message` is null for a heartbeat. `to`: the e-mail addresses that it goes to; empty for other receivers. */
export type Delivery = { readonly message: Notification | null; readonly to: readonly string[] };

/** A server has refused the whole delivery, or has answered for each address. */
export type Outcome =
  | ({ readonly kind: 'failed'; readonly notBeforeMs?: number | undefined } & Refusal)
  | { readonly kind: 'answered'; readonly refused: readonly RefusedAddress[] };

/** So many messages may stay behind one that is accepted. More of them would fill the outbox. */
const overtakenMax = 10;

/**
 * Oldest first. A message only waits for earlier ones if it has nothing but further news about their problems, so that
 * the end of a problem never arrives before its beginning.
 */
export function openDeliveries({ mail }: Receiver, outbox: Outbox): Delivery[] {
  return outbox.messages.flatMap((message, index) => {
    const isOpenFor = (address: string): boolean => {
      const lacks = ({ id }: Notification): boolean => outbox.reached?.[id]?.includes(address) !== true;
      const earlier = idsOf(outbox.messages.slice(0, index).filter(lacks));
      return (
        lacks(message) && message.notices.some(({ id }) => id === undefined || !earlier.includes(id))
      );
    };
    const to = (mail?.to ?? []).filter(isOpenFor);
    return (mail === undefined ? isOpenFor('') : to.length > 0) ? [{ message, to }] : [];
  });
}

export function afterDelivery(
  before: Outbox,
  {
    receiver,
    delivery,
    outcome,
    nowMs,
  }: { receiver: Receiver; delivery: Delivery; outcome: Outcome; nowMs: number },
): Outbox {
  const { notBeforeMs: _, ...outbox } = before;
  const { message, to } = delivery;
  const fail = ({ message: text, isFinal }: Refusal): Outbox => ({
    ...(isFinal && message !== null ? setAside(outbox, message) : outbox),
    failure: { sinceMs: outbox.failure?.sinceMs ?? nowMs, message: text, ...(isFinal && { isFinal }) },
  });
  if (outcome.kind === 'failed')
    return {
      ...fail(outcome),
      ...(outcome.notBeforeMs !== undefined && { notBeforeMs: outcome.notBeforeMs }),
    };
  if (message === null) return withoutFailure(outbox);
  const { refused } = outcome;
  const isNowhere = to.length > 0 && refused.length === to.length && !hasArrived(outbox, message);
  if (isNowhere)
    return fail({ message: refused[0]?.message ?? '', isFinal: refused.every((one) => one.isFinal) });
  const rejected = [
    ...(outbox.rejected ?? []).filter((one) => !to.includes(one.address)),
    ...refused.map(({ address, message: text }) => ({
      address,
      message: text,
      sinceMs: outbox.rejected?.find((one) => one.address === address)?.sinceMs ?? nowMs,
    })),
  ];
  const done = to.filter((address) => !refused.some((one) => one.address === address && !one.isFinal));
  const reached = {
    ...outbox.reached,
    [message.id]: [...(outbox.reached?.[message.id] ?? []), ...done],
  };
  return afterArrival({ ...outbox, rejected, reached }, receiver, message);
}

function afterArrival(before: Outbox, receiver: Receiver, message: Notification): Outbox {
  const missed = (before.missed ?? []).filter((id) => !idsOf([message]).includes(id));
  const earlier = before.messages.slice(
    0,
    1 + before.messages.findIndex((one) => one.id === message.id),
  );
  const outbox = withoutFinished({ ...before, missed }, receiver);
  const overtaken = earlier.filter((one) => outbox.messages.includes(one));
  const [oldest] = overtaken.length > overtakenMax ? overtaken : [];
  const after = oldest === undefined ? outbox : setAside(outbox, oldest);
  const isBehind = missed.length > 0 || overtaken.some((one) => !hasArrived(outbox, one));
  return isBehind ? after : withoutFailure(after);
}

/** For a receiver that was replaced, or has accepted a test. The problems that it has missed are news again. */
export function afterRepair(before: Outbox, receiver: Receiver): Outbox {
  const { missed = [], notBeforeMs: _, rejected: _rejected, ...outbox } = before;
  const told = outbox.told.filter((one) => !missed.includes(one.notice.id ?? ''));
  return withoutFinished({ ...withoutFailure(outbox), told }, receiver);
}

/** Forgets what an outbox knows about problems that have ended, and about messages that have left it. */
export function tidied({ missed = [], reached = {}, rejected = [], ...outbox }: Outbox): Outbox {
  const open = missed.filter((id) => openAlarms(outbox).some((one) => one.id === id));
  const waiting = Object.entries(reached).filter(([id]) => outbox.messages.some((one) => one.id === id));
  return {
    ...outbox,
    ...(open.length > 0 && { missed: open }),
    ...(waiting.length > 0 && { reached: Object.fromEntries(waiting) }),
    ...(rejected.length > 0 && { rejected }),
  };
}

/**
 * Whether a failing receiver leaves people in the dark: no other one works, or an alarm has reached nobody. For a
 * warning, it is enough that somebody knows about the failing receiver. In: all receivers but heartbeats, by name.
 */
export function isAlarmUnheard(outboxes: ReadonlyMap<string, Outbox>): boolean {
  const failing = [...outboxes].filter(([, one]) => one.failure !== undefined);
  if (failing.length === 0) return false;
  const heard = new Set(
    [...outboxes.values()].flatMap((outbox) => {
      const waiting = outbox.messages.filter((one) => !hasArrived(outbox, one));
      const lacking = [...(outbox.missed ?? []), ...idsOf(waiting)];
      return openAlarms(outbox).flatMap(({ id = '' }) => (lacking.includes(id) ? [] : id));
    }),
  );
  const isDark = ([name, outbox]: [string, Outbox]): boolean =>
    openAlarms(outbox).some(
      ({ id = '', severity }) =>
        !heard.has(id) && (severity === 'critical' || !heard.has(failureIdOf(name))),
    );
  return failing.length === outboxes.size || failing.some(isDark);
}

function setAside(outbox: Outbox, message: Notification): Outbox {
  const missed = hasArrived(outbox, message) ? [] : idsOf([message]);
  return {
    ...outbox,
    messages: outbox.messages.filter((one) => one.id !== message.id),
    missed: [...new Set([...(outbox.missed ?? []), ...missed])],
  };
}

function withoutFinished(outbox: Outbox, { mail }: Receiver): Outbox {
  const isFinished = ({ id }: Notification): boolean => {
    const reached = outbox.reached?.[id];
    return reached !== undefined && (mail?.to ?? []).every((one) => reached.includes(one));
  };
  return { ...outbox, messages: outbox.messages.filter((one) => !isFinished(one)) };
}

function withoutFailure(outbox: Outbox): Outbox {
  const { failure: _, ...rest } = outbox;
  return rest;
}

function hasArrived({ reached }: Outbox, { id }: Notification): boolean {
  return reached?.[id] !== undefined;
}

function openAlarms({ told }: Outbox): Notice[] {
  return told.flatMap((one) => (one.endedMs === undefined ? one.notice : []));
}

function idsOf(messages: readonly Notification[]): string[] {
  return messages.flatMap((one) => one.notices.flatMap(({ id }) => id ?? []));
}
