import { isRecord, parseJson, textMapIn } from '../base/record.ts';
import { shellWord } from '../base/shell-word.ts';
import { isForDevelopment } from './command.ts';
import { missingDataDirs } from './data-paths.ts';
import {
  droppedTables,
  localDatabases,
  missingDatabases,
  unloadedSchema,
  volatileDatabases,
} from './database-doubts.ts';
import { isWorkspaceTop } from './node-packages.ts';
import { withCalledScripts } from './node-project.ts';
import {
  execCommand,
  type Folder,
  folderBelow,
  pathsIn,
  type Recipe,
  type RecipeOptions,
  sourcesIn,
} from './recipe.ts';

type Result = { readonly recipe: Recipe; readonly hasMigration: boolean };

/** Warns of what a project seems to need, and the generated files don't give it. None of this changes the files. */
export function doubtsOf(
  folder: Folder,
  { recipe, hasMigration }: Result,
  options: RecipeOptions,
): string[] {
  const unbuilt =
    recipe.dockerfile === null
      ? []
      : [...unusedContainerfile(folder), ...unbuiltProjects(folder, recipe, options)];
  if (recipe.workDir === null) return unbuilt;
  const isMigrated =
    hasMigration ||
    options.migrateCommand !== undefined ||
    /migrat|upgrade|db[ :]push/.test(recipe.start);
  const migrations = isMigrated ? null : migrationsIn(folder);
  const schemas =
    isMigrated || migrations?.sign.endsWith('.sql') === false ? [] : unloadedSchema(folder, options);
  const found = schemas.length > 0 ? null : migrations;
  return [
    ...unbuilt,
    ...(options.startCommand !== undefined && isForDevelopment(recipe.start)
      ? ['--start-command seems to start a server for development']
      : []),
    ...(found === null
      ? []
      : [
          `the project has migrations (${found.sign}), but nothing is known to run them. ` +
            'To run them before each update: ' +
            `${options.suggest(`--migrate-command ${shellWord(found.command)}`)}; ` +
            'if the server runs them itself, give "none"',
        ]),
    ...(isMigrated || found !== null || schemas.length > 0
      ? schemas
      : setupScripts(folder, recipe, options)),
    ...missingDatabases(folder, options),
    ...localDatabases(folder),
    ...droppedTables(folder),
    ...missingProduction(folder, recipe, options),
    ...volatileDatabases(folder, options),
    ...(recipe.dockerfile === null ? refusedForms(folder) : ungeneratedClient(folder, recipe, options)),
    ...(recipe.dockerfile === null ? [] : missingDataDirs(folder, recipe.workDir, options)),
    ...keysInSources(folder, recipe, options),
  ];
}

/** A path that shows migrations → the command to suggest. */
const migrationSigns: readonly (readonly [RegExp, string])[] = [
  [/(?:^|\/)prisma\/migrations$/, 'prisma migrate deploy'],
  [/(?:^|\/)schema\.prisma$/, 'prisma db push'],
  [/^drizzle\.config\./, 'drizzle-kit migrate'],
  [/^\.sequelizerc$/, 'sequelize db:migrate'],
  [/^knexfile\./, 'knex migrate:latest'],
  [/^migrations\/alembic\.ini$/, 'flask db upgrade'],
  [/^alembic\.ini$/, 'alembic upgrade head'],
  [/^manage\.py$/, 'python manage.py migrate'],
  [/(?:^|\/)(?:migrations?|migrate(?:\.\w+)?|schema\.sql)$/, 'COMMAND'],
];

export function migrationsIn(
  folder: Folder,
): { readonly sign: string; readonly command: string } | null {
  const script = Object.entries(scriptsOf(folder)).find(
    ([name, line]) =>
      (/^(?:\w+:)?migrat(?:e|ions?)(?::(?:deploy|run|up|latest|prod))?$/.test(name) ||
        /^(?:npx )?\S+ db:migrate$/.test(line)) &&
      !/\b(?:dev|reset|generate)\b/.test(line),
  )?.[0];
  if (script !== undefined) return { sign: `the script ${script}`, command: `npm run ${script}` };
  const paths = pathsIn(folder);
  for (const [pattern, command] of migrationSigns) {
    const sign = paths.find((one) => pattern.test(one));
    if (sign === undefined) continue;
    // A script that only calls the tool gives it what it needs, such as a loader for TypeScript.
    const [tool = '', ...words] = command.split(' ');
    const isWrapped = new RegExp(String.raw`^[^&;|]*\b${tool}(?:/\S+)?$`).test(
      scriptsOf(folder)[tool] ?? '',
    );
    return {
      sign,
      command: isWrapped ? `npm run ${tool} -- ${words.join(' ')}` : command,
    };
  }
  return null;
}

/** Warns of database settings that lack the NODE_ENV of the generated image. */
function missingProduction(
  folder: Folder,
  { dockerfile }: Recipe,
  { variables = [], owner }: RecipeOptions,
): string[] {
  if (dockerfile?.includes('NODE_ENV=production') !== true || variables.includes('NODE_ENV')) return [];
  const { path } =
    sourcesIn(folder).find(
      ({ text }) => /\bdevelopment['"]? *: *\{/.test(text) && !/\bproduction\b/.test(text),
    ) ?? {};
  if (path === undefined || !/knex|sequelize|database|db/i.test(`${path} ${folder.text(path)}`))
    return [];
  return [
    `${path} has settings for development, but none for production, which is the image's NODE_ENV. Add them, ` +
      `or use those for development: flotilla env set ${owner ?? 'APP'} NODE_ENV=development`,
  ];
}

/** Warns of Django's settings if they don't expect a proxy for HTTPS. A generated Dockerfile adds that setting. */
export function refusedForms(folder: Folder): string[] {
  const sources = sourcesIn(folder);
  const { path } = sources.find(({ text }) => text.includes('.CsrfViewMiddleware')) ?? {};
  if (path === undefined) return [];
  const dockerfiles = pathsIn(folder).flatMap((one) =>
    one.endsWith('Dockerfile') ? (folder.text(one) ?? []) : [],
  );
  const texts = [...sources.map((one) => one.text), ...dockerfiles];
  if (texts.some((one) => /SECURE_PROXY_SSL_HEADER|CSRF_TRUSTED_ORIGINS/.test(one))) return [];
  return [
    `Django may answer each form on an HTTPS domain with 403, because ${path} doesn't expect a proxy. Add this ` +
      'line to it: SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")',
  ];
}

function unusedContainerfile(folder: Folder): string[] {
  return folder.text('Containerfile') === null
    ? []
    : ['the Containerfile is not used; to build with it, rename it to Dockerfile'];
}

/** The ending of a file → the program that runs it. */
const interpreters: Readonly<Record<string, string>> = { py: 'python', sh: 'sh', ts: 'npx tsx' };

/** Warns of a script that creates the database. It may also empty it, so it is not suggested for each update. */
function setupScripts(folder: Folder, { start }: Recipe, options: RecipeOptions): string[] {
  const scripts = scriptsOf(folder);
  const sources = sourcesIn(folder);
  const isImported = (path: string): boolean => {
    const name = /\w*(?=\.\w+$)/.exec(path)?.[0];
    const use = new RegExp(String.raw`\b(?:require|import|from)\b.*\b${name}\b`);
    return sources.some((one) => one.path !== path && use.test(one.text));
  };
  const isSetup = (name: string): boolean => {
    const line = scripts[name] ?? name;
    if (!/(?:setup|init|create|seed|populate)[^/]*$/i.test(name) || /test|__init__/i.test(name))
      return false;
    if (start.includes(line) || (line === name && isImported(name))) return false;
    return (
      (!/seed|populate|\//i.test(name) && /(?:db|database|tables)(?![a-z])/i.test(name)) ||
      sources.some(({ path, text }) => line.includes(path) && /\bcreate(?: table\b|_all\()/i.test(text))
    );
  };
  const files = pathsIn(folder).filter((one) => /\.(?:py|[cm]?[jt]s|sh|sql)$/.test(one));
  const name = [...Object.keys(scripts), ...files].find(isSetup);
  if (name === undefined) return [];
  const program = name in scripts ? 'npm run' : (interpreters[name.split('.').at(-1) ?? ''] ?? 'node');
  const command = name.endsWith('.sql') ? 'COMMAND' : `${program} ${shellWord(name)}`;
  return [
    `the script ${name} seems to create the database, but nothing is known to run it. To run it once: ` +
      `${execCommand(options)} web ${command}; to end this warning: ${options.suggest('--migrate-command none')}`,
  ];
}

/** Warns of a Prisma client that nothing generates. Up to version 6, installing it did that. */
function ungeneratedClient(
  folder: Folder,
  { start }: Recipe,
  { buildCommand, suggest }: RecipeOptions,
): string[] {
  if (!/"prisma": *"(?!\D*[1-6]\b)/.test(folder.text('package.json') ?? '')) return [];
  const scripts = scriptsOf(folder);
  const build = buildCommand ?? ('build' in scripts ? 'npm run build' : '');
  const steps = withCalledScripts([build, start, scripts['postinstall'], scripts['prepare']].join(' '), {
    scripts,
  });
  if (steps.includes('prisma generate')) return [];
  const command = shellWord(`prisma generate${build && ` && ${build}`}`);
  return [
    `nothing generates Prisma's client; to do that in the build: ${suggest(`--build-command ${command}`)}`,
  ];
}

export function scriptsOf(folder: Folder): Readonly<Record<string, string>> {
  const manifest = parseJson(folder.text('package.json') ?? '', 'package.json');
  return isRecord(manifest) ? textMapIn(manifest, 'scripts') : {};
}

/** A name for a signing key, and then a text as its value or as the default of a variable. */
const keyInSource = new RegExp(
  String.raw`(?:\b(?:\w+_|jwt|session|cookie|token)?secret(?:_?key)?(?:_base)?['"\]]*(?:: *\w+)? *(?:=|:|\|\||\?\?) *` +
    String.raw`(?:[^'"\n]*(?:['"]\w+['"][^'"\n]*)?(?:\|\||\?\?|\bor) *|` +
    String.raw`[\w.]+\(\s*['"]\w+['"],\s*(?:default *= *)?)?|` +
    String.raw`\bcookieParser\(|\b(?:app\.keys *=|keys:) *\[(?=.*(?:key|secret))|\bjwt\.sign\(.*, *)` +
    String.raw`b?['"][^'"\n]{3,}['"]`,
  'gi',
);

/** Warns of signing keys in the sources, unless a variable replaces them. */
export function keysInSources(
  folder: Folder,
  { generates = [] }: Pick<Recipe, 'generates'>,
  { variables = [], owner = 'APP' }: Pick<RecipeOptions, 'variables' | 'owner'>,
): string[] {
  const isReplaced = [...generates, ...variables].includes('DJANGO_SECRET_KEY');
  const found = sourcesIn(folder).flatMap(({ path, text }) =>
    [...text.matchAll(keyInSource)].flatMap(({ 0: match, index }) => {
      const statement = text.slice(text.lastIndexOf('\n', index) + 1, index + match.length);
      const variable = /(?:env\.|env\[['"]|\(\s*['"](?=\w+['"][,)]))([A-Z_\d]+)/.exec(statement)?.[1];
      if (variables.includes(variable ?? '') || (isReplaced && match.startsWith('SECRET_KEY')))
        return [];
      const fix =
        variable === undefined
          ? 'read it from a variable, and store that'
          : `store a random ${variable}`;
      return (
        `${path}:${text.slice(0, index).split('\n').length} has a secret key, with which every reader of the ` +
        `repository could forge sessions; ${fix} with flotilla env set ${owner} --secret ` +
        `${variable ?? 'KEY'}="$(openssl rand -hex 24)"`
      );
    }),
  );
  return found.slice(0, 3);
}

const projectMark = /\/(?:Dockerfile|package\.json|requirements\.txt|pyproject\.toml|Pipfile)$/;

export function startScriptIn(folder: Folder, dir: string): string {
  return scriptsOf(folderBelow(folder, dir))['start'] ?? '';
}

export function projectDirs(folder: Folder): string[] {
  return [
    ...new Set(
      pathsIn(folder).flatMap((one) => (projectMark.test(one) ? one.replace(projectMark, '') : [])),
    ),
  ];
}

/** Says how to choose one of the projects in subdirectories; null if there is none. */
export function projectsBelow(folder: Folder, { dir = '.', suggest }: RecipeOptions): string | null {
  const starts = (one: string): number => {
    const line = folder.text(`${one}/package.json`) === null ? 'unknown' : startScriptIn(folder, one);
    return Number(line !== '' && !isForDevelopment(line));
  };
  const all = projectDirs(folder)
    .sort((a, b) => starts(b) - starts(a))
    .map((one) => (dir === '.' ? one : `${dir}/${one}`));
  if (all[0] === undefined) return null;
  return (
    `choose the directory of the application (${all.slice(0, 5).join(', ')}): ` +
    suggest(`--dir ${shellWord(all[0])}`)
  );
}

function unbuiltProjects(folder: Folder, { dockerfile }: Recipe, options: RecipeOptions): string[] {
  if (options.buildCommand !== undefined || isWorkspaceTop(folder)) return [];
  const { build = '', postinstall = '', install = '' } = scriptsOf(folder);
  const isNode = dockerfile?.startsWith('FROM node') === true;
  const steps = `${build} ${postinstall} ${install} ${dockerfile?.match(/^COPY \S+\/requirements.*/m)?.[0]}`;
  const dirs = projectDirs(folder).filter((one) => !one.includes('/') && !steps.includes(one));
  const all = [...(build !== '' && !isNode ? ['package.json'] : []), ...dirs.map((one) => `${one}/`)];
  if (all.length === 0) return [];
  const command = shellWord(
    `cd ${shellWord(dirs[0] ?? '.')} && npm install && npm run build --if-present`,
  );
  const fix = isNode ? options.suggest(`--build-command ${command}`) : 'add a Dockerfile';
  return [
    `the project in ${all.slice(0, 5).join(', ')} is neither built nor started. If the application needs it: ${fix}`,
  ];
}
