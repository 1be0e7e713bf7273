// The files of a team's applications: a web server with a mounted file, and a PostgreSQL.

export const usualNames = {
  image: 'postgres',
  web: 'web',
  db: 'db',
  sidecar: 'backup',
  volume: 'pgdata',
  composeFile: 'compose.yaml',
  mountedFile: 'app.conf',
  password: 'DB_PASSWORD',
};
export type Names = typeof usualNames;

/** They hide the database, and make other things look like one. */
export const otherNames: Names = {
  image: 'acme/ledger',
  web: 'front',
  db: 'books',
  sidecar: 'postgres',
  volume: 'cache',
  composeFile: 'docker-compose.yml',
  mountedFile: 'notes.db',
  password: 'ENTRY',
};

/** By major version: where the image wants its volume, and where it keeps its files. */
export const postgresPaths = {
  17: { mount: '/var/lib/postgresql/data', data: '/var/lib/postgresql/data' },
  18: { mount: '/var/lib/postgresql', data: '/var/lib/postgresql/18/docker' },
};

/** `suffix` ends the name of its volume or directory. */
export type Database = { readonly major: keyof typeof postgresPaths; readonly suffix: string };

/** What stays the same in all versions of an application. `added`: by `deploy --with postgres`. */
export type Traits = {
  readonly database: 'added' | 'pulled' | 'built';
  readonly isWebBuilt: boolean;
  readonly isOnPath: boolean;
  readonly hasContainerName: boolean;
};

/** One version of the files. `database` means nothing for an added one. */
export type Code = {
  readonly version: string;
  readonly mounted: string;
  readonly database: Database;
  readonly required: readonly string[];
  readonly hasSidecars: boolean;
  /** More keys for the service with the database's name. */
  readonly databaseKeys?: object;
};

/** The web server also logs in as this user, once it has a password in REPORT_KEY. */
export const secondUser = 'reports';

const idle = { init: true, stop_signal: 'SIGKILL', restart: 'unless-stopped' };

/** The texts, by their paths. */
export function filesOf(code: Code, traits: Traits, names: Names): Record<string, string> {
  return {
    [names.composeFile]: JSON.stringify(composeFileOf(code, traits, names), null, 2),
    [names.mountedFile]: `${code.mounted}\n`,
    [`${names.web}/Dockerfile`]: `FROM busybox\nENV CODE=${code.version}\n`,
    [`${names.db}/Dockerfile`]: `FROM ${names.image}:${code.database.major}\n`,
    '.gitignore': '.env\n',
  };
}

export function composeFileOf(code: Code, traits: Traits, names: Names): object {
  const password = `\${${names.password}:?}`;
  const web = {
    ...idle,
    ...(traits.isWebBuilt ? { build: `./${names.web}` } : { image: 'busybox:latest' }),
    command: 'httpd -f -h /etc',
    expose: ['80'],
    'x-keep-data': true,
    volumes: [`./${names.mountedFile}:/mounted:ro`],
    environment: {
      ...(!traits.isWebBuilt && { CODE: code.version }),
      ...Object.fromEntries(['PAY_KEY', ...code.required].map((one) => [one, `\${${one}:?}`])),
      REPORT_USER: secondUser,
      REPORT_KEY: '${REPORT_KEY:-}',
      ...(traits.database !== 'added' && {
        DATABASE_URL: `postgres://app:${password}@${names.db}:5432/app`,
      }),
    },
  };
  if (traits.database === 'added')
    return { services: { [names.web]: web, [names.db]: code.databaseKeys } };
  const { major, suffix } = code.database;
  const image = `${names.image}:${major}`;
  const source = `${traits.isOnPath ? './' : ''}${names.volume}${suffix}`;
  const volumes = [`${source}:${postgresPaths[major].mount}`];
  const db = {
    ...(traits.database === 'built' ? { build: `./${names.db}` } : { image }),
    ...(traits.hasContainerName && { container_name: names.db }),
    restart: 'unless-stopped',
    environment: { POSTGRES_USER: 'app', POSTGRES_PASSWORD: password },
    volumes,
    healthcheck: { test: 'pg_isready -h 127.0.0.1 -U app', start_period: '2m', start_interval: '1s' },
    ...code.databaseKeys,
  };
  const sidecars = {
    [names.sidecar]: { ...idle, image, command: 'sleep 1d', volumes },
    browser: { ...idle, image: 'busybox:latest', command: 'sleep 1d', volumes: [`${source}:/data`] },
  };
  return {
    services: { [names.web]: web, [names.db]: db, ...(code.hasSidecars && sidecars) },
    // With sidecars, a backup saves the files.
    volumes: traits.isOnPath ? {} : { [source]: code.hasSidecars ? {} : { 'x-backup': 'postgres' } },
  };
}
