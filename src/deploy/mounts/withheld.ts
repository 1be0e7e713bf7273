import { basename, join } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { limits } from '../../base/limits.ts';
import * as databaseRule from '../../model/data/database-files.ts';
import { placeholders } from '../../model/data/sent-files.ts';
import { findDatabases } from '../../os/paths/find-databases.ts';
import { type Mounting, mountsOf } from './project-mounts.ts';
import { databaseOf } from '../../model/data/database-server.ts';
import { isDataDir } from '../../model/data/databases.ts';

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

/** What the compose file says about the paths of this machine. */
type Known = { readonly databaseDirs?: readonly string[]; readonly envFiles?: readonly string[] };

/** Which entries of a path are looked at. */
type Scope = { readonly entriesMax?: number; readonly isWanted?: (name: string) => boolean };

/** Finds what is withheld in a path of this machine. */
export function screen(
  path: string,
  { databaseDirs = [], envFiles = [] }: Known = {},
  { entriesMax = screenedEntriesMax, isWanted }: Scope = {},
): Screened & { readonly unreadable: readonly string[] } {
  const { databases, others, unreadable } = findDatabases(path, databaseRule, entriesMax, isWanted);
  const filled = [
    ...databases,
    ...unreadable,
    ...others.filter((name) => !placeholders.has(basename(name))),
  ];
  const wholes = databaseDirs.filter(
    (dir) => isWithin(path, dir) && filled.some((name) => isWithin(dir, join(path, name))),
  );
  const isApart = (name: string): boolean => !wholes.some((dir) => isWithin(dir, join(path, name)));
  const isEnv = (name: string): boolean => isEnvFile(name, envFiles.includes(join(path, name)));
  const rest = others.filter(isApart);
  return {
    withheld: [
      ...[...wholes, ...databases.filter(isApart).map((name) => join(path, name))].map(
        (one) => ({ path: one, kind: 'database' }) as const,
      ),
      ...rest.filter(isEnv).map((name) => ({ path: join(path, name), kind: 'env' }) as const),
    ],
    names: rest.filter((name) => !isEnv(name)),
    unreadable,
  };
}

/**
 * Lists the paths that well-known databases mount as their data. Redis is left out: its files are known by their names,
 * and its configuration often lies beside them.
 */
export function databaseDirsOf(deployment: Mounting): string[] {
  const dirs = mountsOf(deployment).flatMap(({ serviceName, source, target }) => {
    const { name: projectName, services } = deployment.project;
    const spec = services[serviceName];
    const database = spec && databaseOf({ projectName, spec });
    return isDataDir(database, target) && database?.isCache !== true ? source : [];
  });
  return [...new Set(dirs)];
}

/** Returns a filter for the names in `path` that leaves out what is withheld. */
export function without(
  withheld: readonly Pick<Withheld, 'path'>[],
  path: string,
): (name: string) => boolean {
  return (name) => !withheld.some((one) => isWithin(one.path, join(path, name)));
}

/** `.env.local`, `.envrc`, `.flaskenv` and `prod.env` */
const envName = /^\.env(?:rc$|[._-])|\.env$|^\.flaskenv$/;
/** `env.production` and `app.env.bak`. Other endings, as in `env.py`, are too often those of source code. */
const envOfStage = new RegExp(
  String.raw`(?:^|\.)env(?:\.(?:local|dev|development|prod|production|live|stage|staging|` +
    'test|testing|qa|docker|secrets?|bak|backup|old|orig|save))+$',
);
const sourceCode = /\.[cm]?[jt]sx?$/;
const example = /\b(?:example|sample|template|dist)\b/;

/**
 * Whether a file is an env file with secrets. `isNamed`: the project reads it as one. The mount itself never counts.
 */
function isEnvFile(name: string, isNamed: boolean): boolean {
  const own = basename(name);
  const isEnv = isNamed || envName.test(own) || envOfStage.test(own);
  return name !== '' && isEnv && !sourceCode.test(own) && !example.test(own);
}
