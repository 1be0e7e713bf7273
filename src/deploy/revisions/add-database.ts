import { badRequest } from '../../base/bad-request.ts';
import { databaseFile, databaseNames } from '../../init/databases.ts';
import { routesOf } from '../../model/ingress/routes.ts';
import type { Project } from '../../model/project.ts';
import type { OverrideEdit } from '../../model/revisions/override.ts';
import { withAdditions } from '../../spec/print/add-to-file.ts';
import { checkServiceNames } from '../load-project.ts';

type Present = {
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
      `add a further database by hand: ${byHand}`,
    );
  const service = given ?? clientIn(project, projectName);
  checkServiceNames(project && Object.keys(project.services), [service]);
  if (project?.services[service]?.environment?.[names.variable])
    throw badRequest(
      `service ${service} has ${names.variable} already, and would lose the database that it names`,
      `first remove the variable from the compose file, or with: flotilla env rm ${projectName} ${names.variable}`,
    );
  const edited = withAdditions(text, [databaseFile(database, service)]);
  if (edited !== null) return edited;
  throw badRequest(
    `the override file of ${projectName} has such a database, or a list or an alias where its keys belong`,
    `write environment and depends_on of ${service} as mappings: ${byHand}`,
  );
}

/** The service that is the application itself. */
function clientIn(project: Project | null, projectName: string): string {
  if (project === null)
    throw badRequest(`${projectName} is not deployed, so its services are not known`, 'add --service');
  const databases = Object.values(databaseNames).map((one) => one.service);
  const all = Object.entries(project.services).filter(([name]) => !databases.includes(name));
  const likely = [
    all.filter(([, one]) => one.build !== undefined),
    all.filter(([, one]) => routesOf(one).length > 0),
    all,
  ].find((some) => some.length > 0);
  const names = (likely ?? []).map(([name]) => name);
  if (names.length === 1 && names[0] !== undefined) return names[0];
  throw badRequest(
    `${projectName} has several services: ${Object.keys(project.services).sort().join(', ')}`,
    'name one with --service',
  );
}
