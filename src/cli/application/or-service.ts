import { inspectContainer } from '../../api/containers.ts';
import { listServices } from '../../api/services.ts';
import { isAppError } from '../../base/app-error.ts';
import { usage } from '../compose/options.ts';
import type { ApiClient, CliContext } from '../context.ts';
import type { Parsed } from '../define-command.ts';
import { isMachineGiven } from '../remote/contexts.ts';
import { applicationOf } from './application.ts';
import { findLink, type Link } from './links.ts';
import { followLink, leaveLink } from './server.ts';
import { note } from '../remote/announce.ts';
import { projectLabel } from '../../model/services/compose-labels.ts';
import { orNull } from './or-null.ts';

/**
 * For the commands that take containers or services: finds the application whose services `names` are. No names mean
 * all of its services. null: they are containers. Afterwards, `context.daemon()` reaches the machine that has them.
 */
export async function applicationOfServices(
  context: CliContext,
  names: readonly string[],
  options: Parsed['options'],
): Promise<string | null> {
  const isGiven = options['projectName'] !== undefined;
  const project = isGiven
    ? await applicationOf(context, options)
    : context.isCalledDocker === true
      ? null
      : await ofDirectory(context, names);
  if (project === null && names.length === 0)
    throw usage("missing required argument 'container'", 'name a container, or an application with -p');
  return project;
}

async function ofDirectory(context: CliContext, names: readonly string[]): Promise<string | null> {
  const link = findLink(context);
  if (link !== null) return ofLink(context, link, names);
  if ((await containersNamed(await context.daemon(), names)).length > 0) return null;
  return (await findServices(context, names))?.project ?? null;
}

/** The services of the linked application come first, then the containers that `ps` lists, then the server's. */
async function ofLink(
  context: CliContext,
  link: Link,
  names: readonly string[],
): Promise<string | null> {
  const isRedirected = !isMachineGiven(context.env) && link.server !== null;
  const own = isRedirected ? await context.daemonIfRunning().catch(orNull) : null;
  const ownContainers = own === null ? [] : await containersNamed(own, names);
  const found = await findServices(context, names).catch((error: unknown) => {
    if (ownContainers.length === 0 || !isAppError(error)) throw error;
    note(
      context,
      `warning: using the container on ${placeOf(own)}, because the linked server can't be asked: ${error.message}`,
    );
    return null;
  });
  if (found?.hasAll !== true && ownContainers.length > 0) {
    leaveLink(context);
    return null;
  }
  if (found === null) return null;
  const client = await context.daemon();
  const containers = await containersNamed(client, names);
  if (!found.hasAll && containers.length > 0) return null;
  const others = [...ownContainers, ...containers].filter(
    (one) => one.project !== found.project || one.place !== placeOf(client),
  );
  for (const { name, place, id } of new Map(others.map((one) => [one.id, one])).values())
    note(
      context,
      `note: ${name} means the service of ${found.project}; for the container ${name} on ${place}, use its ID ${id}`,
    );
  return found.project;
}

/** The application of the directory, if any of these names is one of its services. */
async function findServices(
  context: CliContext,
  names: readonly string[],
): Promise<{ readonly project: string; readonly hasAll: boolean } | null> {
  followLink(context);
  const project = await applicationOf(context, {}).catch(orNull);
  if (project === null) return null;
  const services = (await (await context.daemon()).call(listServices, { project }).catch(orNull)) ?? [];
  const isService = (name: string): boolean => services.some((one) => one.serviceName === name);
  const hasAll = names.every(isService);
  return services.length > 0 && (hasAll || names.some(isService)) ? { project, hasAll } : null;
}

function placeOf(client: ApiClient | null): string {
  return client?.machine?.title ?? 'this machine';
}

/** `db` may be the beginning of an ID by chance, so a word of that length only counts as a container's name. */
const chanceLengthMax = 4;

type Container = Readonly<Record<'name' | 'id' | 'project' | 'place', string>>;

async function containersNamed(client: ApiClient, names: readonly string[]): Promise<Container[]> {
  const containers: Container[] = [];
  for (const name of names) {
    const found = await client.call(inspectContainer, { name }).catch(orNull);
    if (found === null || (name.length <= chanceLengthMax && found.Name !== `/${name}`)) continue;
    const project = found.Config.Labels[projectLabel] ?? '';
    containers.push({ name, id: found.Id.slice(0, 12), project, place: placeOf(client) });
  }
  return containers;
}
