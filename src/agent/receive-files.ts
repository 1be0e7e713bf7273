import { join } from 'node:path';
import { isWithin, withParents } from '../base/absolute-path.ts';
import { type Owner, withNewOwner } from '../model/data/new-owners.ts';
import {
  decideSending,
  digestOf,
  type FormerLists,
  isExecutable,
  type PathOnNode,
  placeholders,
  type Receipt,
  type SendResult,
  type SentEntry,
  withoutPlaceholders,
} from '../model/data/sent-files.ts';
import { type Content, FilledPath } from '../os/paths/filled-path.ts';
import { listEntries } from '../os/paths/project-entries.ts';
import { awaitLaterTick } from '../os/unchanged-tree.ts';
import { Receipts } from './receipts.ts';

export type Sending = {
  readonly projectName: string;
  readonly path: string;
  /** Parents first. */
  readonly entries: readonly SentEntry[];
  /** The project has no other entries under version control there, so those that it had earlier are removed. */
  readonly isComplete: boolean;
  readonly former?: FormerLists | undefined;
  readonly mountPoints?: PathOnNode['mountPoints'];
  /** By the name of each mounted path: the users that write to it. Absent: new entries keep their owners. */
  readonly writers?: ReadonlyMap<string, readonly Owner[]> | undefined;
  /** The path is the application's own directory. That exists before it is mounted, and counts as new while empty. */
  readonly isOwnDir?: boolean;
  /** Absent: nothing is changed. It returns null for a file whose content was not sent. */
  readonly contentOf?: (entry: SentEntry) => Content | null;
};

/** By application: the end of the last call. */
const turns = new Map<string, Promise<unknown>>();

/**
 * Gives a writable path of a project on this node the project's files, by the rule of model/data/sent-files.ts. The
 * next call completes one that was interrupted. `dataDir`: that of the agent.
 */
export function receiveFiles(dataDir: string, sending: Sending): Promise<SendResult> {
  const key = `${dataDir} ${sending.projectName}`;
  const result = (turns.get(key) ?? Promise.resolve()).then(() => receive(dataDir, sending));
  turns.set(
    key,
    result.catch(() => undefined),
  );
  return result;
}

/** The same for the files that a leader of version 0.5 has assigned, which lie unpacked at `top`. */
export function receiveUnpacked(
  dataDir: string,
  { top, ...place }: Pick<Sending, 'projectName' | 'path'> & { readonly top: string },
): Promise<SendResult> {
  const listed = listEntries(top, { bytesMax: Infinity, entriesMax: Infinity }) ?? [];
  const entries = withoutPlaceholders(listed).map((one) => ({ ...one, claim: 'tracked' }) as const);
  return receiveFiles(dataDir, {
    ...place,
    entries,
    isComplete: true,
    contentOf: ({ name }) => join(top, name),
  });
}

async function receive(dataDir: string, sending: Sending): Promise<SendResult> {
  const { projectName, path, entries, isComplete, former = [], contentOf } = sending;
  const receipts = await Receipts.open(dataDir, projectName, path);
  receipts.replay(former);
  const place = new FilledPath(path);
  const isEmpty = hasNothing(place, entries, receipts.named);
  if (isEmpty) receipts.named.clear();
  const node = viewOf(place, { entries, receipts: new Map(receipts.named), isEmpty });
  const planned = decideSending(entries, { ...node, mountPoints: sending.mountPoints }, isComplete);
  if (contentOf === undefined) return planned;

  const due = new Set(planned.written);
  const isTracked = (entry: SentEntry): boolean => isComplete && isRemovable(entry, node);
  for (const entry of entries.filter((one) => due.has(one.name)))
    receipts.note(entry, { isTracked: isTracked(entry), isUnfinished: true });
  // Only our own removals are noted, so a file that a container has deleted stays deleted.
  for (const name of planned.removed) if (name !== '') receipts.noteRemoval(name);
  await receipts.save();
  const removed = planned.removed.filter((name) => name !== '' && place.remove(name));
  const blocked = writeEntries(place, { ...sending, contentOf }, { node, due });
  if (due.size > 0) await place.sync();

  const times: number[] = [];
  for (const entry of entries) {
    const { name, claim } = entry;
    if (blocked.has(name)) receipts.named.delete(name);
    else if (due.has(name)) {
      const [writtenMs = 0, sinceMs = 0] = [name, parentOf(name)].map(
        (one) => place.entry(one)?.modifiedMs,
      );
      const isNew = node.entry(name) === null;
      receipts.note(entry, { isTracked: isTracked(entry), writtenMs, ...(isNew && { sinceMs }) });
      if (node.entry(name)?.digest !== digestOf(entry)) times.push(writtenMs);
    } else if (claim !== 'withheld' && node.entry(name)?.digest === digestOf(entry))
      receipts.note(entry, { isTracked: isTracked(entry) });
  }
  await receipts.save();
  // These changes must not pass for those of the container that starts next.
  if (due.size + removed.length > 0) await awaitLaterTick();
  return {
    ...planned,
    written: planned.written.filter((name) => !blocked.has(name)),
    removed,
    differing: [...planned.differing, ...blocked],
    ...(times.length > 0 && { writtenMs: times.reduce((a, b) => Math.min(a, b)) }),
  };
}

/**
 * Whether an entry is removed once the project lacks it. Without version control, a path's first files may be data, so
 * only later ones are removed.
 */
function isRemovable({ name, claim }: SentEntry, node: PathOnNode): boolean {
  if (claim !== 'unversioned') return claim === 'tracked';
  return !node.isEmpty && (node.receipts.get(name)?.isTracked ?? node.entry(name) === null);
}

/** Returns the names of the entries that could not be written. */
function writeEntries(
  place: FilledPath,
  { entries, writers, contentOf, isOwnDir }: Sending & Required<Pick<Sending, 'contentOf'>>,
  { node, due }: { readonly node: PathOnNode; readonly due: ReadonlySet<string> },
): Set<string> {
  const named = new Map(entries.map((one) => [one.name, one]));
  // Root owns an empty directory that a mount has made, and that says nothing about the files in it.
  const isTopUnowned = (): boolean =>
    node.isEmpty && node.entry('') !== null && place.entry('')?.uid === 0;
  const owned = (entry: SentEntry): SentEntry => {
    if (writers === undefined) return entry;
    const parent = entry.name === '' ? undefined : parentOf(entry.name);
    const dir = parent === undefined || (parent === '' && isTopUnowned()) ? null : place.entry(parent);
    const ofDirectory = dir && { uid: dir.uid, gid: dir.gid };
    return withNewOwner(entry, parent === undefined ? undefined : named.get(parent), {
      writers,
      ofDirectory,
    });
  };
  const top = named.get('');
  if (isOwnDir === true && top?.kind === 'dir' && writers !== undefined && isTopUnowned())
    place.setOwner(owned(top));
  const blocked = new Set<string>();
  for (const entry of entries.filter((one) => due.has(one.name))) {
    const present = node.entry(entry.name);
    if (present?.digest !== digestOf(entry)) {
      const content = entry.kind === 'file' ? contentOf(entry) : new Uint8Array();
      if (content === null || !place.write(owned(entry), content)) blocked.add(entry.name);
    }
    const wasExecutable = node.receipts.get(entry.name)?.isExecutable === true;
    if (present !== null && (isExecutable(entry) || wasExecutable || entry.claim === 'forced'))
      place.setExecutable(entry.name, isExecutable(entry));
  }
  return blocked;
}

/**
 * Describes a path for `decideSending`, and looks at each entry only once. A file isn't read if the project has not
 * changed it, and it still has the time of its receipt.
 */
function viewOf(
  place: FilledPath,
  { entries, receipts, isEmpty }: Pick<PathOnNode, 'receipts' | 'isEmpty'> & Pick<Sending, 'entries'>,
): PathOnNode {
  const wanted = new Map(entries.map((one) => [one.name, digestOf(one)]));
  const look = (name: string): ReturnType<PathOnNode['entry']> => {
    const found = place.entry(name);
    if (found === null) return null;
    const { digest, writtenMs } = receipts.get(name) ?? {};
    const isKnown =
      digest !== undefined && digest === wanted.get(name) && writtenMs === found.modifiedMs;
    return {
      digest: isKnown ? digest : digestOf({ kind: found.kind, digest: found.digest() }),
      isExecutable: isExecutable(found),
    };
  };
  const seen = new Map<string, ReturnType<PathOnNode['entry']>>();
  let isUntouched: boolean | undefined;
  // A path is still new if only the data within it has arrived, which its list withholds.
  const isOfInnerData = (name: string): boolean =>
    receipts.size === 0 && entries.some((one) => one.claim === 'withheld' && isWithin(name, one.name));
  const hasOnlyReceived = (dir: string): boolean =>
    (place.names(dir) ?? []).every(
      (one) => placeholders.has(one) || receipts.has(join(dir, one)) || isOfInnerData(one),
    );
  return {
    receipts,
    isEmpty,
    entry: (name) => (seen.has(name) ? seen : seen.set(name, look(name))).get(name) ?? null,
    changedMs: (name) =>
      withParents(name).reduce((above, one) => place.entry(one)?.modifiedMs ?? above, Infinity),
    isUntouched: () => (isUntouched ??= ['', ...receipts.keys()].every(hasOnlyReceived)),
  };
}

/** A directory that containers have emptied is not filled again. One in place of a file was made by a mount. */
function hasNothing(
  place: FilledPath,
  entries: Sending['entries'],
  receipts: ReadonlyMap<string, Receipt>,
): boolean {
  const names = place.names();
  if (names === null) return place.entry('') === null;
  const wasFilled = receipts.entries().some(([name, one]) => name !== '' && one.isRemoved !== true);
  return names.every((one) => placeholders.has(one)) && (!wasFilled || entries[0]?.kind === 'file');
}

function parentOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('/')));
}
