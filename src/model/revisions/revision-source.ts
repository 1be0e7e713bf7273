import {
  flag,
  integer,
  listOf,
  mapOf,
  named,
  nullable,
  object,
  optional,
  text,
  type ValueOf,
} from '../../base/shape.ts';
import { type Collection, collection } from '../record.ts';

const texts = mapOf(text);

/** Everything that the loader has read for a revision. All paths are absolute, as they were then. */
export type RevisionSource = ValueOf<typeof revisionSource>;
export const revisionSource = named(
  'RevisionSource',
  'What a revision was loaded from. `files`: contents in base64 by path; null for a file that did not exist. ' +
    '`given`: the variables of the shell and of `--env-file` that were used.',
  object({
    workingDir: text,
    checkoutDir: optional(text),
    /** The directory is on another machine. */
    isRemote: optional(flag),
    configFiles: listOf(text),
    profiles: listOf(text),
    isStack: flag,
    /** Services that the files have, but that are no part of the application: the test of a repository. */
    leftOut: listOf(text),
    files: mapOf(nullable(text)),
    /** Files that were too large to keep. */
    omitted: listOf(text),
    /** Services get `.env` as an env file. */
    readsDotenv: flag,
    links: texts,
    /** Path → digest, for the mounted files that were deployed with the services. */
    packed: texts,
    /** Small files that a single node mounts where they are, each as a compressed archive in base64. */
    copies: mapOf(object({ digest: text, archive: text })),
    /** Path → digest, for the small files that a shell on the server mounts where they are. */
    inPlace: optional(texts),
    /** By path: the small files in a shell's writable paths. `isCommitted`: it is as Git has it, so it is no data. */
    inWritable: optional(mapOf(object({ digest: text, isExecutable: flag, isCommitted: flag }))),
    /** The written paths below a copy are mounted into it. */
    sharesWrites: optional(flag),
    /** The mounted paths whose files could not be delivered, so that the nodes have kept older ones. */
    undelivered: optional(listOf(text)),
    given: texts,
    /** What the application's variables with these names were then. A variable that is set later replaces `given`. */
    shadowed: texts,
    /** The application's variables that were used. */
    stored: texts,
    /** Those of `given` and `stored` that the application has as secrets. */
    secretNames: optional(listOf(text)),
    home: optional(text),
    proxyVariables: texts,
    /** Service → its `build` section, as JSON. */
    builds: texts,
    /** `--scale`, which holds until the files name another number than `inFile`. */
    scale: mapOf(object({ replicas: integer, inFile: integer })),
  }),
);

/** How a revision refers to its source: cluster/decide/revisions/kept-source.ts. */
export type KeptSource = {
  /** The keys of its records. The first one lists the files, and the others have their contents. */
  readonly keys: readonly string[];
  /** Instead of records, in a store that can't have them yet. */
  readonly inline?: RevisionSource;
  /** A deployer has written it, so it is never trusted with more than the application's permits. */
  readonly isConfined?: true;
  /** Services were changed without their files since, as by `service update`. */
  readonly isAmended?: true;
};

/** By application: the last files that were deployed from the editor and exist nowhere else. They outlive `down`. */
export const typedFileRecords: Collection<readonly { readonly path: string; readonly text: string }[]> =
  collection('typed-files', listOf(object({ path: text, text })));

/** The contents of a source together, in base64; a whole `inline` source; all but the contents, as JSON. */
export const sourceCharsMax: number = 4 * 1024 * 1024;
export const inlineSourceCharsMax: number = 64 * 1024;
export const sourceListCharsMax: number = 1024 * 1024;
export const inPlaceFilesMax: number = 200;
