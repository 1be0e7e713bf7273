import type { NodeData } from './data-record.ts';
import { isPathVolume } from './path-volume.ts';

/** Data on one node that is moved, backed up or restored as a whole, and the services that have to stop for that. */
export type DataGroup = {
  readonly nodeId: string;
  readonly volumeIds: readonly string[];
  /** The slots whose anonymous volumes belong to it: `SERVICE-ID/SLOT`, as in the label of these volumes. */
  readonly slots: readonly string[];
  readonly serviceIds: readonly string[];
};

/** Reserves data for one command. It ends with that command, or with the term of the leader that runs it. */
export type DataHold = DataGroup & {
  readonly id: string;
  readonly term: number;
  /** `moved to node2`, `backed up` */
  readonly purpose: string;
  /** No container with this data may run. */
  readonly isStopping: boolean;
  /** The data stays on its node, so that node can start the containers again without asking the leader. */
  readonly isInPlace?: boolean;
  /** The command only reads the data, as a backup does. */
  readonly isOnlyRead?: boolean;
};

export type DataMove = {
  readonly group: DataGroup;
  readonly data: readonly NodeData[];
  readonly toNodeId: string;
};

/** A volume that a move leaves on its former node. That node renames it to `copyName`. */
export type LeftVolume = {
  readonly name: string;
  readonly createdMs: number;
  readonly copyName: string;
  /** Of an anonymous volume. */
  readonly slot?: string | undefined;
};

export type AnonymousVolume = Omit<LeftVolume, 'copyName'> & {
  readonly nodeId: string;
  readonly target: string;
};

/** The labels of a volume that a move has left behind, or that a restore or a removal has set aside. */
export const copyLabels = {
  /** The `hostnameTags` of files that a restore has replaced, with commas between them. */
  writers: 'io.flotilla.writers',
  /** Its former name. On the network of a restored copy: the original application. */
  of: 'io.flotilla.copy-of',
  /** After a move, or of an anonymous volume. Tells it from other volumes that have had that name on its node. */
  createdMs: 'io.flotilla.copy-created',
  /** Only after a move: the ID of the node that got the data, and when. */
  movedTo: 'io.flotilla.moved-to',
  movedMs: 'io.flotilla.moved-at',
  /** Only after a failover: the time of the copy that has replaced it, and when its node was last heard. */
  copiedMs: 'io.flotilla.copied-at',
  lostMs: 'io.flotilla.lost-at',
  /** Only after the move of an anonymous volume. */
  slot: 'io.flotilla.moved-slot',
  /** Only after a removal: the ID of the removed volume, and its `PROJECT/KEY`. */
  removedId: 'io.flotilla.removed-id',
  owner: 'io.flotilla.removed-from',
  /** Only after the removal of an anonymous volume, whose owner is `PROJECT/SERVICE/SLOT`: where it was mounted. */
  target: 'io.flotilla.removed-target',
  /** Only after the removal of a volume of which each node had its own files. */
  perNode: 'io.flotilla.removed-per-node',
  /** Only for an anonymous volume whose service was removed. Nobody has asked to delete it, so it never expires. */
  lasting: 'io.flotilla.removed-lasting',
  /** Only for files of an unknown kind that a container has written outside its volumes. They expire. */
  unknown: 'io.flotilla.written-unknown',
} as const;

/** `shop_db.moved-2026-03-01-k3f9x2` */
export function keptName(
  name: string,
  { verb, nowMs, id }: { readonly verb: string; readonly nowMs: number; readonly id: string },
): string {
  const stem = isPathVolume(name) ? name : name.slice(0, 200);
  const day = new Date(nowMs).toISOString().slice(0, 10);
  return `${stem}.${verb}-${day}-${id.slice(-6)}`;
}

/** How long the data of a removed volume or application is kept. */
export const keptMs: number = 7 * 24 * 60 * 60_000;

/** When a removed volume, or one with unknown files, is deleted. Other kept volumes never expire. */
export function keptUntilMs({
  labels,
  createdMs,
}: {
  readonly labels: Readonly<Record<string, string>>;
  readonly createdMs: number;
}): number | undefined {
  return isUnknownCopy({ labels }) || (copyLabels.removedId in labels && !(copyLabels.lasting in labels))
    ? createdMs + keptMs
    : undefined;
}

/** Whether a kept volume has files of an unknown kind, which a container has written outside its volumes. */
export function isUnknownCopy({
  labels,
}: {
  readonly labels: Readonly<Record<string, string>>;
}): boolean {
  return copyLabels.unknown in labels && isOldCopy({ labels });
}

export function keptAdvice(name: string): string {
  return `To get them back: flotilla volume put-back ${name}; to delete them: flotilla volume rm ${name}`;
}

/** Where kept files have been: in a volume, in a path, or in `/data of db` for an anonymous volume. */
export function formerPlaceOf({
  labels,
}: {
  readonly labels: Readonly<Record<string, string>>;
}): string {
  const {
    [copyLabels.of]: former = '',
    [copyLabels.target]: target,
    [copyLabels.owner]: owner,
  } = labels;
  return target === undefined ? former : `${target} of ${owner?.split('/')[1]}`;
}

export function setAsideText({
  name,
  labels,
}: {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}): string {
  const what = formerPlaceOf({ labels });
  if (copyLabels.lasting in labels)
    return (
      `volume ${what} is anonymous, so the next \`up\` starts without its files. They are kept. ` +
      keptAdvice(name)
    );
  return `volume ${what} is removed, but its files are kept for a week. ` + keptAdvice(name);
}

/** To scripts and to Docker's clients, a removed volume is gone. Only `volume ls --kept` lists its files. */
export function isSetAside({ labels }: { readonly labels: Readonly<Record<string, string>> }): boolean {
  return copyLabels.removedId in labels;
}

export function isOldCopy({ labels }: { readonly labels: Readonly<Record<string, string>> }): boolean {
  return labels[copyLabels.of] !== undefined;
}

/** Its services don't start until the volume is restored, or until `volume rm` gives its data up. */
export function awaitsRestore(
  volume: { readonly nodeId: string | null; readonly isLost?: boolean } | null | undefined,
): boolean {
  return volume?.isLost === true && volume.nodeId === null;
}
