import { isUp } from '../../model/container.ts';
import { type ContainerSummary, listContainers } from '../../api/containers.ts';
import { AppError } from '../../base/app-error.ts';
import { oneOffLabel } from '../../model/services/compose-labels.ts';
import type { ApiClient } from '../context.ts';
import { checkServices, type ProjectName } from './project-name.ts';

/** The containers of a service, without those of `compose run`. Errors: CLI_NO_SUCH_SERVICE. */
export async function containersOf(
  client: ApiClient,
  project: ProjectName,
  service: string,
): Promise<readonly ContainerSummary[]> {
  await checkServices(client, project, [service]);
  const all = await client.call(listContainers, { project: project.name, all: true });
  return all.filter((one) => one.serviceName === service);
}

/**
 * The containers of services, also those of `compose run`. Without names, it takes all services in the files.
 * Errors: CLI_NO_SUCH_SERVICE.
 */
export async function withOneOffs(
  client: ApiClient,
  project: ProjectName,
  services: readonly string[],
): Promise<readonly ContainerSummary[]> {
  const all = await client.call(listContainers, { project: project.name, all: true });
  if (services.length === 0)
    return all.filter((one) => project.serviceNames?.includes(sourceOf(one)) !== false);
  const isOf = (one: ContainerSummary, service: string): boolean =>
    [one.serviceName, sourceOf(one)].includes(service);
  await checkServices(
    client,
    project,
    services.filter((service) => !all.some((one) => isOf(one, service))),
  );
  return all.filter((one) => services.some((service) => isOf(one, service)));
}

/** Whether `compose run` has created it. NOTE: containers on other nodes are listed without labels. */
export function isOneOff(one: ContainerSummary): boolean {
  return one.labels[oneOffLabel] === 'True' || sourceOf(one) !== (one.serviceName ?? '');
}

/** The service in the file: a container of `compose run` has a service of its own. */
export function sourceOf({ serviceName }: ContainerSummary): string {
  return serviceName?.replace(/-run-[0-9a-f]{12}$/, '') ?? '';
}

/** The first container of a service, running or not, or that with the number `index`. Errors: CLI_NO_CONTAINER. */
export async function someContainer(
  client: ApiClient,
  project: ProjectName,
  choice: Choice,
): Promise<ContainerSummary> {
  return chosenFrom(await containersOf(client, project, choice.service), choice)[0];
}

type Choice = { readonly service: string; readonly index: number | null };

/** All of the containers in the order of their numbers, or that with the number `index`. Errors: CLI_NO_CONTAINER. */
export function chosenFrom(
  containers: readonly ContainerSummary[],
  { service, index }: Choice,
): readonly [ContainerSummary, ...ContainerSummary[]] {
  const [first, ...others] = containers
    .filter(({ slot }) => index === null || slot === index)
    .sort((a, b) => (a.slot ?? 0) - (b.slot ?? 0));
  if (first !== undefined) return [first, ...others];
  throw new AppError({
    code: 'CLI_NO_CONTAINER',
    message: `service "${service}" has no container${index === null ? '' : ` #${index}`}`,
    fact: index === null ? { kind: 'no-container', service } : undefined,
    hint: 'flotilla compose ps -a',
  });
}

/**
 * The first running container of a service, or else one of `compose run`, or that with the number `index`. One that is
 * unhealthy, or whose node is down, is the last choice.
 * Errors: CLI_NO_CONTAINER.
 */
export async function runningContainer(
  client: ApiClient,
  project: ProjectName,
  { service, index }: Choice,
): Promise<ContainerSummary> {
  const all = (await withOneOffs(client, project, [service])).filter(isUp);
  const running = all
    .filter((one) => one.serviceName === service)
    .sort((a, b) => (a.slot ?? 0) - (b.slot ?? 0));
  const reached = running.filter((one) => one.error?.code !== 'CLUSTER_NODE_DOWN');
  const first = reached.find((one) => one.health !== 'unhealthy') ?? reached[0] ?? running[0] ?? all[0];
  const found = index === null ? first : running.find((one) => one.slot === index);
  if (found !== undefined) return found;
  throw new AppError({
    code: 'CLI_NO_CONTAINER',
    message:
      index === null
        ? `service "${service}" is not running`
        : `service "${service}" is not running container #${index}`,
    hint: 'flotilla compose ps -a',
  });
}
