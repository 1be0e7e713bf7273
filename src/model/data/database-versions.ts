import { isEqual } from '../../base/record.ts';
import type { ImageConfig } from '../container.ts';
import { compareVersions } from '../node-version.ts';
import type { DatabaseKind } from '../revisions/override.ts';

/** The variables of an image, and its tag. */
export type VersionFacts = {
  readonly environment: Readonly<Record<string, string>>;
  readonly tag: string;
};

/** `dump`: the new server gets a dump. `in-place`: it opens the files. `backwards`: it may be unable to do either. */
export type UpgradeWay = 'dump' | 'in-place' | 'backwards';

const versionVariables: Readonly<Record<DatabaseKind, string>> = {
  postgres: 'PG_VERSION',
  mariadb: 'MARIADB_VERSION',
  redis: 'REDIS_VERSION',
};

/** Returns the version of the server in an official image, such as `17.6`. Empty if nothing shows it. */
export function serverVersionOf(kind: DatabaseKind, { environment, tag }: VersionFacts): string {
  return /^(?:\d+:)?(\d+(?:\.\d+)*)/.exec(environment[versionVariables[kind]] ?? tag)?.[1] ?? '';
}

export function upgradeWayOf(kind: DatabaseKind, present: VersionFacts, next: VersionFacts): UpgradeWay {
  const [from, to] = [serverVersionOf(kind, present), serverVersionOf(kind, next)];
  // A tag such as `8` stands for the newest version of its series.
  if (from !== '' && to !== '' && !from.startsWith(`${to}.`) && compareVersions(to, from, 2) < 0)
    return 'backwards';
  if (kind !== 'postgres') return 'in-place';
  const isSameMajor = from !== '' && from.split('.')[0] === to.split('.')[0];
  return isSameMajor && debianOf(present) === debianOf(next) ? 'in-place' : 'dump';
}

/** Returns the major version of an image that starts like the official PostgreSQL. Others may convert the files. */
export function postgresMajorOf({ entrypoint, cmd, env }: ImageConfig): string | undefined {
  if (!isEqual([entrypoint, cmd?.[0]], [['docker-entrypoint.sh'], 'postgres'])) return undefined;
  return env.findLast((one) => one.startsWith('PG_MAJOR='))?.slice('PG_MAJOR='.length);
}

/** Returns the tag for a version. Without a variant of its own, it keeps the present one, such as `-trixie`. */
export function tagFor(version: string, presentTag: string): string {
  if (/^\d+$/.test(version) && /\bpg\d+/.test(presentTag))
    return presentTag.replace(/\bpg[\d.]+/, `pg${version}`);
  return version.includes('-') ? version : version + (/-.*/.exec(presentTag)?.[0] ?? '');
}

/** Reads the Debian release from a version such as `17.6-1.pgdg13+1`. Another one may sort texts differently. */
function debianOf({ environment }: VersionFacts): string | undefined {
  return /pgdg(\d\d)/.exec(environment['PG_VERSION'] ?? '')?.[1];
}
