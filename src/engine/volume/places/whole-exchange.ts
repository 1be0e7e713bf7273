import { dirname } from 'node:path';
import { exchange, identityOf } from '../../../os/exchange.ts';
import { ensureDir, fileFacts, listDir, syncDir, writeFileDurable } from '../../../os/files.ts';
import { setOwnerAndMode } from '../../../os/sync-files.ts';
import { placeFailure, type Swap } from './place.ts';

/* Exchanges a directory or a file with the one beside it, in one step. The mark is the inode of the staged one. */

/** The present files of a place, and those beside it. null: there is no such volume. */
export type Pair = {
  readonly name: string;
  readonly path: string | null;
  readonly aside: string | null;
};

export async function inodeOf(path: string | null): Promise<string> {
  return (await identityOf(path ?? ''))?.inode ?? '';
}

export async function isSwapped({ path }: Pair, mark: string): Promise<boolean> {
  return (await identityOf(path ?? ''))?.inode === mark;
}

/** Whether there is a swap to undo. Somebody may have removed the former files since. */
export async function canUndo(pair: Pair, mark: string): Promise<boolean> {
  return (await isSwapped(pair, mark)) && (await fileFacts(pair.aside ?? '')) !== null;
}

export async function exchangeWhole(
  { name, path, aside }: Pair,
  { keepsOwner, signal }: Swap = {},
): Promise<void> {
  const other = await fileFacts(aside ?? '');
  if (path === null || aside === null || other === null)
    throw placeFailure(`the new files of ${name} are gone`, 'run the command again');
  const present = await fileFacts(path);
  if (present === null)
    await (other.kind === 'dir' ? ensureDir(path, 0o755) : writeFileDurable(path, ''));
  else if (keepsOwner === true) setOwnerAndMode(aside, present, present.mode);
  signal?.throwIfAborted();
  exchange(path, aside);
  await Promise.all([path, aside].map((one) => syncDir(dirname(one))));
}

/** Whether what lies beside a place is neither the staged files nor empty. */
export async function hasFormerFiles(aside: string, mark: string | undefined): Promise<boolean> {
  return mark !== undefined && (await inodeOf(aside)) !== mark && !(await isEmptyEntry(aside));
}

/** Whether a directory or a file exists, and has nothing in it. */
export async function isEmptyEntry(path: string): Promise<boolean> {
  const found = await fileFacts(path);
  return found?.kind === 'dir' ? (await listDir(path)).length === 0 : found?.sizeBytes === 0;
}
