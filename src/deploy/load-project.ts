import { keyWords } from '../base/key-words.ts';
import { AppError } from '../base/app-error.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { nearestWord } from '../base/nearest.ts';
import type { Deployment } from '../model/deployment.ts';
import { withSharedSettings } from '../model/generated-keys.ts';
import type { Project, Service } from '../model/project.ts';
import { selectedServices } from '../graph/selection.ts';
import { serviceHash } from '../spec/hash.ts';
import type { Loaded } from '../spec/input.ts';
import { load } from '../spec/load.ts';
import { parentInName } from '../model/confine/names.ts';
import { dirVariable, hostVariable, isPreview } from '../model/git-previews.ts';
import type { Reporting } from './events.ts';
import { hasError, invalidProject, type LoadedFiles, withSources } from './project-error.ts';
import {
  findProject,
  type ProjectFiles,
  type ProjectFlags,
  type ReadContext,
  type Reader,
  runLoader,
} from './read-project.ts';
import { withSeccompFiles } from './seccomp-files.ts';
import { readContents } from './read-contents.ts';
import { overridePath } from '../model/revisions/override.ts';
import type { OpenedRevision } from '../model/revisions/stored-revision.ts';
import { readerOf } from './revisions/dotenv-reader.ts';
import type { StatedOrigin } from './origin.ts';

/** Where a project is. `cwd` and `env` stand for the directory and the environment of `flotilla compose`. */
export type ProjectSource = ReadContext &
  ProjectFlags & {
    /** Missing: the files are those of a shell, here or on another machine. */
    readonly origin?: StatedOrigin;
    /** The mounted paths whose files have not come along, because Git ignores them. */
    readonly ignoredMounts?: readonly string[] | undefined;
    /** How many images are built at a time; missing: all. */
    readonly buildsMax?: number | undefined;
    /** Variables for every container and build. Those of a service take precedence. */
    readonly proxyVariables?: Readonly<Record<string, string>>;
    /** Path → text, for files that were typed into the editor. `fileAt` has them, too. */
    readonly texts?: ReadonlyMap<string, string>;
    /** The revision that the project is loaded from: revisions/from-revision.ts. */
    readonly revision?: OpenedRevision;
    /** The caller reads more than the loader does, such as build contexts, so a revision won't do. */
    readonly needsFiles?: boolean;
    /** It is the revision that runs, even if the directory has compose files. */
    readonly isOfRevision?: boolean;
    /** Services that the files have, but that are no part of the application, unless they are named. */
    readonly leftOut?: readonly string[];
    /** The leader is of an earlier release, which can't keep the source of a revision. */
    readonly isLeaderOlder?: boolean;
    /** Files that have been read and parsed before, by revisions/open-source.ts. */
    readonly reader?: Reader;
    /** The top of a pushed commit. */
    readonly checkoutDir?: string;
    /** The files are not trusted, and this process is in a jail: os/isolation/jail.ts. */
    readonly isJailed?: boolean;
  };

export type LoadedProject = {
  /** For a preview: the name that an image has in the files → its name in the preview. */
  readonly renamedImages?: ReadonlyMap<string, string>;
  readonly source: ProjectSource;
  readonly deployment: Omit<Deployment, 'options'>;
  /** The variables for interpolation. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly secretEnvironments: Loaded['secretEnvironments'];
  readonly files: LoadedFiles;
  /** The paths that `env_file` and `--env-file` name. */
  readonly envFiles: readonly string[];
  /** The services whose profiles are not active. They may run at any time, and write to the project's paths. */
  readonly inactiveServices: Project['services'];
  /** What else a revision keeps of the loading. */
  readonly found: ProjectFiles & Pick<Loaded, 'profiles'>;
};

export type LoadOptions = {
  /** Accepts what `asStack` corrects. */
  readonly isStack?: boolean | undefined;
  readonly services: readonly string[];
  readonly scale?: Readonly<Record<string, number>>;
  /**
   * For commands that start services: the contents of the secrets and configs that the services need, with or
   * without their dependencies. Absent: no contents are read.
   */
  readonly contents?: { readonly withDependencies: boolean };
  /** A content that can't be read is a warning, and is left out. */
  readonly areContentsOptional?: boolean;
  /** `env_file` stays in the services, beside the variables that it has added. */
  readonly keepsEnvFiles?: boolean;
  /** For commands that create no container: `env_file` is not read. */
  readonly skipsEnvFiles?: boolean;
  /** The networks, volumes, secrets and configs that no service uses stay in the project. */
  readonly keepsUnused?: boolean;
};

/** Errors: ProjectError, CLI_NO_COMPOSE_FILE, CLI_NO_SUCH_SERVICE. */
export async function* loadProject(
  given: ProjectSource,
  options: LoadOptions,
): Reporting<LoadedProject> {
  const source = yield* withOwnOverride(given);
  const named = [...options.services, ...Object.keys(options.scale ?? {})];
  const { found, reader } = findFiles(source, source, source.reader);
  const phases = {
    discardEnvFiles: options.keepsEnvFiles !== true,
    resolveEnvironment: options.skipsEnvFiles !== true,
    dropUnused: options.keepsUnused !== true,
    checkComposeKeys: options.isStack !== true,
  };
  for (const [path, target] of Object.entries(source.revision?.source.links ?? {}))
    reader.links.set(path, target);
  const loaded = runLoader(reader, ({ provided, links }) =>
    load({ ...found.input, named, used: options.services, phases, provided, links }),
  );
  const diagnostics = [...found.diagnostics, ...loaded.diagnostics];
  if (loaded.kind === 'failed' || hasError(diagnostics)) throw invalidProject(diagnostics, reader);
  // A revision's own deployment has had the warnings about the text of its files.
  const news = diagnostics.filter(
    (one) => source.isOfRevision !== true || one.file === overridePath || one.fact !== undefined,
  );
  if (news.length > 0) yield { kind: 'diagnostics', ...withSources(news, reader) };
  const merged = source.override
    ? (await import('./added-parts.ts')).withAddedParts(loaded.project, source.override)
    : loaded.project;
  const inFiles = withoutServices(
    withSharedSettings(merged),
    source.leftOut?.filter((one) => !named.includes(one)),
  );
  const checkoutDir = source.checkoutDir ?? source.revision?.source.checkoutDir;
  // Here, so that a preview stays isolated when it is deployed from its revision or from the editor.
  const preview = isPreview(inFiles.name, source.variables)
    ? await import('./commit/preview-project.ts')
    : null;
  const dir = checkoutDir ?? loaded.workingDir;
  const project =
    preview?.previewProject(inFiles, source.variables?.[hostVariable]?.value ?? '', {
      dir,
      isOwn: dir === source.variables?.[dirVariable]?.value,
    }) ?? inFiles;
  // For the revision, before a build gives anyone the time to change it.
  if (found.usesDotenv) reader.readData(`${loaded.workingDir}/.env`);
  const readable = { ...loaded, readData: reader.readData };
  checkServiceNames(Object.keys(project.services), named);
  const whole = withProxies(
    onPlatform(project, loaded.environment.get('DOCKER_DEFAULT_PLATFORM')),
    source.proxyVariables ?? {},
  );
  const started =
    options.contents === undefined
      ? []
      : selectedServices(whole, { services: options.services, ...options.contents });
  const profiles = withSeccompFiles(
    whole,
    started.map(([name]) => name),
    readable,
  );
  const chosen = profiles.project;
  const contents = readContents(
    started.map(([, service]) => service),
    readable,
  );
  const isLenient = options.areContentsOptional === true;
  if (isLenient && contents.problems.length > 0) {
    const warnings = contents.problems.map((one): Diagnostic => ({ ...one, severity: 'warning' }));
    yield { kind: 'diagnostics', ...withSources(warnings, reader) };
  }
  const problems = [
    ...profiles.problems,
    ...(isLenient ? [] : contents.problems),
    ...(source.isJailed === true || source.revision?.isConfined === true ? programsIn(loaded) : []),
  ];
  if (problems.length > 0) throw invalidProject(problems, reader);
  return {
    source,
    deployment: {
      project: chosen,
      workingDir: loaded.workingDir,
      ...(checkoutDir === undefined || checkoutDir === loaded.workingDir ? {} : { checkoutDir }),
      ...(source.revision?.source.isRemote === true && { isRemote: true }),
      configFiles: loaded.files.filter((one) => one !== overridePath),
      serviceHashes: Object.fromEntries(
        Object.entries(chosen.services).map(([name, service]) => [name, serviceHash(service)]),
      ),
      secretData: contents.secretData,
      configData: contents.configData,
      disabledServices: Object.keys(loaded.disabledServices),
    },
    ...(preview && { renamedImages: preview.imageNames(inFiles) }),
    environment: Object.fromEntries(loaded.environment),
    secretEnvironments: loaded.secretEnvironments,
    files: { project, locate: loaded.locate, reader },
    envFiles: [
      ...found.envFiles,
      ...loaded.envFiles,
      ...Object.values(loaded.disabledServices).flatMap(({ env_file = [] }) =>
        env_file.map((one) => one.path),
      ),
    ],
    inactiveServices: loaded.disabledServices,
    found: { ...found, profiles: loaded.profiles },
  };
}

/** A preview has the override file of its application, without the values of production. */
async function* withOwnOverride(source: ProjectSource): Reporting<ProjectSource> {
  const { projectName = '', variables, override } = source;
  if (!override || !isPreview(projectName, variables)) return source;
  const { withIsolatedOverride } = await import('./commit/isolated-override.ts');
  return yield* withIsolatedOverride(source, {
    owner: parentInName(projectName) ?? '',
    set: 'previews',
  });
}

/** The test service is not part of the application, even without a profile. */
function withoutServices(project: Project, names: readonly string[] = []): Project {
  if (names.length === 0) return project;
  const others = Object.entries(project.services).filter(([name]) => !names.includes(name));
  for (const [name, { depends_on: edges = {} }] of others) {
    const needed = names.find((one) => Object.hasOwn(edges, one));
    if (needed !== undefined)
      throw new AppError({
        code: 'CLI_USAGE',
        message: `service ${name} depends on the test service ${needed}, which is not deployed`,
        hint: 'remove it from depends_on',
      });
  }
  return { ...project, services: Object.fromEntries(others) };
}

/** The keys that make the client run a program. */
function programsIn({ project, locate }: Loaded): Diagnostic[] {
  const paths = Object.entries(project.services).flatMap(([name, { provider, build }]) => [
    ...(provider === undefined ? [] : [['services', name, 'provider']]),
    ...((build?.ssh ?? []).length === 0 ? [] : [['services', name, 'build', 'ssh']]),
    ...(build?.cache_to?.some((one) => one.includes('type=local'))
      ? [['services', name, 'build', 'cache_to']]
      : []),
  ]);
  return paths.map((path) => ({
    severity: 'error',
    code: 'DAEMON_NOT_PERMITTED',
    message: `${keyWords(path)}: the daemon runs no programs on the host for a deployer`,
    hint: 'remove the key, or deploy with flotilla compose up',
    line: 0,
    column: 0,
    ...locate(path),
  }));
}

/** Throws if the known services lack any of these, and names all that are missing. null: they are unknown. */
export function checkServiceNames(known: readonly string[] | null, names: readonly string[]): void {
  if (known === null) return;
  const unknown = [...new Set(names)].filter((name) => !known.includes(name));
  if (unknown.length === 0) return;
  const nearest = nearestWord(unknown[0] ?? '', known);
  throw new AppError({
    code: 'CLI_NO_SUCH_SERVICE',
    message: `no such service: ${unknown.join(', ')}`,
    hint:
      nearest === undefined
        ? `services: ${known.join(', ') || 'none'}`
        : `did you mean \`${nearest}\`? services: ${known.join(', ')}`,
  });
}

export type FoundFiles = { readonly found: ProjectFiles; readonly reader: Reader };

/** Errors: CLI_NO_COMPOSE_FILE. */
export function findFiles(context: ReadContext, flags: ProjectFlags, earlier?: Reader): FoundFiles {
  const found = findProject(context, flags);
  if (found.input.files.length === 0) {
    throw new AppError({
      code: 'CLI_NO_COMPOSE_FILE',
      message: `no compose file found in ${context.cwd} or its parent directories`,
      fact: { kind: 'no-compose-file', directory: context.cwd },
      hint: 'create a compose.yaml with flotilla init, or name a file: flotilla compose -f FILE …',
    });
  }
  return { found, reader: readerOf(context, found, earlier) };
}

/** Applies DOCKER_DEFAULT_PLATFORM to services without a platform, as Docker Compose does. */
function onPlatform(project: Project, platform: string | undefined): Project {
  if (platform === undefined || platform === '') return project;
  return {
    ...project,
    services: Object.fromEntries(
      Object.entries(project.services).map(([name, service]): [string, Service] => [
        name,
        { ...service, platform: service.platform ?? platform },
      ]),
    ),
  };
}

function withProxies(project: Project, variables: Readonly<Record<string, string>>): Project {
  if (Object.keys(variables).length === 0) return project;
  return {
    ...project,
    services: Object.fromEntries(
      Object.entries(project.services).map(([name, service]): [string, Service] => [
        name,
        { ...service, environment: { ...variables, ...service.environment } },
      ]),
    ),
  };
}
