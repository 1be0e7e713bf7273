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

/**
 * The entries of a path without their contents, which the managers keep outside the store. `isLocal`: the node that
 * has deployed the list has these files in the user's own directory.
 */
export type FileList = ValueOf<typeof fileList>;
export const fileList = object({ entries: listOf(sentEntry), isLocal: optional(flag) });

/** Errors: DAEMON_BAD_REQUEST if the text is no such list. */
export function parseFileList(text: string): FileList {
  const list = parseJsonText(fileList, text, 'the list of files');
  if (list.kind !== 'parsed')
    throw new AppError({ code: 'DAEMON_BAD_REQUEST', message: problemsText(list.problems) });
  return list.value;
}

/** The digests of the contents that these entries need. */
export function contentsOf(entries: readonly Pick<SentEntry, 'kind' | 'digest' | 'claim'>[]): string[] {
  return [
    ...new Set(
      entries.flatMap((one) => (one.kind === 'file' && one.claim !== 'withheld' ? one.digest : [])),
    ),
  ];
}
