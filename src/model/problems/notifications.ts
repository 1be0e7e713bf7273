import {
  flag,
  integer,
  listOf,
  mapOf,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../base/shape.ts';
import { collection } from '../record.ts';
import { severityShape } from './problem.ts';

export const receiverTypes = ['webhook', 'slack', 'discord', 'ntfy', 'email', 'heartbeat'] as const;
export type ReceiverType = (typeof receiverTypes)[number];

export type Receiver = ValueOf<typeof receiverShape>;
const receiverShape = object({
  type: oneOf(...receiverTypes),
  /** It is a secret, too. */
  url: text,
  /** Empty: all, and the cluster itself. */
  projects: listOf(text),
  /** The least that it is told about. */
  severity: severityShape,
  withReleases: flag,
  /** `certificate`: that of the mail server or of its authority, as PEM. */
  mail: optional(object({ from: text, to: listOf(text), certificate: optional(text) })),
  /** Signs the requests of a webhook. */
  secret: optional(text),
});

/** By the name of the receiver. */
export const receiverRecords = collection('receivers', receiverShape);

/** One item of a message. It has no `detail` of a problem, because that can quote secrets. */
export type Notice = ValueOf<typeof noticeShape>;
const noticeShape = object({
  event: oneOf('problem', 'resolved', 'release', 'test'),
  /** That of the problem. */
  id: optional(text),
  kind: optional(text),
  severity: optional(severityShape),
  subject: text,
  projectName: nullable(text),
  sinceMs: number,
  text,
  fix: optional(text),
  /** For a deployment that has failed: the last lines of its error, without the values of variables and secrets. */
  output: optional(listOf(text)),
  /** The subjects whose problems follow from this one: how many, and the first of them. */
  affects: optional(object({ count: integer, subjects: listOf(text) })),
});

/** `omitted`: further notices that did not fit. */
export type Notification = ValueOf<typeof notificationShape>;
const notificationShape = object({
  id: text,
  timeMs: number,
  notices: listOf(noticeShape),
  omitted: integer,
});

export type Outbox = ValueOf<typeof outboxShape>;
const outboxShape = object({
  /** The problems that the receiver was told about, and those that have ended recently. `count`: how often in a row. */
  told: listOf(object({ notice: noticeShape, count: integer, endedMs: optional(number) })),
  /** The last revision of each project that it was told about. Absent until its first round. */
  revisions: optional(mapOf(integer)),
  /** Oldest first. A message is removed after its delivery, so a new leader continues with the rest. */
  messages: listOf(notificationShape),
  failure: optional(object({ sinceMs: number, message: text, isFinal: optional(flag) })),
  /** The time that the receiver has asked for with Retry-After. */
  notBeforeMs: optional(number),
  /** By the ID of a mail that some addresses have got: those for which it no longer waits. */
  reached: optional(mapOf(listOf(text))),
  /** The addresses that the mail server has refused the last time, while it has accepted others. */
  rejected: optional(listOf(object({ address: text, sinceMs: number, message: text }))),
  /** The IDs of the open problems whose message was set aside. */
  missed: optional(listOf(text)),
});

export const emptyOutbox: Outbox = { told: [], messages: [] };

/** By the name of the receiver. */
export const outboxRecords = collection('outboxes', outboxShape);

/** The ID of the problem of a receiver that fails. */
export function failureIdOf(name: string): string {
  return `receiver/${name}/delivery-failed`;
}
