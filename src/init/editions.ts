/**
 * The parts of the templates that an application gets. It keeps the edition that it began with, because each of these
 * parts can break a program that runs without it.
 */
export type Edition = {
  /** The build gets the application's variables, and the image has no `.env`. */
  readonly hasBuildVariables: boolean;
  /** Migrations and the other lines of a Procfile get services of their own. */
  readonly hasProcesses: boolean;
  readonly hasKeepDataKey: boolean;
  readonly restartsUnhealthy: boolean;
  /** Variables such as DB_HOST get the parts of an added database's URL. */
  readonly hasDatabaseVariables: boolean;
  /** Node.js has the exact version of `engines`, and not only the major one. */
  readonly hasExactNode: boolean;
  /** A Node.js server that asks for localhost listens on all addresses. */
  readonly opensLocalhost: boolean;
  readonly runsFlaskInOneProcess: boolean;
  /** Django always gets a generated key, and allows all hosts. */
  readonly setsDjangoKeyAndHosts: boolean;
  /** Django runs in the directory of manage.py, or as its Procfile says. */
  readonly followsDjangoLayout: boolean;
  /** A project whose only command is for development, or whose site has a program's sources, is refused. */
  readonly refusesUnsafeProjects: boolean;
};

/** The edition of version 0.5.0. */
export const firstEdition: Edition = {
  hasBuildVariables: false,
  hasProcesses: false,
  hasKeepDataKey: false,
  restartsUnhealthy: false,
  hasDatabaseVariables: false,
  hasExactNode: false,
  opensLocalhost: false,
  runsFlaskInOneProcess: false,
  setsDjangoKeyAndHosts: false,
  followsDjangoLayout: false,
  refusesUnsafeProjects: false,
};

export const newestEdition: Edition = {
  hasBuildVariables: true,
  hasProcesses: true,
  hasKeepDataKey: true,
  restartsUnhealthy: true,
  hasDatabaseVariables: true,
  hasExactNode: true,
  opensLocalhost: true,
  runsFlaskInOneProcess: true,
  setsDjangoKeyAndHosts: true,
  followsDjangoLayout: true,
  refusesUnsafeProjects: true,
};
