import type { ContainerSummary } from '../../api/containers.ts';
import { isAppError } from '../../base/app-error.ts';
import { slotNameOf } from '../../model/services/names.ts';
import type { Filters } from '../filters.ts';

export const containerFilters: readonly string[] = [
  'ancestor',
  'before',
  'exited',
  'expose',
  'health',
  'id',
  'is-task',
  'isolation',
  'label',
  'name',
  'network',
  'publish',
  'since',
  'status',
  'volume',
];

export const containerStates: readonly string[] = [
  'created',
  'running',
  'paused',
  'restarting',
  'removing',
  'exited',
  'dead',
];

/** Finds the objects that filters name. */
type Lookup = {
  readonly container: (name: string) => Promise<{ readonly Created: string }>;
  readonly image: (name: string) => Promise<{ readonly Id: string }>;
};

/** As in Docker, these filters also select containers that don't run. */
export function includesStopped(filters: Filters): boolean {
  return ['status', 'before', 'since'].some((one) => filters.has(one));
}

/** The filters `network` and `volume` need containers with `details`. */
export async function containerMatcher(
  filters: Filters,
  lookup: Lookup,
): Promise<(container: ContainerSummary) => boolean> {
  filters.checkOneOf('status', containerStates);
  filters.checkOneOf('health', ['none', 'starting', 'healthy', 'unhealthy']);
  filters.check('exited', (one) => /^-?\d+$/.test(one), 'an exit code');
  for (const name of ['expose', 'publish'])
    filters.check(name, (one) => portRange(one) !== null, 'a port, such as 80, 80/udp or 8000-8010');
  const isTask = filters.flag('is-task');
  const timesOf = (filter: string): Promise<number[]> =>
    Promise.all(
      filters.values(filter).map(async (one) => Date.parse((await lookup.container(one)).Created)),
    );
  const sinceMs = Math.max(...(await timesOf('since')));
  const beforeMs = Math.min(...(await timesOf('before')));
  const ancestors = await Promise.all(filters.values('ancestor').map((one) => ancestorOf(one, lookup)));
  return (one) =>
    filters.matchesLabels(one.labels) &&
    filters.matches('name', ...namesOf(one)) &&
    // An empty variable in `id=$ID` must not select all containers.
    filters.some('id', (prefix) => prefix !== '' && one.id.startsWith(prefix)) &&
    filters.equals('status', one.state) &&
    filters.equals('health', one.health) &&
    filters.some('exited', (code) => one.state === 'exited' && Number(code) === one.exitCode) &&
    filters.some('ancestor', () => ancestors.includes(one.imageId) || ancestors.includes(one.image)) &&
    matchesPorts(one, filters) &&
    filters.equals('volume', ...volumesOf(one)) &&
    filters.some('network', (network) => isOnNetwork(one, network)) &&
    (isTask === undefined || isTask === 'com.docker.swarm.task.id' in one.labels) &&
    one.createdMs > sinceMs &&
    one.createdMs < beforeMs;
}

/** The ID of an image. If no image has the name any more, containers may still have been created with that name. */
function ancestorOf(name: string, lookup: Lookup): Promise<string> {
  return lookup.image(name).then(
    (image) => image.Id,
    (error: unknown) => (isAppError(error) ? name : Promise.reject(error)),
  );
}

/** Scripts for Swarm find containers by the name of their task. */
function namesOf({ name, labels, slot }: ContainerSummary): string[] {
  const { 'com.docker.swarm.service.name': service, 'com.docker.swarm.task.name': task = name } = labels;
  const names = service === undefined ? [name, task] : [name, task, slotNameOf(service, slot ?? 1)];
  return names.flatMap((one) => [one, `/${one}`]);
}

function volumesOf({ mounts, details }: ContainerSummary): string[] {
  return [
    ...mounts,
    ...(details?.mounts ?? []).flatMap((one) => [one.Name ?? one.Source, one.Destination]),
  ];
}

function isOnNetwork({ networks, details }: ContainerSummary, network: string): boolean {
  return (
    networks.includes(network) ||
    network === details?.networkMode ||
    Object.entries(details?.networks ?? {}).some(
      ([name, { NetworkID }]) => name === network || NetworkID.startsWith(network),
    )
  );
}

/** `publish` is about ports of the host, `expose` about those of the container. With both, either is enough. */
function matchesPorts({ ports }: ContainerSummary, filters: Filters): boolean {
  const hasPort = (filter: string, side: 'hostPort' | 'containerPort'): boolean =>
    filters.values(filter).some((text) => {
      const range = portRange(text);
      return ports.some(
        ({ [side]: port, protocol }) =>
          protocol === range?.protocol && port !== null && range.first <= port && port <= range.last,
      );
    });
  return (
    (!filters.has('publish') && !filters.has('expose')) ||
    hasPort('publish', 'hostPort') ||
    hasPort('expose', 'containerPort')
  );
}

/** `80`, `8000-8010/udp`. */
function portRange(text: string): { first: number; last: number; protocol: string } | null {
  const [, first, last = first, protocol = 'tcp'] = /^(\d+)(?:-(\d+))?(?:\/(\w+))?$/.exec(text) ?? [];
  const range = { first: Number(first), last: Number(last), protocol };
  return range.first <= range.last && range.last <= 65_535 ? range : null;
}
