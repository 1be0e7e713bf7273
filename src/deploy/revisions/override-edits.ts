import { AppError } from '../../base/app-error.ts';
import { wrongInput } from '../../base/error-fact.ts';
import { badRequest } from '../../base/bad-request.ts';
import {
  hostOfPasted,
  hostPattern,
  namedPortsOf,
  onlyPortOf,
  routesOf,
} from '../../model/ingress/routes.ts';
import type { Project, Service } from '../../model/project.ts';
import { type OverrideEdit, overrideEditSteps } from '../../model/revisions/override.ts';
import { withoutHost, withRoute } from '../../spec/print/edit-routes.ts';
import { checkServiceNames } from '../load-project.ts';
import { clientIn, databaseFor, withDatabase } from './add-database.ts';
import {
  databasesIn,
  withDatabaseImage,
  withDatabasesOf,
  withoutDatabase,
} from '../../spec/print/edit-databases.ts';
import { withVolume } from './add-volume.ts';
import { withoutStandby, withStandby } from './set-standby.ts';

type Present = {
  readonly projectName: string;
  readonly text: string;
  readonly formerOverride?: string | undefined;
  /** The project of the running revision; null if there is none. */
  readonly loadRunning: () => Promise<Project | null>;
  /** The TCP ports that the containers of a service expose, also through their image. */
  readonly exposedPorts?: (service: string) => Promise<readonly number[]>;
};

type Edited = {
  readonly text: string;
  /** The host that the edit adds. */
  readonly host?: string;
};

/** The override file after an edit. Errors: DAEMON_BAD_REQUEST, INGRESS_NO_ROUTE, CLI_NO_SUCH_SERVICE. */
export async function editedOverride(edit: OverrideEdit, present: Present): Promise<Edited> {
  if (edit.kind === 'replace') return { text: edit.text };
  if (edit.kind === 'add-database') {
    const running = { ...present, project: await present.loadRunning() };
    const client = edit.service ?? clientIn(running.project, present.projectName);
    const text = withDatabase(databaseFor({ kind: edit.database }, [client], running), running);
    return { text: withDatabasesOf(text, present.formerOverride ?? '', [edit.database]) };
  }
  if (edit.kind === 'set-database-image') return { text: upgradedOverride(edit, present) };
  if (edit.kind === 'set-standby') {
    if (edit.keys === null) return { text: withoutStandby(present) };
    return { text: withStandby(edit.keys, { ...present, project: await present.loadRunning() }) };
  }
  if (edit.kind === 'add-volume') {
    const project = await present.loadRunning();
    let { text } = present;
    for (const path of new Set(edit.paths))
      text = withVolume({ path, service: edit.service }, { ...present, text, project });
    return { text };
  }
  const { projectName } = present;
  if (edit.kind === 'remove-database') {
    const text = withoutDatabase(present.text, edit.database);
    if (text !== null) return { text };
    throw badRequest(
      `the override file of ${projectName} has no ${edit.database} database`,
      "if it is in the application's own compose file, remove it there",
    );
  }
  const host = hostOf(edit.host);
  if (edit.kind === 'remove-route') {
    const text = withoutHost(present.text, host);
    if (text !== null) return { text };
    throw new AppError({
      code: 'INGRESS_NO_ROUTE',
      message: `the override file of ${projectName} has no route for ${host}`,
      hint: "flotilla domain ls lists the routes; remove one of the application's own files there",
    });
  }
  const text = withRoute(present.text, {
    host,
    ...(await targetOf(edit, present)),
  });
  if (text !== null) return { text, host };
  throw badRequest(
    `the override file of ${projectName} has other routes for ${host}, or an alias where the route belongs`,
    `edit it yourself: ${overrideEditSteps(projectName)}`,
  );
}

/** The override file with another image for a database. Errors: DAEMON_BAD_REQUEST. */
export function upgradedOverride(
  edit: Parameters<typeof withDatabaseImage>[1],
  { projectName, text }: Pick<Present, 'projectName' | 'text'>,
): string {
  if (databasesIn(text).includes(edit.database)) return withDatabaseImage(text, edit);
  throw badRequest(
    `the override file of ${projectName} has no ${edit.database} database`,
    'for a database of your own compose file, see "Update the database" in docs/guide/databases.md',
  );
}

function hostOf(given: string): string {
  const host = hostOfPasted(given);
  if (hostPattern.test(host)) return host;
  throw badRequest(
    `${JSON.stringify(given.slice(0, 80))} is not a host name`,
    'write a name without a port or a path, such as shop.example.com',
  );
}

/** What is not given has to follow from the files without doubt. */
async function targetOf(
  given: { readonly service?: string | undefined; readonly port?: number | undefined },
  { projectName, loadRunning, exposedPorts }: Present,
): Promise<{ readonly service: string; readonly port: number; readonly isFollowing: boolean }> {
  const services = (await loadRunning())?.services ?? null;
  checkServiceNames(
    services && Object.keys(services),
    given.service === undefined ? [] : [given.service],
  );
  const all = Object.entries(services ?? {});
  const likely = [
    all.filter(([, one]) => routesOf(one).length > 0),
    all.filter(([, one]) => portsOf(one).length > 0),
    all,
  ].find((some) => some.length > 0);
  const names = (likely ?? []).map(([name]) => name);
  const service = given.service ?? (names.length === 1 ? names[0] : undefined);
  if (service === undefined)
    throw services === null
      ? badRequest(
          `${projectName} is not deployed, so its services are not known`,
          'add --service and --port',
        )
      : badRequest(
          `${projectName} has several services: ${names.join(', ')}`,
          'name one with --service',
        );
  const named = all.flatMap(([name, one]) => (name === service ? portsOf(one) : []));
  const ports = named.length > 0 ? named : [...new Set(await exposedPorts?.(service))];
  const port = given.port ?? (ports.length === 1 ? ports[0] : undefined);
  if (port !== undefined)
    return { service, port, isFollowing: port === onlyPortOf(services?.[service]) };
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: `service ${service} names ${ports.length === 0 ? 'no port' : `several ports: ${ports.join(', ')}`}`,
    hint: 'add --port with the port that its program listens on, inside the container',
    fact: wrongInput('--port'),
  });
}

/** The ports of its routes, or else those that it publishes or exposes over TCP. */
function portsOf(service: Service): number[] {
  const routed = routesOf(service).map((one) => one.port);
  return routed.length > 0 ? [...new Set(routed)] : namedPortsOf(service);
}
