import { AppError, isAppError } from '../base/app-error.ts';
import { derived } from '../base/derived.ts';
import type { AppOptions } from '../model/app-options.ts';
import { parseDotenv } from '../spec/dotenv/parse.ts';
import { type Edition, newestEdition } from './editions.ts';
import type { RunningFile } from './running-file.ts';

/** All that the generator knows of a project. Paths are relative to its top, which is `.`. */
export type Folder = {
  /** Its lines end with `\n`. null: there is no such file. */
  readonly text: (path: string) => string | null;
  /** The sorted names in a directory; none if it is missing. */
  readonly names: (path: string) => readonly string[];
};

/** How one kind of project is built and run. */
export type Recipe = {
  /** Completes "Found …". */
  readonly title: string;
  /** null: the project has its own. */
  readonly dockerfile: string | null;
  /** null: the files don't tell. */
  readonly port: number | null;
  /** Whether the container needs an init process to react to SIGTERM. */
  readonly needsInit: boolean;
  /** Where its commands run. null: it is a static site, which runs none. */
  readonly workDir: string | null;
  /** Whether the build needs the whole repository, and not only the directory of the application. */
  readonly needsTop?: boolean;
  /** Whether the image starts its server with ENTRYPOINT, which another command has to replace. */
  readonly startsByEntrypoint?: boolean;
  /** The value of `x-variables`. */
  readonly builtIn: true | readonly string[];
  /** What the server runs at its start, as far as the files tell. */
  readonly start: string;
  /** The command with which its framework migrates. */
  readonly migrate?: string | undefined;
  /** Volumes that it needs, as paths in the container. */
  readonly volumes?: readonly string[];
  /** Secret variables that are generated for it. */
  readonly generates?: readonly string[];
  /** The command of its health check. */
  readonly check: readonly string[] | null;
  /** What the user should know. */
  readonly notes: readonly string[];
  /** What may be wrong. */
  readonly warnings: readonly string[];
};

export type GenerateOptions = AppOptions & {
  /** The compose file contains the Dockerfile, for a run. The override file then has the databases and directories. */
  readonly isOneFile?: boolean;
  /** The generated file that the application runs from. */
  readonly running?: RunningFile | undefined;
  /** The names of the variables that the application gets from the server. */
  readonly variables?: readonly string[];
  /** The paths at which the override file mounts something. */
  readonly mounted?: readonly string[];
  /** The application on the server. */
  readonly owner?: string;
  /** The words after `flotilla env set` that select its variables, such as `shop --for previews`. */
  readonly variablesOf?: string;
  /** The command that gives these flags. */
  readonly suggest: (flags: string) => string;
};

export type RecipeOptions = GenerateOptions & {
  /** The whole repository. */
  readonly top: Folder;
  readonly edition: Edition;
  /** The results of earlier guesses, which a recipe takes in place of its own. */
  readonly keptCommand?: readonly string[];
  readonly keptPort?: number | null;
};

/** Completes the options. An application keeps its edition, unless `--dir` asks for the newest. */
export function recipeOptions(top: Folder, given: GenerateOptions): RecipeOptions {
  const kept = given.dir === undefined ? given.running?.edition : undefined;
  return { ...given, top, edition: kept ?? newestEdition };
}

export function folderBelow(top: Folder, dir: string = '.'): Folder {
  if (dir === '.') return top;
  const inside = (path: string): string => `${dir}/${path.replace(/^\.\//, '')}`;
  return { text: (path) => top.text(inside(path)), names: (path) => top.names(inside(path)) };
}

const directoriesMax = 5_000;
/** What these have is not meant for production. */
const otherPurposes =
  /^(?:\.(?!docker$|deploy$).*|node_modules|vendor|v?env|docs?|examples?|samples?|tests?|__tests__|e2e|fixtures|dev)$/;

/**
 * The paths of a project, those nearest to the top first. The depth is limited, because a link can lead to its parent.
 */
export function pathsIn(folder: Folder, skipped: RegExp = otherPurposes): string[] {
  const found: string[] = [];
  const dirs = ['.'];
  for (const dir of dirs)
    for (const name of folder.names(dir)) {
      const path = dir === '.' ? name : `${dir}/${name}`;
      found.push(path);
      const isSearched =
        !skipped.test(name) && !/.\.[a-z]\w*$/i.test(name) && dir.split('/').length <= 3;
      if (isSearched && dirs.length < directoriesMax) dirs.push(path);
    }
  return found;
}

type Source = { readonly path: string; readonly text: string };

const sourcesMax = 500;

/** The program's own source files. Comments and the long lines of built files are blanked. */
export const sourcesIn: (folder: Folder) => readonly Source[] = derived((folder: Folder) =>
  pathsIn(folder)
    .filter((one) => /\.(?:[cm]?[jt]s|py|rb)$/.test(one) && !/test|spec\b|\.min\./.test(one))
    .slice(0, sourcesMax)
    .map((path) => ({
      path,
      text: (folder.text(path) ?? '').replace(/^[ \t]*(?:#|\/\/|\* ).*|^.{400,}/gm, ''),
    })),
);

const variableUse = new RegExp(
  String.raw`(?:\bprocess\.env(?:\.|\[['"])|\b(?:environ(?:\[|\.get\()|(?:getenv|env|config)\()\s*['"])` +
    String.raw`([A-Z][A-Z\d_]+)\b['"]?[\])]?(?=(\s*(?:\|\||\?|&&|[=!]=|or\b)|(?<=['"]),)?)`,
  'g',
);

/** The variables that the sources read. `isNeeded`: that use has no default, and is no condition. */
export function variablesReadIn(
  folder: Folder,
): { readonly name: string; readonly isNeeded: boolean }[] {
  return sourcesIn(folder).flatMap(({ text }) => [
    ...[...text.matchAll(variableUse)].map(({ 1: name = '', 2: fallback, index }) => ({
      name,
      isNeeded:
        fallback === undefined && !/\bif \(?(?:os\.)?$/.test(text.slice(Math.max(0, index - 8), index)),
    })),
    ...[...text.matchAll(/\{([^{}]*)\} *= *process\.env\b/g)].flatMap(([, names = '']) =>
      [...names.matchAll(/\b([A-Z][A-Z\d_]+)\b(?:: *\w+)?( *=)?/g)].map(([, name = '', fallback]) => ({
        name,
        isNeeded: fallback === undefined,
      })),
    ),
  ]);
}

/** The variables of an env file; none if it is missing. Invalid lines, which examples often have, are skipped. */
export function dotenvIn(folder: Folder, path: string | undefined): ReadonlyMap<string, string> {
  const text = path === undefined ? '' : (folder.text(path) ?? '');
  const options = { lookup: (): string => '' };
  const { ok, values } = parseDotenv(text, options);
  if (ok) return values;
  const assignments = text.split('\n').filter((line) => line.includes('='));
  return new Map([...values, ...assignments.flatMap((line) => [...parseDotenv(line, options).values])]);
}

/** The file that shows what belongs into the project's .env. */
export function exampleDotenvIn(folder: Folder): string | undefined {
  return folder
    .names('.')
    .find((one) =>
      /^\.?env[.-](?:example|sample|template|dist)$|^\.?(?:example|sample)\.env$/.test(one),
    );
}

export function unknownProject(message: string, hint: string): AppError {
  return new AppError({ code: 'CLI_UNKNOWN_PROJECT', message, hint });
}

/** The first of these files that the folder has. */
export function firstFile(folder: Folder, paths: readonly string[]): string | undefined {
  return paths.find((one) => folder.text(one) !== null);
}

/** null: the text is no port. */
export function portIn(text: string | undefined): number | null {
  return /^[1-9]\d{0,4}$/.test(text ?? '') && Number(text) <= 65_535 ? Number(text) : null;
}

/** The result of `find`; null if it refuses the project. */
export function unlessUnknownProject<T>(find: () => T): T | null {
  try {
    return find();
  } catch (error) {
    if (isAppError(error, 'CLI_UNKNOWN_PROJECT')) return null;
    throw error;
  }
}
