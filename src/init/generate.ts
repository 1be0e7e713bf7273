import { isWithin } from '../base/absolute-path.ts';
import { isAppError } from '../base/app-error.ts';
import { shellWord } from '../base/shell-word.ts';
import { appOptionRows } from '../model/app-options.ts';
import { isLinkedFile, volumePathProblem } from '../model/generated-keys.ts';
import { processesOf } from './command.ts';
import { composeFile } from './compose-file.ts';
import { doubtsOf, projectsBelow } from './doubts.ts';
import { nodeRecipe } from './node.ts';
import { dockerfileRecipe } from './own-dockerfile.ts';
import { pythonRecipe } from './python.ts';
import {
  type Folder,
  folderBelow,
  type GenerateOptions,
  pathsIn,
  type Recipe,
  type RecipeOptions,
  unknownProject,
} from './recipe.ts';
import { htmlRecipe } from './static-site.ts';
import { volumePath } from './steps.ts';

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
  const options = { ...given, top };
  const { dir = '.' } = options;
  const folder = folderBelow(top, dir);
  if (dir !== '.' && folder.names('.').length === 0)
    throw unknownProject(
      `there is no directory ${dir}`,
      projectsBelow(top, { ...options, dir: '.' }) ?? options.suggest("--dir ''"),
    );
  const recipe = recipeOf(folder, options);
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
      ...(recipe.workDir === null ||
      options.volumes !== undefined ||
      options.mounted?.some((one) => isWithin(recipe.workDir ?? '/', one)) === true
        ? []
        : [
            'If the server writes a database or uploads to a directory, name it: ' +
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
      ...doubtsOf(folder, { recipe, hasMigration: processes.has('migrate') }, options),
    ],
    compose: composeFile(recipe, { context, processes }, options),
  };
}

/** The services beside web, and warnings for the lines of a Procfile that get none. */
function processesFor(
  folder: Folder,
  recipe: Recipe,
  { migrateCommand, isFormer, suggest }: RecipeOptions,
): { readonly processes: ReadonlyMap<string, string>; readonly leftOut: readonly string[] } {
  const all = new Map([...processesOf(folder)].filter(([name]) => name !== 'web'));
  const mayRun = isFormer !== true && recipe.workDir !== null;
  const release = all.get('release') ?? '';
  const steps = [release.includes('migrate') ? '' : recipe.migrate, release].filter(Boolean);
  const migrate = migrateCommand ?? (mayRun && steps.length > 0 ? steps.join(' && ') : 'none');
  if (mayRun || migrateCommand !== undefined) all.delete('release');
  // These are the names of other services, or of commands that are run by hand.
  const workers = [...all].filter(
    ([name]) =>
      mayRun && !['migrate', 'db', 'redis', 'console', 'shell', 'seed', 'test', 'dev'].includes(name),
  );
  const fix =
    isFormer === true
      ? `to generate the application anew: ${suggest('--dir .')}`
      : 'a compose file can give it a service';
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

/** A file → the language that it shows. Such a project may have a package.json or an index.html for its assets. */
const otherLanguages: readonly (readonly [RegExp, string])[] = [
  [/^go\.mod$/, 'Go'],
  [/^Cargo\.toml$/, 'Rust'],
  [/^(?:Gemfile|config\.ru)$/, 'Ruby'],
  [/^composer\.json$|\.php$/, 'PHP'],
  [/^(?:pom\.xml|build\.gradle(?:\.kts)?)$/, 'Java'],
  [/\.(?:csproj|sln)$/, '.NET'],
  [/^mix\.exs$/, 'Elixir'],
  [/^deno\.jsonc?$/, 'Deno'],
];

function recipeOf(folder: Folder, options: RecipeOptions): Recipe {
  const own = folder.text('Dockerfile');
  if (own !== null) return dockerfileRecipe(own, options);
  const names = folder.names('.');
  const language = otherLanguages.find(([pattern]) => names.some((one) => pattern.test(one)))?.[1];
  if (language !== undefined)
    throw unknownProject(
      `there is no template for ${language}`,
      'add a Dockerfile that starts the server, and names its port with EXPOSE',
    );
  // A project often has the files of another language for its tools, so one that can't be run doesn't end the search.
  let refusal: unknown;
  for (const find of [pythonRecipe, nodeRecipe]) {
    try {
      const recipe = find(folder, options);
      if (recipe !== null) return recipe;
    } catch (error) {
      if (!isAppError(error, 'CLI_UNKNOWN_PROJECT')) throw error;
      refusal ??= error;
    }
  }
  const site = refusal === undefined || hasOnlyTools(folder) ? htmlRecipe(folder, options) : null;
  if (site === null) throw refusal ?? nothingKnown(folder, options);
  refuseServerSources(folder, options);
  return site;
}

const serverFile = new RegExp(
  String.raw`\.(?:php|phtml|py|rb|go|rs|java|jsp|cs|aspx?|exs?|cgi|pl)$|\/package\.json$|` +
    String.raw`(?:^|\/)(?:Dockerfile|Procfile|Pipfile|Gemfile|requirements\.txt|pyproject\.toml)$`,
);
const serverCode =
  /\b(?:require\(|from )['"](?:(?:node:)?https?|express|fastify|koa|hono)['"]|\b(?:Deno|Bun)\.serve\(/;

/** nginx would send the sources of a server to every visitor, and nothing would run that server. */
function refuseServerSources(folder: Folder, options: RecipeOptions): void {
  const paths = pathsIn(folder, /^(?:\..*|node_modules|bower_components)$/);
  const isServer = (path: string): boolean =>
    serverFile.test(path) ||
    (/(?<!\.min)\.[cm]?[jt]s$/.test(path) &&
      (/^(?:api|functions|server|backend)\//.test(path) || serverCode.test(folder.text(path) ?? '')));
  const found = paths.filter(isServer);
  if (found.length === 0) return;
  const pages =
    paths.find((one) => one.endsWith('/index.html'))?.replace('/index.html', '') ?? 'DIRECTORY';
  const below = projectsBelow(folder, options) ?? 'add a Dockerfile that starts the server';
  throw unknownProject(
    `there is an index.html, but also the sources of a program (${found.slice(0, 3).join(', ')}), ` +
      'so this is not served as plain HTML',
    `${below}; or name a directory that only has pages: ${options.suggest(`--dir ${shellWord(pages)}`)}`,
  );
}

/** Whether the folder can be served as it is, although it has a list of packages. Sources must not be published. */
function hasOnlyTools(folder: Folder): boolean {
  const manifest = folder.text('package.json');
  return (
    manifest !== null &&
    !/"(?:build|dependencies)"\s*:/.test(manifest) &&
    !folder.names('.').some((one) => one.endsWith('.py'))
  );
}

function nothingKnown(folder: Folder, options: RecipeOptions): Error {
  return unknownProject(
    'there is no Dockerfile, package.json, requirements.txt, pyproject.toml or index.html',
    projectsBelow(folder, options) ??
      'add a Dockerfile that starts the server, and names its port with EXPOSE',
  );
}
