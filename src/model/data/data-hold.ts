import type { NodeData } from './data-record.ts';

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

/** The labels of a volume that a move has left behind, or that a move or a restore has replaced. */
export const copyLabels = {
  /** Its former name. */
  of: 'io.flotilla.copy-of',
  /** Only after a move. Tells it from other volumes that have had that name on its node. */
  createdMs: 'io.flotilla.copy-created',
  /** Only after a move: the ID of the node that got the data, and when. */
  movedTo: 'io.flotilla.moved-to',
  movedMs: 'io.flotilla.moved-at',
  /** Only after a failover: for how long it was written to after the copy that has replaced it. */
  lostMs: 'io.flotilla.lost-ms',
  /** Only after the move of an anonymous volume. */
  slot: 'io.flotilla.moved-slot',
} as const;

export function isOldCopy({ labels }: { readonly labels: Readonly<Record<string, string>> }): boolean {
  return labels[copyLabels.of] !== undefined;
}

/** Its services don't start until the volume is restored, or until `volume rm` gives its data up. */
export function awaitsRestore(
  volume: { readonly nodeId: string | null; readonly isLost?: boolean } | null | undefined,
): boolean {
  return volume?.isLost === true && volume.nodeId === null;
}
