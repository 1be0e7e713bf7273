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
    /** tracked: it is under version control. forced: the user has named it. */
    claim: oneOf('untracked', 'tracked', 'forced'),
    content: optional(text),
  }),
);

export type SendResult = ValueOf<typeof sendResult>;
export const sendResult = named(
  'SendResult',
  'What sending does to a path of a node, by the names of its entries. `differing`: the node keeps its own version.',
  object({ wasEmpty: flag, written: listOf(text), removed: listOf(text), differing: listOf(text) }),
);

/** What a node remembers of an entry that it got. `isUnfinished`: writing it has begun. */
export type Receipt = {
  readonly digest: string;
  readonly isTracked: boolean;
  readonly isUnfinished?: boolean;
  /** What it got before, newest first. `volume put-back` can bring such a file back, which is no container's work. */
  readonly earlier?: readonly string[];
};

/** The digest of an entry on the node, as `digestOf` makes it; null if it has none of that name. */
export type DigestOnNode = (name: string) => string | null;

/** Files that keep an empty directory in Git, and what an empty file system has. */
export const placeholders: ReadonlySet<string> = new Set([
  '.gitkeep',
  '.gitignore',
  '.keep',
  'lost+found',
]);

/** A database refuses a new directory that has a `.gitkeep`. */
export function withoutPlaceholders<Entry extends Pick<SentEntry, 'name'>>(
  entries: readonly Entry[],
): readonly Entry[] {
  const isPlain = entries.every(({ name }) => name === '' || placeholders.has(name));
  return isPlain ? entries.slice(0, 1) : entries;
}

export function digestOf({ kind, digest }: Pick<SentEntry, 'kind' | 'digest'>): string {
  return `${kind} ${digest}`;
}

/**
 * In: the project's entries, parents first; the node's receipts for the same path, by name; and whether the node has
 * nothing there. `isComplete`: the project has no other entries under version control.
 */
export function decideSending(
  entries: readonly SentEntry[],
  node: {
    readonly receipts: ReadonlyMap<string, Receipt>;
    readonly digestOf: DigestOnNode;
    readonly isEmpty: boolean;
  },
  isComplete: boolean,
): SendResult {
  const written: string[] = [];
  const differing: string[] = [];
  for (const entry of entries) {
    const wanted = digestOf(entry);
    const present = node.digestOf(entry.name);
    const receipt = node.receipts.get(entry.name);
    if (present === wanted) continue;
    const isOutdated = receipt?.digest !== wanted && receipt?.earlier?.includes(present ?? '') === true;
    const isAsSent = present === (receipt?.digest ?? null) || isOutdated;
    const isDue = node.isEmpty || receipt?.isUnfinished === true || entry.claim === 'forced';
    if (isDue || (entry.claim === 'tracked' && isAsSent)) written.push(entry.name);
    // What only a container has changed is no news.
    else if (receipt?.digest !== wanted && entry.kind !== 'dir') differing.push(entry.name);
  }
  const names = new Set(entries.map((one) => one.name));
  const removed = [...(isComplete ? node.receipts : [])]
    .filter(([name, one]) => one.isTracked && !names.has(name) && node.digestOf(name) === one.digest)
    .map(([name]) => name);
  return { wasEmpty: node.isEmpty, written, removed: removed.sort().reverse(), differing };
}

const fillSuffix = '#fill';

/** The key in `Deployment.files` of the files that fill a path, instead of being mounted in its place. */
export function fillKey(path: string): string {
  return `${path}${fillSuffix}`;
}

/** null: the files with this key are mounted. */
export function filledPathOf(key: string): string | null {
  return key.endsWith(fillSuffix) ? key.slice(0, -fillSuffix.length) : null;
}
