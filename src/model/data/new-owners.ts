import type { SentEntry } from './sent-files.ts';

export type Owner = { readonly uid: number; readonly gid: number };

type Node = {
  /** By the name of each mounted path: the users of the containers that write to it. */
  readonly writers: ReadonlyMap<string, readonly Owner[]>;
  /** The owner of the directory that gets the entry; null if that is not to be passed on. */
  readonly ofDirectory: Owner | null;
};

/**
 * Gives an entry that a node is about to create its owner and mode. A mounted path has to be writable for its
 * containers. Any other entry gets the owner of its directory, unless the project has prepared another one for it.
 * `parent`: its directory in the project.
 */
export function withNewOwner(entry: SentEntry, parent: SentEntry | undefined, node: Node): SentEntry {
  const isPrepared = parent === undefined || parent.uid !== entry.uid || parent.gid !== entry.gid;
  const owned = isPrepared ? entry : { ...entry, ...node.ofDirectory };
  const users = (node.writers.get(entry.name) ?? []).filter(({ uid }) => uid !== 0);
  const [first] = users;
  if (first === undefined || users.every((one) => mayWrite(one, owned))) return owned;
  const isShared = users.some(({ uid }) => uid !== first.uid);
  const all = entry.kind === 'dir' ? 0o777 : 0o666;
  return { ...owned, ...first, mode: owned.mode | (isShared ? all : all & 0o700) };
}

function mayWrite(user: Owner, { uid, gid, mode }: SentEntry): boolean {
  return (mode & (user.uid === uid ? 0o200 : user.gid === gid ? 0o020 : 0o002)) !== 0;
}
