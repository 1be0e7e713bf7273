import { wantedDatabases } from '../model/app-options.ts';
import { commandOf, isForDevelopment, lineOf, portOfCommand, processesOf } from './command.ts';
import { applicationIn, definitionOf, type PythonApplication } from './python-application.ts';
import { pyprojectMistakeOf } from './python-manifests.ts';
import {
  pipInstall,
  type PythonPackages,
  pythonPackagesOf,
  pythonVersionOf,
} from './python-packages.ts';
import { type Folder, type Recipe, type RecipeOptions, unknownProject } from './recipe.ts';
import { buildStep, excludeFlags, volumeSteps } from './steps.ts';
import { fill, installLine, listOf } from './template.ts';
import { isMainDatabase } from '../model/revisions/override.ts';
import { namesReleases, releaseSuffix } from './base-tags.ts';

/** What differs between Django and other frameworks. */
type Server = Pick<Recipe, 'migrate' | 'volumes' | 'generates' | 'notes' | 'warnings'> & {
  readonly title: string;
  readonly version: string;
  readonly packages: PythonPackages;
  /** Requirements of the server. pip keeps the version that the project has chosen. */
  readonly extras: readonly string[];
  readonly start: string;
  /** The directories to import from. */
  readonly path: readonly string[];
  /** More instructions for the final image. */
  readonly settings: string;
};

const gunicorn = (size: string): string => `gunicorn --bind 0.0.0.0:$PORT ${size} --access-logfile -`;
const twoProcesses = '--workers 2 --threads 4';
/** Many small applications keep data or a random key in memory, which a second process would not share. */
const oneProcess = '--threads 8';
const uvicorn = "uvicorn --host 0.0.0.0 --port $PORT --forwarded-allow-ips '*'";

/** null: it is no Python project. Errors: CLI_UNKNOWN_PROJECT. */
export function pythonRecipe(folder: Folder, options: RecipeOptions): Recipe | null {
  const server = djangoServer(folder, options) ?? otherServer(folder, options);
  if (server === null) return null;
  const { packages, version, start, extras } = server;
  const port = options.port ?? options.keptPort ?? portOfCommand(start) ?? 8000;
  const libraries = [
    ...(/\bpsycopg2?(?![\w-]|\[[^\]]*binary)/.test(packages.listed) ? ['libpq5'] : []),
    ...(packages.listed.includes('mysqlclient') ? ['libmariadb3'] : []),
  ];
  const check =
    `import http.client as h, sys; sys.excepthook = lambda *_: print('nothing answers on port ${port}'); ` +
    `c = h.HTTPConnection('127.0.0.1', ${port}); ` +
    "c.request('GET', '/'); s = c.getresponse().status; sys.exit(0 if s < 500 else f'/ answers {s}')";
  const sources = `${excludeFlags(options)}.`;
  const build = buildStep(options.buildCommand);
  return {
    ...server,
    title: `${server.title} (Python ${version}, ${packages.file ?? 'no list of packages'})`,
    dockerfile: fill('python.dockerfile', {
      version,
      release: releaseSuffix('python', version, options),
      collect: namesReleases(options) ? fill('python-libraries.dockerfile') : '',
      tool: packages.tool,
      install: [...packages.instructions, ...(extras.length > 0 ? [pipInstall(extras)] : [])]
        .join('\n')
        .replace('COPY . .', `COPY ${sources} .`),
      build: build && `COPY ${sources} .\n${build}`,
      source: build === '' ? sources : '--from=build /app',
      volumes: volumeSteps(options, '/app'),
      // The loader only looks in /usr/lib for a library that Debian's own directories lack.
      libraries:
        `${installLine(libraries)}\n${namesReleases(options) ? 'COPY --from=build /libraries /usr/lib' : ''}`.trim(),
      path: server.path.join(':'),
      settings: server.settings,
      port: String(port),
      command: options.keptCommand === undefined ? commandOf(start) : listOf(options.keptCommand),
    }),
    port,
    needsInit: true,
    workDir: '/app',
    builtIn: build === '' ? [] : true,
    check: ['python', '-c', check],
  };
}

/** What the guess of the command `start` rests on, apart from the Procfile: the application that it serves. */
export function pythonStartInputs(folder: Folder, start: string, options: RecipeOptions): unknown[] {
  const djangoDir = djangoDirOf(folder);
  if (djangoDir !== undefined) return [djangoDir, migratesAtStart(options)];
  const [, module, name] = /\b([\w.]+):([A-Za-z_]\w*)(?:\(\)')?$/.exec(start) ?? [];
  if (module === undefined || name === undefined) return [];
  // By convention, a project names its application in one of these files.
  const entries = ['wsgi.py', 'asgi.py'].filter((one) => folder.text(one) !== null);
  return [definitionOf(folder, { module, name }), entries, ownStartOf(folder, options).start];
}

function migratesAtStart({ edition, migrateCommand }: RecipeOptions): boolean {
  return !edition.hasProcesses && migrateCommand === undefined;
}

/** The directory of manage.py with its slash; '' for the top. */
export function djangoDirOf(folder: Folder): string | undefined {
  const dirs = ['', ...folder.names('.').flatMap((one) => (/^\w[\w-]*$/.test(one) ? `${one}/` : []))];
  return dirs.find((one) => folder.text(`${one}manage.py`)?.includes('DJANGO_SETTINGS_MODULE'));
}

function djangoServer(folder: Folder, options: RecipeOptions): Server | null {
  const dir = djangoDirOf(folder);
  if (dir === undefined || (dir !== '' && !isBackEnd(folder))) return null;
  const module = /DJANGO_SETTINGS_MODULE['"]\s*(?:,|\]\s*=)\s*['"]([\w.]+)['"]/.exec(
    folder.text(`${dir}manage.py`) ?? '',
  )?.[1];
  if (module === undefined)
    throw unknownProject(
      `${dir}manage.py names no module with settings`,
      'give DJANGO_SETTINGS_MODULE a default there, or add a Dockerfile',
    );
  const path = `${dir}${module.replaceAll('.', '/')}`;
  const settings = [
    `${path}.py`,
    `${path}/__init__.py`,
    `${path}/base.py`,
    path.replace(/\w+$/, 'base.py'),
  ]
    .map((one) => folder.text(one) ?? '')
    .join('\n');
  const { file, listed } = pythonPackagesOf(folder, '3.13', dir);
  if (file === undefined && dir !== '' && folder.text(`${dir}pyproject.toml`) !== null) return null;
  const generatedBy = /using Django (\d+\.\d+)/.exec(settings)?.[1];
  const release =
    /(?<![\w-])django\s*[=~]=\s*(\d+\.\d+)/.exec(listed)?.[1] ?? (file ? undefined : generatedBy);
  const version = pythonVersionOf(folder, Number(release) < 5.1 ? 11 : Infinity);
  const django = file === undefined && release !== undefined ? `Django~=${release}.0` : 'Django';
  const driver = Number(release) < 4.2 ? 'psycopg2-binary' : 'psycopg[binary]';
  const { followsDjangoLayout, setsDjangoKeyAndHosts } = options.edition;
  const own = followsDjangoLayout
    ? ownStartOf(folder, options)
    : { start: options.startCommand, warnings: [] };
  // Relative paths in the settings begin at manage.py.
  const startsThere = options.keptCommand
    ? lineOf(options.keptCommand).includes(`env -C ${dir} `)
    : own.start === undefined;
  const enter = followsDjangoLayout && dir !== '' && startsThere ? `env -C ${dir} ` : '';
  const manage = enter === '' ? `python ${dir}manage.py` : `${enter}python manage.py`;
  const hasSqlServer = wantedDatabases(options).some(isMainDatabase);
  const start =
    own.start ?? `${enter}${gunicorn(twoProcesses)} 'django.core.wsgi:get_wsgi_application()'`;
  const migrate = `${manage} migrate --noinput`;
  const hasOnlyAdmin = /= \[\s*.*admin\.site\.urls\),\s*\]\s*$/.test(
    folder.text(path.replace(/\w+$/, 'urls.py')) ?? '',
  );
  const keys = setsDjangoKeyAndHosts ? ['SECRET_KEY', 'DJANGO_SECRET_KEY'] : ['DJANGO_SECRET_KEY'];
  return {
    title: 'Django',
    version,
    packages: pythonPackagesOf(folder, version, dir),
    extras: [
      // Without a range, the other packages could replace an old Django.
      release === undefined || file === undefined ? django : `Django==${release.split('.')[0]}.*`,
      'gunicorn',
      'whitenoise',
      'dj-database-url',
      ...(listed.includes('psycopg') ? [] : [driver]),
      'PyMySQL',
    ],
    start: [
      ...(migratesAtStart(options) ? [migrate] : []),
      ...(start.includes('collectstatic') ? [] : [`${manage} collectstatic --noinput`]),
      start,
    ].join(' && '),
    migrate,
    path: [`/app/${dir}`.replace(/\/$/, ''), '/opt/settings'],
    settings: fill('django.dockerfile', {
      module,
      keyBefore: setsDjangoKeyAndHosts
        ? 'os.environ.setdefault("SECRET_KEY", os.environ.get("DJANGO_SECRET_KEY", ""))'
        : '',
      key: `${keys.map((one) => `os.environ.get("${one}") or `).join('')}SECRET_KEY`,
      hosts: `${setsDjangoKeyAndHosts ? '' : 'globals().get("ALLOWED_HOSTS") or '}["*"]`,
    }),
    generates:
      setsDjangoKeyAndHosts || /^SECRET_KEY\s*=\s*['"]/m.test(settings) ? ['DJANGO_SECRET_KEY'] : [],
    volumes: hasSqlServer || !mayUseSqlite(settings) ? [] : ['/data'],
    warnings: [
      ...own.warnings,
      ...unservedUploads(settings, options),
      ...unusedDatabase(folder, dir, options),
    ],
    notes: [
      ...(hasOnlyAdmin
        ? ['DEBUG is off in the container, so a new project only has the page /admin/.']
        : []),
      ...(file === undefined
        ? ['There is no requirements.txt, so the image only gets Django and its server.']
        : []),
    ],
  };
}

/** Warns that nothing serves Django's uploads. They may be private, so the user decides. */
function unservedUploads(
  settings: string,
  { variablesOf = 'APP', variables = [] }: RecipeOptions,
): string[] {
  const name = 'DJANGO_PUBLIC_MEDIA';
  if (!/^MEDIA_ROOT\b/m.test(settings) || variables.includes(name)) return [];
  return [
    "with DEBUG off, Django's static() no longer serves the uploads in MEDIA_ROOT. If every visitor may " +
      `download them: flotilla env set ${variablesOf} ${name}=1; the value 0 only ends this warning`,
  ];
}

/** Warns that a committed database is left out. Every reader of the repository would know its accounts. */
function unusedDatabase(folder: Folder, dir: string, { owner }: RecipeOptions): string[] {
  if (owner === undefined || !folder.names(`${dir}.`).includes('db.sqlite3')) return [];
  return [
    `the rows and accounts in the repository's ${dir}db.sqlite3 are not used. To create an account: ` +
      `flotilla exec -i -t -p ${owner} web python ${dir}manage.py createsuperuser; ` +
      'to end this warning, remove that file from git',
  ];
}

/** The database may be set in a file that was not read. Without a volume, each deployment would then empty it. */
function mayUseSqlite(settings: string): boolean {
  return settings.includes('sqlite') || !/^DATABASES\b/m.test(settings);
}

/** Whether a Django project in a subdirectory is what the folder is about. */
function isBackEnd(folder: Folder): boolean {
  return folder.text('package.json') === null || pythonPackagesOf(folder, '3.13').file !== undefined;
}

/** The command of the options or of the Procfile, unless that one is for development. */
function ownStartOf(
  folder: Folder,
  { startCommand, suggest, edition }: RecipeOptions,
): { readonly start: string | undefined; readonly warnings: readonly string[] } {
  const line = processesOf(folder).get('web');
  if (startCommand !== undefined || line === undefined || /^(?:node|npm|pnpm|yarn) /.test(line))
    return { start: startCommand, warnings: [] };
  const program = folder.text(/^python3? ([\w/]+\.py)\b/.exec(line)?.[1] ?? 'Procfile') ?? '';
  if (!isForDevelopment(line) && !(/\bflask\b/i.test(program) && /\bapp\.run\(/.test(program)))
    return { start: line, warnings: [] };
  const warning =
    `the Procfile's \`${line}\` starts a server for development` +
    `${edition.refusesUnsafeProjects ? ', so it is not used' : ''}; ` +
    `to name the command: ${suggest('--start-command COMMAND')}`;
  return { start: edition.refusesUnsafeProjects ? undefined : line, warnings: [warning] };
}

function otherServer(folder: Folder, options: RecipeOptions): Server | null {
  const version = pythonVersionOf(folder, Infinity);
  const packages = pythonPackagesOf(folder, version);
  const found = applicationIn(folder, packages.listed);
  if (packages.file === undefined) {
    if (found === null) return null;
    const mistake = pyprojectMistakeOf(folder);
    if (mistake !== null) throw unknownProject(mistake, 'correct that line, or add a requirements.txt');
    throw unknownProject(
      'this Python project has no list of its packages',
      'add a requirements.txt or a pyproject.toml, for example with: pip freeze >requirements.txt',
    );
  }
  // A command for Node.js is meant for the package.json beside it.
  if (/^(?:node|np[mx]|pnpm|yarn) /.test(options.startCommand ?? '')) return null;
  const own = ownStartOf(folder, options);
  const start =
    (options.keptCommand && lineOf(options.keptCommand)) ??
    own.start ??
    (found && startOf(found, options));
  if (start === null)
    throw unknownProject(
      `there is a ${packages.file}, but no application of Django, Flask or FastAPI`,
      'name the command of its server in a Procfile, or with: ' +
        `${options.suggest('--start-command COMMAND')}; or add a Dockerfile`,
    );
  return {
    title: `a Python server: ${start}`,
    version,
    packages,
    extras: ['gunicorn', 'uvicorn'].filter((one) => start.includes(one)),
    start,
    path: folder.names('src').length > 0 ? ['/app', '/app/src'] : ['/app'],
    settings: '',
    warnings: own.warnings,
    notes: [],
  };
}

/** The line that serves an application. */
function startOf(
  { module, name, isFactory, isAsync }: PythonApplication,
  { edition }: RecipeOptions,
): string {
  const target = `${module}:${name}`;
  if (isAsync) return `${uvicorn} ${isFactory ? '--factory ' : ''}${target}`;
  const size = edition.runsFlaskInOneProcess ? oneProcess : twoProcesses;
  return `${gunicorn(size)} ${isFactory ? `'${target}()'` : target}`;
}
