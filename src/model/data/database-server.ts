import { isWithin } from '../../base/absolute-path.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { isLeftOut } from '../backups/backup-key.ts';
import type { Mount, Project, Service } from '../project.ts';
import type { TaskImage } from '../task-object.ts';
import {
  type Database,
  anyDataDir,
  databaseNamed,
  databases,
  databaseWithDir,
  isDataDir,
  programOf,
} from './databases.ts';

export type ImageCommand = Pick<TaskImage, 'entrypoint' | 'cmd' | 'volumes' | 'dataDir'> & {
  /** See `postgresMajorOf`. */
  readonly postgresMajor?: string | undefined;
};

/** A service, with the command of its image if that is known. */
export type ServiceFacts = {
  readonly projectName: string;
  readonly spec: Service;
  readonly imageCommand?: ImageCommand | undefined;
};

export type ServiceDatabase = Database & {
  /** False for a database's image with another command, as in a backup sidecar. */
  readonly isServer: boolean;
  /** Only the name of its image suggests the database, and that name or the image's command may mean something else. */
  readonly isGuess: boolean;
};

/** A server's program, where a command line or a script has a command. In `psql -U postgres`, it is an argument. */
const serverCommand = new RegExp(
  String.raw`(?:^|[;&\n]|\bexec |entrypoint\.sh |sh -\w*c )\s*(?:\S*/)?` +
    String.raw`(${databases.flatMap((one) => one.programs).join('|')})(?:\s|$)`,
);
const onlyPrints = /(?:^| )(?:--version|--help|-V)(?: |$)/;
/** The options that move a server's files. */
const fileOptions = /(?<= |^)(?:-D|--(?:dir|dbfilename|data-?dir|dbpath|storage\.tsdb\.path))[ =]\S+/g;
/** Words that follow the name of a database, as in `redis-cache`. */
const roleWords = /^(?:db|database|cache|queue|store|stack|server|primary|master|replica|custom)?\d*$/;

/** Finds the database of a service: by its own command, then by its image's command, and last by its image's name. */
export function databaseOf(service: ServiceFacts): ServiceDatabase | undefined {
  const { spec, imageCommand: { entrypoint = [], cmd = [] } = {} } = service;
  const ofCommand = serverIn([...entrypoint, ...cmd]) ?? serverIn(cmd);
  const ofImage = ofCommand ?? namedAfter(service);
  const own = ownCommandOf(spec);
  // The entrypoint of a tool may take `postgres` as an argument. That of a database runs it.
  const declared = serverIn(
    ofImage === undefined && spec.entrypoint == null ? [...entrypoint, own] : [own],
  );
  const database = declared ?? ofImage;
  const isStarted = declared !== undefined || own === '' || own.startsWith('-');
  if (database === undefined) return undefined;
  const isGuess = (declared ?? ofCommand) === undefined && isDoubtfulName(service);
  return { ...database, isServer: isStarted && !onlyPrints.test(own), isGuess };
}

/**
 * Identifies the files that a service's database server keeps in a mount: two servers with the same result use the
 * same files. null: the mount has no data directory, or the service runs no server.
 */
export function serverFilesIn(
  service: ServiceFacts,
  { source, target }: { readonly source: string; readonly target: string },
): string | null {
  const database = databaseOf(service);
  if (database?.isServer !== true) return null;
  if (database.isGuess && target === anyDataDir) return null;
  const { spec, imageCommand } = service;
  const { family, dirVariable } = database;
  const dir = dirVariable && cleanPath(spec.environment?.[dirVariable.name] ?? dirVariable.byDefault);
  const hasDir = dir !== undefined && isWithin(target, dir);
  if (!hasDir && !isDataDir(database, target)) return null;
  const line =
    ownCommandOf(spec) || (spec.build === undefined ? '' : (imageCommand?.cmd ?? []).join(' '));
  return [
    family,
    source + (hasDir ? dir.slice(target.length) : ''),
    ...(line.match(fileOptions) ?? []),
  ].join(' ');
}

/**
 * Finds the database that an image with an unknown command is built on, by the volume that it declares. That command
 * may start the server, or a backup.
 */
export function databaseBelow({ spec, imageCommand }: ServiceFacts): Database | undefined {
  return ownCommandOf(spec) === ''
    ? imageCommand?.volumes?.map(databaseWithDir).find(Boolean)
    : undefined;
}

/** Whether a mount has the files of a database. A cache doesn't count, and neither does a client with its image. */
export function hasDatabaseAt(service: ServiceFacts, target: string): boolean {
  const database = databaseOf(service);
  if (database === undefined) return databaseWithDir(target) !== undefined;
  return database.isCache !== true && serverFilesIn(service, { source: '', target }) !== null;
}

/** The services whose database is on a tmpfs. A cache may be there, and `x-backup: false` accepts the loss. */
export function databasesInMemory({ name: projectName, services, volumes }: Project): string[] {
  return Object.entries(services).flatMap(([name, spec]) => {
    const mounts = (spec.volumes ?? []).filter((one) => {
      const volume = volumes?.[one.source ?? ''];
      return [one.type, volume?.driver_opts?.['type']].includes('tmpfs') && !isLeftOut(volume ?? one);
    });
    const hasData = hasDataOnTmpfs({ projectName, spec }, mounts);
    return hasData && databaseOf({ projectName, spec })?.isCache !== true ? name : [];
  });
}

/** Whether a server's files are below the key `tmpfs`, or in one of these mounts. */
export function hasDataOnTmpfs(
  service: ServiceFacts,
  mounts: readonly Mount[] = (service.spec.volumes ?? []).filter((one) => one.type === 'tmpfs'),
): boolean {
  return [...mounts.map((one) => one.target ?? ''), ...(service.spec.tmpfs ?? [])].some(
    (one) => serverFilesIn(service, { source: '', target: one.replace(/:.*/, '') }) !== null,
  );
}

export function ownCommandOf({ entrypoint, command }: Service): string {
  return [...(entrypoint ?? []), ...(command ?? [])].join(' ');
}

function serverIn(words: readonly string[]): Database | undefined {
  const [, program = ''] = serverCommand.exec(words.join(' ')) ?? [];
  return databases.find((one) => one.programs.includes(program));
}

/**
 * Guesses a database from the name of a service's image. A built image is named after its application, so only the
 * last word counts there: `shop-postgres` is a database, and `shop-postgres-api` is not.
 */
function namedAfter(service: ServiceFacts): Database | undefined {
  const named = databaseNamed(service.spec.image ?? '');
  if (named === undefined || service.spec.build === undefined) return named;
  return databaseNamed(nameWordsOf(service).at(-1) ?? '');
}

/** Whether the name has other words, as `mongo-api` does, or the image starts neither the server nor a script. */
function isDoubtfulName(service: ServiceFacts): boolean {
  const { entrypoint = [], cmd = [] } = service.imageCommand ?? {};
  const command = [...entrypoint, ...cmd].join(' ');
  return nameWordsOf(service).length > 1 || (command !== '' && !/\.sh\b/.test(command));
}

/** Splits the name of an image into words, without the application's name and those of `roleWords`. */
function nameWordsOf({ projectName, spec: { image = '' } }: ServiceFacts): string[] {
  const program = programOf(image);
  return program
    .slice(program.startsWith(`${projectName}-`) ? projectName.length + 1 : 0)
    .split(/[-_]/)
    .filter((one) => !roleWords.test(one));
}
