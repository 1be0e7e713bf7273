import { inspectContainer } from '../../api/containers.ts';
import { listServices } from '../../api/services.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { hideSecrets } from '../../base/hide-secrets.ts';
import { shellWord } from '../../base/shell-word.ts';
import { usage } from '../compose/options.ts';
import type { ApiClient, CliContext } from '../context.ts';
import type { Parsed } from '../define-command.ts';
import { currentContextName, isMachineGiven } from '../remote/contexts.ts';
import { applicationOf } from './application.ts';
import { findLink, type Link } from './links.ts';
import { followLink, leaveLink, optionFor } from './server.ts';
import { note } from '../remote/announce.ts';
import { projectLabel } from '../../model/services/compose-labels.ts';
import { chanceLengthMax } from '../service-names.ts';
import { orNull } from './or-null.ts';

/**
 * For the commands that take containers or services: finds the application whose services `names` are. No names mean
 * all of its services. null: they are containers. Afterwards, `context.daemon()` reaches the machine that has them.
 * Errors: CLI_USAGE, CLI_NO_SUCH_SERVICE, CLI_OTHER_APPLICATION.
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
  if (project !== null && context.commandName === 'exec')
    await (await import('./check-part.ts')).checkPart(context);
  return project;
}

async function ofDirectory(context: CliContext, names: readonly string[]): Promise<string | null> {
  const link = findLink(context);
  if (link !== null) return ofLink(context, link, names);
  if ((await containersNamed(await context.daemon(), names)).length > 0) return null;
  return (await findServices(context, names))?.project ?? null;
}

/**
 * The services of the linked application come first, then the containers that `ps` lists, then the server's. Only
 * `logs` takes a name that fits both a service and a container of another machine.
 */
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
    return asContainers(context, names);
  }
  if (found === null) return asContainers(context, names);
  const containers = await containersNamed(await context.daemon(), names);
  if (!found.hasAll && containers.length > 0) return asContainers(context, names);
  const elsewhere = ownContainers.filter(({ id }) => containers.every((one) => one.id !== id));
  if (own !== null && elsewhere[0] !== undefined && context.commandName !== 'logs')
    throw await ambiguity(context, { project: found.project, own, container: elsewhere[0] });
  const others = [...elsewhere, ...containers.filter((one) => one.project !== found.project)];
  for (const { name, place, id } of others)
    note(
      context,
      `note: ${name} means the service of ${found.project}; for the container ${name} on ${place}, use its ID ${id}`,
    );
  return found.project;
}

/** Takes the names for containers, unless the daemon would take a short one for the beginning of an ID. */
async function asContainers(context: CliContext, names: readonly string[]): Promise<null> {
  const short = names.filter((name) => name.length <= chanceLengthMax);
  const found = (await containersFor(await context.daemon(), short)).find((one) => one.isByChance);
  if (found === undefined) return null;
  throw new AppError({
    code: 'CLI_NO_SUCH_SERVICE',
    message: `no such service: ${found.name}`,
    hint: `for the container whose ID begins like that, write ${found.id}`,
  });
}

/** The refusal of a name that fits a service of the linked server, and a container that the client `own` has. */
async function ambiguity(
  context: CliContext,
  {
    project,
    own,
    container,
  }: { readonly project: string; readonly own: ApiClient; readonly container: Container },
): Promise<AppError> {
  const { name, id, place } = container;
  const { commandName, words = [] } = context;
  const server = placeOf(await context.daemon());
  const typed = words.slice(words[0] === commandName ? 1 : 0);
  const hasSecret = hideSecrets(typed).some((one, index) => one !== typed[index]);
  const rest = (word: string): string =>
    hasSecret ? `${word} …` : typed.with(typed.indexOf(name), word).map(shellWord).join(' ');
  // That machine may have such a service, too, which would come first.
  const isHidden = container.project !== project && (await servicesOf(own, project)).includes(name);
  const option = optionFor(currentContextName({ ...context.env, DOCKER_CONTEXT: '', DOCKER_HOST: '' }));
  const ofContainer = ['flotilla', option, commandName, rest(isHidden ? id : name)];
  const ofService = ['flotilla', commandName, '-p', project, rest(name)];
  return usage(
    `${name} is both a container on ${place} and a service of ${project} on ${server}; nothing was done`,
    `for the container: ${ofContainer.join(' ')}\nfor the service: ${ofService.join(' ')}`,
  );
}

/** The application of the directory, if any of these names is one of its services. */
async function findServices(
  context: CliContext,
  names: readonly string[],
): Promise<{ readonly project: string; readonly hasAll: boolean } | null> {
  followLink(context);
  const project = await applicationOf(context, {}).catch(orNull);
  if (project === null) return null;
  const services = await servicesOf(await context.daemon(), project);
  const isService = (name: string): boolean => services.includes(name);
  const hasAll = names.every(isService);
  return services.length > 0 && (hasAll || names.some(isService)) ? { project, hasAll } : null;
}

async function servicesOf(client: ApiClient, project: string): Promise<string[]> {
  return ((await client.call(listServices, { project }).catch(orNull)) ?? []).map(
    (one) => one.serviceName,
  );
}

function placeOf(client: ApiClient | null): string {
  return client?.machine?.title ?? 'this machine';
}

type Container = Readonly<Record<'name' | 'id' | 'project' | 'place', string>> & {
  /** The name is only the beginning of its ID, and a short one. */
  readonly isByChance: boolean;
};

async function containersNamed(client: ApiClient, names: readonly string[]): Promise<Container[]> {
  return (await containersFor(client, names)).filter((one) => !one.isByChance);
}

/** Lists the containers that the daemon would take for these names. */
async function containersFor(client: ApiClient, names: readonly string[]): Promise<Container[]> {
  const containers: Container[] = [];
  for (const name of names) {
    const found = await client.call(inspectContainer, { name }).catch(orNull);
    if (found === null) continue;
    const project = found.Config.Labels[projectLabel] ?? '';
    const isByChance = name.length <= chanceLengthMax && found.Name !== `/${name}`;
    containers.push({ name, id: found.Id.slice(0, 12), project, place: placeOf(client), isByChance });
  }
  return containers;
}
