import { badRequest } from '../../base/bad-request.ts';
import { databaseFiles, variableFiles } from '../../init/databases.ts';
import type { WantedDatabase } from '../../model/app-options.ts';
import { settingsOwnerOf } from '../../model/generated-keys.ts';
import { routesOf } from '../../model/ingress/routes.ts';
import type { Project } from '../../model/project.ts';
import {
  databaseNames,
  type OverrideAddition,
  overrideEditSteps,
} from '../../model/revisions/override.ts';
import { withAdditions } from '../../spec/print/add-to-file.ts';
import { databasesIn } from '../../spec/print/edit-databases.ts';
import { checkServiceNames } from '../load-project.ts';

export type Present = {
  readonly projectName: string;
  readonly text: string;
  /** That of the running revision; null if there is none. */
  readonly project: Project | null;
};

type Addition = Extract<OverrideAddition, { kind: 'database' }>;

/**
 * Checks that these services can get a database, and finds a network.
 * Errors: DAEMON_BAD_REQUEST, CLI_NO_SUCH_SERVICE.
 */
export function databaseFor(
  { kind: database, variable }: WantedDatabase,
  clients: readonly string[],
  { projectName, project }: Omit<Present, 'text'>,
): Addition {
  const names = databaseNames[database];
  const taken = Object.hasOwn(project?.services ?? {}, names.service)
    ? `service ${names.service}`
    : Object.hasOwn(project?.volumes ?? {}, names.volume) && `volume ${names.volume}`;
  if (taken)
    throw badRequest(
      `${projectName} has a ${taken} already`,
      `write another database into the override file yourself: ${overrideEditSteps(projectName)}`,
    );
  checkServiceNames(project && Object.keys(project.services), clients);
  const [networks, joiners] = [new Set<string>(), new Array<string>()];
  for (const client of clients) {
    const { network_mode: mode, networks: joined = {} } = project?.services[client] ?? {};
    if (mode !== undefined)
      throw badRequest(
        `service ${client} has network_mode ${mode}, so it could not reach the database`,
        'remove network_mode from its compose file, or name another service with --service',
      );
    const keys = Object.keys(joined);
    const isOnDefault = keys.length === 0 || keys.includes('default');
    // Other applications may be on an external network, so the database stays off it.
    const own = isOnDefault
      ? 'default'
      : keys.find((key) => project?.networks?.[key]?.external !== true);
    networks.add(own ?? 'default');
    if (own === undefined) joiners.push(client);
  }
  if (networks.size === 1) networks.delete('default');
  return { kind: 'database', database, variable, clients, networks: [...networks], joiners };
}

/** The override file with a database. Errors: DAEMON_BAD_REQUEST. */
export function withDatabase(added: Addition, { projectName, text, project }: Present): string {
  const { database: kind, clients, networks, joiners, variable = databaseNames[kind].variable } = added;
  for (const service of clients)
    if (project?.services[service]?.environment?.[variable])
      throw badRequest(
        `service ${service} has ${variable} already, and would no longer use its present database`,
        "first remove the variable from the compose file or from the repository's .env, " +
          `or if it is stored, with: flotilla env rm ${projectName} ${variable}`,
      );
  const join = (service: string, network: string): string =>
    JSON.stringify({ services: { [service]: { networks: { [network]: {} } } } });
  const edited = withAdditions(text, [
    ...(added.variable !== undefined && databasesIn(text).includes(kind)
      ? variableFiles(kind, variable, clients)
      : databaseFiles({ kind, variable }, clients)),
    ...networks.map((one) => join(databaseNames[kind].service, one)),
    ...joiners.map((one) => join(one, 'default')),
  ]);
  if (edited !== null) return edited;
  throw badRequest(
    `the database can't be added to the override file of ${projectName}`,
    `unless it has one already, write environment, depends_on and networks of ${clients.join(', ')} as mappings, ` +
      `without aliases; ${overrideEditSteps(projectName)}`,
  );
}

/** The service that is the application itself. */
export function clientIn(project: Project | null, projectName: string): string {
  if (project === null)
    throw badRequest(
      `${projectName} is not deployed, so its services are not known`,
      'add --service; or give git update or deploy the option --with or --volume',
    );
  const names = ownServices(project);
  if (names.length === 1 && names[0] !== undefined) return names[0];
  throw badRequest(
    `${projectName} has several services: ${Object.keys(project.services).sort().join(', ')}`,
    'name one with --service',
  );
}

/** The services that may be the application itself. */
export function ownServices({ services }: Project): string[] {
  const databases = Object.values(databaseNames).map((one) => one.service);
  const all = Object.entries(services).filter(
    ([name, one]) => !databases.includes(name) && settingsOwnerOf(one) === undefined,
  );
  const likely = [
    all.filter(([, one]) => one.build !== undefined),
    all.filter(([, one]) => routesOf(one).length > 0),
    all,
  ].find((some) => some.length > 0);
  return (likely ?? []).map(([name]) => name);
}
