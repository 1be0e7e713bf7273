import { sha256Hex } from '../base/sha256.ts';
import { lineOf, portOfCommand, processesOf } from './command.ts';
import { nodePortInputs } from './node-port.ts';
import { nodeProjectOf } from './node-project.ts';
import { nodeStartInputs } from './node.ts';
import { dockerfilePorts } from './own-dockerfile.ts';
import { djangoDirOf, pythonStartInputs } from './python.ts';
import { type Folder, type RecipeOptions, unlessUnknownProject } from './recipe.ts';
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
  const project = unlessUnknownProject(() => nodeProjectOf(folder, options));
  const start = project && nodeStartInputs(project, line);
  if (runtime === 'node') return { start, port: project && nodePortInputs(project, line, port) };
  // A site has no command that names its program, so any new program counts.
  const programs = folder
    .names('.')
    .filter(
      (one) =>
        /^(?:.*\.(?:py|php)|requirements\.txt|pyproject\.toml|Pipfile)$/.test(one) &&
        folder.text(one) !== null,
    );
  return { start: [start, programs, djangoDirOf(folder)] };
}
