import { AppError } from '../base/app-error.ts';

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
  /** Compose files that are merged into compose.yaml. */
  readonly additions: readonly string[];
  /** What the user should know. */
  readonly notes: readonly string[];
};

export type RecipeOptions = {
  /** Overrules the port that the files suggest. */
  readonly port?: number | undefined;
  /** Whether the application gets DATABASE_URL. */
  readonly hasSqlServer: boolean;
};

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
