import { dirname, isAbsolute, join, relative } from 'node:path';
import type { UploadRequest } from '../../api/uploads.ts';
import { isWithin, withParents } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import { bytesSize, counted, firstOf } from '../../base/units.ts';
import {
  excessOf,
  type Group,
  groupsOf,
  totalBytesOf,
  type UploadEntry,
  uploadFilesMax,
} from '../../model/uploads.ts';
import { headOf, unignoredFiles } from '../../os/paths/checkout-files.ts';
import { type FoundFile, findFiles, withDigests } from '../../os/paths/file-digests.ts';
import { sha256Of } from '../../os/paths/project-entries.ts';
import { screen } from '../mounts/withheld.ts';
import { type Deviation, findDeviations } from '../../os/paths/committed-files.ts';
import { readBytesSync } from '../../os/sync-files.ts';
import { includedProblem } from '../../model/run-inputs.ts';

/** What `flotilla deploy` sends of a directory. */
export type Upload = Pick<UploadRequest, 'head'> & {
  readonly directory: string;
  readonly groups: readonly Group[];
  /** By name: what is sent in place of the files on the disk. */
  readonly contents: ReadonlyMap<string, Uint8Array>;
  /** The ignored files that only travel because of `--include`. */
  readonly includedFiles: readonly string[];
  readonly warnings: readonly string[];
};

/**
 * Lists the files that Git doesn't ignore, and those in the `included` paths. Unchanged files are as a push has them.
 * Databases and env files stay on this machine unless Git tracks them.
 * Errors: CLI_CHECKOUT; BASE_LIMIT, before the files are read.
 */
export async function readCheckout(
  directory: string,
  env: Readonly<Record<string, string | undefined>>,
  included: readonly string[] | Promise<readonly string[]> = [],
): Promise<Upload> {
  const heading = headOf(directory, env);
  // Git compares the files while this process does. If Git fails, the listing says so first.
  heading.catch(() => undefined);
  const { tracked = [], untracked } = (await unignoredFiles(directory, env)) ?? {};
  const trackedNames = tracked.map((one) => one.name);
  const ofGit = findFiles(directory, trackedNames);
  const others = screenUntracked(directory, untracked);
  const ignored = findIncluded(directory, await included, {
    tracked: trackedNames,
    untracked: others.names,
  });
  const files = [...ofGit, ...findFiles(directory, [...others.names, ...ignored.names])];
  checkSize(directory, files);
  const gitHash = tracked[0]?.object.length === 64 ? 'sha256' : 'sha1';
  const onDisk = new Map(withDigests(directory, files, { env, gitHash }).map((one) => [one.name, one]));
  const deviations = await findDeviations(directory, { tracked, onDisk }, env);
  const { entries, contents } = asInGit(directory, onDisk, { deviations, untracked });
  const head = await heading;
  const hidden = deviations.flatMap(({ file, isEdited }) =>
    isEdited && (file.isHidden || head?.hasChanges === false) ? file.name : [],
  );
  const withheld = new Set([...others.withheld, ...ignored.withheld].filter((one) => !onDisk.has(one)));
  const outside = entries.filter((one) => leadsOutside(directory, one)).map((one) => one.name);
  const warning = (text: string, names: readonly string[]): string[] =>
    names.length === 0 ? [] : [`${text}: ${firstOf(names, 10)}`];
  const hasChanges = others.names.length + ignored.names.length + hidden.length > 0;
  return {
    directory,
    groups: groupsOf(entries, sha256Of),
    contents,
    includedFiles: ignored.names,
    head: head === null ? undefined : { ...head, hasChanges: head.hasChanges || hasChanges },
    warnings: [
      ...warning('databases and env files are not sent', [...withheld]),
      ...warning('these links lead out of the project, and their targets are not sent', outside),
      ...warning("these files are sent with edits that `git status` doesn't show", hidden),
      ...warning(
        "these files are sent, although Git doesn't track them",
        head === null ? [] : outermost(others.names, trackedNames),
      ),
      ...modeWarnings(directory, onDisk, deviations),
    ],
  };
}

/** Names the files that are executable here, but not on the server, because Git ignores the modes on this disk. */
function modeWarnings(
  directory: string,
  onDisk: ReadonlyMap<string, UploadEntry>,
  deviations: readonly Deviation[],
): string[] {
  // Some disks show every file as executable. There, only scripts count.
  const hasModes = onDisk.values().some((one) => one.kind === 'file');
  const isScript = (content: Uint8Array | null): boolean =>
    new TextDecoder().decode(content?.subarray(0, 2)) === '#!';
  const names = deviations
    .flatMap(({ file, kind }) =>
      kind === 'file' && onDisk.get(file.name)?.kind === 'program' ? file.name : [],
    )
    .filter((name) => hasModes || isScript(readBytesSync(join(directory, name))));
  if (names.length === 0) return [];
  return [
    "some files are sent without their x bit, because Git doesn't have it. " +
      `To keep it, run this in ${directory}: git update-index --chmod=+x -- ${names.map(shellWord).join(' ')}`,
  ];
}

/** Gives the files the contents, kinds and names that Git has for them. */
function asInGit(
  directory: string,
  onDisk: ReadonlyMap<string, UploadEntry>,
  {
    deviations,
    untracked,
  }: { readonly deviations: readonly Deviation[]; readonly untracked: readonly string[] | undefined },
): Pick<Upload, 'contents'> & { readonly entries: readonly UploadEntry[] } {
  const byName = new Map(deviations.map((one) => [one.file.name, one]));
  // On a Mac, Git composes the letters of a name that the disk has in parts.
  const composed = new Set(untracked?.filter((one) => !onDisk.has(one)));
  const contents = new Map<string, Uint8Array>();
  const entries = Array.from(onDisk.values(), (found): UploadEntry => {
    const name =
      composed.size > 0 && composed.has(found.name.normalize()) ? found.name.normalize() : found.name;
    const { kind = found.kind, content: committed } = byName.get(name) ?? {};
    if (kind === 'link')
      return { name, kind, sizeBytes: 0, digest: committed?.toString() ?? found.digest };
    const content = name === found.name ? committed : readBytesSync(join(directory, found.name));
    if (content == null) return { name, kind, sizeBytes: found.sizeBytes, digest: found.digest };
    contents.set(name, content);
    return { name, kind, sizeBytes: content.length, digest: sha256Of(content) };
  });
  return { entries, contents };
}

/** Names a directory in place of its files, unless it has some of the `others`. */
function outermost(names: readonly string[], others: readonly string[]): string[] {
  if (names.length === 0) return [];
  const shared = new Set(['', ...[...new Set(others.map(dirname))].flatMap(withParents)]);
  return [...new Set(names.map((name) => withParents(name).find((one) => !shared.has(one)) ?? name))];
}

type Sorted = Readonly<Record<'names' | 'withheld', readonly string[]>>;

/** Lists the ignored files in the paths of `--include`. Errors: CLI_CHECKOUT if a path has not been built here. */
function findIncluded(
  directory: string,
  paths: readonly string[],
  { tracked, untracked }: Readonly<Record<'tracked' | 'untracked', readonly string[]>>,
): Sorted {
  if (paths.length === 0) return { names: [], withheld: [] };
  // The server remembers these paths, so they may come from somebody else.
  const problem = includedProblem(paths);
  if (problem !== null)
    throw new AppError({
      code: 'CLI_CHECKOUT',
      message: problem,
      hint: "to name no path: flotilla deploy --include ''",
    });
  const above = new Set(paths.flatMap(withParents));
  const { names, withheld } = screenFiles(
    directory,
    (name) => above.has(name) || paths.some((path) => name.startsWith(`${path}/`)),
  );
  const built = new Set(names).difference(new Set(tracked));
  const filled = new Set([...built].flatMap(withParents));
  const missing = paths.find((one) => !filled.has(one));
  if (missing === undefined) return { names: [...built.difference(new Set(untracked))], withheld };
  const others = paths.flatMap((one) => (filled.has(one) ? ` --include ${shellWord(one)}` : []));
  throw new AppError({
    code: 'CLI_CHECKOUT',
    message: `--include names ${missing}, but ${directory} has no files to send there, apart from those of Git`,
    hint: `build it first; or, to do without it: flotilla deploy --include ''${others.join('')}`,
  });
}

/** Sorts the files that Git doesn't track into those that travel and those that stay. Without a list, it takes all. */
function screenUntracked(directory: string, untracked: readonly string[] | undefined): Sorted {
  const wanted = untracked && new Set(untracked.flatMap(withParents));
  return screenFiles(
    directory,
    (name) => wanted === undefined || wanted.has(name) || wanted.has(name.normalize()),
  );
}

function screenFiles(directory: string, isListed: (name: string) => boolean): Sorted {
  let count = 0;
  const isWanted = (name: string): boolean => {
    if (!isListed(name)) return false;
    // Directories count here, too.
    if ((count += 1) > 2 * uploadFilesMax)
      throw tooLarge(`${directory} has more than ${uploadFilesMax} files`);
    return true;
  };
  const { names, withheld, unreadable } = screen(directory, {}, { isWanted, entriesMax: Infinity });
  if (unreadable.length > 0)
    throw new AppError({
      code: 'CLI_CHECKOUT',
      message: `you may not read ${firstOf(unreadable)} in ${directory}`,
      hint: ignoreHint,
    });
  return { names, withheld: withheld.map((one) => relative(directory, one.path) || '.') };
}

const ignoreHint = "list what the server doesn't need in .gitignore";

function checkSize(directory: string, files: readonly FoundFile[]): void {
  if (files.length === 0)
    throw new AppError({
      code: 'CLI_CHECKOUT',
      message: `${directory} has no files to deploy`,
      hint: "run this in your project's directory",
    });
  const excess = excessOf(files);
  if (excess === null) return;
  const weightOf = (own: readonly FoundFile[]): number =>
    files.length > uploadFilesMax ? own.length : totalBytesOf(own);
  const largest = [...Map.groupBy(files, ({ name }) => name.split('/', 1)[0])]
    .sort(([, a], [, b]) => weightOf(b) - weightOf(a))
    .slice(0, 3)
    .map(([top, own]) => `${top} (${counted(own.length, 'file')}, ${bytesSize(totalBytesOf(own))})`);
  throw tooLarge(`${directory} has ${excess}. The largest parts are ${largest.join(', ')}`);
}

function tooLarge(message: string): AppError {
  return new AppError({ code: 'BASE_LIMIT', message, hint: ignoreHint });
}

function leadsOutside(directory: string, { name, kind, digest: target }: UploadEntry): boolean {
  return (
    kind === 'link' &&
    (isAbsolute(target) || !isWithin(directory, join(directory, dirname(name), target)))
  );
}
