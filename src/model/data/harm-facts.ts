import type { MissingFiles } from './data-record.ts';
import type { ImageCommand } from './database-server.ts';
import type { UnlistedChange } from './placed-files.ts';

/** What is in a volume or a path. */
export type DataUse = {
  readonly sizeBytes: number;
  /** When its newest file was written, by the leader's clock; null if it has no files. */
  readonly writtenMs: number | null;
  /** It has the directory of a database, or only databases that are single files. */
  readonly database?: 'directory' | 'file' | undefined;
};

/** Each directory of a place that has the files of a PostgreSQL, with their major version. */
export type PostgresVersions = readonly (readonly [dir: string, version: string])[];

/** What the nodes have answered about the data that a change concerns. Whatever is unclear is absent. */
export type HarmFacts = {
  readonly askedMs: number;
  /** A `source` is a path, or the name of a volume with its subpath. */
  readonly uses: readonly (readonly [source: string, use: DataUse])[];
  /** The keys of the password changes whose database accepts the present password, and rejects the new one. */
  readonly rejectedLogins: readonly string[];
  /** The services of Redis that would only read their log, and have keys that are in no log. */
  readonly withUnloggedKeys: readonly string[];
  /** For the places that a new PostgreSQL would open. */
  readonly postgresVersions: readonly (readonly [source: string, versions: PostgresVersions])[];
};

/**
 * All that the decision about a deployment needs from outside the store.
 * NOTE: a manager that is not the leader sends it as JSON, so it can't have a Map or a Set.
 */
export type DeploymentFacts = {
  /** Image ID → its command, for the images that the leader has, and whose services mount something. */
  readonly imageCommands: Readonly<Record<string, ImageCommand>>;
  /** If it comes from another directory: what the paths there lack. Paths that could not be compared are absent. */
  readonly missingFiles: readonly MissingFiles[];
  /** The databases that nodes have found in data which a new writer would share: see `ContestedData`. */
  readonly foundDatabases: readonly string[];
  /** The paths in `files` that its node has with the same content, and that services mount where they are. */
  readonly sameInPlace: readonly string[];
  readonly unlistedChanges: readonly UnlistedChange[];
  readonly harmFacts: HarmFacts;
};

/** For a change that is not compared, such as the undo of a restore. */
export const noFacts: DeploymentFacts = {
  imageCommands: {},
  missingFiles: [],
  foundDatabases: [],
  sameInPlace: [],
  unlistedChanges: [],
  harmFacts: { askedMs: 0, uses: [], rejectedLogins: [], withUnloggedKeys: [], postgresVersions: [] },
};
