import type { Diagnostic } from '../../base/diagnostic.ts';
import type { Queries } from '../../manager/queries.ts';
import { isContainerId, namedContainersOf } from '../../model/services/borrowed.ts';
import type { Service } from '../../model/project.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { taskNamed } from './summaries.ts';
import { AppError } from '../../base/app-error.ts';
import { noSuch } from '../../base/error-fact.ts';
import { defaultNetwork } from '../../model/standalone.ts';

type Named = readonly [name: string, service: Service];

/**
 * `container:NAME` in `network_mode`, `pid`, `ipc` or `volumes_from` needs that container. It may also belong to a
 * service of the same application. Errors: DAEMON_CONTAINER_NOT_FOUND.
 * `isOnlyCreated`: as in Docker, the ID in `network_mode` is only checked at the start. An updater removes a container
 * before it creates the copy, so refusing that copy would lose the settings.
 */
export function missingContainers(
  queries: Queries,
  projectName: string,
  services: readonly Named[],
  { isOnlyCreated = false } = {},
): Diagnostic[] {
  const isOwn = (reference: string): boolean =>
    services.some(
      ([name, { container_name }]) =>
        container_name === reference || reference.startsWith(`${projectName}-${name}-`),
    );
  return services.flatMap(([name, service]) =>
    namedContainersOf(service).flatMap(({ key, reference }): Diagnostic[] => {
      if (isOnlyCreated && key === 'network_mode' && isContainerId(reference)) return [];
      if (isOwn(reference) || ownerNamed(queries, reference) !== null) return [];
      return [
        {
          severity: 'error',
          code: 'DAEMON_CONTAINER_NOT_FOUND',
          ...noSuch('container', reference),
          hint: 'flotilla ps -a lists all containers',
          line: 0,
          column: 0,
          path: `services.${name}.${key}`,
        },
      ];
    }),
  );
}

/**
 * As in Docker, a standalone container refers to the owners of its namespaces by ID, so these can be renamed, and to
 * linked containers by name. Errors: DAEMON_CONTAINER_NOT_FOUND for a link on the default network.
 */
export function withResolvedContainers(queries: Queries, service: Service): Service {
  const owners = namedContainersOf(service).flatMap(({ key, reference }) => {
    const owner = key.startsWith('volumes_from') ? null : ownerNamed(queries, reference);
    return owner === null ? [] : [[key, `container:${owner.containerId}`]];
  });
  const { external_links: links, networks = {} } = service;
  const isLinked = links !== undefined && Object.keys(networks).join() === defaultNetwork;
  return {
    ...service,
    ...Object.fromEntries(owners),
    ...(isLinked ? { external_links: links.map((one) => resolvedLink(queries, one)) } : {}),
  };
}

function resolvedLink(queries: Queries, link: string): string {
  const [reference = '', alias = reference] = link.split(':');
  const target = ownerNamed(queries, reference);
  if (target !== null)
    return target.containerName === reference ? link : `${target.containerName}:${alias}`;
  throw new AppError({
    code: 'DAEMON_CONTAINER_NOT_FOUND',
    message: `could not get container for ${reference}: No such container: ${reference}`,
    hint: 'flotilla ps -a lists all containers',
  });
}

/** The store knows a container for a moment after `rm` has returned. */
function ownerNamed(queries: Queries, reference: string): TaskObject | null {
  return taskNamed(queries, reference, (one) => one.desired !== 'removed');
}
