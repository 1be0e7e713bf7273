import { parseFileList } from '../data/file-list.ts';
import { placeholders, type SentEntry } from '../data/sent-files.ts';

/** Lists the files in a revision's copy of a mounted path, without placeholders. In: the copy's list or its entries. */
export function filesInCopy(
  opened: string | readonly (Pick<SentEntry, 'name' | 'kind'> & Partial<Pick<SentEntry, 'claim'>>)[],
): string[] {
  const entries = typeof opened === 'string' ? parseFileList(opened).entries : opened;
  return entries.flatMap(({ name, kind, claim }) =>
    kind === 'dir' || claim === 'withheld' || placeholders.has(name.split('/').at(-1) ?? '') ? [] : name,
  );
}
