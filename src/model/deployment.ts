import type { FormerVersion, PinnedImage, ServiceRun, SourceFile } from './objects.ts';
import type { Project, Service } from './project.ts';
import type { DeploymentRequest } from './revisions/deployment-record.ts';
import type { KeptSource, RevisionSource } from './revisions/revision-source.ts';
import type { DeploymentFacts } from './data/harm-facts.ts';

/** What `compose up` sends to the manager: the canonical project with the contents of its files. */
export type Deployment = {
  readonly project: Project;
  readonly workingDir: string;
  /** The top of its repository, if the compose file lies below it. */
  readonly checkoutDir?: string;
  /** The project is on another machine, so its paths get the application's places on the nodes. */
  readonly isRemote?: boolean;
  readonly configFiles: readonly string[];
  /** Service name → the hash that `compose config --hash` prints. */
  readonly serviceHashes: Readonly<Record<string, string>>;
  /** Key in the file → content in base64, unless the secret is external. */
  readonly secretData: Readonly<Record<string, string>>;
  readonly configData: Readonly<Record<string, string>>;
  /**
   * Files of the project that travel with it, by the keys of data/file-keys.ts: a compressed archive in base64, in
   * parts. Absent: services mount them on the node that has them.
   */
  readonly files?: Readonly<
    Record<string, { readonly digest: string; readonly parts: readonly string[] }>
  >;
  /** Services that are disabled by their profiles: their containers are not orphans. */
  readonly disabledServices?: readonly string[];
  /** The service of a one-off container, in addition to those of the file. */
  readonly run?: ServiceRun & { readonly service: string };
  /** What the project was loaded from, to keep with the revision. */
  readonly loadedFrom?: RevisionSource;
  /**
   * It was loaded from a revision, so its paths are still those of the node that they were on. `keptImages`: the
   * services that keep their image unless they name another one. `restores`: the number of that revision, if the
   * deployment is a rollback to its code.
   */
  readonly redeploy?: { readonly keptImages: readonly string[]; readonly restores?: number };
  /** A deployer has written a part of it, so it only gets what a deployer would, whoever sends it. */
  readonly isConfined?: boolean;
  /** The text of files that were typed into the editor, and exist nowhere else. */
  readonly source?: readonly SourceFile[];
  /** The commit that the files are from, to keep with the revision. */
  readonly commit?: string;
  /** It is refused unless this is the number of the newest revision, or 0 and there is none. */
  readonly baseRevision?: number;
  readonly options: DeploymentOptions;
};

/**
 * A container without a compose file: `flotilla run`, `flotilla create`. It refers to networks and volumes by
 * their names.
 */
export type StandaloneContainer = {
  /** null: one is generated. */
  readonly name: string | null;
  readonly service: Service;
  readonly run: Omit<ServiceRun, 'of'>;
  /** Publishes every port that the image exposes. */
  readonly hasAllPorts: boolean;
};

/** A deployment, completed with information from this machine and the store. */
export type PreparedDeployment = Deployment &
  Partial<DeploymentFacts> & {
    /** The node that received the deployment: host paths refer to its files. */
    readonly nodeId?: string;
    /** The directory in which it may mount anything; see `ProjectObject`. */
    readonly ownDir?: string;
    /** Its paths have got the application's places on the nodes. */
    readonly hasPlaces?: boolean;
    /** Service name → its current image. A different image is a change, even if it has the same name. */
    readonly images?: Readonly<Record<string, PinnedImage>>;
    /** Registry → credentials for the images from there, as JSON in base64. Other nodes pull with them. */
    readonly logins?: Readonly<Record<string, string>>;
    /** See `DeploymentRecord`. */
    readonly spared?: readonly string[];
    readonly declinedPlaces?: readonly string[];
    /** By the name of each service whose paths were looked for: see `ServiceObject`. */
    readonly nodesWithFiles?: ReadonlyMap<string, readonly string[]>;
    /** Its revision's source if there is no `loadedFrom`. Absent: the present one stays. */
    readonly kept?: KeptSource | null;
    /** The store can't have records, so the revision holds `loadedFrom` itself. */
    readonly isSourceInline?: boolean;
    /** The versions of services to restore, for a rollback. */
    readonly versions?: Readonly<Record<string, FormerVersion>>;
    /** The one-off services that a rollback restores without running them again. */
    readonly completed?: readonly string[];
    /** It returns a failed release to the previous revision, so it is neither a revision nor a release itself. */
    readonly isReturn?: boolean;
    /** The time after which an atomic deployment fails. */
    readonly releaseMsMax?: number;
    readonly request?: DeploymentRequest | undefined;
    /** The number of the revision that a rollback restores. */
    readonly restores?: number;
    /** See `DeploymentRecord`. */
    readonly restoredFrom?: string;
    readonly savedMs?: number;
    /**
     * The one service that it puts, and what that has to be until then: see cluster/decide/docker-
     * clients/service-put.ts.
     */
    readonly put?: { readonly serviceName: string; readonly replaced: string };
  };

/** A deployment that is ready to be decided. */
export type InformedDeployment = PreparedDeployment & DeploymentFacts;

export type DeploymentOptions = {
  /** Only these services and their dependencies; empty: all. */
  readonly services: readonly string[];
  readonly scale: Readonly<Record<string, number>>;
  readonly forceRecreate: boolean;
  readonly noRecreate: boolean;
  readonly alwaysRecreateDeps: boolean;
  readonly noDeps: boolean;
  readonly removeOrphans: boolean;
  readonly renewAnonVolumes: boolean;
  /** Creates everything but starts nothing. */
  readonly noStart: boolean;
  /** Containers that have completed only run again if their service has changed. */
  readonly noRerun?: boolean;
  /** All services have to become healthy. If one fails, all return to the previous revision. */
  readonly isAtomic?: boolean;
  /** For an atomic deployment: for how long afterwards new code that fails is still taken back. */
  readonly trialMs?: number;
  readonly stopGraceMs: number | null;
  readonly pull: 'always' | 'missing' | 'never' | 'policy';
  /**
   * As in Swarm, when the registry is asked whether a tag has moved: `always`, or if a service names another image
   * than before (`changed`). Otherwise, a service keeps its digest. If the registry doesn't answer, this is a warning.
   * Absent: as in Compose, by `pull` alone.
   */
  readonly resolveImage?: 'always' | 'changed' | 'never';
};

/** Those of `up` without flags. */
export const plainDeploymentOptions: DeploymentOptions = {
  services: [],
  scale: {},
  forceRecreate: false,
  noRecreate: false,
  alwaysRecreateDeps: false,
  noDeps: false,
  removeOrphans: false,
  renewAnonVolumes: false,
  noStart: false,
  stopGraceMs: null,
  pull: 'policy',
};
