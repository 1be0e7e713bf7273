import { inspectContainer } from '../../api/containers.ts';
import { listServices } from '../../api/services.ts';
import { isAppError } from '../../base/app-error.ts';
import { usage } from '../compose/options.ts';
import type { ApiClient, CliContext } from '../context.ts';
import type { Parsed } from '../define-command.ts';
import { isMachineGiven } from '../remote/contexts.ts';
import { applicationOf } from './application.ts';
import { findLink, followLink } from './links.ts';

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
  if (!isMachineGiven(context.env) && findLink(context)?.server != null) {
    // The containers that `ps` lists come first.
    const own = await context.daemonIfRunning().catch(orNull);
    if (own !== null && (await hasContainer(own, names))) return null;
    followLink(context);
  }
  const client = await context.daemon();
  if (await hasContainer(client, names)) return null;
  const project = await applicationOf(context, {}).catch(orNull);
  if (project === null) return null;
  const services = (await client.call(listServices, { project }).catch(orNull)) ?? [];
  const isService = (name: string): boolean => services.some((one) => one.serviceName === name);
  return services.length > 0 && (names.length === 0 || names.some(isService)) ? project : null;
}

/** `db` may be the beginning of an ID by chance, so a word of that length only counts as a container's name. */
const chanceLengthMax = 4;

async function hasContainer(client: ApiClient, names: readonly string[]): Promise<boolean> {
  for (const name of names) {
    const found = await client.call(inspectContainer, { name }).catch(orNull);
    if (found !== null && (name.length > chanceLengthMax || found.Name === `/${name}`)) return true;
  }
  return false;
}

/** Turns a refusal into null. The command then takes the names for containers, and reports its own error. */
function orNull(error: unknown): null {
  if (
    isAppError(error) &&
    !['CLI_REMOTE', 'CLI_DAEMON_NOT_STARTED', 'OS_DAEMON_START'].includes(error.code)
  )
    return null;
  throw error;
}
