import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Random } from '../../base/random.ts';
import type { BuildEvent, BuildPlan } from '../../model/build-plan.ts';
import type { ContainerResources } from '../../model/container-spec.ts';
import type { Containers } from '../engine.ts';
import type { Images } from '../image/open-images.ts';
import type { ProxySettings } from '../../os/outbound/proxy-rules.ts';
import type { Snapshots } from '../snapshot/overlay.ts';
import type { BuildStore } from './build-store.ts';
import type { BuildRoots } from './build-roots.ts';

export type JoinedNetwork = {
  /** null: the host's. */
  readonly path: string | null;
  /** The host's address in that namespace; '' if it can't be reached. */
  readonly gateway: string;
  readonly resolvConf: string;
};

/**
 * The network of a RUN instruction: it has external connectivity, but no access to the networks of projects.
 */
export type BuildNetwork = {
  /**
   * `none`: only loopback; `host`: the host's. Returns the namespace and the content of its /etc/resolv.conf.
   */
  readonly join: (containerId: string, mode: 'default' | 'none' | 'host') => Promise<JoinedNetwork>;
  readonly leave: (containerId: string) => Promise<void>;
};

/** The dependencies of every build. */
export type BuildParts = {
  readonly store: BuildStore;
  readonly roots: BuildRoots;
  readonly images: Images;
  readonly snapshots: Snapshots;
  readonly containers: Containers;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly proxies: ProxySettings | undefined;
};

export type CacheImage = {
  readonly reference: string;
  /** Also the steps of stages that the result was only copied from. */
  readonly hasAllStages: boolean;
};

/** A part of a listed context, or only its listing. `paths` undefined: all of it. */
export type WantedFiles = {
  readonly context: string;
  readonly isListing: boolean;
  readonly paths: readonly string[] | undefined;
};

export type BuildRequest = {
  readonly plan: BuildPlan;
  /** The image that the plan was made for: a name has one for each platform, and may move. */
  readonly imageIdOf: (source: { readonly reference: string; readonly platform: string }) => string;
  /** The IDs of the contexts by name; '' is the main one. They are removed after the build. */
  readonly contexts: ReadonlyMap<string, string>;
  /** The names of the contexts that are only listings. */
  readonly listed: ReadonlySet<string>;
  /** The build waits until they arrive. */
  readonly onFilesWanted: (wanted: WantedFiles) => void;
  readonly secrets: ReadonlyMap<string, Uint8Array>;
  /** Sockets of SSH agents on this host. */
  readonly sshSockets: ReadonlyMap<string, string>;
  readonly extraHosts: readonly { readonly name: string; readonly ip: string }[];
  readonly shmSizeBytes: number | null;
  readonly ulimits: readonly { readonly name: string; readonly soft: number; readonly hard: number }[];
  readonly resources: ContainerResources;
  /** The default for RUN instructions. */
  readonly network: 'default' | 'none' | 'host';
  /** SOURCE_DATE_EPOCH: the latest time in the image. */
  readonly epochSeconds: number | null;
  /** Builds only share cached steps and cache mounts within a scope. Missing: that of admins. */
  readonly cacheScope?: string | undefined;
  /** The names of the new image. */
  readonly references: readonly string[];
  /** Whether the image carries the cached steps that led to it. */
  readonly hasInlineCache: boolean;
  /** Images to create that only carry cached steps. */
  readonly cacheImages: readonly CacheImage[];
  readonly onEvent: (event: BuildEvent) => void;
  readonly signal: AbortSignal;
};
