import type { Diagnostic } from '../base/diagnostic.ts';
import type { Project } from '../model/project.ts';

/**
 * What the host found at a path. Pass the same object for the same content, since the loader caches parsed
 * files by object.
 */
export type Provided =
  | { readonly kind: 'file'; readonly content: string | Uint8Array }
  | { readonly kind: 'directory' }
  | { readonly kind: 'missing' }
  | { readonly kind: 'too-large'; readonly maxBytes: number }
  /** It exists but can't be read. The message says why. */
  | { readonly kind: 'unreadable'; readonly message: string };

/** Something that the loader needs before it can continue. */
export type Need =
  | { readonly kind: 'file'; readonly path: string }
  /** The path with its first symbolic link resolved, or unchanged if it has none. */
  | { readonly kind: 'link'; readonly path: string };

export type Phases = {
  readonly interpolate: boolean;
  readonly validate: boolean;
  readonly include: boolean;
  readonly extends: boolean;
  readonly normalize: boolean;
  /** As part of that, name networks, volumes, configs and secrets after the project. */
  readonly nameResources: boolean;
  readonly resolvePaths: boolean;
  readonly checkConsistency: boolean;
  /** Of these checks, those of two keys that Swarm ignores: `container_name`, and the names in `depends_on`. */
  readonly checkComposeKeys: boolean;
  /** Read env files and label files into the services. */
  readonly resolveEnvironment: boolean;
  /** Remove `env_file` and `label_file` once they have been read. */
  readonly discardEnvFiles: boolean;
  /** Remove networks, volumes, configs, secrets and models that no enabled service uses. */
  readonly dropUnused: boolean;
};

export const allPhases: Phases = {
  interpolate: true,
  validate: true,
  include: true,
  extends: true,
  normalize: true,
  nameResources: true,
  resolvePaths: true,
  checkConsistency: true,
  checkComposeKeys: true,
  resolveEnvironment: true,
  discardEnvFiles: false,
  dropUnused: false,
};

export type LoadInput = {
  /** Absolute paths of the compose files, in merge order. `-` is standard input. */
  readonly files: readonly string[];
  /** The project directory, which relative paths refer to. */
  readonly workingDir: string;
  /** The environment for interpolation: see environment.ts. */
  readonly environment: ReadonlyMap<string, string>;
  /** Called with the name of each variable that the files use. */
  readonly onVariable?: ((name: string) => void) | undefined;
  /** The variables of the application. As an env file, the project's `.env` has them in place of its own values. */
  readonly storedVariables?: Readonly<Record<string, string>>;
  /** Explicit if it comes from `-p` or COMPOSE_PROJECT_NAME; else the default for files without a name. */
  readonly projectName?: { readonly name: string; readonly isExplicit: boolean } | undefined;
  readonly profiles?: readonly string[];
  /** Services named on the command line. Their profiles become active for all services. */
  readonly named?: readonly string[];
  /** Only these services and their dependencies need their env files. Empty for all. */
  readonly used?: readonly string[];
  /** Limits the project to these services and their dependencies. Empty for all. */
  readonly services?: readonly string[];
  readonly home?: string | undefined;
  readonly phases?: Partial<Phases>;
  /**
   * The files that the host has provided, by path. Start with an empty map, and add what the loader needs.
   */
  readonly provided: ReadonlyMap<string, Provided>;
  readonly links?: ReadonlyMap<string, string>;
};

export type Loaded = {
  readonly kind: 'loaded';
  readonly project: Project;
  /** Services without an active profile, in canonical form. */
  readonly disabledServices: Project['services'];
  readonly profiles: readonly string[];
  readonly workingDir: string;
  readonly files: readonly string[];
  /** Every file that was read: includes, bases of `extends`, env files. */
  readonly readFiles: readonly string[];
  /** The paths that `env_file` names. */
  readonly envFiles: readonly string[];
  readonly environment: ReadonlyMap<string, string>;
  /** By secret, the variables of the project that defines it. An included project has variables of its own. */
  readonly secretEnvironments: ReadonlyMap<string, ReadonlyMap<string, string>>;
  /** Warnings. */
  readonly diagnostics: readonly Diagnostic[];
  /**
   * Finds the position of a model path (`['services', 'web', 'ports', '0']`) in the files, or that of its
   * nearest parent.
   */
  readonly locate: (
    path: readonly string[],
  ) => Pick<Diagnostic, 'file' | 'line' | 'column' | 'length'> | undefined;
};

/** The name of the project, and its services whatever their profiles; null if they can't be determined. */
export type LoadedNames = {
  readonly kind: 'names';
  readonly projectName: string;
  readonly serviceNames: readonly string[] | null;
  readonly hasErrors: boolean;
  readonly hasProviders?: boolean;
  /** The services whose profiles are not active, and those with `attach: false`. */
  readonly inactiveNames?: readonly string[];
  readonly unattachedNames?: readonly string[];
};

export type LoadFailed = { readonly kind: 'failed'; readonly diagnostics: readonly Diagnostic[] };
export type LoadNeeds = { readonly kind: 'need'; readonly needs: readonly Need[] };
export type LoadResult = Loaded | LoadFailed | LoadNeeds;

/** The model before it is typed, for `--no-interpolate` and `--variables`. */
export type LoadedModel = {
  readonly kind: 'model';
  readonly model: unknown;
  readonly projectName: string;
  readonly diagnostics: readonly Diagnostic[];
};
