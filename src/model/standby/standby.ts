import {
  flag,
  integer,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../base/shape.ts';
import { humanDuration } from '../../base/units.ts';
import { dataSize } from '../data/data-loss.ts';
import { collection } from '../record.ts';
import { timeText } from '../time-text.ts';

/** A volume as its node had it when it was copied. */
export type CopiedVolume = ValueOf<typeof copiedVolumeShape>;
export const copiedVolumeShape = object({ name: text, labels: mapOf(text), createdMs: number });

/** The volumes of a group at one moment, complete and on the disk of another node. */
export type StandbyCopy = ValueOf<typeof copyShape>;
const copyShape = object({
  /** Names its directory. A later copy has a higher number. */
  generation: integer,
  nodeId: text,
  fromNodeId: text,
  /** By the leader's clock. The copy has everything that was written before. */
  timeMs: number,
  pauseMs: number,
  volumes: listOf(copiedVolumeShape),
  /** The size of each named volume. Copies of version 0.3.0 have no sizes. */
  sizes: optional(mapOf(dataSize)),
  /** A restore has replaced the files since. Promoting this copy would undo that restore. */
  isBeforeRestore: optional(flag),
  /** The copy was made after the writers had stopped for the shutdown that began at this time. */
  shutdownMs: optional(number),
});

export type StandbyRecord = ValueOf<typeof recordShape>;
const recordShape = object({
  copy: optional(copyShape),
  /** The nodes that may have files of copies. They are noted before they get any. */
  nodeIds: listOf(text),
  /** The node that had the volumes before a promotion. It gets the copies when it has returned. */
  formerNodeId: optional(text),
  /** The volumes that have lost nearly all the data that the copy has. The copy is neither replaced nor removed. */
  emptied: optional(listOf(text)),
  /** After a failover, these paths of the former node have the writes between the copy and that node's loss. */
  lostWrites: optional(object({ paths: listOf(text), nodeId: text, copiedMs: number, lostMs: number })),
  /** The volumes that the last promotion has covered, although no command has named them yet. */
  promoted: optional(object({ names: listOf(text), copiedMs: number, timeMs: number })),
  /** When a command first named each volume of the last promotion. */
  askedMs: optional(mapOf(number)),
  /** Why and when a joint copy with the volume's companions has failed. They get separate copies meanwhile. */
  apart: optional(object({ message: text, hint: optional(text), timeMs: number })),
  /** Why the last attempt has failed, and on the way to which node. */
  failure: optional(object({ message: text, hint: optional(text), nodeId: optional(text) })),
});

/** By the ID of a volume with `x-standby`. One record covers all volumes that move together with that one. */
export const standbyRecords = collection('standby', recordShape);

export type StandbyStatus = ValueOf<typeof standbyStatusShape>;
export const standbyStatusShape = named(
  'StandbyStatus',
  'The standby copy of a volume. `node`, `timeMs` and `pauseMs` are null while there is none. `from`: the node that ' +
    'has the volume. `volumes`: all that are copied and promoted together. ' +
    '`failure`: why the last attempt has failed. ' +
    '`isBeforeRestore`: a backup was restored after the copy was made. ' +
    '`isEmptied`: one of the volumes has lost nearly all its data since.',
  object({
    volume: text,
    projectName: nullable(text),
    volumes: listOf(text),
    from: nullable(text),
    isFromUp: flag,
    node: nullable(text),
    timeMs: nullable(number),
    pauseMs: nullable(number),
    isTooOld: flag,
    isBeforeRestore: flag,
    isEmptied: optional(flag),
    everyMs: number,
    failover: oneOf('manual', 'auto'),
    failure: nullable(text),
  }),
);

export function ageText(ageMs: number): string {
  return humanDuration(Math.max(0, ageMs) / 1000).toLowerCase();
}

/** `lostMs`: when the former node was last heard. */
export function lostWritesText({
  copiedMs,
  lostMs,
}: {
  readonly copiedMs: number;
  readonly lostMs: number;
}): string {
  const [from, to] = [copiedMs, Math.max(copiedMs, lostMs)].map(timeText);
  return `without the writes from ${from} until about ${to} (${ageText(lostMs - copiedMs)})`;
}

export function silentWriterText(hostname: string): string {
  return (
    `${hostname} does not answer. Make sure that it is switched off: ` +
    'otherwise, its containers keep writing there until it has contact again.'
  );
}
