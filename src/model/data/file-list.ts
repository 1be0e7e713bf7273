import { AppError } from '../../base/app-error.ts';
import {
  flag,
  listOf,
  object,
  optional,
  parseJsonText,
  problemsText,
  type ValueOf,
} from '../../base/shape.ts';
import { type SentEntry, sentEntry } from './sent-files.ts';
import { limits } from '../../base/limits.ts';
import { limitedJson } from '../../base/json-limits.ts';

/**
 * The entries of a path without their contents, which the managers keep outside the store. `isLocal`: the node that
 * has deployed the list has these files in the user's own directory.
 */
export type FileList = ValueOf<typeof fileList>;
export const fileList = object({ entries: listOf(sentEntry), isLocal: optional(flag) });

/** Errors: DAEMON_BAD_REQUEST if the text is no such list. */
export function parseFileList(text: string): FileList {
  const list = parseJsonText(fileList, limitedJson(text, 'the list of files'), 'the list of files');
  if (list.kind !== 'parsed')
    throw new AppError({ code: 'DAEMON_BAD_REQUEST', message: problemsText(list.problems) });
  const { entries } = list.value;
  // A list also has the places of mounts and of withheld files.
  if (
    entries.length <= 2 * limits.sentEntriesMax &&
    new Set(entries.map((one) => one.name)).size === entries.length
  )
    return list.value;
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: 'the list of files is too long, or has a name twice',
  });
}

/** The digests of the contents that these entries need. */
export function contentsOf(entries: readonly Pick<SentEntry, 'kind' | 'digest' | 'claim'>[]): string[] {
  return [
    ...new Set(
      entries.flatMap((one) => (one.kind === 'file' && one.claim !== 'withheld' ? one.digest : [])),
    ),
  ];
}
