import { AppError } from '../base/app-error.ts';
import { base64FromBytes } from '../base/base64.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { nearestWord } from '../base/nearest.ts';
import type { Deployment } from '../model/deployment.ts';
import { secretKeysOf } from '../model/routes.ts';
import type { ConfigSource, Project, SecretSource, Service } from '../model/project.ts';
import { limits } from '../base/limits.ts';
import { selectedServices } from '../graph/selection.ts';
import { readPlainFile } from '../os/plain-file.ts';
import { serviceHash } from '../spec/hash.ts';
import type { Loaded } from '../spec/input.ts';
import { load } from '../spec/load.ts';
import { whyUnread } from '../spec/unread-file.ts';
import type { Reporting } from './events.ts';
import { hasError, invalidProject, type LoadedFiles, withSources } from './project-error.ts';
import {
  findProject,
  newReader,
  type ProjectFiles,
  type ProjectFlags,
  type ReadContext,
  type Reader,
  runLoader,
} from './read-project.ts';
import { withSeccompFiles } from './seccomp-files.ts';

/** Where a project is. `cwd` and `env` stand for the directory and the environment of `flotilla compose`. */
export type ProjectSource = ReadContext &
  ProjectFlags & {
    /** How many images are built at a time; missing: all. */
    readonly buildsMax?: number | undefined;
    /** Variables for every container. The environment of a service takes precedence. */
    readonly proxyVariables?: Readonly<Record<string, string>>;
    /** Path → text, for files that are not read from the disk. */
    readonly texts?: ReadonlyMap<string, string>;
    /** The files are not trusted, and this process is in a jail: os/jail.ts. */
    readonly isJailed?: boolean;
  };

export type LoadedProject = {
  readonly source: ProjectSource;
  readonly deployment: Omit<Deployment, 'options'>;
  /** The variables for interpolation. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly files: LoadedFiles;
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
};

/** Errors: ProjectError, CLI_NO_COMPOSE_FILE, CLI_NO_SUCH_SERVICE. */
export async function* loadProject(
  source: ProjectSource,
  options: LoadOptions,
): Reporting<LoadedProject> {
  const named = [...options.services, ...Object.keys(options.scale ?? {})];
  const { found, reader } = findFiles(source, source);
  const phases = {
    discardEnvFiles: options.keepsEnvFiles !== true,
    dropUnused: true,
    checkContainerNames: options.isStack !== true,
  };
  for (const [path, content] of source.texts ?? []) reader.provided.set(path, { kind: 'file', content });
  const loaded = runLoader(reader, ({ provided, links }) =>
    load({ ...found.input, named, phases, provided, links }),
  );
  const diagnostics = [...found.diagnostics, ...loaded.diagnostics];
  if (loaded.kind === 'failed' || hasError(diagnostics)) throw invalidProject(diagnostics, reader);
  if (diagnostics.length > 0) yield { kind: 'diagnostics', ...withSources(diagnostics, reader) };
  const { project } = loaded;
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
    loaded,
  );
  const chosen = profiles.project;
  const contents = readContents(
    started.map(([, service]) => service),
    loaded,
  );
  const isLenient = options.areContentsOptional === true;
  if (isLenient && contents.problems.length > 0) {
    const warnings = contents.problems.map((one): Diagnostic => ({ ...one, severity: 'warning' }));
    yield { kind: 'diagnostics', ...withSources(warnings, reader) };
  }
  const problems = [
    ...profiles.problems,
    ...(isLenient ? [] : contents.problems),
    ...(source.isJailed === true ? programsIn(loaded) : []),
  ];
  if (problems.length > 0) throw invalidProject(problems, reader);
  return {
    source,
    deployment: {
      project: chosen,
      workingDir: loaded.workingDir,
      configFiles: loaded.files,
      serviceHashes: Object.fromEntries(
        Object.entries(chosen.services).map(([name, service]) => [name, serviceHash(service)]),
      ),
      secretData: contents.secretData,
      configData: contents.configData,
      disabledServices: Object.keys(loaded.disabledServices),
    },
    environment: Object.fromEntries(loaded.environment),
    files: { project, locate: loaded.locate, reader },
  };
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
    message: `${path.join('.')}: the daemon runs no programs on the host for a deployer`,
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
export function findFiles(context: ReadContext, flags: ProjectFlags): FoundFiles {
  const found = findProject(context, flags);
  if (found.input.files.length === 0) {
    throw new AppError({
      code: 'CLI_NO_COMPOSE_FILE',
      message: `no compose file found in ${context.cwd} or its parent directories`,
      hint: 'create a compose.yaml, or name a file: flotilla compose -f FILE …',
    });
  }
  return { found, reader: newReader(found.typedFiles) };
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

/** Encoded in base64, this still fits into one request. */
const contentsBytesMax = limits.requestBytesMax / 2;

type Contents = {
  readonly secretData: Record<string, string>;
  readonly configData: Record<string, string>;
  readonly problems: readonly Diagnostic[];
};

/**
 * Reads every secret and config that the services use and that is not external, as base64. Reports all that
 * are missing at once.
 */
function readContents(services: readonly Service[], loaded: Loaded): Contents {
  const { project } = loaded;
  const configKeys = services.flatMap(({ configs = [] }) => configs.map((use) => use.source ?? ''));
  const problems: Diagnostic[] = [];
  let totalBytes = 0;
  const read = (
    kind: 'secret' | 'config',
    sources: Readonly<Record<string, SecretSource | ConfigSource>> | undefined,
    names: ReadonlySet<string>,
  ): Record<string, string> => {
    const contents: Record<string, string> = {};
    for (const [name, source] of Object.entries(sources ?? {})) {
      if (source.external === true || !names.has(name)) continue;
      const found = contentOf(source, loaded);
      if (!('bytes' in found)) {
        const key = (['file', 'environment'] as const).find((one) => source[one] !== undefined);
        const path = [`${kind}s`, name, ...(key === undefined ? [] : [key])];
        problems.push({
          severity: 'error',
          code: 'CLI_FILE_UNREADABLE',
          message: `${kind} ${name}: ${found.reason}`,
          hint: found.hint,
          line: 0,
          column: 0,
          path: path.join('.'),
          ...loaded.locate(path),
        });
        continue;
      }
      totalBytes += found.bytes.length;
      if (totalBytes > contentsBytesMax)
        throw new AppError({
          code: 'BASE_LIMIT',
          message:
            `the secrets and configs of the project are larger than ${contentsBytesMax} bytes in ` +
            'total',
          hint: 'mount large files with `volumes:`',
        });
      contents[name] = base64FromBytes(found.bytes);
    }
    return contents;
  };
  return {
    secretData: read('secret', project.secrets, new Set(services.flatMap(secretKeysOf))),
    configData: read('config', project.configs, new Set(configKeys)),
    problems,
  };
}

/** Returns the content, or why there is none. */
function contentOf(
  source: SecretSource | ConfigSource,
  loaded: Loaded,
): { readonly bytes: Uint8Array } | { readonly reason: string; readonly hint: string } {
  if ('content' in source && source.content !== undefined)
    return { bytes: new TextEncoder().encode(source.content) };
  if (source.environment !== undefined) {
    const value = loaded.environment.get(source.environment);
    return value === undefined
      ? { reason: `variable ${source.environment} is not set`, hint: 'set it, or use a file' }
      : { bytes: new TextEncoder().encode(value) };
  }
  if (source.file === undefined)
    return { reason: 'it needs a file, environment or content', hint: 'add `file:`' };
  const found = readPlainFile(source.file, { maxBytes: limits.dataFileBytesMax });
  if (found.kind === 'file') return { bytes: found.content };
  const hint =
    found.kind === 'missing'
      ? 'create the file, or correct the path'
      : found.kind === 'too-large'
        ? 'mount large files with `volumes:`'
        : 'use a regular file';
  return { reason: `${source.file} ${whyUnread(found).reason}`, hint };
}
