import { withParents } from '../../base/absolute-path.ts';
import {
  flag,
  integer,
  listOf,
  named,
  object,
  oneOf,
  optional,
  text,
  textLike,
  type ValueOf,
} from '../../base/shape.ts';

/** The rule by which a path of the project on a node gets the project's files. It is dpkg's rule for configuration. */

/** Any name in a directory but `.` and `..`. */
const entryName = String.raw`(?:\.?[^/\x00.][^/\x00]*|\.\.[^/\x00]+)`;

export type SentEntry = ValueOf<typeof sentEntry>;
export const sentEntry = named(
  'SentEntry',
  'A file, directory or link of a project. `name` is relative to the mounted path, and empty for that path itself. ' +
    '`digest`: the SHA-256 of a file, or the target of a link. `content`: compressed with gzip, in base64.',
  object({
    name: textLike(
      'a relative path without . and ..',
      new RegExp(`^(?:${entryName}(?:/${entryName})*)?$`),
    ),
    kind: oneOf('file', 'dir', 'link'),
    digest: text,
    mode: integer,
    uid: integer,
    gid: integer,
    /**
     * tracked: it is under version control. unversioned: the project has no version control. untracked: only a path
     * that has nothing gets it. withheld: it is never sent, and what the node has there stays. forced: the user has
     * named it.
     */
    claim: oneOf('untracked', 'tracked', 'forced', 'unversioned', 'withheld'),
    content: optional(text),
  }),
);

/** The lists of files that a path has had and for which its node has no receipts, oldest first. */
export type FormerLists = ValueOf<typeof formerLists>;
export const formerLists = listOf(
  object({
    entries: listOf(sentEntry),
    placedMs: integer,
    /** A shell has mounted these files, or another node has got them. Any receipt of this node is newer. */
    isOfShell: optional(flag),
  }),
);

export type SendResult = ValueOf<typeof sendResult>;
export const sendResult = named(
  'SendResult',
  'What sending does to a path of a node, by the names of its entries. `differing`: the node keeps its own version.',
  object({
    wasEmpty: flag,
    written: listOf(text),
    removed: listOf(text),
    differing: listOf(text),
    /** The time of the first write, by the clock of the node's file system. */
    writtenMs: optional(integer),
  }),
);

/** What a node remembers of an entry that it got. Times are those of its file system. */
export type Receipt = {
  readonly digest: string;
  /** It is removed from the node when the project no longer has it. */
  readonly isTracked: boolean;
  /** Writing it has begun. */
  readonly isUnfinished?: boolean;
  /** The project no longer has it. Older data may bring it back, and it is removed again then. */
  readonly isRemoved?: boolean;
  /** What it got before, newest first. Older data can bring such a file back, which is no container's work. */
  readonly earlier?: readonly string[];
  readonly isExecutable?: boolean;
  /** When it first got an entry of this name, and when it got this content. */
  readonly sinceMs?: number;
  readonly writtenMs?: number;
};

/** What a path on a node has. Names are relative to that path. */
export type PathOnNode = {
  readonly receipts: ReadonlyMap<string, Receipt>;
  /** The digest is that of `digestOf`. null: there is no entry of that name. */
  readonly entry: (name: string) => { readonly digest: string; readonly isExecutable: boolean } | null;
  /** When an entry was last changed; if it is missing, when the nearest directory above it was. */
  readonly changedMs: (name: string) => number;
  readonly isEmpty: boolean;
  /** The entries that containers need for their mounts. */
  readonly mountPoints?: ReadonlySet<string> | undefined;
  /** Whether containers have added no entry. */
  readonly isUntouched: () => boolean;
};

/** Files that keep an empty directory in Git, and what an empty file system has. */
export const placeholders: ReadonlySet<string> = new Set([
  '.gitkeep',
  '.gitignore',
  '.keep',
  'lost+found',
]);

/** Leaves out the placeholders of mounted directories that have nothing else: a database refuses a `.gitkeep`. */
export function withoutPlaceholders<Entry extends Pick<SentEntry, 'name'>>(
  entries: readonly Entry[],
  mounted: readonly string[] = [''],
): readonly Entry[] {
  return mounted.reduce((left, dir) => {
    const prefix = dir === '' ? '' : `${dir}/`;
    const isInside = ({ name }: Entry): boolean => name !== dir && name.startsWith(prefix);
    const isPlain = left
      .filter(isInside)
      .every(({ name }) => placeholders.has(name.slice(prefix.length)));
    return isPlain ? left.filter((one) => !isInside(one)) : left;
  }, entries);
}

/** Whether an entry belongs to the revision. */
export function isCode({ claim }: SentEntry): boolean {
  return claim === 'tracked' || claim === 'unversioned';
}

export function isExecutable({ kind, mode }: Pick<SentEntry, 'kind' | 'mode'>): boolean {
  return kind === 'file' && (mode & 0o100) !== 0;
}

/** Whether the entries are more than an empty directory. */
export function hasFiles(entries: readonly SentEntry[]): boolean {
  return entries.some(
    ({ kind, name, claim }) => claim !== 'withheld' && (kind !== 'dir' || name !== ''),
  );
}

export function digestOf({ kind, digest }: Pick<SentEntry, 'kind' | 'digest'>): string {
  return `${kind} ${digest}`;
}

/**
 * Decides which entries a node gets and loses. In: the project's entries, parents first. `isComplete`: the project has
 * no other entries under version control.
 */
export function decideSending(
  entries: readonly SentEntry[],
  node: PathOnNode,
  isComplete: boolean,
): SendResult {
  const verdicts = Map.groupBy(entries, (one) => verdictOn(one, node));
  const namesOf = (verdict: Verdict): string[] => (verdicts.get(verdict) ?? []).map((one) => one.name);
  const names = new Set(entries.map((one) => one.name));
  const withheld = new Set(entries.flatMap((one) => (one.claim === 'withheld' ? one.name : [])));
  const removed = [...(isComplete ? node.receipts : [])]
    .filter(([name, one]) => one.isTracked && !names.has(name) && node.mountPoints?.has(name) !== true)
    .filter(([name]) => !withParents(name).some((one) => withheld.has(one)))
    .filter(([name, one]) => node.entry(name) !== null && isAsSent(name, one, node))
    .map(([name]) => name);
  return {
    wasEmpty: node.isEmpty,
    written: namesOf('write'),
    removed: removed.sort().reverse(),
    differing: namesOf('differs'),
  };
}

type Verdict = 'write' | 'differs' | 'leave';

function verdictOn(entry: SentEntry, node: PathOnNode): Verdict {
  const { name, kind, claim } = entry;
  if (claim === 'withheld') return 'leave';
  const [wanted, present, receipt] = [digestOf(entry), node.entry(name), node.receipts.get(name)];
  if (present?.digest === wanted)
    return needsMode(entry, present.isExecutable, receipt) ? 'write' : 'leave';
  if (node.isEmpty || receipt?.isUnfinished === true || claim === 'forced') return 'write';
  // A project that lacks a mounted file lists a directory in its place.
  if (name === '' && kind === 'dir') return 'leave';
  const isNew = receipt === undefined || (receipt.isRemoved === true && present === null);
  const isFollowed = claim === 'tracked' || (claim === 'unversioned' && (!isNew || node.isUntouched()));
  const isOutdated =
    receipt?.digest !== wanted && receipt?.earlier?.includes(present?.digest ?? '') === true;
  if (isFollowed && (isNew ? present === null : isOutdated || isAsSent(name, receipt, node)))
    return 'write';
  // What only a container has changed is no news.
  return kind !== 'dir' && (isNew || receipt.digest !== wanted) ? 'differs' : 'leave';
}

/**
 * Whether no container has changed or deleted an entry since the node got it. A promotion or a restore may have brought
 * back older data, whose times are from before the entry was written.
 */
function isAsSent(name: string, receipt: Receipt, node: PathOnNode): boolean {
  const present = node.entry(name);
  if (present === null) return node.changedMs(name) < (receipt.sinceMs ?? 0);
  if (present.digest === receipt.digest) return true;
  return (
    receipt.earlier?.includes(present.digest) === true &&
    node.changedMs(name) < (receipt.writtenMs ?? Infinity)
  );
}

/** Whether a file has to get the project's x bit. A bit that a container or an admin has changed stays. */
function needsMode(entry: SentEntry, isSet: boolean, receipt: Receipt | undefined): boolean {
  if (isExecutable(entry) === isSet || entry.claim === 'untracked') return false;
  return entry.claim === 'forced' || (receipt?.isExecutable ?? false) === isSet;
}
