import { relative } from 'node:path';
import { shellWord } from '../../base/shell-word.ts';
import { isForDevelopment } from '../../init/command.ts';
import { hasOptionValue } from '../../init/handed-file.ts';
import { appOptionRows, type AppOptions } from '../../model/app-options.ts';
import { keepDataKey } from '../../model/generated-keys.ts';
import { writtenServices } from '../../spec/print/add-to-file.ts';
import { type Reporting, lastOf } from '../events.ts';
import type { ProjectSource } from '../load-project.ts';
import { findProject } from '../read-project.ts';
import { type ChosenFiles, dotenvWarnings, type RunOptions, variablesIn } from './generated-file.ts';
import { isAppError } from '../../base/app-error.ts';
import { loadGenerating } from '../revisions/generated-variables.ts';
import { adviceOnSources } from '../../init/advice/rules.ts';
import type { SourceFacts } from '../../init/advice/sources.ts';

/** The compose files of a checkout that a deployment would read, without the stored override file. */
export function committedFiles(source: ProjectSource): string[] {
  const own = { ...source, override: undefined };
  return findProject(own, own).input.files.map((one) => relative(source.cwd, one));
}

/** Takes the project's own compose files, and warns of what doesn't suit production. */
export async function* withOwnFile(source: ProjectSource, options: RunOptions): Reporting<ChosenFiles> {
  const folder = options.top;
  // With a slash in its path, a file that can't be read counts as missing.
  const top = { ...folder, text: (path: string) => folder.text(`./${path}`) };
  const texts = committedFiles(source).map((one) => top.text(one) ?? '');
  const built = texts.flatMap(writtenServices).filter((one) => 'build' in one);
  const variables = [
    ...Object.keys(source.variables ?? {}),
    ...[...texts, source.override ?? ''].flatMap(variablesIn),
  ];
  // Another file may replace a command.
  const commands =
    texts.length > 1 ||
    writtenServices(source.override ?? '').some((one) => 'command' in one && !('image' in one))
      ? []
      : built.flatMap((one) => ('profiles' in one ? [] : [one['command']].flat().join(' ')));
  const toGenerate = `to generate a compose file instead: ${options.suggest('--file none')}`;
  const applied = ['volumes', 'databases', ...(options.dir === '.' ? [] : ['dir'])];
  if (options.migrateCommand === 'none') applied.push('migrateCommand');
  // `init` has written the remembered options into its file.
  const isIgnored = (value: AppOptions[keyof AppOptions]): boolean =>
    typeof value === 'object' ||
    (value !== undefined && !texts.some((one) => hasOptionValue(one, value)));
  const warnings = [
    ...appOptionRows
      .filter(({ key }) => !applied.includes(key) && isIgnored(options[key]))
      .map(
        ({ flag }) =>
          `${flag} has no effect, because the project has a compose file; ` +
          `to remove it: ${options.suggest(`${flag} ''`)}; ${toGenerate}`,
      ),
    ...commands
      .filter(isForDevelopment)
      .map(
        (line) =>
          `the compose file seems to start a server for development (${line}); ` +
          `move that command into compose.override.yaml; or ${toGenerate}`,
      ),
    ...(top.text('.env')?.includes('COMPOSE_PROFILES') ? [] : unusedProfile(built, source, options)),
    ...(built.length === 0
      ? []
      : adviceOnSources(top, { ...options, ...(await passedVariables(source, variables)) })),
    ...(built.some((one) => keepDataKey in one) && top.text('.env') !== null
      ? dotenvWarnings(top, variables, options)
      : []),
  ];
  for (const message of warnings) yield { kind: 'warning', message };
  return { source };
}

/** Warns if each service that builds the project has a profile, and the user has chosen none. */
function unusedProfile(
  built: readonly Readonly<Record<string, unknown>>[],
  { profile = [], variables, leftOut = [] }: ProjectSource,
  { suggest }: RunOptions,
): string[] {
  const lists = built.map(({ profiles }): unknown[] => (Array.isArray(profiles) ? profiles : []));
  const isChosen = profile.length > 0 || variables?.['COMPOSE_PROFILES'] !== undefined;
  const buildsOnlyTests = built.length <= leftOut.length;
  if (isChosen || buildsOnlyTests || lists.some((one) => one.length === 0)) return [];
  const names = [...new Set(lists.flat().map(String))];
  const likely = names.find((one) => !/dev|test/.test(one)) ?? 'NAME';
  return [
    'nothing is built from the repository, because each service with `build` needs a profile ' +
      `(${names.join(', ')}); to choose one: ` +
      suggest(`--profile ${shellWord(likely)}`),
  ];
}

/** Finds which of these variables reach a service that is built, and which others would if they were stored. */
async function passedVariables(
  source: ProjectSource,
  names: readonly string[],
): Promise<Pick<SourceFacts, 'variables' | 'isPassed'>> {
  try {
    const { deployment, files, found } = await lastOf(
      loadGenerating(source, { services: [] }, { client: null }),
    );
    const built = Object.values(deployment.project.services).filter((one) => one.build !== undefined);
    // A dry run has no values for secrets.
    const arrives = (name: string): boolean =>
      built.some(({ environment }) =>
        source.variables?.[name] ? environment?.[name] != null : environment?.[name],
      );
    const readsDotenv = files.reader.provided.has(`${deployment.workingDir}/.env`);
    return { variables: names.filter(arrives), isPassed: (name) => readsDotenv || found.used.has(name) };
  } catch (error) {
    // The run loads the files next, and reports this with its own hints.
    if (isAppError(error)) return { variables: names };
    throw error;
  }
}
