import { isAppError } from '../base/app-error.ts';
import { sha256Hex } from '../base/sha256.ts';
import { lineOf, portOfCommand, processesOf } from './command.ts';
import { nodePortInputs } from './node-port.ts';
import { type NodeProject, nodeProjectOf } from './node-project.ts';
import { nodeStartInputs } from './node.ts';
import { dockerfilePorts } from './own-dockerfile.ts';
import { pythonStartInputs } from './python.ts';
import type { Folder, RecipeOptions } from './recipe.ts';
import type { Guesses, GuessInputs } from './running-file.ts';

/**
 * Digests the parts of a project and of its options that these guesses rest on.
 * NOTE: the digests are stored. If one of them changes for the same project, an upgrade makes that guess again.
 */
export function inputsOf(folder: Folder, guesses: Guesses, options: RecipeOptions): GuessInputs {
  const { start, port } = ownInputsOf(folder, guesses, options);
  const digest = (inputs: readonly unknown[]): string =>
    sha256Hex(JSON.stringify([guesses.runtime, options.dir, ...inputs])).slice(0, 12);
  return {
    start: digest([options.startCommand, processesOf(folder).get('web'), start]),
    port: digest([options.port, port]),
  };
}

function ownInputsOf(
  folder: Folder,
  { runtime, command, port }: Guesses,
  options: RecipeOptions,
): { readonly start?: unknown; readonly port?: unknown } {
  const line = lineOf(command);
  if (runtime === 'own') return { port: dockerfilePorts(folder.text('Dockerfile') ?? '', options) };
  if (runtime === 'python')
    return { start: pythonStartInputs(folder, line, options), port: portOfCommand(line) };
  const project = validNodeProject(folder, options);
  const start = project && nodeStartInputs(project, line);
  if (runtime === 'node') return { start, port: project && nodePortInputs(project, line, port) };
  // A site has no command that names its program, so a new program at its top counts.
  const programs = /^(?:.*\.py|requirements\.txt|pyproject\.toml|Pipfile|(?:server|app|index)\.js)$/;
  return { start: [start, folder.names('.').filter((one) => programs.test(one))] };
}

function validNodeProject(folder: Folder, options: RecipeOptions): NodeProject | null {
  try {
    return nodeProjectOf(folder, options);
  } catch (error) {
    if (isAppError(error, 'CLI_UNKNOWN_PROJECT')) return null;
    throw error;
  }
}
