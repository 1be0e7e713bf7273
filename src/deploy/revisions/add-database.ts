import { badRequest } from '../../base/bad-request.ts';
import { databaseFiles } from '../../init/databases.ts';
import { settingsOwnerOf } from '../../model/generated-keys.ts';
import { routesOf } from '../../model/ingress/routes.ts';
import type { Project } from '../../model/project.ts';
import { databaseNames, type OverrideEdit } from '../../model/revisions/override.ts';
import { withAdditions } from '../../spec/print/add-to-file.ts';
import { checkServiceNames } from '../load-project.ts';

export type Present = {
  readonly projectName: string;
  readonly text: string;
  /** That of the running revision; null if there is none. */
  readonly project: Project | null;
};

/** The override file with a database. Errors: DAEMON_BAD_REQUEST, CLI_NO_SUCH_SERVICE. */
export function withDatabase(
  { database, service: given }: Extract<OverrideEdit, { kind: 'add-database' }>,
  { projectName, text, project }: Present,
): string {
  const names = databaseNames[database];
  const byHand = `flotilla override show ${projectName} prints the override file, and override set replaces it`;
  const taken = Object.hasOwn(project?.services ?? {}, names.service)
    ? `service ${names.service}`
    : Object.hasOwn(project?.volumes ?? {}, names.volume) && `volume ${names.volume}`;
  if (taken)
    throw badRequest(
      `${projectName} has a ${taken} already`,
      `write another database into the override file yourself: ${byHand}`,
    );
  const service = given ?? clientIn(project, projectName);
  checkServiceNames(project && Object.keys(project.services), [service]);
  if (project?.services[service]?.environment?.[names.variable])
    throw badRequest(
      `service ${service} has ${names.variable} already, and would no longer use its present database`,
      `first remove the variable from the compose file or from the repository's .env, or if it is stored, with: flotilla env rm ${projectName} ${names.variable}`,
    );
  const edited = withAdditions(text, [
    ...databaseFiles({ kind: database }, [service]),
    ...(project === null ? [] : commonNetwork(project, { client: service, server: names.service })),
  ]);
  if (edited !== null) return edited;
  throw badRequest(
    `the database can't be added to the override file of ${projectName}`,
    `unless it has one already, write environment, depends_on and networks of ${service} as mappings, ` +
      `without aliases; ${byHand}`,
  );
}

/** The compose file, if one is needed, that lets a service with networks of its own reach the database. */
export function commonNetwork(
  { services, networks }: Project,
  { client, server }: { readonly client: string; readonly server: string },
): string[] {
  const { network_mode: mode, networks: joined = {} } = services[client] ?? {};
  if (mode !== undefined)
    throw badRequest(
      `service ${client} has network_mode ${mode}, so it could not reach the database`,
      'remove network_mode from its compose file, or name another service with --service',
    );
  const keys = Object.keys(joined);
  if (keys.length === 0 || keys.includes('default')) return [];
  // Other applications may be on an external network, so the database stays off it.
  const own = keys.find((key) => networks?.[key]?.external !== true);
  const [joiner, network] = own === undefined ? [client, 'default'] : [server, own];
  return [JSON.stringify({ services: { [joiner]: { networks: { [network]: {} } } } })];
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
