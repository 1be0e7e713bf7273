import { AppError, isAppError } from '../../base/app-error.ts';
import { bytesFromBase64 } from '../../base/base64.ts';
import { isSecretName } from '../../base/hide-secrets.ts';
import { isRecord, textIn, textMapIn } from '../../base/record.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import { generate, type Generated } from '../../init/generate.ts';
import {
  dotenvIn,
  exampleDotenvIn,
  type Folder,
  folderBelow,
  type GenerateOptions,
  type RecipeOptions,
  recipeOptions,
  variablesReadIn,
} from '../../init/recipe.ts';
import { assumedInputs } from '../../init/kept-guesses.ts';
import {
  changedInputs,
  readRunningFile,
  type RunningFile,
  withoutInputs,
} from '../../init/running-file.ts';
import { indented } from '../../init/template.ts';
import { isNoFile, wantedDatabases } from '../../model/app-options.ts';
import { generatedName } from '../../model/generated-keys.ts';
import { databaseNames } from '../../model/revisions/override.ts';
import { databasesIn } from '../../spec/print/edit-databases.ts';
import { writtenServices } from '../../spec/print/add-to-file.ts';
import type { Reporting } from '../events.ts';
import type { ProjectSource } from '../load-project.ts';
import { textAt } from '../revisions/from-revision.ts';
import { sourceFolder } from '../source-folder.ts';
import { formerInputs, type RunningApplication } from './former-inputs.ts';

/** `owner`: the application that has these options. */
export type RunOptions = RecipeOptions & { readonly owner: string };

export type ChosenFiles = {
  readonly source: ProjectSource;
  readonly workDir?: string | null;
  readonly generatedText?: string;
};

/** The generated files that an application and, for a preview, its parent run from. Both are in base64. */
type LastFiles = RunningApplication & {
  readonly ownFile: string | undefined;
  readonly parentFile: string | undefined;
};

export function asksToGenerate({ file, cwd }: ProjectSource): boolean {
  return isNoFile(file, (name) => sourceFolder(cwd).text(name) !== null);
}

/** Gives a checkout a generated compose file. Errors: CLI_NO_COMPOSE_FILE. */
export async function* withGeneratedFile(
  source: ProjectSource,
  last: LastFiles,
  given: RunOptions,
): Reporting<ChosenFiles> {
  const { top } = given;
  const stored = Object.keys(source.variables ?? {});
  const options = {
    ...given,
    isOneFile: true,
    variables: [...stored, ...variablesIn(source.override ?? '')],
    mounted: mountedIn(source.override ?? ''),
  };
  const former = decodeSaved(bytesFromBase64(last.ownFile ?? last.parentFile ?? ''));
  const running = former === '' ? undefined : await runningFile(former, last, options);
  const { title, compose, notes, warnings, port, workDir } = generated(top, {
    ...options,
    running,
    databases: [
      ...(given.databases ?? []),
      ...(recipeOptions(top, { ...options, running }).edition.hasDatabaseVariables
        ? addedDatabases(source.override ?? '')
        : []),
    ],
  });
  const lines = [
    `${asksToGenerate(source) || given.dir !== undefined ? '' : 'The project has no compose file. '}Found ${title}`,
    ...notes,
    'Flotilla has generated this compose file. To keep and change it, run flotilla init in a linked checkout:',
    indented(compose, '    '),
  ];
  if (
    source.origin === 'push' &&
    !writtenServices(source.override ?? '').some((one) => 'x-ingress' in one)
  )
    lines.push(
      `An admin can give it a domain: flotilla domain add DOMAIN -p ${given.owner}` +
        (port === null ? ' --port PORT' : ''),
    );
  if (withoutInputs(compose) !== withoutInputs(former))
    for (const text of lines) yield { kind: 'note', text };
  const known = [
    ...options.variables,
    ...variablesIn(compose),
    ...wantedDatabases(given).map(({ kind, variable }) => variable ?? databaseNames[kind].variable),
  ];
  for (const message of [...warnings, ...dotenvWarnings(top, known, given)])
    yield { kind: 'warning', message };
  const texts = new Map([[`${source.cwd}/${generatedName}`, compose]]);
  return {
    source: { ...source, file: [generatedName], fileAt: (path) => textAt(texts, path) },
    workDir,
    generatedText: compose,
  };
}

function generated(top: Folder, options: GenerateOptions): Generated {
  try {
    return generate(top, options);
  } catch (error) {
    if (!isAppError(error, 'CLI_UNKNOWN_PROJECT')) throw error;
    throw new AppError({
      code: 'CLI_NO_COMPOSE_FILE',
      message: `no compose file can be generated: ${error.message}`,
      hint: error.hint,
    });
  }
}

/** The file whose guesses the run keeps. A new preview begins with those of its parent. */
async function runningFile(text: string, last: LastFiles, options: RunOptions): Promise<RunningFile> {
  const running = readRunningFile(text);
  if (running.inputs !== null) return running;
  const complete = recipeOptions(options.top, { ...options, running });
  if (last.ownFile !== undefined)
    return { ...running, inputs: await formerInputs(running, last, complete) };
  // A preview can't read its parent's sources. Its branch may have changed a script, so it only keeps the port.
  const { port } = assumedInputs(folderBelow(options.top, options.dir), running, complete);
  return { ...running, inputs: { ...changedInputs, port } };
}

/** The databases of an override file, as `--with` names them. */
function addedDatabases(override: string): string[] {
  const environment = writtenServices(override).flatMap((one) =>
    Object.entries(textMapIn(one, 'environment')),
  );
  return databasesIn(override).map((kind) => {
    const { service, variable } = databaseNames[kind];
    const [own = variable] = environment.find(([, value]) => value.includes(`@${service}:`)) ?? [];
    return own === variable ? kind : `${kind}:${own}`;
  });
}

function mountedIn(compose: string): string[] {
  return writtenServices(compose)
    .flatMap(({ volumes }): unknown[] => (Array.isArray(volumes) ? volumes : []))
    .flatMap((one) => (isRecord(one) ? textIn(one, 'target') : (String(one).split(':')[1] ?? [])));
}

/** The variables that a file gives the project's own services. Those of a database don't reach them. */
export function variablesIn(compose: string): string[] {
  return writtenServices(compose)
    .filter((one) => 'build' in one || !('image' in one))
    .flatMap(({ environment }) =>
      Array.isArray(environment)
        ? environment.map((one) => String(one).replace(/=.*/s, ''))
        : Object.keys(environment ?? {}),
    );
}

/**
 * Warns of variables that production gets from a committed .env, and of those that its example or the sources need
 * but nothing sets. `known`: the variables that are stored or in a compose file, which get no warning.
 */
export function dotenvWarnings(
  top: Folder,
  known: readonly string[],
  { dir = '.', variablesOf = 'APP' }: RunOptions,
): string[] {
  const unknownIn = (place: Folder, path: string | undefined): string[] =>
    [...dotenvIn(place, path).keys()].filter((name) => !known.includes(name));
  const set = `flotilla env set ${variablesOf} KEY=VALUE`;
  const committed = ['.env', ...(dir === '.' ? [] : [`${dir}/.env`])].flatMap((path) => {
    const names = unknownIn(top, path);
    const keys = names.some(isSecretName) ? ' Every reader of the repository knows these keys.' : '';
    const values = dotenvIn(top, path);
    const isOverruling = [...dotenvIn(top, `${path}.production`)].some(
      ([name, value]) => names.includes(name) && value !== values.get(name),
    );
    const place = isOverruling ? `${path}, and not from ${path}.production` : path;
    return names.length === 0
      ? []
      : `production gets ${names.join(', ')} from the repository's ${place}.${keys} To replace a value: ${set}`;
  });
  const folder = folderBelow(top, dir);
  const example = exampleDotenvIn(folder);
  const given = ['NODE_ENV', 'HOST', 'PORT', 'HOME', 'PATH', ...known, ...unknownIn(folder, '.env')];
  const ofExample = unknownIn(folder, example);
  const ofCode = variablesReadIn(folder).flatMap(({ name, isNeeded }) =>
    isNeeded && !ofExample.includes(name) ? name : [],
  );
  const warning = (place: string, wanted: readonly string[]): string[] => {
    const unset = [...new Set(wanted)].filter((one) => !given.includes(one));
    return unset.length === 0
      ? []
      : [`${place} names variables without a value here: ${unset.join(', ')}. To set one: ${set}`];
  };
  return [...committed, ...warning(example ?? '', ofExample), ...warning('the code', ofCode)];
}
