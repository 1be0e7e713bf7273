import { isAbsolute, basename, dirname, join, resolve } from 'node:path';
import { AppError } from '../base/app-error.ts';
import { booleanOf } from '../base/boolean.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { limits } from '../base/limits.ts';
import { followFirstLink, namesIn, readStandardInput } from '../os/compose-host.ts';
import { type FoundFile, readPlainFile } from '../os/plain-file.ts';
import { chooseFiles, foldersUpwards } from '../spec/discover.ts';
import { projectEnvironment, WatchedVariables } from '../spec/environment.ts';
import type { LoadInput, LoadNeeds, Provided } from '../spec/input.ts';
import { normalizeName } from '../spec/project-name.ts';
import { whyUnread } from '../spec/unread-file.ts';
import { decodeSaved } from '../base/saved-text.ts';
import { overridePath } from '../model/revisions/override.ts';
import { valuesOf, type Variables } from '../model/revisions/variables.ts';

/** What reading a project needs from the process. */
export type ReadContext = {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  /** The variables of the application. They rank below `env` and `--env-file`, and above `.env`. */
  readonly variables?: Variables | undefined;
  /** The text of the application's override file, which comes after all other compose files. '': it has none. */
  readonly override?: string | undefined;
  /** A missing `.env` has the variables even if there are none. */
  readonly hasDotenv?: boolean;
  /** What is at a path, in place of the disk. undefined: the disk has it. */
  readonly fileAt?: ((path: string) => FoundFile | undefined) | undefined;
};

/** Global options that select the project. */
export type ProjectFlags = {
  readonly file?: readonly string[];
  readonly projectName?: string;
  /** Takes the place of the directory's name. */
  readonly defaultName?: string;
  readonly projectDirectory?: string;
  readonly profile?: readonly string[];
  readonly envFile?: readonly string[];
  /** `compose.override.yaml` is only used if it is named. */
  readonly skipsOverride?: boolean;
};

export type ProjectFiles = {
  /** The input of the loader, except for `provided`. */
  readonly input: Omit<LoadInput, 'provided' | 'links'>;
  /** Diagnostics about env files, and about compose files that are ignored. */
  readonly diagnostics: readonly Diagnostic[];
  /**
   * Files named on the command line or in the environment, which may be pipes. Those that the project refers
   * to may not.
   */
  readonly typedFiles: readonly string[];
  /** The variables that come from the shell, or from another env file than the project's own `.env`. */
  readonly given: ReadonlyMap<string, string>;
  /** Whether the project's own `.env` serves interpolation. */
  readonly usesDotenv: boolean;
  /** The paths of the env files that serve interpolation, such as those of `--env-file`. */
  readonly envFiles: readonly string[];
  /** The names of the variables that env files use. The loader adds those that it uses. */
  readonly used: Set<string>;
};

/**
 * Finds the project: its files (`-f`, COMPOSE_FILE, or those in the directory or a parent), directory,
 * environment (the process and .env), profiles and default name.
 */
export function findProject(context: ReadContext, flags: ProjectFlags): ProjectFiles {
  const warnings: Diagnostic[] = [];
  const folder =
    flags.projectDirectory === undefined ? undefined : resolve(context.cwd, flags.projectDirectory);
  const named = (flags.file ?? []).length > 0 ? (flags.file ?? []) : undefined;
  const used = new Set<string>();
  const onVariable = (name: string): void => void used.add(name);
  const first = readEnvironment(context, flags, onVariable);
  const listed = named ?? filesOfEnvironment(first.environment);
  const files =
    listed === undefined
      ? discover(folder ?? context.cwd, warnings).slice(0, flags.skipsOverride === true ? 1 : undefined)
      : listed.map((file) =>
          file === '-' || file.includes('://') || file.startsWith('git@')
            ? file
            : resolve(context.cwd, file),
        );
  const workingDir = folder ?? (files.length === 0 ? context.cwd : folderFor(context.cwd, files));
  const { environment, diagnostics } =
    workingDir === first.folder ? first : withFolder(context, flags, first, { workingDir, onVariable });
  if ((flags.profile ?? []).length === 0) used.add('COMPOSE_PROFILES');
  const name = flags.projectName ?? environment.get('COMPOSE_PROJECT_NAME') ?? '';
  const profiles =
    (flags.profile ?? []).length > 0
      ? (flags.profile ?? [])
      : (environment.get('COMPOSE_PROFILES') ?? '').split(',').map((profile) => profile.trim());
  return {
    input: {
      files: files.length > 0 && context.override ? [...files, overridePath] : files,
      workingDir,
      environment,
      projectName:
        name === ''
          ? { name: flags.defaultName ?? normalizeName(basename(workingDir)), isExplicit: false }
          : { name, isExplicit: true },
      profiles,
      home: context.env['HOME'],
      onVariable,
      storedVariables: valuesOf(context.variables ?? {}),
    },
    diagnostics: [...diagnostics, ...warnings],
    typedFiles: named !== undefined || (context.env['COMPOSE_FILE'] ?? '') !== '' ? files : [],
    given: first.isListed || workingDir !== first.folder ? first.environment : shellOf(context),
    usesDotenv: !first.isListed && !isDotenvOff(context),
    envFiles: first.paths,
    used,
  };
}

export type Environment = ReturnType<typeof projectEnvironment> & {
  readonly folder: string;
  readonly paths: readonly string[];
  /** Its files were named by the user. */
  readonly isListed: boolean;
};

/**
 * Reads the environment of the process and, below it, --env-file, COMPOSE_ENV_FILES or .env, which is next to
 * the files given by `-f` or in the current directory. This comes before the compose files, since
 * COMPOSE_FILE can be set there.
 */
export function readEnvironment(
  context: ReadContext,
  flags: ProjectFlags,
  onVariable?: (name: string) => void,
): Environment {
  const isListed = listedEnvFiles(context, flags).length > 0;
  const below = new Map(Object.entries(valuesOf(context.variables ?? {})));
  const own = new WatchedVariables([...(isListed ? [] : below), ...shellOf(context)], onVariable);
  const named = (flags.file ?? []).length > 0 ? (flags.file ?? []) : undefined;
  const folder =
    flags.projectDirectory !== undefined
      ? resolve(context.cwd, flags.projectDirectory)
      : named === undefined
        ? context.cwd
        : folderFor(context.cwd, named);
  const files = envFilesOf(context, flags, folder);
  const paths = files.map((file) => file.path);
  // NOTE: the loader doesn't see which of the application's variables a named file refers to.
  if (isListed)
    for (const name of below.keys())
      if (files.some((one) => one.text.includes(`$${name}`) || one.text.includes(`\${${name}`)))
        onVariable?.(name);
  return { ...projectEnvironment({ own, files, below }), folder, paths, isListed };
}

function shellOf({ env }: ReadContext): Map<string, string> {
  return new Map(
    Object.entries(env).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, value] as const],
    ),
  );
}

/** Adds the .env of the project directory, with lower precedence, if it is another one. */
function withFolder(
  context: ReadContext,
  flags: ProjectFlags,
  first: Environment,
  {
    workingDir,
    onVariable,
  }: { readonly workingDir: string; readonly onVariable: (name: string) => void },
): Environment {
  const files = envFilesOf(context, flags, workingDir).filter(
    (file) => !first.paths.includes(file.path),
  );
  const second = projectEnvironment({ own: new WatchedVariables(first.environment, onVariable), files });
  return {
    ...first,
    environment: second.environment,
    diagnostics: [...first.diagnostics, ...second.diagnostics],
  };
}

export type Reader = {
  readonly provided: Map<string, Provided>;
  readonly links: Map<string, string>;
  /** Reads the files that the loader needs. */
  readonly answer: (needs: LoadNeeds['needs']) => void;
  /** Reads a file that the loader doesn't, such as a secret, and notes it in `data`. */
  readonly readData: (path: string) => FoundFile;
  readonly data: Map<string, FoundFile>;
};

export function newReader(typedFiles: readonly string[] = [], fileAt?: ReadContext['fileAt']): Reader {
  const data = new Map<string, FoundFile>();
  const provided = new Map<string, Provided>();
  const links = new Map<string, string>();
  let totalBytes = 0;
  const read = (path: string): Provided => {
    const maxBytes = limits.composeFileBytesMax;
    const found =
      fileAt?.(path) ??
      (path === '-'
        ? readStandardInput(maxBytes)
        : readPlainFile(path, { maxBytes, isPipeAllowed: typedFiles.includes(path) }));
    totalBytes += found.kind === 'file' ? found.content.length : 0;
    if (totalBytes <= limits.projectFilesBytesMax) return found;
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `the files of the project are larger than ${limits.projectFilesBytesMax} bytes in total`,
    });
  };
  return {
    provided,
    links,
    data,
    readData: (path) => {
      const found = fileAt?.(path) ?? readPlainFile(path, { maxBytes: limits.dataFileBytesMax });
      data.set(path, found);
      return found;
    },
    answer: (needs) => {
      for (const need of needs) {
        if (need.kind === 'link') links.set(need.path, followFirstLink(need.path));
        else provided.set(need.path, read(need.path));
      }
    },
  };
}

/** Each round needs at least one new path. */
const roundsMax = 10_000;

/** Runs a loader, and reads the files it needs. */
export function runLoader<T extends { readonly kind: string }>(
  reader: Reader,
  load: (reader: Reader) => T | LoadNeeds,
): T {
  for (let round = 0; round < roundsMax; round += 1) {
    const result = load(reader);
    if (!isNeeds(result)) return result;
    reader.answer(result.needs);
  }
  throw new AppError({
    code: 'BASE_LIMIT',
    message: `the files of the project refer to each other more than ${roundsMax} times in a row`,
  });
}

function isNeeds(result: { readonly kind: string }): result is LoadNeeds {
  return result.kind === 'need';
}

function folderFor(cwd: string, files: readonly string[]): string {
  const first = files.find((file) => file !== '-');
  return first === undefined ? cwd : dirname(isAbsolute(first) ? first : resolve(cwd, first));
}

function discover(from: string, warnings: Diagnostic[]): readonly string[] {
  for (const folder of foldersUpwards(from)) {
    const found = chooseFiles(folder, namesIn(folder));
    if (found === undefined) continue;
    if (found.passedOver.length > 0) {
      warnings.push({
        severity: 'warning',
        code: 'SPEC_SEVERAL_FILES',
        message:
          `found several compose files: ${found.files.join(' and ')} ` +
          `${found.files.length === 1 ? 'is' : 'are'} used, not ${found.passedOver.join(', ')}`,
        line: 0,
        column: 0,
      });
    }
    return found.files;
  }
  return [];
}

function filesOfEnvironment(environment: ReadonlyMap<string, string>): readonly string[] | undefined {
  const value = environment.get('COMPOSE_FILE');
  if (value === undefined || value === '') return undefined;
  return value.split(environment.get('COMPOSE_PATH_SEPARATOR') || ':');
}

function envFilesOf(
  context: ReadContext,
  flags: ProjectFlags,
  folder: string,
): { readonly path: string; readonly text: string }[] {
  const listed = listedEnvFiles(context, flags);
  const paths =
    listed.length > 0
      ? listed.map((path) => resolve(context.cwd, path))
      : isDotenvOff(context)
        ? []
        : [join(folder, '.env')];
  return paths.flatMap((path) => {
    const found = readEnvFile(context, path, listed.length > 0);
    if (found.kind === 'file') return [{ path, text: decodeSaved(found.content) }];
    if (listed.length === 0 && (found.kind === 'missing' || found.kind === 'directory')) return [];
    throw new AppError({
      code: 'SPEC_ENV_FILE',
      message: `the env file ${path} ${whyUnread(found).reason}`,
    });
  });
}

function listedEnvFiles({ env }: ReadContext, { envFile = [] }: ProjectFlags): readonly string[] {
  return envFile.length > 0
    ? envFile
    : (env['COMPOSE_ENV_FILES'] ?? '').split(',').filter((path) => path !== '');
}

function isDotenvOff({ env }: ReadContext): boolean {
  return booleanOf((env['COMPOSE_DISABLE_ENV_FILE'] ?? '').toLowerCase()) === true;
}

const pipesRead = new WeakMap<ReadContext['env'], Map<string, FoundFile>>();

/** Keeps what a pipe contained (`--env-file <(…)`), since it can't be read again. */
function readEnvFile({ env, fileAt }: ReadContext, path: string, isTyped: boolean): FoundFile {
  const maxBytes = limits.composeFileBytesMax;
  const plain = fileAt?.(path) ?? readPlainFile(path, { maxBytes });
  if (plain.kind !== 'unreadable' || !isTyped) return plain;
  const known = pipesRead.get(env) ?? new Map<string, FoundFile>();
  pipesRead.set(env, known);
  const found = known.get(path) ?? readPlainFile(path, { maxBytes, isPipeAllowed: true });
  known.set(path, found);
  return found;
}
