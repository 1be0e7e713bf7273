/** A file system without a fixed number of inodes, such as Btrfs, reports 0 of them. */
export type Disk = {
  readonly sizeBytes: number;
  readonly freeBytes: number;
  readonly inodes?: number;
  readonly freeInodes?: number;
};

/** An amount of free space. */
export type Space = { readonly bytes: number; readonly inodes: number };

/**
 * The rule for the free space of a node's disk. Each level is a share of the disk, but at most a fixed amount: a share
 * alone would count a large disk as full while it has hundreds of gigabytes left.
 */
const levels = {
  /** The build cache, unused images and the logs of replaced containers give way. */
  low: { share: 0.15, bytes: 25e9, inodes: 150_000 },
  warning: { share: 0.1, bytes: 20e9, inodes: 100_000 },
  critical: { share: 0.05, bytes: 2e9, inodes: 10_000 },
  /** This is left to the applications: builds and copies stop, and the logs of present containers give way. */
  reserve: { share: 0.05, bytes: 1e9, inodes: 5_000 },
} as const;

export type SpaceLevel = keyof typeof levels;

export function spaceAt(level: SpaceLevel, disk: Disk): Space {
  const { share, bytes, inodes } = levels[level];
  return {
    bytes: Math.min(share * disk.sizeBytes, bytes),
    inodes: Math.min(share * (disk.inodes ?? 0), inodes),
  };
}

/** What the disk lacks to have this much free; null if it has enough. */
export function lackOf(disk: Disk, wanted: Space): 'bytes' | 'inodes' | null {
  if (disk.freeBytes < wanted.bytes) return 'bytes';
  return (disk.freeInodes ?? 0) < wanted.inodes ? 'inodes' : null;
}

export function isBelow(level: SpaceLevel, disk: Disk): boolean {
  return lackOf(disk, spaceAt(level, disk)) !== null;
}

/** The free bytes above a level; negative if the disk is below it. */
export function bytesAbove(level: SpaceLevel, disk: Disk): number {
  return disk.freeBytes - spaceAt(level, disk).bytes;
}

/** What a build leaves free. On a disk that is nearly full already, a small fix may still use a tenth of the rest. */
export function spaceLeftByBuild(disk: Disk): Space {
  const reserve = spaceAt('reserve', disk);
  return {
    bytes: Math.min(reserve.bytes, 0.9 * disk.freeBytes),
    inodes: Math.min(reserve.inodes, 0.9 * (disk.freeInodes ?? 0)),
  };
}
