import { basename, join } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { limits } from '../../base/limits.ts';
import * as databaseRule from '../../model/data/database-files.ts';
import { findDatabases } from '../../os/paths/find-databases.ts';

/** What a laptop keeps to itself until the user names it: its databases, and env files in a mounted directory. */
export type Withheld = {
  readonly path: string;
  readonly kind: 'database' | 'env';
  /** Another mount covers it in a copy, which needs an empty file or directory there. */
  readonly isMountPoint?: boolean;
};

export type Screened = {
  readonly withheld: readonly Withheld[];
  /** The other files, relative to the path that was screened. */
  readonly names: readonly string[];
};

/** No archive that may travel has more entries, because each takes a block of 512 bytes. */
const screenedEntriesMax = limits.deployedFilesUnpackedMax / 512;

/**
 * Finds what is withheld in a path of this machine. `databaseDirs`: where well-known databases keep their files, which
 * they often hide from the user.
 */
export function screen(path: string, databaseDirs: readonly string[] = []): Screened {
  const { databases, others, unreadable } = findDatabases(path, databaseRule, screenedEntriesMax);
  const hidden = unreadable.filter((name) =>
    databaseDirs.some((dir) => isWithin(dir, join(path, name))),
  );
  return {
    withheld: [
      ...[...databases, ...hidden].map(
        (name) => ({ path: join(path, name), kind: 'database' }) as const,
      ),
      ...others.filter(isEnvFile).map((name) => ({ path: join(path, name), kind: 'env' }) as const),
    ],
    names: others.filter((name) => !isEnvFile(name)),
  };
}

/** Returns a filter for the names in `path` that leaves out what is withheld. */
export function without(withheld: readonly Withheld[], path: string): (name: string) => boolean {
  return (name) => !withheld.some((one) => isWithin(one.path, join(path, name)));
}

/** `.env`, `.env.local`, `prod.env` and `.envrc`. An example has no secrets. */
function isEnvFile(name: string): boolean {
  const own = basename(name);
  return /^\.env(?:rc$|[._-])|\.env$/.test(own) && !/\b(?:example|sample|template|dist)\b/.test(own);
}
