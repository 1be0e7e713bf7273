import {
  flag,
  integer,
  listOf,
  literal,
  mapOf,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  textLike,
  type ValueOf,
} from '../../base/shape.ts';
import { appOptions } from '../app-options.ts';
import { deploymentShape } from '../deployment-shape.ts';
import { variables } from '../revisions/variables.ts';
import { slotHostname } from '../data/hostnames.ts';
import { owners } from './owners.ts';
import { dataNodes } from './records.ts';

/**
 * The backup of an application is one restic snapshot for each part of its data, and a last one with the manifest.
 * A backup without its manifest does not count.
 */

/** The origin of a dump that any replica may have made. */
export const anyReplica = 'any-replica';

const snapshot = textLike('the ID of a snapshot', /^[0-9a-f]{8,64}$/);

export type Part = ValueOf<typeof part>;
export const part = object({
  kind: oneOf('volume', 'anonymous', 'path'),
  /** The name of the volume, where the anonymous volume is mounted, or the path on the node. */
  name: text,
  /** The container whose node has it. Absent for a volume that all containers share. */
  owner: optional(object({ serviceName: text, slot: integer })),
  /** Only for a volume that no service mounts: its key in the compose file. */
  key: optional(text),
  snapshot,
  sizeBytes: number,
  /** Tells it from earlier and later data with this name. */
  origin: text,
  /** A bind mount of a single file. */
  isFile: optional(flag),
  /** For a path: the owners of the directories above it. Absent before 0.6.0. */
  owners: optional(owners),
  /** `isReplicated`: it stands for the volumes of all replicas, and `name` is that in the compose file. */
  dump: optional(object({ dump: text, load: text, service: text, isReplicated: optional(flag) })),
});

const data = listOf(object({ name: text, labels: mapOf(text), dataBase64: text }));

export type Manifest = ValueOf<typeof manifest>;
export const manifest = object({
  version: literal(1),
  /** The tag `set` of all its snapshots. */
  id: text,
  deployment: deploymentShape,
  /** By service. An image that no registry has is in `snapshot`. */
  images: mapOf(
    object({
      id: text,
      digest: nullable(text),
      architecture: optional(text),
      snapshot: optional(snapshot),
    }),
  ),
  /** The contents of the project's files that are too large for the store. */
  contents: optional(snapshot),
  /** By set. */
  variables: mapOf(variables),
  /** The text of the application's override file. */
  override: optional(text),
  options: optional(appOptions),
  external: object({ secret: data, config: data }),
  parts: listOf(part),
  /** The owners of the project's files, and of the directories above them. Absent before 0.6.0. */
  projectOwners: optional(owners),
  hostnames: optional(listOf(slotHostname)),
  dataNodes: optional(dataNodes),
  /** The data that could not be reached. Such a backup is partial. */
  missing: optional(listOf(text)),
  /** The application had data outside its volumes, or a database in memory. */
  lacksData: optional(flag),
});

/** What a backup has of the cluster's state. */
export type SavedApplication = Pick<Manifest, 'deployment' | 'images' | 'external'>;

/** `volume shop_data`, `/srv/db`, `/cache of web` */
export function partText({ kind, name, owner }: Pick<Part, 'kind' | 'name' | 'owner'>): string {
  if (kind === 'volume') return `Volume ${name}`;
  return kind === 'path'
    ? `Path ${name}`
    : `Anonymous volume ${name} of ${owner?.serviceName}.${owner?.slot}`;
}

/** Whether a backup has the application's data. The restore of another one proves nothing. */
export function hasSavedData({ parts, lacksData }: Pick<Manifest, 'parts' | 'lacksData'>): boolean {
  return lacksData !== true && parts.some((one) => one.sizeBytes > 0);
}
