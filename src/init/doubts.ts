import { isRecord, parseJson, textMapIn } from '../base/record.ts';
import { shellWord } from '../base/shell-word.ts';
import { wantedDatabases } from '../model/app-options.ts';
import { isForDevelopment } from './command.ts';
import { missingDataDirs } from './data-paths.ts';
import { isWorkspaceTop } from './node-packages.ts';
import {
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
  const found = isMigrated ? null : migrationsIn(folder);
  return [
    ...unbuilt,
    ...(isForDevelopment(options.startCommand ?? '')
      ? ['--start-command seems to start a server for development']
      : []),
    ...(found === null
      ? []
      : [
          `the project has migrations (${found.sign}), but nothing is known to run them. To run them before each update: ` +
            `${options.suggest(`--migrate-command ${shellWord(found.command)}`)}; if the server runs them itself, give "none"`,
        ]),
    ...(isMigrated || found !== null ? [] : setupScripts(folder, options)),
    ...missingDatabases(folder, options),
    ...localDatabases(folder),
    ...(recipe.dockerfile === null ? [] : missingDataDirs(folder, recipe.workDir, options)),
    ...keysInSources(folder, recipe, options),
  ];
}

/** A path that shows migrations → the command to suggest. */
const migrationSigns: readonly (readonly [RegExp, string])[] = [
  [/(?:^|\/)prisma\/migrations$/, 'prisma migrate deploy'],
  [/(?:^|\/)schema\.prisma$/, 'prisma db push'],
  [/^drizzle\.config\./, 'drizzle-kit migrate'],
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
      /^(?:\w+:)?migrat(?:e|ions?)(?::(?:deploy|run|up|latest|prod))?$/.test(name) &&
      !/\b(?:dev|reset|generate)\b/.test(line),
  )?.[0];
  if (script !== undefined) return { sign: `the script ${script}`, command: `npm run ${script}` };
  const paths = pathsIn(folder);
  for (const [pattern, command] of migrationSigns) {
    const sign = paths.find((one) => pattern.test(one));
    if (sign !== undefined) return { sign, command };
  }
  return null;
}

function unusedContainerfile(folder: Folder): string[] {
  return folder.text('Containerfile') === null
    ? []
    : ['the Containerfile is not used; to build with it, rename it to Dockerfile'];
}

/** Warns of a script that creates the database. It may also empty it, so it is not suggested for each update. */
function setupScripts(folder: Folder, { suggest }: RecipeOptions): string[] {
  const files = folder.names('.').filter((one) => /\.(?:py|[cm]?[jt]s|sh|sql)$/.test(one));
  const name = [...Object.keys(scriptsOf(folder)), ...files].find(
    (one) =>
      /setup|init|create/i.test(one) &&
      /(?:db|database|tables)(?![a-z])/i.test(one) &&
      !/test/i.test(one),
  );
  if (name === undefined) return [];
  return [
    `the script ${name} seems to create the database, but nothing is known to run it. Run it once with ` +
      `flotilla exec; to end this warning: ${suggest('--migrate-command none')}`,
  ];
}

function scriptsOf(folder: Folder): Readonly<Record<string, string>> {
  const manifest = parseJson(folder.text('package.json') ?? '');
  return isRecord(manifest) ? textMapIn(manifest, 'scripts') : {};
}

const drivers = {
  postgres: /"(?:pg|pg-promise|postgres|postgresql)"|\b(?:psycopg|asyncpg)/i,
  mariadb: /"(?:mysql2?|mariadb)"|\b(?:mysqlclient|pymysql)/i,
  redis: /"(?:ioredis|bullmq)"|(?:^|")redis\b/im,
};

function missingDatabases(folder: Folder, options: RecipeOptions): string[] {
  const { variables = [], suggest } = options;
  const lists = ['package.json', 'requirements.txt', 'pyproject.toml', 'Pipfile', 'prisma/schema.prisma']
    .map((one) => (folder.text(one) ?? '').replace(/^\s*#.*|"keywords"[^\]]*/gm, ''))
    .join('\n');
  const given = [...variables, ...wantedDatabases(options).map((one) => one.kind)];
  return Object.entries(drivers).flatMap(([kind, pattern]) => {
    const names = kind === 'redis' ? /redis/i : /database|postgres|mysql|mariadb|^DB|^PG/i;
    return pattern.test(lists) && !given.some((one) => names.test(one))
      ? `the project has a driver for ${kind}, but no variable names such a server. If it needs one: ${suggest(`--with ${kind}`)}`
      : [];
  });
}

const localUrl =
  /['"`](?:postgres(?:ql)?|mysql|mongodb|redis)(?:\+\w+)?:\/\/(?:[^\s/]*@)?(?:localhost|127\.0\.0\.1)\b/;
const localHost = /\bhost['"]? *[:=] *['"](?:localhost|127\.0\.0\.1)['"]/i;

/** Warns of a file that connects to localhost, and reads no variable that could name another server. */
function localDatabases(folder: Folder): string[] {
  // Django gets its database from the generated settings.
  const sources = sourcesIn(folder).filter(
    ({ text }) => !/\benv\b|environ|getenv|Settings\b|^DATABASES\b/m.test(text),
  );
  for (const { path, text } of sources) {
    const hasLogin =
      /\bpassword['"]? *[:=]/i.test(text) && /\b(?:database|db|dbname)['"]? *[:=]/i.test(text);
    const found = localUrl.exec(text) ?? (hasLogin ? localHost.exec(text) : null);
    if (found !== null)
      return [
        `${path}:${text.slice(0, found.index).split('\n').length} connects to a database on localhost, but the ` +
          'container has none; read its address from a variable, such as the DATABASE_URL that --with sets',
      ];
  }
  return [];
}

/** A name for a signing key, and then a text as its value or as the default of a variable. */
const keyInSource =
  /(?:\b(?:\w+_|jwt|session|cookie|token)?secret(?:_?key)?(?:_base)?['"\]]*(?:: *\w+)? *(?:=|:|\|\||\?\?) *(?:[^'"\n]*(?:['"]\w+['"][^'"\n]*)?(?:\|\||\?\?|\bor) *|[\w.]+\(\s*['"]\w+['"],\s*(?:default *= *)?)?|\bcookieParser\(|\b(?:app\.keys *=|keys:) *\[(?=.*(?:key|secret))|\bjwt\.sign\(.*, *)b?['"][^'"\n]{3,}['"]/gi;

/** Warns of signing keys in the sources, unless a variable replaces them. */
export function keysInSources(
  folder: Folder,
  { generates = [] }: Pick<Recipe, 'generates'>,
  { variables = [] }: Pick<RecipeOptions, 'variables'>,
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
        `repository could forge sessions; ${fix} with flotilla env set --secret`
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
  return `choose the directory of the application (${all.slice(0, 5).join(', ')}): ${suggest(`--dir ${shellWord(all[0])}`)}`;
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
