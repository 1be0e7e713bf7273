import { isWithin, relativePath } from '../../../base/absolute-path.ts';
import { base64FromBytes, bytesFromBase64 } from '../../../base/base64.ts';
import { filledPathOf, fillKey, isSeedKey, partKey } from '../../../model/data/file-keys.ts';
import { generatedFileOf } from '../../../model/generated-keys.ts';
import type { RevisionObject, ServiceVersion } from '../../../model/objects.ts';
import { restoreRevision, rollBack } from '../../../model/problems/fix-actions.ts';
import type { FixAction } from '../../../model/problems/fix.ts';
import { overridePath } from '../../../model/revisions/override.ts';
import type { RevisionSource } from '../../../model/revisions/revision-source.ts';
import { generatedNamesOf, givenUnder } from '../../../model/revisions/settings.ts';
import { isSamePin } from '../../../model/supply-chain/pinned-image.ts';
import { revisionsOfProject, type View } from '../../state/view.ts';
import { isSameContent, versionsOf } from '../revisions.ts';
import { stableText } from '../stable-text.ts';
import { sourceOfRevision } from './kept-source.ts';
import { filledPathsOf } from '../../lower/project-files.ts';

/** How a revision differs from an earlier one. */
export type Difference = {
  readonly hasOtherCode: boolean;
  /** The stored variables that have another value. */
  readonly variables: readonly string[];
  readonly hasOtherOverride: boolean;
};

type Pair = Readonly<Record<'before' | 'after', RevisionObject>>;
type Loaded = {
  readonly source: RevisionSource;
  readonly versions: Readonly<Record<string, ServiceVersion>>;
};

/** Compares two revisions. A change without the files, as by `service update`, counts as a change of the code. */
export function differenceOf(view: View, pair: Pair): Difference {
  const [before, after] = [pair.before, pair.after].map((one): Loaded | null => {
    const source = sourceOfRevision(view, one);
    return source && { source: withoutGeneratorNotes(source), versions: versionsOf(view, one) };
  });
  const isChanged = !isSameContent(pair.before, pair.after);
  if (before == null || after == null)
    return { hasOtherCode: isChanged, variables: [], hasOtherOverride: false };
  const isAmended = pair.before.kept?.isAmended === true || pair.after.kept?.isAmended === true;
  const variables = Object.entries(after.source.stored).flatMap(([name, value]) =>
    (before.source.given[name] ?? before.source.stored[name]) === value ? [] : name,
  );
  const hasOtherOverride = before.source.files[overridePath] !== after.source.files[overridePath];
  const removed = Object.keys(before.source.stored).filter(
    (name) => !Object.hasOwn(settingsOf(after), name),
  );
  const hasOtherCode = isChanged && (isAmended || !isSameCode(before, after));
  // New code may use other variables, although nobody has changed one. `env_file: .env` uses them all.
  const isUsedByBoth = (name: string): boolean =>
    before.source.readsDotenv || Object.hasOwn(before.source.stored, name);
  return {
    hasOtherCode,
    variables: (hasOtherCode ? variables.filter(isUsedByBoth) : [...variables, ...removed]).sort(),
    hasOtherOverride,
  };
}

/** The command that undoes what was deployed after a revision. If that was a setting, the former code won't help. */
export function undoAction(view: View, projectName: string, number: number): FixAction {
  const revisions = revisionsOfProject(view, projectName);
  const [after, before] = [revisions[0], revisions.find((one) => one.number === number)];
  const difference = after && before && differenceOf(view, { before, after });
  const isOfSettings =
    difference?.hasOtherCode === false &&
    (difference.hasOtherOverride || difference.variables.length > 0);
  return (isOfSettings ? restoreRevision : rollBack)(projectName, number);
}

/** Replaces a generated compose file by its text without comments, which differ between releases for the same code. */
function withoutGeneratorNotes(source: RevisionSource): RevisionSource {
  const [content, [path = '']] = [generatedFileOf(source), source.configFiles];
  if (content === undefined) return source;
  const text = new TextDecoder().decode(bytesFromBase64(content)).replaceAll(/^ *#.*\n/gm, '');
  return {
    ...source,
    files: { ...source.files, [path]: base64FromBytes(new TextEncoder().encode(text)) },
  };
}

function settingsOf({ source }: Loaded): Record<string, string> {
  return { ...source.stored, ...source.shadowed };
}

/** Whether two revisions only differ in their settings. */
function isSameCode(before: Loaded, after: Loaded): boolean {
  const generated = [before, after].flatMap(({ versions }) =>
    Object.values(versions).flatMap((one) => generatedNamesOf(one.spec)),
  );
  const settings = settingsOf(after);
  const inputOf = ({ source }: Loaded): string =>
    stableText([
      source.configFiles.map((path) => source.files[path] ?? null),
      source.profiles,
      source.scale,
      Object.entries(givenUnder(source, settings)).filter(([name]) => !generated.includes(name)),
      dotenvLines(source, [...generated, ...Object.keys(settings)]),
    ]);
  return (
    inputOf(before) === inputOf(after) &&
    agree(otherFilesOf(before.source), otherFilesOf(after.source)) &&
    Object.entries(before.versions).every(
      ([name, one]) => isSameImage(one, after.versions[name]) && hasSameFills(one, after.versions[name]),
    )
  );
}

/** Whether two versions have the same image. Another name doesn't count: with equal files, it comes from a setting. */
function isSameImage({ spec, image }: ServiceVersion, other: ServiceVersion | undefined): boolean {
  if (other === undefined || spec.image !== other.spec.image || image == null || other.image == null)
    return true;
  return isSamePin(image, other.image);
}

/** Compares a laptop's files, which a revision of version 0.5 has only in its services. */
function hasSameFills({ refs }: ServiceVersion, other: ServiceVersion | undefined): boolean {
  const keys = filledPathsOf(refs).map((path) => partKey(fillKey(path), 0));
  return keys.every((key) => (other?.refs.configs[key] ?? refs.configs[key]) === refs.configs[key]);
}

/** The lines of the project's `.env`, without those that set these variables. */
function dotenvLines({ files, workingDir }: RevisionSource, without: readonly string[]): string[] {
  const lines = new TextDecoder()
    .decode(bytesFromBase64(files[`${workingDir}/.env`] ?? ''))
    .split(/\r?\n/);
  const nameIn = (line: string): string => /^\s*(?:export\s+)?([\w.-]+)/.exec(line)?.[1] ?? '';
  return lines.filter((line) => !/^\s*(?:#|$)/.test(line) && !without.includes(nameIn(line)));
}

/** The files that the compose files refer to or mount, by a name that is the same in each checkout. */
function otherFilesOf({ files, packed, workingDir }: RevisionSource): Map<string, string | null> {
  // A file above the compose file may be in the checkout, or in a fixed place, so it gets both names.
  const namesOf = (path: string): string[] => [
    relativePath(workingDir, path),
    ...(isWithin(workingDir, path) ? [] : [path]),
  ];
  const read = Object.entries(files).filter(
    ([path]) => path !== overridePath && path !== `${workingDir}/.env`,
  );
  const mounted = Object.entries(packed).filter(([key]) => !isSeedKey(key));
  return new Map([
    ...read.flatMap(([path, content]) =>
      namesOf(path).map((name) => [`file ${name}`, content] as const),
    ),
    ...mounted.flatMap(([key, digest]) =>
      namesOf(filledPathOf(key) ?? key).map((name) => [`mount ${name}`, digest] as const),
    ),
  ]);
}

/** Whether the files that both sides have are equal. With equal compose files, any other file comes from a setting. */
function agree(a: ReadonlyMap<string, string | null>, b: ReadonlyMap<string, string | null>): boolean {
  return [...a].every(([name, content]) => !b.has(name) || b.get(name) === content);
}
