import { cleanPath } from '../base/clean-path.ts';
import { shellWord } from '../base/shell-word.ts';
import { isLinkedFile, linkedSuffix } from '../model/generated-keys.ts';
import type { GenerateOptions, RecipeOptions } from './recipe.ts';
import { listOf } from './template.ts';

// The instructions that the Dockerfiles of all languages share.

/** The flags of a COPY of the sources. `init` writes a .dockerignore instead, which older builders understand. */
export function excludeFlags({ isOneFile, edition }: RecipeOptions): string {
  return isOneFile === true && edition.hasBuildVariables
    ? '--exclude=**/.env --exclude=**/.env*.local '
    : '';
}

/** Begins a RUN whose command gets the variables of the application. They are in no layer. */
export const withVariables: string =
  '--mount=type=secret,id=variables \\\n' +
  '    if [ -f /run/secrets/variables ]; then . /run/secrets/variables; fi; \\\n   ';

export const digestStep: string =
  '# Flotilla sets this argument, so that the next step runs again when a variable has changed.\n' +
  'ARG VARIABLES_DIGEST';

export function buildStep(line: string | undefined): string {
  if (line === undefined) return '';
  return [
    digestStep,
    `RUN ${withVariables} ${/^[\w ./:@&=-]+$/.test(line) ? line : `bash -c ${shellWord(line)}`}`,
  ].join('\n');
}

/** A path of `--volume` in the container. */
export function volumePath(given: string, workDir: string): string {
  return cleanPath(given.startsWith('/') ? given : `${workDir}/${given}`);
}

/**
 * Creates the directories of volumes, which get their owner. A run leaves that to the server, because it moves these
 * volumes into the override file. SQLite follows a link, also for its journal.
 */
export function volumeSteps({ volumes = [], isOneFile }: GenerateOptions, workDir: string): string {
  const own = isOneFile === true ? volumes.filter(isLinkedFile) : volumes;
  const steps = own.map((given) => {
    const path = volumePath(given, workDir);
    if (!isLinkedFile(path)) return `RUN ${listOf(['install', '-d', '-o', '1000', '-g', '1000', path])}`;
    const [file, dir] = [path, path + linkedSuffix].map(shellWord);
    const moved = shellWord(path + linkedSuffix + path.slice(path.lastIndexOf('/')));
    return (
      `RUN install -d -o 1000 -g 1000 ${dir} && if [ -f ${file} ]; then mv ${file} ${dir}; fi ` +
      `&& ln -s ${moved} ${file}`
    );
  });
  return steps.join('\n');
}
