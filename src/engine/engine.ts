import type { Controller } from '../os/isolation/cgroup-controllers.ts';
import type { Rootless } from '../os/rootless/user-namespace.ts';
import type { Lease } from '../os/standby/watchdog.ts';
import type { Pause } from '../os/standby/freeze.ts';
import type { FileChange } from './snapshot/changes.ts';
import type { OverlayDirs } from './snapshot/overlay.ts';
import type { AppError } from '../base/app-error.ts';
import type {
  ContainerCounters,
  ContainerEvent,
  ContainerInfo,
  ContainerUsage,
  ImageInfo,
  LogLine,
  PreviousLog,
  PullProgress,
  PushProgress,
  VolumeInfo,
} from '../model/container.ts';
import type {
  HistoryEntry,
  InspectedImage,
  LoadedImage,
  PrunedImages,
  PruneFilters,
} from '../model/image-facts.ts';
import type { Credentials, CredentialSource } from '../os/registry-credentials.ts';
import type { OwnData } from '../model/data/own-data.ts';
import type { DiskUsage } from '../model/disk-usage.ts';
import type { DiskUser, UnusedData } from '../model/problems/node-report.ts';
import type { ContainerMemory } from '../model/problems/shortages.ts';
import type { ImageSettings } from '../model/build-plan.ts';
import type { RegistryQueries } from './image/registry-queries.ts';
import type { FileProcess } from './build/file-process.ts';
import type { ContainerMount, ContainerResources, ContainerSpec } from '../model/container-spec.ts';
import type { VolumeTransfers } from './volume/volume-transfers.ts';

/**
 * The container engine of one node. The real implementation and the fake pass the same contract tests. Calls
 * are idempotent if possible: creating an existing container returns it, and removing a missing one succeeds.
 * After a crash, `open` finishes or removes whatever was incomplete; running containers are adopted and not
 * affected.
 */
export type Engine = {
  readonly images: ImageStore;
  readonly containers: Containers;
  readonly volumes: Volumes;
  readonly knownPaths: KnownPaths;
  readonly info: () => EngineInfo;
  /** Whether this machine runs programs for an architecture. In: its name in images. */
  readonly canRun: (architecture: string) => Promise<boolean>;
  readonly diskUsage: (kept: KeptByPrune) => Promise<DiskUsage>;
  /** What grows on the disk by itself. When `signal` is aborted, it returns what it has counted. */
  readonly diskUsers: (
    keptImages: ReadonlySet<string>,
    signal: AbortSignal,
  ) => Promise<readonly (DiskUser | UnusedData)[]>;
  /** What containers have written into their own file systems, by ID. */
  readonly writtenBytes: (containerIds: readonly string[]) => Promise<ReadonlyMap<string, number>>;
  /** Where the files of a container are on this machine. */
  readonly paths: (containerId: string) => ContainerPaths;
  /** The files that differ between a container and its image. */
  readonly fileChanges: (containerId: string) => AsyncIterable<FileChange>;
  /** The databases and uploads among them. All that is written in the `named` paths counts, too. */
  readonly ownData: (containerId: string, named?: readonly string[]) => Promise<OwnData[]>;
  /** Copies one such place of a stopped container into a volume, or all of them into kept volumes. */
  readonly saveOwnData: (containerId: string, how: OwnDataWanted | OwnDataLeft) => Promise<void>;
  /** Moves all that a stopped container has written to a directory of this name, which outlasts its removal. */
  readonly keepChanges: (containerId: string, name: string) => void;
  /** The paths of these directories, until somebody deletes them. */
  readonly keptChanges: () => Promise<string[]>;
  /** Gives `work` the directory of a read-only mount of an image. Errors: ENGINE_IMAGE_MISSING. */
  readonly withImageFiles: <T>(imageId: string, work: (root: string) => Promise<T>) => Promise<T>;
  /** Stops watching; containers keep running. */
  readonly close: () => Promise<void>;
};

/** What `system prune` leaves alone although no container uses it, and so is not reclaimable. */
export type KeptByPrune = {
  readonly imageIds: ReadonlySet<string>;
  readonly hasContainer: (id: string) => boolean;
  readonly hasVolume: (volume: VolumeInfo) => boolean;
};

/** The container is being removed. Unless it has served, all its files count as unknown ones, which expire. */
export type OwnDataLeft = { readonly hasServed: boolean };

/** A path, and the volume that it becomes. Without `labels`, or if that volume exists, the files are kept beside it. */
export type OwnDataWanted = {
  readonly path: string;
  readonly name: string;
  readonly key: string;
  readonly labels?: Readonly<Record<string, string>> | undefined;
};

/** A path of this machine that a container mounts. `isCreated`: a start makes a directory if there is nothing. */
export type UsedPath = { readonly path: string; readonly isCreated: boolean };

/** `mountPoint`: that of the file system that had it; null if the path itself is gone. */
export type MissingPath = { readonly path: string; readonly mountPoint: string | null };

/** See volume/known-paths.ts. `owner`: the name of an application. */
export type KnownPaths = {
  /** Call it before a start. `isUnattended`: the container has run, and no command has asked for this start. */
  readonly check: (
    owner: string,
    paths: readonly UsedPath[],
    start: { readonly isUnattended: boolean },
  ) => MissingPath | null;
  readonly noteStart: (owner: string, paths: readonly UsedPath[]) => void;
  /** For a container that an earlier version may have started. It doesn't touch the paths. */
  readonly noteRunning: (owner: string, paths: readonly UsedPath[]) => void;
  /** These paths had files on a lost node. Returns those that have files here. */
  readonly noteLost: (owner: string, paths: readonly string[]) => string[];
  /** A restore has brought this path, so nothing in it is awaited, even if it is empty. */
  readonly noteRestored: (path: string) => void;
  /** Lets containers start without the files of a path. Returns whether one has waited for them. */
  readonly giveUp: (path: string) => boolean;
};

export type ContainerPaths = {
  readonly log: string;
  /** Of injected files, by their paths in the container. */
  readonly injected: Readonly<Record<string, string>>;
  readonly rootfs: OverlayDirs;
};

export type EngineInfo = {
  readonly runtime: string;
  readonly runtimeVersion: string;
  readonly monitorVersion: string;
  readonly cgroupVersion: 1 | 2;
  readonly missingControllers: readonly Controller[];
  /** Only for a daemon without root. */
  readonly rootless?: Rootless;
  readonly snapshotter: 'overlayfs';
  readonly dataRoot: string;
};

export type PullRequest = {
  readonly reference: string;
  readonly platform?: string | undefined;
  /** The image is only kept by its digest; the tag stays where it is. */
  readonly isUntagged?: boolean;
  readonly onProgress?: (progress: PullProgress) => void;
  /** Tried before the node's own credentials. */
  readonly credentials?: CredentialSource | undefined;
  readonly signal?: AbortSignal;
};

type ImportOptions = {
  readonly references: readonly string[];
  readonly platform: string | null;
  readonly comment: string;
  readonly settings: ImageSettings | null;
  readonly signal: AbortSignal;
};

export type LoadOptions = {
  /** The images get the names `as`-0, `as`-1 and so on; null: those in the archive. */
  readonly as: string | null;
  /** Gets all names before anything is stored, and may throw. */
  readonly checkNames?: ((names: readonly string[]) => void) | undefined;
  /** Accepts only the image with this ID, and gives it these names instead. */
  readonly only?: { readonly id: string; readonly names: readonly string[] } | undefined;
  readonly signal: AbortSignal;
};

export type ImageStore = RegistryQueries & {
  /**
   * Pulls an image if necessary. Two pulls of one reference share the download. Errors: ENGINE_PULL_*,
   * ENGINE_IMAGE_*.
   */
  readonly pull: (request: PullRequest) => Promise<ImageInfo>;
  /**
   * Resolves a name to its current digest in the registry, such as `docker.io/library/redis:8@sha256:…`. Does
   * not pull the image. Errors: as `pull`.
   */
  readonly pin: (options: {
    /** Only `credentials` are used. */
    readonly withoutNodeLogins?: boolean;
    readonly reference: string;
    readonly credentials?: CredentialSource | undefined;
    readonly signal: AbortSignal;
  }) => Promise<string>;
  /**
   * Fails as `pull` would before its first layer, and stores nothing. Returns the image's ID, and `sha256:…` of the
   * name.
   */
  readonly probe: (
    request: Pick<PullRequest, 'reference' | 'platform' | 'credentials'> & {
      readonly signal: AbortSignal;
    },
  ) => Promise<{ readonly id: string; readonly digest: string }>;
  readonly list: () => Promise<readonly ImageInfo[]>;
  /** By reference, ID or unique prefix of an ID; null if there is none. */
  readonly get: (reference: string) => Promise<ImageInfo | null>;
  /**
   * Fails with ENGINE_IMAGE_IN_USE if a container uses the image, unless only a tag is removed. Returns what
   * was removed.
   */
  readonly remove: (
    reference: string,
    options: { readonly force: boolean },
  ) => Promise<{ readonly untagged: readonly string[]; readonly deleted: readonly string[] }>;
  readonly tag: (source: string, target: string, atMs?: number) => Promise<void>;
  /** When an image last got this name by a build, pull, load or tag; null if that is unknown. */
  readonly namedMs: (reference: string) => number | null;
  /**
   * Pushes the image with this name to the registry in the name. Errors: ENGINE_PUSH_*, ENGINE_REGISTRY_*,
   * ENGINE_IMAGE_MISSING.
   */
  readonly push: (options: {
    readonly reference: string;
    readonly onProgress?: (progress: PushProgress) => void;
    readonly credentials?: CredentialSource | undefined;
    readonly signal?: AbortSignal;
  }) => Promise<{ readonly digest: string; /** Of the manifest. */ readonly sizeBytes: number }>;
  /**
   * Creates a tar archive that `load`, Docker, Podman and skopeo can read. A name without a tag saves all its
   * tags.
   */
  readonly save: (references: readonly string[], signal: AbortSignal) => AsyncIterable<Uint8Array>;
  /** An archive of one image for `load` on another node. `without`: the diff IDs of the layers that it has. */
  readonly send: (
    reference: string,
    options: { readonly without: ReadonlySet<string>; readonly signal: AbortSignal },
  ) => AsyncIterable<Uint8Array>;
  /**
   * Loads such an archive; yields each image once it is available. Errors: ENGINE_ARCHIVE_*, ENGINE_LAYER_*,
   * ENGINE_DIGEST_MISMATCH.
   */
  readonly load: (stream: AsyncIterable<Uint8Array>, options: LoadOptions) => AsyncIterable<LoadedImage>;
  /** Creates an image from a tar archive of a file system. `settings` null: none. */
  readonly import: (stream: AsyncIterable<Uint8Array>, options: ImportOptions) => Promise<ImageInfo>;
  /** The newest step first. */
  readonly history: (reference: string) => Promise<readonly HistoryEntry[]>;
  readonly inspect: (reference: string) => Promise<InspectedImage>;
  readonly usage: (keptIds?: ReadonlySet<string>) => Promise<DiskUsage['images']>;
  /** The diff IDs of all images' layers. */
  readonly layerIds: () => Promise<ReadonlySet<string>>;
  /** Checks credentials. Errors: ENGINE_LOGIN_REFUSED, ENGINE_REGISTRY_*. */
  readonly checkLogin: (
    registry: string,
    credentials: Credentials,
    signal: AbortSignal,
  ) => Promise<void>;
  /** Removes images that no container uses, except for those in `kept` (by ID). */
  readonly prune: (filters: PruneFilters, kept: ReadonlySet<string>) => Promise<PrunedImages>;
};

export type Containers = {
  /**
   * Creates the file system, the bundle and the runtime's state: the process waits for `start`. The image
   * must exist. `id` has 64 hexadecimal characters and is chosen by the caller.
   */
  readonly create: (id: string, spec: ContainerSpec) => Promise<ContainerInfo>;
  /** Everything that `start` does before the program runs, such as filling volumes. */
  readonly launch: (id: string) => Promise<void>;
  readonly start: (id: string) => Promise<ContainerInfo>;
  /** Makes a start that follows shortly faster (src/os/cgroup-move.ts). */
  readonly expectStart: () => void;
  /**
   * Sends the stop signal and, after the grace period, SIGKILL. Resolves when the process has exited, or when the
   * engine is closed: the process then keeps running.
   */
  readonly stop: (id: string, options: StopOptions) => Promise<ContainerInfo>;
  readonly kill: (id: string, signal: string) => Promise<void>;
  /** Suspends or resumes all processes of a running container. `stop` and `remove` resume them. */
  readonly setPaused: (id: string, isPaused: boolean) => Promise<ContainerInfo>;
  /**
   * Suspends containers until `work` has ended, for `msMax` at most, whatever happens to this process. They don't
   * count as paused: other calls wait. Errors: ENGINE_PAUSE_EXCEEDED, ENGINE_UNSUPPORTED.
   */
  readonly whileFrozen: (
    ids: readonly string[],
    msMax: number,
    work: (signal: AbortSignal) => Promise<void>,
  ) => Promise<Pause>;
  /**
   * A separate process kills these containers when their leases end, so that they end even if this
   * process has died or hangs. Containers that a call no longer names keep running.
   */
  readonly renewLeases: (byId: ReadonlyMap<string, Lease>) => void;
  /** Fails with ENGINE_CONTAINER_RUNNING unless `force`. `volumes` also removes anonymous volumes. */
  readonly remove: (
    id: string,
    options: {
      readonly force: boolean;
      readonly volumes: boolean;
      /** Keeps its log for `previousLogs`, as that of this slot. */
      readonly keepsLogAs?: Omit<PreviousLog, 'lines' | 'removedMs'> | undefined;
    },
  ) => Promise<void>;
  /** The oldest first. */
  readonly previousLogs: (projectName: string, range: LogRange) => AsyncIterable<PreviousLog>;
  readonly list: () => readonly ContainerInfo[];
  readonly get: (id: string) => ContainerInfo | null;
  /** The spec that it was created from. */
  readonly spec: (id: string) => ContainerSpec | null;
  /** Its mounts: those of its spec, then the volumes that only its image declares. */
  readonly mounts: (id: string) => readonly ContainerMount[];
  readonly paths: (id: string) => Omit<ContainerPaths, 'rootfs'>;
  /** Reports every change from now on, in order. The returned function removes the listener. */
  readonly onEvent: (listener: (event: ContainerEvent) => void) => () => void;
  readonly exec: (id: string, options: ExecOptions) => Promise<ExecSession>;
  /** The caller closes them. */
  readonly files: (id: string) => Promise<ContainerFiles>;
  /** All its files as a tar archive, without those of its mounts. */
  readonly pack: (id: string) => AsyncIterable<Uint8Array>;
  /** Gives `work` the directory of its files, without its mounts. It is neither started nor removed meanwhile. */
  readonly withRoot: (id: string, work: (root: string) => Promise<void>) => Promise<void>;
  /** The IDs of its user. This mounts none of its paths. Errors: ENGINE_USER_UNKNOWN. */
  readonly user: (id: string) => Promise<{ readonly uid: number; readonly gid: number }>;
  /**
   * A listener that attaches during the event `starting` misses no output. Errors:
   * ENGINE_CONTAINER_NOT_RUNNING.
   */
  readonly attach: (id: string) => AttachSession;
  /**
   * Ends after the last line or, with `follow`, when the container has exited and everything has been read.
   */
  readonly logs: (id: string, options: LogOptions) => AsyncIterable<LogLine>;
  /** Adds lines to its log, as if it had written them to its standard error. */
  readonly addToLog: (id: string, lines: readonly string[]) => void;
  /** Renames a container, even if it is running. Errors: ENGINE_CONTAINER_NAME if the name is in use. */
  readonly rename: (id: string, name: string) => Promise<void>;
  /** Replaces the content of an injected file (resolv.conf, hosts) in place, even in a running container. */
  readonly rewriteFile: (id: string, target: string, content: Uint8Array) => Promise<void>;
  /** The PIDs of its processes on the host. */
  readonly processes: (id: string) => readonly number[];
  /** null: it is not running. */
  readonly usage: (id: string) => ContainerUsage | null;
  readonly counters: (id: string) => ContainerCounters | null;
  readonly memory: () => ContainerMemory;
  /** Whether it is running and accepts TCP connections from other hosts, on any port or on this one. */
  readonly isListening: (id: string, port?: number) => boolean;
  /** Its TCP ports that other hosts can reach, and those on its loopback addresses. */
  readonly listeningPorts: (id: string) => { readonly open: number[]; readonly local: number[] };
  /** Whether it is running and accepts TCP connections or UDP packets from other hosts. */
  readonly isServing: (id: string) => boolean;
  /** Whether it has connections that it has not accepted yet, or requests that it has not read. */
  readonly hasUnread: (id: string) => boolean;
  /**
   * Changes the limits of a container, running or not. Returns null, or why the kernel can't apply them to
   * the running processes: they then take effect at the next start.
   */
  readonly setResources: (id: string, resources: ContainerResources) => Promise<string | null>;
};

export type StopOptions = {
  readonly graceMs?: number | undefined;
  readonly signal?: string | undefined;
  /** The process has got its stop signal already. */
  readonly isSignalled?: boolean;
};

export type ExecOptions = {
  /** For events. */
  readonly id?: string;
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly user: string | null;
  readonly workingDir: string | null;
  readonly tty: boolean;
  readonly stdin: boolean;
  readonly privileged: boolean;
  /** The command counts as ended although processes in the background still hold its output. */
  readonly leavesBackground?: boolean;
  /** Files of this node that take the place of its standard input and error. Its output is then discarded. */
  readonly files?: { readonly input: string; readonly errors: string };
  /**
   * Ends all processes of the command, without disturbing the container's PID 1. `exitCode` is then 137 within two
   * seconds, whatever they do. A command with a signal is also ended when the engine closes.
   */
  readonly signal?: AbortSignal;
  /** Closing the engine doesn't end the command, although it has a `signal`. */
  readonly survivesClose?: boolean;
};

/**
 * Receives a chunk of output. While a returned promise is pending, the output is paused, which blocks the
 * command.
 */
export type OutputListener = (
  stream: 'stdout' | 'stderr',
  chunk: Uint8Array,
) => Promise<void> | undefined;

export type ExecSession = {
  /** There is one listener. Output without a listener is discarded. */
  readonly onOutput: (listener: OutputListener) => void;
  /** A returned promise resolves when the command has read enough for more input to fit. */
  readonly write: (chunk: Uint8Array) => Promise<void> | undefined;
  readonly endInput: () => void;
  readonly resize: (columns: number, rows: number) => void;
  readonly kill: (signal: string) => void;
  /**
   * The exit code of the command; 126 if it is not executable, 127 if it was not found. Resolves after all
   * output has been delivered.
   */
  readonly exitCode: Promise<number>;
  /** Resolves when the command is running or has exited. */
  readonly started: () => Promise<void>;
  /** On the host; null before it is running, and afterwards. */
  readonly pid?: () => number | null;
  /** Once `exitCode` has resolved: why the command could not be started; null if it was. */
  readonly failure: () => AppError | null;
};

/**
 * The output and input of a container's main process. `exitCode` is that of its current run, or 0 after
 * `detach`.
 */
export type AttachSession = ExecSession & {
  /** Disconnects; the container keeps running. */
  readonly detach: () => void;
};

export type PathFacts = {
  readonly kind: 'file' | 'dir' | 'symlink' | 'other' | 'missing';
  readonly sizeBytes: number;
  /** The permissions; missing like the time if nothing is there. */
  readonly mode?: number;
  readonly modifiedMs?: number;
  /** With links resolved, also if nothing is there. */
  readonly path: string;
};

/** The files of one container, for `cp`. No path leads out of it, whatever its programs do in the meantime. */
export type ContainerFiles = {
  /** `followsLink`: also a link at its end. */
  readonly facts: (path: string, options: { readonly followsLink: boolean }) => PathFacts;
  /** A tar archive with one entry called `name`, and everything below it. Errors: ENGINE_PATH_MISSING. */
  readonly pack: (
    path: string,
    options: { readonly name: string; readonly followsLink: boolean },
  ) => Iterable<Uint8Array>;
  /**
   * Unpacks an archive into an existing directory. `isForUser`: the files belong to the container's user, if it has
   * one. Errors: ENGINE_PATH_MISSING, ENGINE_BUILD_FILES.
   */
  readonly unpack: (
    archivePath: string,
    to: { readonly dir: string; readonly isForUser: boolean },
    worker: FileProcess,
  ) => Promise<void>;
  /** In: `user[:group]`. Errors: ENGINE_USER_UNKNOWN. */
  readonly checkUser: (user: string) => void;
  readonly close: () => void;
};

/** The position up to which a container's log has been read. */
export type LogCursor = { position: { readonly inode: number; readonly offset: number } | null };

export type LogOptions = {
  readonly follow: boolean;
  readonly tailLines: number | null;
  readonly sinceMs: number | null;
  readonly untilMs: number | null;
  readonly signal?: AbortSignal;
  /** If it has a position, reading starts there; updated at the end, and before `onPresent`. */
  readonly cursor?: LogCursor;
  /** With `follow`: called when all existing lines have been returned. May be called several times. */
  readonly onPresent?: () => void;
  /** Called between the lines of two runs, with the time when the second one was started. */
  readonly onNextRun?: (startMs: number) => void;
};

export type Volumes = {
  /** Returns an existing one. Errors: ENGINE_VOLUME_DRIVER, ENGINE_VOLUME_NAME. */
  readonly create: (options: {
    readonly name: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly driver: string;
    readonly options: Readonly<Record<string, string>>;
  }) => Promise<VolumeInfo>;
  readonly list: () => Promise<readonly VolumeInfo[]>;
  readonly get: (name: string) => Promise<VolumeInfo | null>;
  /** Whether its directory on this node has no entries. */
  readonly isEmpty: (name: string) => Promise<boolean>;
  /** Remembers that a database has begun to fill an empty volume, until it has been healthy. */
  readonly firstStart: {
    readonly begin: (name: string) => Promise<void>;
    readonly isOpen: (name: string) => Promise<boolean>;
    readonly end: (name: string) => Promise<void>;
  };
  /** Whether nothing in a volume or a path of the host has changed since a time; false if that can't be proven. */
  readonly isUnchangedSince: (
    data: { readonly volumeName: string } | { readonly source: string },
    sinceMs: number,
    signal: AbortSignal,
  ) => Promise<boolean>;
  /** The names of the containers that mount it, running or not. */
  readonly usersOf: (name: string) => readonly string[];
  /** ENGINE_VOLUME_IN_USE if a container mounts it, running or not. */
  readonly remove: (name: string) => Promise<void>;
  /** Does nothing unless there is a volume with this name and time of creation. Errors: as `remove`. */
  readonly rename: (
    volume: Pick<VolumeInfo, 'name' | 'createdMs'>,
    to: Pick<VolumeInfo, 'name' | 'labels'>,
  ) => Promise<void>;
  /** Loaded by its first use. */
  readonly transfers: () => Promise<VolumeTransfers>;
};

export type LogRange = Pick<LogOptions, 'tailLines' | 'sinceMs' | 'untilMs'>;
