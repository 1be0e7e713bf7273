import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  statfsSync,
} from 'node:fs';
import type { BigIntStats } from 'node:fs';
import { type FileTime, openFlags } from './fd-ops.ts';
import { stampOf } from './file-stamp.ts';

/** The properties of a path that an archive stores. */
export type NodeFacts = {
  readonly kind: 'file' | 'dir' | 'symlink' | 'char' | 'block' | 'fifo' | 'socket';
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly sizeBytes: number;
  readonly modified: FileTime;
  readonly device: { readonly major: number; readonly minor: number };
  /** The same for all hard links of a file; null if it has only one name. */
  readonly linkKey: string | null;
};

/** `stamp` is another one after each change of the file; '' if a change could leave it as it is. */
export type StampedFacts = NodeFacts & { readonly stamp: string };

const kinds: Readonly<Record<number, NodeFacts['kind']>> = {
  [constants.S_IFREG]: 'file',
  [constants.S_IFDIR]: 'dir',
  [constants.S_IFLNK]: 'symlink',
  [constants.S_IFCHR]: 'char',
  [constants.S_IFBLK]: 'block',
  [constants.S_IFIFO]: 'fifo',
  [constants.S_IFSOCK]: 'socket',
};

/** Source: statfs(2): proc, sysfs, cgroup, cgroup2, devpts, mqueue, securityfs, debugfs, tracefs, bpf. */
const virtualTypes: ReadonlySet<number> = new Set([
  0x9fa0, 0x62656572, 0x27e0eb, 0x63677270, 0x1cd1, 0x19800202, 0x73636673, 0x64626720, 0x74726163,
  0xcafe4a11,
]);

/** Reads directory trees with raw names, synchronously. Does not follow a symlink at the end of a path. */
export const treeFacts = {
  /** The names in a directory, sorted by their bytes. */
  names: (dir: Buffer): Buffer[] => readdirSync(dir, { encoding: 'buffer' }).sort(Buffer.compare),
  /** The same; `isFile`: it was an ordinary file when the directory was read. */
  entries: (dir: Buffer): { readonly name: Buffer; readonly isFile: boolean }[] =>
    readdirSync(dir, { encoding: 'buffer', withFileTypes: true })
      .map((one) => ({ name: one.name, isFile: one.isFile() }))
      .sort((a, b) => Buffer.compare(a.name, b.name)),
  /** Whether a directory belongs to a file system that the kernel makes up, such as /proc. */
  isVirtual: (dir: Buffer): boolean => virtualTypes.has(statfsSync(dir).type),
  linkTarget: (path: Buffer): Buffer => readlinkSync(path, { encoding: 'buffer' }),
  /** For its content, and as a start for paths that stay in it, whatever happens to its name. */
  openDir: (path: Buffer, { followsLink }: { readonly followsLink: boolean }): number =>
    openSync(
      path,
      constants.O_RDONLY | constants.O_DIRECTORY | (followsLink ? 0 : constants.O_NOFOLLOW),
    ),
  openFile: (path: Buffer): number =>
    openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK),
  /** The same where a container may put a device node in its place, which must not even be opened. */
  openLiveFile: (path: Buffer): number => {
    const pinned = openSync(path, openFlags.path | constants.O_NOFOLLOW);
    try {
      if (fstatSync(pinned).isFile())
        return openSync(`/proc/self/fd/${pinned}`, constants.O_RDONLY | constants.O_NONBLOCK);
      throw Object.assign(new Error('a file was replaced while it was being read'), { code: 'ELOOP' });
    } finally {
      closeSync(pinned);
    }
  },
  // NOTE: as bigint, because inode numbers and nanoseconds don't fit into a number.
  facts: (path: Buffer): NodeFacts => factsOf(lstatSync(path, { bigint: true })),
  factsOfOpen: (fd: number): NodeFacts => factsOf(fstatSync(fd, { bigint: true })),
  stamped: (at: Buffer | number): StampedFacts => {
    // NOTE: the time is read first, because the file may change right after it has been looked at.
    const nowMs = Date.now();
    const found =
      typeof at === 'number' ? fstatSync(at, { bigint: true }) : lstatSync(at, { bigint: true });
    return Object.assign(factsOf(found), { stamp: stampOf(found, nowMs) });
  },
} as const;

function factsOf(found: BigIntStats): NodeFacts {
  const kind = kinds[Number(found.mode) & constants.S_IFMT] ?? 'socket';
  const seconds = found.mtimeNs / 1_000_000_000n - (found.mtimeNs % 1_000_000_000n < 0n ? 1n : 0n);
  return {
    kind,
    mode: Number(found.mode) & 0o7777,
    uid: Number(found.uid),
    gid: Number(found.gid),
    sizeBytes: kind === 'file' ? Number(found.size) : 0,
    modified: {
      seconds: Number(seconds),
      nanoseconds: Number(found.mtimeNs - seconds * 1_000_000_000n),
    },
    device: deviceOf(found.rdev),
    linkKey: found.nlink > 1n && kind !== 'dir' ? `${found.dev}:${found.ino}` : null,
  };
}

/** Source: makedev(3), the 64-bit layout of the C library. */
function deviceOf(device: bigint): { readonly major: number; readonly minor: number } {
  if (device === 0n) return { major: 0, minor: 0 };
  return {
    major: Number(((device >> 8n) & 0xfffn) | ((device >> 32n) & 0xfffff000n)),
    minor: Number((device & 0xffn) | ((device >> 12n) & 0xffffff00n)),
  };
}
