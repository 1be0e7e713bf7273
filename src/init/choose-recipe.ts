import { isAppError } from '../base/app-error.ts';
import { cleanPath } from '../base/clean-path.ts';
import { shellWord } from '../base/shell-word.ts';
import { processesOf } from './command.ts';
import { projectsBelow } from './project-layout.ts';
import { nodeProjectOf } from './node-project.ts';
import { siteOf } from './node-site.ts';
import { builtSiteRecipe, hasNodeServer, nodeRecipe } from './node.ts';
import { dockerfileRecipe } from './own-dockerfile.ts';
import { pythonRecipe } from './python.ts';
import {
  type Folder,
  pathsIn,
  type Recipe,
  type RecipeOptions,
  unknownProject,
  unlessUnknownProject,
} from './recipe.ts';
import { htmlRecipe, pagesDirOf } from './static-site.ts';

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

/** Guesses how a project is built and run. Errors: CLI_UNKNOWN_PROJECT. */
export function recipeOf(folder: Folder, options: RecipeOptions): Recipe {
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
  for (const find of staysOnNode(folder, options) ? [nodeRecipe] : [pythonRecipe, nodeRecipe]) {
    try {
      const recipe = find(folder, options);
      if (recipe !== null) return recipe;
    } catch (error) {
      if (!isAppError(error, 'CLI_UNKNOWN_PROJECT')) throw error;
      refusal ??= error;
    }
  }
  const dir = refusal === undefined || hasOnlyTools(folder) ? pagesDirOf(folder) : undefined;
  if (dir === undefined) throw refusal ?? nothingKnown(folder, options);
  return checkedHtmlRecipe(folder, dir, options);
}

/** The recipe of a project as a static site, even if it also has a server. null: no site is found. */
export function recipeAsSite(folder: Folder, isBuilt: boolean, options: RecipeOptions): Recipe | null {
  if (isBuilt) {
    const project = nodeProjectOf(folder, options);
    const site = project && siteOf(project);
    return project && site && builtSiteRecipe(project, site, options);
  }
  const dir = pagesDirOf(folder);
  return dir === undefined ? null : checkedHtmlRecipe(folder, dir, options);
}

function checkedHtmlRecipe(folder: Folder, dir: string, options: RecipeOptions): Recipe {
  return { ...htmlRecipe(dir, options), warnings: checkServerSources(folder, dir, options) };
}

/** Whether the application runs on Node.js, still has such a server, and nobody has named another command. */
function staysOnNode(folder: Folder, options: RecipeOptions): boolean {
  const { running, startCommand } = options;
  if (running?.runtime !== 'node' || startCommand !== undefined || processesOf(folder).has('web'))
    return false;
  const project = unlessUnknownProject(() => nodeProjectOf(folder, options));
  return project !== null && hasNodeServer(project);
}

const serverFile = new RegExp(
  String.raw`\.(?:php|phtml|py|rb|go|rs|java|jsp|cs|aspx?|exs?|cgi|pl)$|\/package\.json$|` +
    String.raw`(?:^|\/)(?:Dockerfile|Procfile|Pipfile|Gemfile|requirements\.txt|pyproject\.toml)$`,
);
const serverCode =
  /\b(?:require\(|from )['"](?:(?:node:)?https?|express|fastify|koa|hono)['"]|\b(?:Deno|Bun)\.serve\(/;

/**
 * Refuses the sources of a server in the served directory, because nginx would send them to every visitor. Returns a
 * warning for those elsewhere, which nothing runs.
 */
function checkServerSources(folder: Folder, dir: string, options: RecipeOptions): string[] {
  const paths = pathsIn(folder, /^(?:\..*|node_modules|bower_components)$/);
  const isServer = (path: string): boolean =>
    serverFile.test(path) ||
    (/(?<!\.min)\.[cm]?[jt]s$/.test(path) &&
      (/^(?:api|functions|server|backend)\//.test(path) || serverCode.test(folder.text(path) ?? '')));
  const found = paths.filter(isServer);
  if (found.length === 0) return [];
  const served = found.filter((one) => dir === '.' || one.startsWith(`${dir}/`));
  const pages =
    paths.find((one) => one.endsWith('/index.html'))?.replace('/index.html', '') ?? 'DIRECTORY';
  const below = projectsBelow(folder, options) ?? 'add a Dockerfile that starts the server';
  if (served.length === 0)
    return [
      `only ${dir}/ is served, and nothing runs ${found.slice(0, 3).join(', ')}; if that is a server, ${below}; ` +
        `to end this warning: ${options.suggest(`--dir ${shellWord(cleanPath(`${options.dir ?? '.'}/${dir}`))}`)}`,
    ];
  if (!options.edition.refusesUnsafeProjects)
    return [
      `every visitor can download the sources of a program (${served.slice(0, 3).join(', ')}); ${below}`,
    ];
  throw unknownProject(
    `there is an index.html, but also the sources of a program (${served.slice(0, 3).join(', ')}), ` +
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
