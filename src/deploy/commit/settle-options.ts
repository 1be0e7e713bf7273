import type { Client } from '../../api/client.ts';
import { settleOptions } from '../../api/overrides.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { volumePath } from '../../init/steps.ts';
import { wantedDatabases } from '../../model/app-options.ts';
import { databaseOf } from '../../model/data/database-server.ts';
import { databaseNamed } from '../../model/data/databases.ts';
import { isLinkedFile, linkedSuffix } from '../../model/generated-keys.ts';
import type { Route } from '../../model/ingress/ingress.ts';
import { addressOf, onlyPortOf, routesOf } from '../../model/ingress/routes.ts';
import type { Mount, Project } from '../../model/project.ts';
import { databaseNames, type OverrideAddition } from '../../model/revisions/override.ts';
import { databasesIn } from '../../spec/print/edit-databases.ts';
import { addressesIn, followingRoutesIn } from '../../spec/print/edit-routes.ts';
import { lastOf, type Reporting } from '../events.ts';
import type { ProjectSource } from '../load-project.ts';
import { ProjectError } from '../project-error.ts';
import { clientIn, databaseFor, ownServices } from '../revisions/add-database.ts';
import { runningProject } from '../revisions/change-override.ts';
import { loadGenerating } from '../revisions/generated-variables.ts';
import { overrideOf } from '../revisions/open-source.ts';
import type { RunOptions } from './generated-file.ts';

/** `workDir`: that of a generated file's server. Such a file links single files itself. */
type Settling = RunOptions & {
  readonly client: Client<unknown>;
  readonly workDir?: string | null | undefined;
};

/**
 * Moves the databases and volumes of the options into the override file, so that they outlast rollbacks. There, it also
 * lets routes follow a port that changes with the code.
 * Errors: DAEMON_BAD_REQUEST.
 */
export async function* withSettledOptions(
  source: ProjectSource,
  options: Settling,
): Reporting<ProjectSource> {
  const { owner, client, workDir, databases = [], suggest } = options;
  const named = (options.volumes ?? []).filter((one) => workDir == null || !isLinkedFile(one));
  const { override = '' } = source;
  // A preview gets them once its application has run.
  if (
    named.length + databases.length + addressesIn(override).length === 0 ||
    source.projectName !== owner
  )
    return source;
  try {
    const { project } = (await lastOf(loadGenerating(source, { services: [] }, { client: null })))
      .deployment;
    const volumes = await withoutKeptFiles(named, project, client);
    const additions = yield* newDatabases(project, override, options);
    additions.push(...(await routesToFollow(project, override, client)));
    for (const path of volumes.map((one) => (workDir == null ? one : volumePath(one, workDir)))) {
      const service = clientIn(project, owner);
      if (project.services[service]?.volumes?.some((one) => one.target === path)) continue;
      additions.push({ kind: 'volume', path, service });
      yield { kind: 'note', text: `The override file gets a volume for ${path} of ${service}` };
    }
    if (named.length + databases.length + additions.length === 0) return source;
    await client.call(settleOptions, {
      project: owner,
      body: { additions, settled: { volumes, databases } },
    });
  } catch (error) {
    // The run loads the files next, and reports this with its own hints.
    if (error instanceof ProjectError) return source;
    if (!isAppError(error, 'DAEMON_BAD_REQUEST')) throw error;
    const hint =
      `deploy without these options (${suggest("--with '' --volume ''")}), ` +
      `and use database add or volume add: ${error.hint}`;
    throw new AppError({ code: error.code, message: error.message, hint });
  }
  return { ...source, override: await overrideOf(owner, client) };
}

/**
 * Leaves out the single files whose volume the project mounts, as a file of `init` does.
 * Errors: CLUSTER_SETTINGS_UNFIT if it lacks the volume that has such a file.
 */
async function withoutKeptFiles(
  paths: readonly string[],
  project: Project,
  client: Client<unknown>,
): Promise<string[]> {
  const mountsOf = (of: Project | null): Mount[] =>
    Object.values(of?.services ?? {}).flatMap((one) => one.volumes ?? []);
  const running = paths.some(isLinkedFile) ? await runningProject(project.name, client) : null;
  return paths.filter((path) => {
    const isOfFile = (one: Mount): boolean =>
      one.target?.endsWith(volumePath(path, '/') + linkedSuffix) === true;
    const kept = mountsOf(running).find(isOfFile);
    if (
      mountsOf(project).some(
        (one) => isOfFile(one) || (kept !== undefined && one.source === kept.source),
      )
    )
      return false;
    if (kept === undefined) return true;
    throw new AppError({
      code: 'CLUSTER_SETTINGS_UNFIT',
      message: `the volume ${kept.source} has the file ${path}, but the compose file does not mount it`,
      hint:
        `declare that volume, mount it as ${kept.source}:${kept.target}, and let the program use the file there; ` +
        'or remove the compose file, and begin with the one that flotilla init writes',
    });
  });
}

/**
 * Finds the override file's routes that must follow their service. Such a route uses the only port of the running
 * version, and the new code changes that port, or stops naming a single one.
 */
async function routesToFollow(
  { name, services }: Project,
  override: string,
  client: Client<unknown>,
): Promise<OverrideAddition[]> {
  const [written, following] = [addressesIn(override), followingRoutesIn(override)];
  const doubtful = Object.entries(services).flatMap(([service, spec]) => {
    const exposed = onlyPortOf(spec);
    const isDoubtful = (route: Route): boolean =>
      exposed !== route.port && (exposed === undefined ? following : written).includes(addressOf(route));
    return routesOf(spec).flatMap((route) => (isDoubtful(route) ? { ...route, service } : []));
  });
  const running = doubtful.length === 0 ? null : await runningProject(name, client);
  return doubtful.flatMap(({ service, host, path, port: stored }) => {
    const port = onlyPortOf(running?.services[service]);
    if (port === undefined) return [];
    const isNeeded = following.includes(addressOf({ host, path })) ? stored !== port : stored === port;
    return isNeeded ? { kind: 'following', host, port } : [];
  });
}

async function* newDatabases(
  project: Project,
  override: string,
  options: Settling,
): Reporting<OverrideAddition[]> {
  const additions: OverrideAddition[] = [];
  const clients = ownServices(project);
  for (const wanted of wantedDatabases(options)) {
    const { kind, variable = databaseNames[kind].variable } = wanted;
    const [present] =
      Object.entries(project.services).find(([name, spec]) => {
        const found = databaseOf({ projectName: project.name, spec });
        // A service that only has the database's image for its client programs needs a server, too.
        const isTaken = found?.isServer === true || name === databaseNames[kind].service;
        return isTaken && found?.family === databaseNamed(kind)?.family;
      }) ?? [];
    const isUnset = clients.every((one) => project.services[one]?.environment?.[variable] === undefined);
    if (wanted.variable !== undefined && isUnset && databasesIn(override).includes(kind)) {
      additions.push({ kind: 'database', database: kind, variable, clients, networks: [], joiners: [] });
      yield { kind: 'note', text: `The override file gets ${variable} for ${clients.join(', ')}` };
      continue;
    }
    if (present !== undefined) {
      yield {
        kind: 'note',
        text: `--with ${kind} adds nothing, because the service ${present} is such a database`,
      };
      continue;
    }
    additions.push(databaseFor(wanted, clients, { projectName: options.owner, project }));
    yield {
      kind: 'note',
      text: `The override file gets ${kind}, with ${variable} for ${clients.join(', ')}`,
    };
    if (clients.some((one) => project.services[one]?.environment?.[variable]))
      yield {
        kind: 'warning',
        message:
          `--with ${kind} replaces another value of ${variable}; ` +
          `to use that again: flotilla database rm ${kind} -p ${options.owner}`,
      };
  }
  return additions;
}
