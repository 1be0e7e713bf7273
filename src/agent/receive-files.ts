import { dirname, join } from 'node:path';
import { isWithin } from '../base/absolute-path.ts';
import { sha256Hex } from '../base/sha256.ts';
import {
  decideSending,
  digestOf,
  placeholders,
  type Receipt,
  type SendResult,
  type SentEntry,
  withoutPlaceholders,
} from '../model/data/sent-files.ts';
import { ensureDir, readTextIfThere, writeFileDurable } from '../os/files.ts';
import { FilledPath } from '../os/paths/filled-path.ts';
import { listEntries } from '../os/paths/project-entries.ts';
import { readBytesSync } from '../os/sync-files.ts';
import { awaitLaterTick } from '../os/unchanged-tree.ts';

export type Sending = {
  readonly projectName: string;
  readonly path: string;
  /** Parents first. */
  readonly entries: readonly SentEntry[];
  /** The project has no other entries under version control there, so those that it had earlier are removed. */
  readonly isComplete: boolean;
  /** Absent: nothing is changed. It returns null for a file whose content was not sent. */
  readonly contentOf?: (entry: SentEntry) => Uint8Array | null;
};

/** By the whole path of each entry, because mounts can be nested. */
type Receipts = Map<string, Receipt>;

const earlierMax = 10;

/** By the file of the receipts: the end of the last call. */
const turns = new Map<string, Promise<unknown>>();

/**
 * Gives a writable path of a project on this node the project's files, by the rule of model/data/sent-files.ts. The
 * next call completes one that was interrupted. `dataDir`: that of the agent.
 */
export function receiveFiles(dataDir: string, sending: Sending): Promise<SendResult> {
  const file = `${dataDir}/receipts/${sha256Hex(sending.projectName)}.json`;
  const result = (turns.get(file) ?? Promise.resolve()).then(() => receive(file, sending));
  turns.set(
    file,
    result.catch(() => undefined),
  );
  return result;
}

/** The same for the files of a push or of the editor, which lie unpacked at `top`. */
export async function receiveUnpacked(
  dataDir: string,
  { top, ...place }: Pick<Sending, 'projectName' | 'path'> & { readonly top: string },
): Promise<SendResult> {
  const listed = listEntries(top, { bytesMax: Infinity, entriesMax: Infinity }) ?? [];
  const entries = withoutPlaceholders(listed).map((one) => ({ ...one, claim: 'tracked' }) as const);
  const contentOf = ({ name }: SentEntry): Uint8Array | null => readBytesSync(join(top, name));
  const result = await receiveFiles(dataDir, { ...place, entries, isComplete: true, contentOf });
  // These changes must not pass for those of the container that starts next.
  if (result.written.length + result.removed.length > 0) await awaitLaterTick();
  return result;
}

async function receive(file: string, sending: Sending): Promise<SendResult> {
  const { path, entries, contentOf } = sending;
  const stored = (await readTextIfThere(file)) ?? '[]';
  const receipts: Receipts = new Map(JSON.parse(stored));
  const place = new FilledPath(path);
  const onNode = (name: string): string | null => {
    const found = place.entry(name);
    return found === null ? null : digestOf(found);
  };
  const isEmpty = hasNothing(place, sending, receipts);
  const own = [...receipts].filter(([whole]) => isWithin(path, whole));
  const named = new Map(isEmpty ? [] : own.map(([whole, one]) => [whole.slice(path.length + 1), one]));
  const planned = decideSending(
    entries,
    { receipts: named, digestOf: onNode, isEmpty },
    sending.isComplete,
  );
  if (contentOf === undefined) return planned;

  if (isEmpty) for (const [whole] of own) receipts.delete(whole);
  const due = new Set(planned.written);
  const note = (entry: SentEntry, isUnfinished: boolean): void => {
    const isTracked = entry.claim === 'tracked' && sending.isComplete;
    const digest = digestOf(entry);
    const last = receipts.get(join(path, entry.name));
    const earlier = [last?.digest ?? digest, ...(last?.earlier ?? [])].filter((one) => one !== digest);
    receipts.set(join(path, entry.name), {
      digest,
      ...(earlier.length > 0 && { earlier: earlier.slice(0, earlierMax) }),
      isTracked,
      ...(isUnfinished && { isUnfinished }),
    });
  };
  for (const entry of entries) if (due.has(entry.name)) note(entry, true);
  if (due.size > 0) await save(file, receipts);
  const removed = planned.removed.filter((name) => name !== '' && place.remove(name));
  for (const name of removed) receipts.delete(join(path, name));
  const blocked = new Set<string>();
  for (const entry of entries.filter((one) => due.has(one.name))) {
    const content = entry.kind === 'file' ? contentOf(entry) : new Uint8Array();
    if (content === null || !place.write(entry, content)) blocked.add(entry.name);
  }
  if (due.size > 0) await place.sync();
  for (const entry of entries) {
    if (blocked.has(entry.name)) receipts.delete(join(path, entry.name));
    else if (due.has(entry.name) || onNode(entry.name) === digestOf(entry)) note(entry, false);
  }
  if (due.size > 0 || JSON.stringify([...receipts]) !== stored) await save(file, receipts);
  const written = planned.written.filter((name) => !blocked.has(name));
  return { ...planned, written, removed, differing: [...planned.differing, ...blocked] };
}

/** A directory that containers have emptied is not filled again. One in place of a file was made by a mount. */
function hasNothing(place: FilledPath, { path, entries }: Sending, receipts: Receipts): boolean {
  const names = place.names();
  if (names === null) return place.entry('') === null;
  const wasFilled = receipts.keys().some((one) => one !== path && isWithin(path, one));
  return names.every((one) => placeholders.has(one)) && (!wasFilled || entries[0]?.kind === 'file');
}

async function save(file: string, receipts: Receipts): Promise<void> {
  await ensureDir(dirname(file));
  await writeFileDurable(file, JSON.stringify([...receipts]));
}
