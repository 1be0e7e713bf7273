import { shellWord } from '../base/shell-word.ts';
import { recipeAsSite, recipeOf } from './choose-recipe.ts';
import { hasMisleadingFlags, lineOf, processesOf } from './command.ts';
import { inputsOf } from './guess-inputs.ts';
import { nodePortInputs } from './node-port.ts';
import { nodeProjectOf, withCalledScripts } from './node-project.ts';
import { nodeRecipe, ownStartOf } from './node.ts';
import { dockerfilePorts, hasMisleadingLines } from './own-dockerfile.ts';
import { pythonRecipe } from './python.ts';
import { type Folder, type Recipe, type RecipeOptions, unlessUnknownProject } from './recipe.ts';
import {
  changedInputs,
  type Guesses,
  type GuessInputs,
  readDockerfile,
  type RunningFile,
} from './running-file.ts';
import { keptSiteRecipe } from './static-site.ts';
import { firstEdition } from './editions.ts';

/**
 * The recipe of an application that runs. Its runtime, command and port stay while their inputs are the same,
 * whatever the present rules would guess. Errors: CLI_UNKNOWN_PROJECT.
 */
export function recipeKeeping(folder: Folder, running: RunningFile, options: RecipeOptions): Recipe {
  const inputs = running.inputs ?? assumedInputs(folder, running, options);
  const keepsStart =
    options.startCommand === undefined &&
    folder.text('Dockerfile') === null &&
    inputsOf(folder, running, options).start === inputs.start;
  const guessed = unlessUnknownProject(() => recipeOf(folder, options));
  const make = (given: RecipeOptions): Recipe =>
    (keepsStart ? withRunningStart(folder, { running, guessed }, given) : null) ??
    recipeOf(folder, given);
  const started = make(options);
  const keepsPort =
    options.port === undefined &&
    started.port !== running.port &&
    inputsOf(folder, { ...guessesOf(started), port: running.port }, options).port === inputs.port;
  const recipe = keepsPort ? make({ ...options, keptPort: running.port }) : started;
  if (guessed === null) return recipe;
  const kept = differences(guessesOf(recipe), guessesOf(guessed), options);
  if (kept.length === 0) return { ...recipe, warnings: guessed.warnings };
  // Without the former inputs, this very commit may be the one that has changed them.
  return running.inputs === null
    ? { ...recipe, warnings: [...recipe.warnings, ...kept] }
    : { ...recipe, notes: [...recipe.notes, ...kept] };
}

export function guessesOf({ dockerfile, port }: Recipe): Guesses {
  return { ...readDockerfile(dockerfile), port };
}

/** Stands in for inputs that are unknown. They count as unchanged, unless the guess can safely be repeated. */
export function assumedInputs(
  folder: Folder,
  running: RunningFile,
  options: RecipeOptions,
): GuessInputs {
  const present = inputsOf(folder, running, options);
  if (!hasSameRules(folder, running, options)) return present;
  const { command, port } = running;
  const project = unlessUnknownProject(() => nodeProjectOf(folder, options));
  const isPortNamed =
    project !== null && nodePortInputs(project, lineOf(command), port).every((one) => one === port);
  return isPortNamed ? { ...changedInputs, port: present.port } : changedInputs;
}

/**
 * Whether today's rules guess the same for this project as the release that wrote its file. Another result then
 * means that the project or its options have changed. NOTE: when you change a rule, say here which projects it
 * concerns. test/releases/deciders.long.test.ts checks that.
 */
export function hasSameRules(
  folder: Folder,
  { runtime, port, edition }: RunningFile,
  options: RecipeOptions,
): boolean {
  if (runtime === 'own') {
    const text = folder.text('Dockerfile') ?? '';
    if (dockerfilePorts(text, options).exposed.length > 0) return true;
    // Version 0.5.0 has read no port from a command.
    return !hasMisleadingLines(text) && (edition !== firstEdition || port !== null);
  }
  if (edition === firstEdition) return false;
  // Version 0.6.0 took a program with a flag such as --watch for a server for development.
  const project = unlessUnknownProject(() => nodeProjectOf(folder, options));
  const line =
    options.startCommand ?? (project && ownStartOf(project)) ?? processesOf(folder).get('web') ?? '';
  return !hasMisleadingFlags(withCalledScripts(line, project ?? { scripts: {} }));
}

/** null: the project can't be run in that way any more. */
function withRunningStart(
  folder: Folder,
  { running, guessed }: { readonly running: RunningFile; readonly guessed: Recipe | null },
  options: RecipeOptions,
): Recipe | null {
  const { runtime, command, dockerfile, isBuilt } = running;
  if (dockerfile === null) return null;
  if (runtime !== 'site') {
    const find = runtime === 'node' ? nodeRecipe : pythonRecipe;
    return unlessUnknownProject(() => find(folder, { ...options, keptCommand: command }));
  }
  if (guessed?.workDir === null) return guessed;
  if (guessed === null && options.edition.refusesUnsafeProjects) return null;
  return (
    recipeAsSite(folder, isBuilt, options) ??
    (isBuilt && options.buildCommand === undefined ? keptSiteRecipe(dockerfile) : null)
  );
}

/** Says what stays although a new guess would give something else, and how to change it. */
function differences(kept: Guesses, guessed: Guesses, { suggest, dir }: RecipeOptions): string[] {
  const [line, guessedLine] = [lineOf(kept.command), lineOf(guessed.command)];
  const startOf = (one: string): string => (one === '' ? 'a static site' : `\`${one}\``);
  const sentence = (present: string, other: string, flags: string): string =>
    `As in the last deployment, web keeps ${present}. A new guess would give ${other}. ` +
    `To change to that: ${suggest(flags)}`;
  const anew = dir === undefined ? '--dir .' : "--dir ''";
  const toStart = guessedLine === '' ? anew : `--start-command ${shellWord(guessedLine)}`;
  if (line !== guessedLine) return [sentence(startOf(line), startOf(guessedLine), toStart)];
  if (kept.port === guessed.port || guessed.port === null) return [];
  const port = kept.port === null ? 'no port' : `port ${kept.port}`;
  return [sentence(port, `port ${guessed.port}`, `--port ${guessed.port}`)];
}
