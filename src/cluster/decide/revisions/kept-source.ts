import { AppError } from '../../../base/app-error.ts';
import { limits } from '../../../base/limits.ts';
import { text } from '../../../base/shape.ts';
import type { RevisionObject } from '../../../model/objects.ts';
import { type Collection, collection } from '../../../model/record.ts';
import {
  type KeptSource,
  type RevisionSource,
  sourceCharsMax,
  sourceListCharsMax,
  typedFileRecords,
} from '../../../model/revisions/revision-source.ts';
import type { Change } from '../../../model/transaction.ts';
import { putRecord, recordOf, recordsOf, removeRecord } from '../../state/records.ts';
import type { View } from '../../state/view.ts';
import type { IdGenerator } from '../draft.ts';
import type { Deployment } from '../../../model/deployment.ts';

// Each content is one record, which all revisions of the application share. One more has the source itself, with the
// keys of these records in place of the contents.

function contentsOf(projectName: string): Collection<string> {
  return collection(`revision-files:${projectName}`, text);
}

/** The keys for `KeptSource`, and the records that are new. */
export function keepSource(
  view: View,
  { projectName, source }: { readonly projectName: string; readonly source: RevisionSource },
  idGenerator: IdGenerator,
): { readonly keys: readonly string[]; readonly changes: readonly Change[] } {
  const records = contentsOf(projectName);
  // NOTE: by content, because a digest would be the client's word.
  const known = new Map(recordsOf(view, records).map(({ key, value }) => [value, key]));
  const [keys, changes] = [new Set<string>(), new Array<Change>()];
  const keep = (content: string): string => {
    const key = known.get(content) ?? idGenerator.id();
    if (!known.has(content)) changes.push(putRecord(records, key, content));
    known.set(content, key);
    keys.add(key);
    return key;
  };
  const first = keep(JSON.stringify(withContents(source, keep)));
  return { keys: [...new Set([first, ...keys])], changes };
}

/** A deployment from a directory or a repository makes the typed files obsolete. */
export function keepTypedFiles(view: View, { project, source = [], redeploy }: Deployment): Change[] {
  const before = recordOf(view, typedFileRecords, project.name)?.value;
  if (source.length === 0)
    return before === undefined || redeploy !== undefined
      ? []
      : [removeRecord(typedFileRecords, project.name)];
  const others =
    (redeploy && before)?.filter(({ path }) => !source.some((one) => one.path === path)) ?? [];
  const all = [...source, ...others];
  const isSmall = JSON.stringify(all).length <= 2 * limits.storedSourceBytesMax;
  return [putRecord(typedFileRecords, project.name, isSmall ? all : source)];
}

/** null: the revision has none, or a leader of an earlier release has lost it. */
export function sourceOfRevision(view: View, revision: RevisionObject): RevisionSource | null {
  const records = contentsOf(revision.projectName);
  const read = (key: string): string => recordOf(view, records, key)?.value ?? '';
  const { keys = [], inline } = revision.kept ?? {};
  if (inline !== undefined) return inline;
  if (keys[0] === undefined || keys.some((key) => recordOf(view, records, key) === null)) return null;
  // NOTE: only `keepSource` writes it.
  return withContents(JSON.parse(read(keys[0])) as RevisionSource, read);
}

/** Lists the first few files in a shell's directory that have another content than in a revision. */
export function filesEditedSince(
  view: View,
  revision: RevisionObject,
  { loadedFrom }: Deployment,
): string[] {
  const before = sourceOfRevision(view, revision)?.inPlace ?? {};
  // A container may have made the change itself.
  const isWritable = (path: string): boolean => loadedFrom?.inWritable?.[path] !== undefined;
  return Object.entries(loadedFrom?.inPlace ?? {})
    .flatMap(([path, digest]) => ((before[path] ?? digest) === digest || isWritable(path) ? [] : path))
    .slice(0, 5);
}

/** The copies of the files that a revision has mounted where they are, as the files of a deployment. */
export function copiedFilesOf(view: View, revision: RevisionObject): Pick<Deployment, 'files'> {
  const copies = Object.entries(sourceOfRevision(view, revision)?.copies ?? {});
  const files = copies.map(
    ([path, { digest, archive }]) => [path, { digest, parts: [archive] }] as const,
  );
  return files.length === 0 ? {} : { files: Object.fromEntries(files) };
}

/** Removes the records that none of these sources needs. */
export function forgetSources(
  view: View,
  projectName: string,
  sources: readonly (KeptSource | undefined)[],
): Change[] {
  const records = contentsOf(projectName);
  const used = new Set(sources.flatMap((one) => one?.keys ?? []));
  return recordsOf(view, records).flatMap(({ key }) =>
    used.has(key) ? [] : removeRecord(records, key),
  );
}

/** Errors: BASE_LIMIT. */
export function checkSourceSize(projectName: string, source: RevisionSource): void {
  const sizes: number[] = [];
  const list = withContents(source, (content) => (sizes.push(content.length), ''));
  if (
    JSON.stringify(list).length + 32 * sizes.length > sourceListCharsMax ||
    sizes.some((one) => one > limits.objectBytesMax) ||
    sizes.reduce((sum, one) => sum + one, 0) > sourceCharsMax
  )
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `the source of ${projectName} is too large to store`,
    });
}

function withContents(source: RevisionSource, change: (content: string) => string): RevisionSource {
  const files = Object.entries(source.files).map(([path, one]) => [
    path,
    one === null ? null : change(one),
  ]);
  const copies = Object.entries(source.copies).map(([path, one]) => [
    path,
    { ...one, archive: change(one.archive) },
  ]);
  return { ...source, files: Object.fromEntries(files), copies: Object.fromEntries(copies) };
}
