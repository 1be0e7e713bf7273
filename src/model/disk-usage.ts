/** The disk usage of one kind of object. */
export type DiskShare = {
  readonly totalCount: number;
  /** The number of those in use. */
  readonly activeCount: number;
  readonly sizeBytes: number;
  /** The space that `system prune --all --volumes` would free now. */
  readonly reclaimableBytes: number;
};

export type ImageUsage = {
  readonly id: string;
  /** Of layers that other images have, too. */
  readonly sharedBytes: number;
  readonly uniqueBytes: number;
  readonly containerCount: number;
};

/** What a container has written into its own file system. */
export type ContainerUsage = {
  readonly id: string;
  readonly sizeBytes: number;
};

export type VolumeUsage = {
  readonly name: string;
  readonly containerCount: number;
  readonly sizeBytes: number;
};

/** A layer that a step of a build has created, or the directory of a `RUN --mount=type=cache`. */
export type CacheUsage = {
  readonly id: string;
  readonly kind: 'regular' | 'exec.cachemount';
  readonly title: string;
  readonly sizeBytes: number;
  /** null: unknown. */
  readonly createdMs: number | null;
  readonly usedMs: number;
  /** Whether it is also a layer of an image, whose size it is then part of. */
  readonly isShared: boolean;
};

export type DiskUsage = {
  readonly images: DiskShare & { readonly items: readonly ImageUsage[] };
  readonly containers: DiskShare & { readonly items: readonly ContainerUsage[] };
  readonly volumes: DiskShare & { readonly items: readonly VolumeUsage[] };
  readonly buildCache: DiskShare & { readonly items: readonly CacheUsage[] };
  /** The still copies and checkouts that make the next backup or fetch faster. */
  readonly cachedCopies?: DiskShare | undefined;
  /** The own directories of applications. */
  readonly ownDirs?: DiskShare | undefined;
};
