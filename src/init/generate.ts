import { isWithin } from '../base/absolute-path.ts';
import { appOptionRows } from '../model/app-options.ts';
import { isLinkedFile, volumePathProblem } from '../model/generated-keys.ts';
import { recipeOf } from './choose-recipe.ts';
import { processesOf } from './command.ts';
import { composeFile } from './compose-file.ts';
import { projectsBelow } from './project-layout.ts';
import { inputsOf } from './guess-inputs.ts';
import { guessesOf, recipeKeeping } from './kept-guesses.ts';
import {
  type Folder,
  folderBelow,
  type GenerateOptions,
  type Recipe,
  type RecipeOptions,
  recipeOptions,
  unknownProject,
} from './recipe.ts';
import { inputsLine } from './running-file.ts';
import { volumePath } from './steps.ts';
import { adviceOnRecipe } from './advice/rules.ts';

export type Generated = Pick<
  Recipe,
  'title' | 'dockerfile' | 'port' | 'start' | 'workDir' | 'notes' | 'warnings'
> & {
  readonly compose: string;
  /** The directory that is built, where the Dockerfile belongs. */
  readonly context: string;
};

/** The compose file for a source folder, and its Dockerfile if it has none. Errors: CLI_UNKNOWN_PROJECT. */
export function generate(top: Folder, given: GenerateOptions): Generated {
  const options = recipeOptions(top, given);
  const { dir = '.', running, edition } = options;
  const folder = folderBelow(top, dir);
  if (dir !== '.' && folder.names('.').length === 0)
    throw unknownProject(
      `there is no directory ${dir}`,
      // The likeliest directory may be that of another application.
      projectsBelow(top, { ...options, dir: '.' }, 'DIRECTORY') ?? options.suggest("--dir ''"),
    );
  const recipe =
    running?.edition === edition ? recipeKeeping(folder, running, options) : recipeOf(folder, options);
  checkOptions(recipe, options);
  const context = recipe.needsTop === true ? '.' : dir;
  const { processes, leftOut } = processesFor(folder, recipe, options);
  return {
    title: recipe.title,
    dockerfile: recipe.dockerfile,
    port: recipe.port,
    start: recipe.start,
    workDir: recipe.workDir,
    context,
    notes: [
      ...recipe.notes,
      ...(edition.hasBuildVariables
        ? []
        : [
            'As in version 0.5.0, its build gets no variables; ' +
              `to generate it by the present rules: ${options.suggest('--dir .')}`,
          ]),
      ...(recipe.workDir === null ||
      options.volumes !== undefined ||
      options.mounted?.some((one) => isWithin(recipe.workDir ?? '/', one)) === true
        ? []
        : [
            'If your program keeps uploads or a database in a directory, make that a volume: ' +
              options.suggest('--volume DIRECTORY'),
          ]),
      ...[...processes].map(
        ([name, line]) =>
          `The service ${name} runs${name === 'migrate' ? ' before each update' : ''}: ${line}`,
      ),
    ],
    warnings: [
      ...recipe.warnings,
      ...leftOut,
      ...adviceOnRecipe(folder, { ...options, recipe, hasMigration: processes.has('migrate') }),
    ],
    compose:
      composeFile(recipe, { context, processes }, options) +
      (options.isOneFile === true ? inputsLine(inputsOf(folder, guessesOf(recipe), options)) : ''),
  };
}

/** The services beside web, and warnings for the lines of a Procfile that get none. */
function processesFor(
  folder: Folder,
  recipe: Recipe,
  { migrateCommand, edition, suggest }: RecipeOptions,
): { readonly processes: ReadonlyMap<string, string>; readonly leftOut: readonly string[] } {
  const all = new Map([...processesOf(folder)].filter(([name]) => name !== 'web'));
  const mayRun = edition.hasProcesses && recipe.workDir !== null;
  const release = all.get('release') ?? '';
  const steps = [release.includes('migrate') ? '' : recipe.migrate, release].filter(Boolean);
  const migrate = migrateCommand ?? (mayRun && steps.length > 0 ? steps.join(' && ') : 'none');
  if (mayRun || migrateCommand !== undefined) all.delete('release');
  // These are the names of other services, or of commands that are run by hand.
  const workers = [...all].filter(
    ([name]) =>
      mayRun && !['migrate', 'db', 'redis', 'console', 'shell', 'seed', 'test', 'dev'].includes(name),
  );
  const fix = edition.hasProcesses
    ? 'a compose file can give it a service'
    : `to generate the application anew: ${suggest('--dir .')}`;
  return {
    processes: new Map([...(migrate === 'none' ? [] : [['migrate', migrate] as const]), ...workers]),
    leftOut: [...all.keys()].flatMap((name) =>
      workers.some(([one]) => one === name) ? [] : `the Procfile's ${name} does not run; ${fix}`,
    ),
  };
}

/** Refuses options that would have no effect, or a harmful one. */
function checkOptions(
  { title, workDir, dockerfile, port, builtIn }: Recipe,
  options: RecipeOptions,
): void {
  const refuse = (flag: string, reason: string): never => {
    throw unknownProject(`${flag} ${reason}`, `do without it: ${options.suggest(`${flag} ''`)}`);
  };
  const forServers = [
    'startCommand',
    'migrateCommand',
    'volumes',
    ...(options.port === port ? [] : ['port']),
  ];
  for (const { key, flag } of appOptionRows)
    if (workDir === null && forServers.includes(key) && options[key] !== undefined)
      refuse(flag, `is for servers, and this is ${title}`);
  if (options.buildCommand !== undefined && builtIn !== true)
    refuse('--build-command', `has no effect on ${title}`);
  for (const path of options.volumes ?? []) {
    const problem = volumePathProblem(volumePath(path, workDir ?? '/'), workDir ?? '/');
    if (problem !== null && dockerfile !== null) refuse('--volume', `${path} ${problem}`);
    if (dockerfile === null && isLinkedFile(path))
      refuse('--volume', `takes a directory if the project has a Dockerfile, and ${path} is a file`);
  }
}
