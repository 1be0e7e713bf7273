import { isWithin } from '../../base/absolute-path.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { isLeftOut } from '../backups/backup-key.ts';
import type { Mount, Project, Service } from '../project.ts';
import type { TaskImage } from '../task-object.ts';
import { type Database, databaseNamed, databases, isDataDir, programOf } from './databases.ts';

export type ImageCommand = Pick<TaskImage, 'entrypoint' | 'cmd' | 'volumes'> & {
  /** See `postgresMajorOf`. */
  readonly postgresMajor?: string | undefined;
};

/** A service, with the command of its image if that is known. */
export type ServiceFacts = {
  readonly projectName: string;
  readonly spec: Service;
  readonly imageCommand?: ImageCommand | undefined;
};

/** `isServer` is false for a database's image with another command, as in a backup sidecar. */
export type ServiceDatabase = Database & { readonly isServer: boolean };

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
  const ofImage = serverIn([...entrypoint, ...cmd]) ?? serverIn(cmd) ?? namedAfter(service);
  const own = ownCommandOf(spec);
  // The entrypoint of a tool may take `postgres` as an argument. That of a database runs it.
  const declared = serverIn(
    ofImage === undefined && spec.entrypoint == null ? [...entrypoint, own] : [own],
  );
  const database = declared ?? ofImage;
  const isStarted = declared !== undefined || own === '' || own.startsWith('-');
  return database && { ...database, isServer: isStarted && !onlyPrints.test(own) };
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
  // Any application may keep its files in /data.
  const dirs = (imageCommand?.volumes ?? []).filter((one) => one !== '/data');
  return ownCommandOf(spec) === ''
    ? databases.find((one) => dirs.some((dir) => one.dirs.test(dir)))
    : undefined;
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
function namedAfter({ projectName, spec: { image = '', build } }: ServiceFacts): Database | undefined {
  const named = databaseNamed(image);
  if (named === undefined || build === undefined) return named;
  const program = programOf(image);
  const words = program
    .slice(program.startsWith(`${projectName}-`) ? projectName.length : 0)
    .split(/[-_]/);
  return databaseNamed(words.findLast((one) => !roleWords.test(one)) ?? '');
}
