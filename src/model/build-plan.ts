import type { Platform } from '../base/platform.ts';
import type { ImageConfig } from './container.ts';

/**
 * How to build an image: `dockerfile` derives it from a Dockerfile, the engine executes it. All variables are
 * expanded, all paths are absolute, and only the stages that the image needs are included.
 */
export type BuildPlan = {
  /** The Dockerfile's name, for messages. */
  readonly file: string;
  /** Each stage comes after those that it depends on. */
  readonly stages: readonly PlannedStage[];
  /** The stage that becomes the image, as an index into `stages`. */
  readonly target: number;
  readonly image: BuiltImage;
};

export type PlannedStage = {
  /** Its name, or `stage-2` if it has none. */
  readonly name: string;
  readonly base: TreeSource;
  readonly steps: readonly PlannedStep[];
  /** Runs its steps even if they are cached. */
  readonly ignoreCache: boolean;
};

/** A file tree that is copied from, mounted, or built on. */
export type TreeSource =
  | { readonly kind: 'scratch' }
  /** `reference` is complete; `platform` is in the form `linux/amd64`. */
  | { readonly kind: 'image'; readonly reference: string; readonly platform: string }
  | { readonly kind: 'stage'; readonly index: number }
  /** A build context; '' is the main one. */
  | { readonly kind: 'context'; readonly name: string };

type StepCommon = {
  /**
   * The line of the instruction in the Dockerfile; for an ONBUILD instruction of the base image, that of the
   * FROM.
   */
  readonly line: number;
  readonly endLine: number;
  /** The instruction for display, with variables expanded. */
  readonly title: string;
};

export type PlannedStep = RunStep | CopyStep | FolderStep;

/** A path or pattern that a step copies or mounts. `parents`: as in `CopyStep`. */
export type StepRead = { readonly from: TreeSource; readonly path: string; readonly parents: boolean };

export function readsOf(step: PlannedStep): readonly StepRead[] {
  if (step.kind === 'folder') return [];
  if (step.kind === 'copy')
    return step.items.flatMap((one) =>
      one.kind === 'tree' ? { from: one.from, path: one.path, parents: step.parents } : [],
    );
  return step.mounts.flatMap((one) =>
    one.kind === 'bind' || one.kind === 'cache'
      ? { from: one.from, path: one.source, parents: false }
      : [],
  );
}

export type RunStep = StepCommon & {
  readonly kind: 'run';
  readonly argv: readonly string[];
  /** `NAME=value`, in the order of definition. */
  readonly env: readonly string[];
  /** Variables that the program sees but that don't affect the cache. */
  readonly proxyEnv: readonly string[];
  readonly cwd: string;
  readonly user: string;
  readonly network: 'default' | 'none' | 'host';
  readonly mounts: readonly PlannedMount[];
  /**
   * The content of a here-document that starts with `#!`; it is run as a file with this name below
   * /dev/pipes.
   */
  readonly script: { readonly name: string; readonly text: string } | null;
};

export type PlannedMount =
  | {
      readonly kind: 'bind';
      readonly from: TreeSource;
      readonly source: string;
      readonly target: string;
      readonly readOnly: boolean;
    }
  | {
      readonly kind: 'cache';
      readonly id: string;
      readonly sharing: 'shared' | 'private' | 'locked';
      readonly target: string;
      readonly readOnly: boolean;
      /** The initial content of a new cache. */
      readonly from: TreeSource;
      readonly source: string;
      readonly mode: number;
      readonly uid: number;
      readonly gid: number;
    }
  | { readonly kind: 'tmpfs'; readonly target: string; readonly sizeBytes: number | null }
  /** `target` null: only set the variable; `variable` null: only mount the file. */
  | {
      readonly kind: 'secret';
      readonly id: string;
      readonly target: string | null;
      readonly variable: string | null;
      readonly isRequired: boolean;
      readonly mode: number;
      readonly uid: number;
      readonly gid: number;
    }
  | {
      readonly kind: 'ssh';
      readonly id: string;
      readonly target: string;
      readonly isRequired: boolean;
      readonly mode: number;
      readonly uid: number;
      readonly gid: number;
    };

export type CopyStep = StepCommon & {
  readonly kind: 'copy';
  readonly items: readonly CopyItem[];
  /** Ends with a slash if the instruction names a directory. */
  readonly target: string;
  /** `user` or `user:group`, as names or IDs; null: 0:0. */
  readonly chown: string | null;
  /** Octal digits, or a symbolic mode as for `chmod` (`go-w`). */
  readonly chmod: string | null;
  readonly exclude: readonly string[];
  /** The files don't depend on earlier steps: they become a separate layer. */
  readonly link: boolean;
  /** Also creates the parent directories of each source; `/./` marks where they start. */
  readonly parents: boolean;
};

export type CopyItem =
  | { readonly kind: 'tree'; readonly from: TreeSource; readonly path: string; readonly unpack: boolean }
  | { readonly kind: 'text'; readonly name: string; readonly text: string }
  | {
      readonly kind: 'url';
      readonly url: string;
      readonly checksum: string | null;
      readonly unpack: boolean;
    }
  | {
      readonly kind: 'git';
      readonly url: string;
      readonly checksum: string | null;
      readonly keepGitDir: boolean;
    };

/** A WORKDIR: created if missing, owned by the current user. */
export type FolderStep = StepCommon & {
  readonly kind: 'folder';
  readonly path: string;
  readonly user: string;
};

/** The configuration of the image, except for its layers, which the steps create. */
export type BuiltImage = {
  readonly platform: string;
  readonly author: string;
  readonly settings: ImageSettings;
  readonly history: readonly HistoryEntry[];
};

/** One instruction of the image's history. */
export type HistoryEntry = {
  readonly createdBy: string;
  readonly comment: string;
  readonly hasLayer: boolean;
  /** RFC 3339; '' until it is made. */ readonly created: string;
};

/**
 * The part of an image's configuration that affects its containers and is inherited by builds. Source:
 * docker-image-spec and OCI image-spec.
 */
export type ImageSettings = Omit<ImageConfig, 'healthcheck'> & {
  readonly shell: readonly string[];
  readonly onBuild: readonly string[];
  /** Nanoseconds. */
  readonly healthcheck: {
    readonly test: readonly string[];
    readonly intervalNs: number;
    readonly timeoutNs: number;
    readonly startPeriodNs: number;
    readonly startIntervalNs: number;
    readonly retries: number;
  } | null;
};

/** A base image of a stage. */
export type BaseImage = {
  readonly platform: Platform;
  readonly author: string;
  readonly settings: ImageSettings;
  readonly history: readonly HistoryEntry[];
};

/** `canceled`: another step had failed, or the client is gone. */
export type StepState = 'started' | 'cached' | 'done' | 'failed' | 'canceled';

/** A progress event of a build. `id` is the number of the step. */
export type BuildEvent =
  | {
      readonly kind: 'step';
      readonly id: number;
      readonly title: string;
      /** Of its instruction in the Dockerfile. */
      readonly line?: number;
      /** The cache key of the stage's files: with the state `started` before the step, otherwise after it. */
      readonly key?: string;
      readonly state: StepState;
      readonly tookMs: number;
    }
  | {
      readonly kind: 'output';
      readonly id: number;
      readonly stream: 'stdout' | 'stderr';
      readonly text: string;
    };
