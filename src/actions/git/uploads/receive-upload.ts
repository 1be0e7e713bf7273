import { AppError, isAppError, messageOf } from '../../../base/app-error.ts';
import type { Clock } from '../../../base/clock.ts';
import { parseJsonText, problemsText } from '../../../base/shape.ts';
import { bytesSize } from '../../../base/units.ts';
import { lackOf, spaceLeftByBuild } from '../../../model/free-space.ts';
import {
  excessOf,
  type Group,
  groupsOf,
  listingAfter,
  listingChange,
  listingProblem,
  totalBytesOf,
  type UploadEntry,
  uploadFilesMax,
} from '../../../model/uploads.ts';
import { diskSpace, ensureDir, readTextIfThere, writeFileWhole } from '../../../os/files.ts';
import { FileUnpacker } from '../../../os/paths/file-stream.ts';
import { sha256Of } from '../../../os/paths/project-entries.ts';
import type { Sender } from './senders.ts';
import { isRecord, textIn } from '../../../base/record.ts';
import { relativePath } from '../../../base/absolute-path.ts';
import { errorName } from '../../../os/libc.ts';

/** How long a run waits for its command to connect again, or to send more. */
const silenceMsMax = 60_000;
const lookEveryMs = 100;

type Waiting = { readonly clock: Clock; readonly signal: AbortSignal };

/** Waits for the command of a run. It connects again after an election. Errors: DAEMON_UPLOAD_FAILED. */
export async function awaitSender(
  find: () => Sender | undefined,
  { clock, signal }: Waiting,
): Promise<Sender> {
  for (let waitedMs = 0; waitedMs < silenceMsMax; waitedMs += lookEveryMs) {
    const sender = find();
    if (sender !== undefined) return sender;
    await clock.sleep(lookEveryMs, signal);
  }
  throw uploadFailed('the connection was lost');
}

/**
 * Makes `dir` equal to the sender's directory, and returns its size. `scratchDir` keeps the listing of `dir`. After an
 * error, both have to be discarded. Errors: DAEMON_UPLOAD_FAILED.
 */
export async function receiveUpload(
  sender: Sender,
  { dir, scratchDir }: Readonly<Record<'dir' | 'scratchDir', string>>,
  waiting: Waiting,
): Promise<number> {
  const listingPath = `${scratchDir}/listing.json`;
  const stored = await readTextIfThere(listingPath);
  // NOTE: this process has written it.
  const groups = stored === null ? groupsOf([], sha256Of) : (JSON.parse(stored) as Group[]);
  const before = groups.flatMap((one) => one.entries);
  const differs = ({ digest }: Group, number: number): boolean =>
    digest !== sender.request.groups[number];
  await ensureDir(scratchDir);
  if (!groups.some(differs)) return totalBytesOf(before);
  for (const [number, group] of groups.entries())
    if (differs(group, number)) void sender.tell({ kind: 'group', number, entries: group.entries });
  const entries = await withFiles(sender, { ...waiting, dir }, (files) =>
    applyChange(files, dir, before),
  );
  const after = groupsOf(entries, sha256Of, groups);
  if (after.some(differs)) throw uploadFailed('they differ from those that were announced');
  await writeFileWhole(listingPath, JSON.stringify(after));
  return totalBytesOf(entries);
}

/** Asks for the files, and lets `read` unpack them. It fails if the sender leaves or stays silent. */
async function withFiles<T>(
  sender: Sender,
  { clock, signal, dir }: Waiting & { readonly dir: string },
  read: (files: FileUnpacker) => Promise<T>,
): Promise<T> {
  const arrival = Promise.withResolvers<AsyncIterable<Uint8Array>>();
  const done = Promise.withResolvers<void>();
  const giveUp = (): void => files.close(uploadFailed('the connection was lost'));
  let cancelTimer = clock.after(silenceMsMax, giveUp);
  async function* content(): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of await arrival.promise) {
      cancelTimer();
      cancelTimer = clock.after(silenceMsMax, giveUp);
      yield chunk;
    }
  }
  const files = new FileUnpacker(dir, content());
  const ended = AbortSignal.any([signal, sender.signal]);
  if (ended.aborted) giveUp();
  ended.addEventListener('abort', giveUp);
  sender.deliver = (given) => {
    arrival.resolve(given);
    return done.promise;
  };
  void sender.tell({ kind: 'files-wanted' });
  try {
    return await read(files);
  } catch (error) {
    throw isAppError(error, 'DAEMON_UPLOAD_FAILED') ? error : uploadFailed(reasonOf(error, dir));
  } finally {
    ended.removeEventListener('abort', giveUp);
    sender.deliver = undefined;
    cancelTimer();
    files.close();
    done.resolve();
  }
}

/**
 * Applies the sender's changes to `dir`, and returns the new listing. It checks the listing before it touches a file.
 */
async function applyChange(
  files: FileUnpacker,
  dir: string,
  before: readonly UploadEntry[],
): Promise<readonly UploadEntry[]> {
  const change = parseJsonText(listingChange, await files.readHeader(), 'listing');
  if (change.kind === 'refused') throw uploadFailed(problemsText(change.problems));
  const { written, removed } = change.value;
  if (removed.length > uploadFilesMax)
    throw uploadFailed(`it removes more than ${uploadFilesMax} files`);
  const { entries, dropped } = listingAfter(before, change.value);
  const excess = excessOf(entries);
  const problem = excess === null ? listingProblem(entries) : `the project has ${excess}`;
  if (problem !== null) throw uploadFailed(problem, 'change these files, or list them in .gitignore');
  const [disk, sizeBytes] = [await diskSpace(dir), totalBytesOf(written)];
  const { bytes, inodes } = spaceLeftByBuild(disk);
  if (lackOf(disk, { bytes: bytes + sizeBytes, inodes: inodes + written.length }) !== null)
    throw uploadFailed(
      `the server has no room for ${bytesSize(sizeBytes)}`,
      'flotilla system df shows what fills its disk',
    );
  for (const { name } of dropped) await files.remove(name);
  for (const entry of written) await files.write(entry);
  await files.readEnd();
  return entries;
}

/** Describes an error of the system by the file's name in the project, instead of its path on this server. */
function reasonOf(error: unknown, dir: string): string {
  const path = isRecord(error) ? textIn(error, 'dest') || textIn(error, 'path') : '';
  return path === ''
    ? messageOf(error)
    : `the server can't write ${relativePath(dir, path)}: ${errorName(error)}`;
}

function uploadFailed(reason: string, hint: string = 'run flotilla deploy again'): AppError {
  const message = `nothing was deployed, because the files have not arrived: ${reason}`;
  return new AppError({ code: 'DAEMON_UPLOAD_FAILED', message, hint });
}
