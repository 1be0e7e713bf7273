import { isWithin } from '../../base/absolute-path.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { isLeftOut } from '../backups/backup-key.ts';
import type { Project, Service } from '../project.ts';
import { databaseFamilyOf, isDatabaseMount, runsDatabase } from './database-files.ts';

/** A server's program, where a command line or a script has a command. In `psql -U postgres`, it is an argument. */
const serverCommand = new RegExp(
  String.raw`(?:^|[;&\n]|\bexec |entrypoint\.sh |sh -\w*c )\s*(?:\S*/)?` +
    '(?:postgres|mysqld(?:_safe)?|mariadbd|mongod|(?:redis|valkey|keydb|clickhouse|rabbitmq)-server|' +
    String.raw`elasticsearch|opensearch|influxd|couchdb|cassandra|neo4j|etcd|prometheus)(?:\s|$)`,
);
const onlyPrints = /(?:^| )(?:--version|--help|-V)(?: |$)/;
/** The options that move a server's files. */
const fileOptions = /(?<= |^)(?:-D|--(?:dir|dbfilename|data-?dir|dbpath|storage\.tsdb\.path))[ =]\S+/g;

/**
 * Identifies the files that a service's database server keeps in a mount: two servers with the same result use the
 * same files. null: the mount has no data directory, or the service runs another program, as a backup sidecar does.
 */
export function serverFilesIn(
  { image = '', build, entrypoint, command, environment }: Service,
  { source, target }: { readonly source: string; readonly target: string },
  projectName: string,
): string | null {
  const family = databaseFamilyOf(image);
  const line = [...(entrypoint ?? []), ...(command ?? [])].join(' ');
  const isServer = line === '' || line.startsWith('-') || serverCommand.test(line);
  if (family === null || !isServer || onlyPrints.test(line)) return null;
  // Any application may keep its files in /data.
  if (target === '/data' && !runsDatabase({ image, build }, projectName) && !serverCommand.test(line))
    return null;
  const dir =
    family === 'postgres' ? cleanPath(environment?.['PGDATA'] ?? '/var/lib/postgresql/data') : '';
  const hasDir = dir !== '' && isWithin(target, dir);
  if (!hasDir && !isDatabaseMount(image, target)) return null;
  return [
    family,
    source + (hasDir ? dir.slice(target.length) : ''),
    ...(line.match(fileOptions) ?? []),
  ].join(' ');
}

/** The services whose database is on a tmpfs. Redis is a cache there, and `x-backup: false` accepts the loss. */
export function databasesInMemory({ name: projectName, services, volumes }: Project): string[] {
  return Object.entries(services).flatMap(([name, service]) => {
    const mounts = (service.volumes ?? []).filter((one) => {
      const volume = volumes?.[one.source ?? ''];
      return [one.type, volume?.driver_opts?.['type']].includes('tmpfs') && !isLeftOut(volume ?? one);
    });
    const hasData = [...mounts.map((one) => one.target ?? ''), ...(service.tmpfs ?? [])].some(
      (one) =>
        serverFilesIn(service, { source: '', target: one.replace(/:.*/, '') }, projectName) !== null,
    );
    return hasData && databaseFamilyOf(service.image ?? '') !== 'redis' ? name : [];
  });
}
