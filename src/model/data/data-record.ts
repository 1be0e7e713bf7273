/**
 * Data that a container of an application has on a node. A node's records outlive the containers, so that the next
 * ones run where the data is.
 */
export type DataRecord = {
  /**
   * path: a bind mount. anonymous: the anonymous volumes of a slot, including those that its image declares.
   * volume: a node's own copy of the volume of a global service; other volumes name their node themselves.
   */
  readonly kind: 'path' | 'anonymous' | 'volume';
  /** The path on the node, the ID of the service, or the ID of the volume. */
  readonly source: string;
  /** Where the container had it; '' for anonymous volumes. */
  readonly target: string;
  readonly projectName: string;
  /** For a container of `compose run`, the service that it was copied from. */
  readonly serviceName: string;
  /** 0 for a container of `compose run`. */
  readonly slot: number;
  /** The task that had it first, and when that one was created. */
  readonly taskId: string;
  readonly sinceMs: number;
  /** Of a path: its mount had `x-backup: false`. Only `compose run` records false, and only since 0.5.0. */
  readonly isLeftOut?: boolean;
  /** Of a path: it is in the project's directory, which the store forgets with `down`. Recorded since 0.6.0. */
  readonly isInProject?: true;
};

/** Data on a node, as shown to people. */
export type NodeData = {
  readonly kind: DataRecord['kind'];
  /** The path, the name of the volume, or that of the service with the anonymous volumes. */
  readonly name: string;
  /** The services that have used it, as `service ls` names them. */
  readonly services: readonly string[];
};

/** `volume shop_data`, `/srv/db of shop_db`, `anonymous volumes of shop_cache` */
export function dataText({ kind, name, services }: NodeData): string {
  if (kind === 'path') return `${name} of ${services.join(' and ')}`;
  return kind === 'volume' ? `volume ${name}` : `anonymous volumes of ${name}`;
}

/** A volume on the disk of a node. `slot`: the label of an anonymous volume, `SERVICE_ID/NUMBER`. */
export type NodeVolume = {
  readonly nodeId: string;
  readonly name: string;
  readonly slot: string | undefined;
};

/** A mount of a service that gets another path than the one with its data. */
export type PathChange = {
  readonly serviceName: string;
  readonly from: { readonly nodeId: string; readonly path: string; readonly sinceMs: number };
  readonly to: { readonly nodeId: string; readonly path: string };
  /** Only the project's directory seems to have changed, so the new path has to have the files of the old one. */
  readonly needsCopy: boolean;
};

/**
 * Data that a deployment gives to a service, while a service that has left the file still writes to it on these nodes.
 * `source`: a path, or the name of a volume followed by its subpath.
 */
export type ContestedData = { readonly source: string; readonly nodeIds: readonly string[] };

/** The files in a path with data that its replacement lacks; `.` is the path itself. */
export type MissingFiles = {
  readonly nodeId: string;
  readonly path: string;
  readonly names: readonly string[];
};

/** On a volume whose storage every node can reach: `x-shared` in a compose file. */
export const sharedLabel = 'io.flotilla.shared';

/**
 * A node stops a sole writer when the leader has been `silent` for so long, and kills it after `grace`. The leader
 * waits `margin` longer.
 */
export const soleWriterMs = { silent: 10_000, grace: 5_000, margin: 5_000 } as const;
