import { isAppError } from '../base/app-error.ts';
import { shellWord } from '../base/shell-word.ts';
import { firstOf } from '../base/units.ts';
import { appOptionsProblem } from '../model/app-options.ts';
import type { Project } from '../model/project.ts';
import type { GenerateOptions } from './recipe.ts';

/** The words of SQLite, PostgreSQL and MariaDB. */
const missingTable =
  /no such table|\b42P01\b|relation "[^"]+" does not exist|Table '[^']+' doesn't exist/;
/** The words of Node.js and Python. A missing file is as likely to be code, so only a missing permission counts. */
const deniedPath = /permission denied(?:, (?:mkdir|open)|:) '([^']+)'/i;
/** The words of PostgreSQL's and MySQL's clients. */
const refusedTls =
  /server does not support (?:SSL|secure)|rejected SSL upgrade|self[- ]signed certificate/i;
/** The words of Node.js and Python. */
const missingModule = /Cannot find (?:module|package)|MODULE_NOT_FOUND|ModuleNotFoundError/;
/** What SQLAlchemy reports if its default driver doesn't suit the project. */
const otherDriver = /No module named '(?:MySQLdb|psycopg2)'|asyncio extension requires/;
/** How Node.js and Python print an exception. The port is then not the cause. */
const exception = /^\s*[\w.]*Error: (?!.*(?:listen|[Aa]ddress))/m;

/** The options that may correct a generated application. `failure` quotes its output. */
export function failureAdvice(
  failure: string,
  { suggest, hasMigration }: Pick<GenerateOptions, 'suggest'> & { readonly hasMigration: boolean },
): string[] {
  const advice: string[] = [];
  if (missingTable.test(failure))
    advice.push(
      hasMigration
        ? 'the database lacks a table, although a migration is set. Check that it creates the table, and in the ' +
            `server's database. They only share a SQLite file in a volume: ${suggest('--volume PATH')}`
        : 'the database lacks a table. Name the command that creates the tables, and keeps those that exist: ' +
            `${suggest('--migrate-command COMMAND')}; a SQLite file also needs --volume`,
    );
  if (refusedTls.test(failure))
    advice.push(
      'the application demands TLS, or a certificate that its server lacks. An added database is only on the ' +
        "application's own network, so turn `ssl` off in the settings of that connection. For node-postgres, " +
        'it is enough to change the URL: ' +
        suggest("--start-command 'DATABASE_URL=$DATABASE_URL?sslmode=disable COMMAND'"),
    );
  if (otherDriver.test(failure))
    advice.push(
      "add a database driver to the project's dependencies. If there is one, name it in the URL: " +
        suggest("--start-command 'DATABASE_URL=DRIVER:${DATABASE_URL#*:} COMMAND'") +
        '; DRIVER is, for example, mysql+pymysql or postgresql+asyncpg, and COMMAND starts your server. ' +
        'If the project has migrations, --migrate-command needs the same DATABASE_URL',
    );
  else if (missingModule.test(failure))
    advice.push(
      "a module is missing. If it is a package, list it in the project's dependencies, and not only in those " +
        'for development. If it is a file of the project, check its import and the build, or start the server ' +
        `in another way: ${suggest('--start-command COMMAND')}`,
    );
  const dir = deniedPath.exec(failure)?.[1]?.replace(/(?:^|\/)[^/]+\.\w+$/, '');
  if (dir && !/^\/(?:etc|usr|var|app)$/.test(dir) && appOptionsProblem({ volumes: [dir] }) === null)
    advice.push(
      `the server may not write to ${dir}. If that is for its data: ${suggest(`--volume ${shellWord(dir)}`)}`,
    );
  const ofMigration =
    hasMigration && !missingTable.test(failure)
      ? [
          `if the migration has failed, check its variables, or name another: ${suggest('--migrate-command COMMAND')}`,
        ]
      : [];
  if (advice.length > 0 || exception.test(failure)) return [...ofMigration, ...advice];
  return [
    ...ofMigration,
    `if nothing answers on the port, name the right one: ${suggest('--port PORT')}`,
    `if the server needs other arguments, such as the host 0.0.0.0: ${suggest('--start-command COMMAND')}`,
  ];
}

export function isFailedBuildStep(error: unknown): boolean {
  return isAppError(error, 'ENGINE_BUILD_FILES') || isAppError(error, 'ENGINE_BUILD_RUN');
}

/** For a generated application whose build has failed in the repository's own Dockerfile. */
export function buildAdvice(error: unknown, { services }: Project): string[] {
  if (!isFailedBuildStep(error) || services['web']?.build?.dockerfile_inline !== undefined) return [];
  return [
    "the build uses the repository's own Dockerfile. If you remove or rename that file, " +
      'Flotilla generates one for Node.js, Python or a static site',
  ];
}

/** Names the stored variables whose name and value appear nowhere in a project. */
export function unusedVariablesAdvice(
  project: Project,
  variables: Readonly<Record<string, { readonly value: string }>>,
): string[] {
  const text = JSON.stringify(project);
  const isInProject = (part: string): boolean => text.includes(JSON.stringify(part).slice(1, -1));
  const names = Object.entries(variables).flatMap(([name, { value }]) =>
    /^(?:COMPOSE|FLOTILLA)_/.test(name) || [name, value].some(isInProject) ? [] : name,
  );
  if (names.length === 0) return [];
  return [
    `no service gets these stored variables: ${firstOf(names)}. To give a service all stored variables, ` +
      'add `env_file: .env` to it in the compose file or the override file',
  ];
}
