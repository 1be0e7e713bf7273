import { wantedDatabases } from '../model/app-options.ts';
import { isLinkedFile, keepDataKey, linkedSuffix, volumeKeyOf } from '../model/generated-keys.ts';
import { withAdditions } from '../spec/print/add-to-file.ts';
import { commandOf } from './command.ts';
import { databaseFiles, urlParts } from './databases.ts';
import {
  dotenvIn,
  exampleDotenvIn,
  folderBelow,
  type Recipe,
  type RecipeOptions,
  unknownProject,
  variablesReadIn,
} from './recipe.ts';
import { volumePath } from './steps.ts';
import { fill, indented, keyOf, listOf } from './template.ts';
import { namesReleases } from './base-tags.ts';
import { renewBasesKey } from '../model/base-images.ts';

/** `processes`: the commands of the services beside web. The others wait for the one that is called `migrate`. */
type Parts = { readonly context: string; readonly processes: ReadonlyMap<string, string> };

export function composeFile(recipe: Recipe, parts: Parts, options: RecipeOptions): string {
  const { processes } = parts;
  const { edition, startCommand } = options;
  const { port, check, dockerfile, generates = [] } = recipe;
  const mounts = mountsOf(recipe, options);
  const command = (line: string): string =>
    escaped(commandOf(line, dockerfile === null ? 'sh' : 'bash'));
  const shared = (name: string): string =>
    lines(
      sharedKeys(recipe, options),
      // What a migration writes in its own container has no visitor's data, and must not be offered for a volume.
      edition.hasKeepDataKey && `${keepDataKey}: ${name !== 'migrate'}`,
      recipe.startsByEntrypoint === true &&
        (name !== 'web' || startCommand !== undefined) &&
        'entrypoint: []',
      mounts.size > 0 && `volumes: ${listOf([...mounts].map((one) => one.join(':')))}`,
      name !== 'migrate' &&
        processes.has('migrate') &&
        'depends_on:\n  migrate: {condition: service_completed_successfully}',
    );
  const others = [...processes].map(([name, line]) =>
    fill('process.yaml', {
      name: keyOf(name),
      command: command(line),
      restart: name === 'migrate' ? '"no"' : 'unless-stopped',
      shared: shared(name),
    }),
  );
  const base = fill('compose.yaml', {
    build: lines(
      buildKey(recipe, parts, options),
      dockerfile === null && startCommand !== undefined && `command: ${command(startCommand)}`,
    ),
    expose: port === null ? '' : `expose: ["${port}"]`,
    shared: shared('web'),
    generate:
      generates.length === 0
        ? ''
        : '# A push generates this variable, and stores it as a secret. On your own machine, it is in .env.\n' +
          `x-generate: [${generates.join(', ')}]`,
    others: others.join(''),
    volumes: lines(mounts.size > 0 && 'volumes:', ...[...mounts.keys()].map((key) => `  ${key}: {}`)),
  });
  const clients = ['web', ...processes.keys()];
  const databases = wantedDatabases(options);
  const variables = edition.hasDatabaseVariables ? databaseVariables(options) : '';
  const compose = withAdditions(base, [
    ...(check === null
      ? []
      : [
          fill('healthcheck.yaml', {
            test: listOf(['CMD', ...check]),
            interval: edition.restartsUnhealthy ? '10s' : '30s',
          }),
        ]),
    ...(edition.restartsUnhealthy ? [fill('care.yaml')] : []),
    ...(options.isOneFile === true ? [] : databases).flatMap((one) => databaseFiles(one, clients)),
    ...(variables === '' ? [] : clients).map((one) =>
      fill('variables.yaml', { service: keyOf(one), variables }),
    ),
  ]);
  if (compose !== null) return compose;
  throw unknownProject(
    '--with names a variable that has another purpose already',
    'choose another name',
  );
}

/** The lines that give a service the parts of its databases' URLs. */
function databaseVariables(options: RecipeOptions): string {
  const { top, dir, variables = [] } = options;
  const folder = folderBelow(top, dir);
  // A host in .env is meant for a laptop, unless it is a domain or the address of another machine.
  const hosts = [...dotenvIn(top, '.env'), ...dotenvIn(folder, '.env')].flatMap(([name, value]) =>
    /\w(?:HOST|HOSTNAME|SERVER)$/.test(name) && /^(?!127\.)[\w-]+\./.test(value) ? name : [],
  );
  const given = [...variables, ...hosts];
  // A library for settings reads variables that only the example names.
  const ofExample = dotenvIn(folder, exampleDotenvIn(folder)).keys();
  const read = [...variablesReadIn(folder).map((one) => one.name), ...ofExample];
  const parts = wantedDatabases(options).flatMap(({ kind, variable }) =>
    variable === undefined ? urlParts(kind, { read, given }) : [],
  );
  return lines(...[...new Map(parts)].map(([name, value]) => `${name}: ${value}`));
}

function buildKey(
  { dockerfile, builtIn }: Recipe,
  { context, processes }: Parts,
  options: RecipeOptions,
): string {
  return lines(
    processes.size > 0 ? 'build: &build' : 'build:',
    `  context: ${context === '.' ? '.' : JSON.stringify(`./${context}`)}`,
    options.edition.hasBuildVariables &&
      `  x-variables: ${builtIn === true ? 'true' : escaped(listOf(builtIn))}`,
    dockerfile !== null && namesReleases(options) && `  ${renewBasesKey}: true`,
    options.isOneFile === true &&
      dockerfile !== null &&
      `  dockerfile_inline: |\n${indented(escaped(dockerfile), '    ')}`,
  );
}

function sharedKeys(recipe: Recipe, { dir = '.', edition, port: given }: RecipeOptions): string {
  const { workDir, dockerfile, port, generates = [] } = recipe;
  const files = [...(dir === '.' ? [] : [JSON.stringify(`${dir}/.env`)]), '.env'];
  const variables = lines(
    workDir !== null && (dockerfile !== null || given !== undefined) && `  PORT: "${port}"`,
    ...generates.map((name) => `  ${name}: \${${name}:?}`),
  );
  const readsVariables = workDir !== null || (recipe.builtIn === true && edition.hasBuildVariables);
  return lines(
    readsVariables && '# On a server, .env stands for the variables of `flotilla env set`.',
    readsVariables && `env_file: [${files.map((one) => `{path: ${one}, required: false}`).join(', ')}]`,
    variables !== '' && `environment:\n${variables}`,
    recipe.needsInit && 'init: true',
  );
}

/** The key of each volume → its target. */
function mountsOf({ volumes = [], workDir }: Recipe, options: RecipeOptions): Map<string, string> {
  const paths = [
    ...volumes,
    ...(options.volumes ?? []).filter((one) => options.isOneFile !== true || isLinkedFile(one)),
  ].map((one) => volumePath(one, workDir ?? '/'));
  return new Map(
    paths.map((one) => [volumeKeyOf('web', one), isLinkedFile(one) ? one + linkedSuffix : one]),
  );
}

function lines(...all: readonly (string | false)[]): string {
  return all.filter(Boolean).join('\n');
}

/** Compose would take a `$` for one of its own variables. */
function escaped(text: string): string {
  return text.replaceAll('$', () => '$$');
}
