import { isAppError } from '../base/app-error.ts';
import { assert } from '../base/assert.ts';
import { type DatabaseKind, databaseNames } from '../model/revisions/override.ts';
import { withAdditions } from '../spec/print/add-to-file.ts';
import { databaseFile } from './databases.ts';
import { nodeRecipe } from './node.ts';
import { dockerfileRecipe } from './own-dockerfile.ts';
import { pythonRecipe } from './python.ts';
import { type Folder, type Recipe, type RecipeOptions, unknownProject } from './recipe.ts';
import { htmlRecipe } from './static-site.ts';
import { fill } from './template.ts';

export type GenerateOptions = Pick<RecipeOptions, 'port'> & {
  /** At most one of PostgreSQL and MariaDB. */
  readonly databases: readonly DatabaseKind[];
  /** The compose file contains the Dockerfile, for a folder that can't be written to. */
  readonly isOneFile?: boolean;
};

export type Generated = Pick<Recipe, 'title' | 'dockerfile' | 'port' | 'notes'> & {
  readonly compose: string;
};

/** The compose file for a source folder, and its Dockerfile if it has none. Errors: CLI_UNKNOWN_PROJECT. */
export function generate(folder: Folder, { port, databases, isOneFile }: GenerateOptions): Generated {
  const hasSqlServer = databases.some((one) => databaseNames[one].variable === 'DATABASE_URL');
  const recipe = recipeOf(folder, { port, hasSqlServer });
  const base = fill('compose.yaml', {
    build:
      isOneFile === true && recipe.dockerfile !== null ? inlineBuild(recipe.dockerfile) : 'build: .',
    init: recipe.needsInit ? 'init: true' : '',
    expose: recipe.port === null ? '' : `expose: ["${recipe.port}"]`,
  });
  const compose = withAdditions(base, [
    ...recipe.additions,
    ...databases.map((one) => databaseFile(one, 'web')),
  ]);
  assert(compose !== null, 'the templates fit together');
  return {
    title: recipe.title,
    dockerfile: recipe.dockerfile,
    port: recipe.port,
    notes: recipe.notes,
    compose,
  };
}

function inlineBuild(dockerfile: string): string {
  const text = dockerfile.replaceAll('$', () => '$$').replace(/^(?=.)/gm, '    ');
  return `build:\n  context: .\n  dockerfile_inline: |\n${text}`;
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
  const site = refusal === undefined || hasOnlyTools(folder) ? htmlRecipe(folder) : null;
  if (site !== null) return site;
  throw refusal ?? nothingKnown(folder);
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

function nothingKnown(folder: Folder): Error {
  const marks = ['Dockerfile', 'package.json', 'requirements.txt', 'pyproject.toml'];
  const below = folder
    .names('.')
    .filter((dir) => !dir.startsWith('.') && folder.names(dir).some((one) => marks.includes(one)));
  return unknownProject(
    `there is no ${marks.join(', ')} or index.html`,
    below.length === 0
      ? 'add a Dockerfile that starts the server, and names its port with EXPOSE'
      : `run flotilla init in the directory of the application: ${below.slice(0, 5).join(', ')}`,
  );
}
