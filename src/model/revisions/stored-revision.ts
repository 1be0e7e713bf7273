import {
  anything,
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
import { type RevisionSource, revisionSource } from './revision-source.ts';

/** With its own source, or one that was made from its definition. */
export type OpenedRevision = StoredRevision & { readonly source: RevisionSource };

export type StoredRevision = ValueOf<typeof storedRevision>;
export const storedRevision = named(
  'StoredRevision',
  'A revision with all that is needed to deploy it again. `mounted`: the archives of the files that were deployed ' +
    'with its services. A revision of an earlier release has a `definition` instead of a `source`. `lacks`: what ' +
    'was not kept.',
  object({
    number: integer,
    /** The number of the application's newest revision. */
    newest: integer,
    commit: optional(text),
    /** A deployer or a repository has made it, so it is limited to the permits of the application. */
    isConfined: flag,
    /** Services were changed without their files since. */
    isAmended: flag,
    /** Its deployment has failed, and only some of the services have returned to the revision with this number. */
    partlyReturnedTo: optional(integer),
    /** Its directory is on the node that was asked, and the caller may use it. */
    hasDirectory: flag,
    source: nullable(revisionSource),
    definition: optional(
      object({
        project: anything,
        workingDir: text,
        isStack: flag,
        secretData: mapOf(text),
        configData: mapOf(text),
      }),
    ),
    mounted: mapOf(object({ digest: text, parts: listOf(text) })),
    /** The paths that its services mount where they are. */
    inPlace: listOf(text),
    /** Service → the digest of its image, or the ID of one that no registry has. */
    images: mapOf(text),
    /** The same by the names of the images. */
    imagesByName: optional(mapOf(text)),
    lacks: listOf(text),
  }),
);
