import { integerFrom, listOf, named, object, optional, type Shape, text } from '../base/shape.ts';
import { type Collection, collection } from './record.ts';
import { type DatabaseKind, databaseKinds, isMainDatabase } from './revisions/override.ts';

/** What a user says about how a project is built and run. In a change, "" and 0 remove a value. */
export type AppOptions = {
  readonly dir?: string | undefined;
  readonly port?: number | undefined;
  readonly buildCommand?: string | undefined;
  readonly startCommand?: string | undefined;
  readonly migrateCommand?: string | undefined;
  /** Directories of the container. A relative one starts at its working directory. */
  readonly volumes?: readonly string[] | undefined;
  /** Each is `KIND` or `KIND:VARIABLE`. */
  readonly databases?: readonly string[] | undefined;
};

export const appOptions: Shape<AppOptions> = named(
  'AppOptions',
  'How a project is built and run. In a change, missing keys stay, and "" or 0 removes a value. The items of a list ' +
    'are added, and the item "" removes those before it.',
  object({
    dir: optional(text),
    port: optional(integerFrom(0, 65_535)),
    buildCommand: optional(text),
    startCommand: optional(text),
    migrateCommand: optional(text),
    volumes: optional(listOf(text)),
    databases: optional(listOf(text)),
  }),
);

/** By application. */
export const appOptionRecords: Collection<AppOptions> = collection('app-options', appOptions);

/**
 * By application: the keys of the options that were changed under version 0.7.0 or later. A file that an earlier
 * version has generated doesn't say which of its values came from options.
 */
export const changedOptionRecords: Collection<readonly string[]> = collection(
  'changed-app-options',
  listOf(text),
);

export type AppOptionRow = {
  readonly key: keyof AppOptions;
  readonly flag: string;
  readonly value: string;
  readonly label: string;
  readonly about: string;
};

/** The one declaration of the options, for the commands and the browser. */
export const appOptionRows: readonly AppOptionRow[] = [
  {
    key: 'dir',
    flag: '--dir',
    value: 'path',
    label: 'Directory',
    about: 'The directory of the application in the repository',
  },
  {
    key: 'port',
    flag: '--port',
    value: 'port',
    label: 'Port',
    about: 'The port that the server listens on',
  },
  {
    key: 'buildCommand',
    flag: '--build-command',
    value: 'command',
    label: 'Build command',
    about: 'The command that builds the project',
  },
  {
    key: 'startCommand',
    flag: '--start-command',
    value: 'command',
    label: 'Start command',
    about: 'The command that starts the server',
  },
  {
    key: 'migrateCommand',
    flag: '--migrate-command',
    value: 'command',
    label: 'Migration command',
    about: 'The command that migrates the database before each update, or "none"',
  },
  {
    key: 'volumes',
    flag: '--volume',
    value: 'path',
    label: 'Volumes',
    about: 'A directory of the container whose files are kept, such as uploads',
  },
  {
    key: 'databases',
    flag: '--with',
    value: 'database',
    label: 'Databases',
    about: `Add a database: ${databaseKinds.join(', ')}; postgres:NAME puts its URL into the variable NAME`,
  },
];

/** Turns what was typed for each option into a change. Check the result with `appOptionsProblem`. */
export function typedAppOptions(typed: (row: AppOptionRow) => readonly string[]): AppOptions {
  const entries = appOptionRows.flatMap((row): [string, unknown][] => {
    const texts = typed(row).map((one) => one.trim());
    const last = texts.at(-1);
    if (last === undefined) return [];
    if (row.key === 'volumes') return [[row.key, texts]];
    if (row.key === 'databases')
      return [[row.key, texts.flatMap((one) => one.match(/[^\s,]+/g) ?? one)]];
    if (row.key === 'port') return [[row.key, /^(?:[1-9]\d*)?$/.test(last) ? Number(last) : -1]];
    return [[row.key, last]];
  });
  return Object.fromEntries(entries);
}

/** The options after a change. The result has no empty values. */
export function mergedAppOptions(stored: AppOptions, change: AppOptions): AppOptions {
  const added = (key: 'volumes' | 'databases'): string[] => {
    const all = [...(stored[key] ?? []), ...(change[key] ?? [])];
    return all.slice(all.lastIndexOf('') + 1);
  };
  const dir = change.dir ?? stored.dir;
  const all = {
    ...stored,
    ...Object.fromEntries(Object.entries(change).filter(([, value]) => value !== undefined)),
    dir: dir && plainPath(dir),
    volumes: [...new Set(added('volumes').map(plainPath))],
    databases: [...new Map(added('databases').map((one) => [one.split(':')[0], one])).values()],
  };
  return Object.fromEntries(
    Object.entries(all).filter(([, value]) =>
      Array.isArray(value) ? value.length > 0 : Boolean(value),
    ),
  );
}

function plainPath(path: string): string {
  const parts = path.split('/').filter((one) => one !== '' && one !== '.');
  return `${path.startsWith('/') ? '/' : ''}${parts.join('/')}` || '.';
}

/** `variable`: the one that gets its URL, if that is not the usual one. */
export type WantedDatabase = { readonly kind: DatabaseKind; readonly variable?: string | undefined };

export function wantedDatabases({ databases = [] }: AppOptions): WantedDatabase[] {
  return databases.flatMap((one) => {
    const [, name, variable] = /^(\w+)(?::([A-Za-z_]\w{0,99}))?$/.exec(one) ?? [];
    const kind = databaseKinds.find((known) => known === name);
    return kind === undefined ? [] : [{ kind, variable }];
  });
}

const commandCharsMax = 2000;
const volumesMax = 20;

/** Says what is wrong with options or with a change of them; null if nothing is. */
export function appOptionsProblem(given: AppOptions): string | null {
  const options = mergedAppOptions({}, given);
  const { dir = '.', port = 1, volumes = [], databases = [] } = options;
  const isPath = (path: string): boolean =>
    /^(?!-)[\p{L}\p{N}_ .@+/-]{1,255}$/u.test(path) && !path.split('/').includes('..');
  if (!isPath(dir) || dir.startsWith('/'))
    return `--dir takes a directory inside the repository, such as apps/web, not ${JSON.stringify(dir)}`;
  if (port < 1 || port > 65_535) return '--port: a port is a number from 1 to 65535';
  for (const { key, flag } of appOptionRows) {
    const value = options[key];
    if (typeof value === 'string' && (/[\0\r\n]/.test(value) || value.length > commandCharsMax))
      return `${flag} takes one line of at most ${commandCharsMax} characters; put a longer command into a script`;
  }
  const volume = volumes.find((one) => !isPath(one) || one === '.' || one === '/');
  if (volume !== undefined)
    return (
      '--volume takes a directory of the container that only holds data, such as uploads or /data, ' +
      `not ${JSON.stringify(volume)}`
    );
  if (volumes.length > volumesMax) return `--volume can name at most ${volumesMax} directories`;
  const unknown = databases.find((one) => wantedDatabases({ databases: [one] }).length === 0);
  if (unknown !== undefined)
    return (
      `--with takes ${databaseKinds.join(', ')}, or one of them with a variable, such as postgres:DB_URL, ` +
      `not ${JSON.stringify(unknown)}`
    );
  if (wantedDatabases(options).filter(isMainDatabase).length > 1)
    return 'postgres and mariadb would both be the service db; choose one of them';
  return null;
}

/** Whether the values of `--file` ask for a generated compose file, unless a file really has that name. */
export function isNoFile(
  files: readonly string[] | undefined,
  exists: (name: string) => boolean,
): boolean {
  return files?.length === 1 && files[0] === 'none' && !exists('none');
}

/** The command that gives an application these flags and deploys it, for the hints of a run. */
export function optionCommand(
  { owner, isUpload }: { readonly owner: string; readonly isUpload?: boolean | undefined },
  flags: string,
): string {
  return isUpload === true
    ? `flotilla deploy -p ${owner} ${flags}`
    : `flotilla git update ${owner} ${flags}`;
}
