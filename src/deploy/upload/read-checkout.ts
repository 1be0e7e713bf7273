import { dirname, isAbsolute, join, relative } from 'node:path';
import type { UploadRequest } from '../../api/uploads.ts';
import { isWithin, withParents } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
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

/** What `flotilla deploy` sends of a directory. */
export type Upload = Pick<UploadRequest, 'head'> & {
  readonly directory: string;
  readonly groups: readonly Group[];
  readonly warnings: readonly string[];
};

/**
 * Lists the files that Git doesn't ignore. Databases and env files stay on this machine unless Git tracks them.
 * Errors: CLI_CHECKOUT; BASE_LIMIT, before the files are read.
 */
export async function readCheckout(
  directory: string,
  env: Readonly<Record<string, string | undefined>>,
): Promise<Upload> {
  const heading = headOf(directory, env);
  // Git compares the files while this process does. If Git fails, the listing says so first.
  heading.catch(() => undefined);
  const listed = await unignoredFiles(directory, env);
  const { names, withheld } = screenUntracked(directory, listed?.untracked);
  const files = findFiles(directory, [...(listed?.tracked ?? []), ...names]);
  checkSize(directory, files);
  const entries = withDigests(directory, files, env);
  const head = await heading;
  const outside = entries.filter((one) => leadsOutside(directory, one)).map((one) => one.name);
  return {
    directory,
    groups: groupsOf(entries, sha256Of),
    head: head === null ? undefined : { ...head, hasChanges: head.hasChanges || names.length > 0 },
    warnings: [
      ...(withheld.length === 0 ? [] : [`databases and env files are not sent: ${firstOf(withheld)}`]),
      ...(outside.length === 0
        ? []
        : [`these links lead out of the project, and their targets are not sent: ${firstOf(outside)}`]),
    ],
  };
}

/** Sorts the files that Git doesn't track into those that travel and those that stay. Without a list, it takes all. */
function screenUntracked(
  directory: string,
  untracked: readonly string[] | undefined,
): Readonly<Record<'names' | 'withheld', readonly string[]>> {
  const wanted = untracked && new Set(untracked.flatMap(withParents));
  let count = 0;
  const isWanted = (name: string): boolean => {
    if (wanted?.has(name) === false) return false;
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
