import { derived } from '../../base/derived.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { servicesOfProject, servicesOnNetwork, type View } from '../state/view.ts';
import { namespaceServices } from './namespaces.ts';
import { networksOfService, spansNodes } from './spans.ts';

/**
 * Services that have to run on the same node: those that share namespaces, and those on a common network that
 * does not span nodes; transitively. Global services run on every node and are excluded.
 * Sorted by id.
 */
export function neighboursOf(view: View, service: ServiceObject): ServiceObject[] {
  const found = new Map([[service.id, service]]);
  const seenNetworks = new Set<string>();
  for (const one of found.values()) {
    if (isGlobal(one)) continue;
    for (const other of directNeighbours(view, one, seenNetworks))
      if (other.desired !== 'removed' && !isGlobal(other)) found.set(other.id, other);
  }
  found.delete(service.id);
  return [...found.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** One container on each node. */
export function isGlobal({ spec }: Pick<ServiceObject, 'spec'>): boolean {
  return spec.deploy?.mode === 'global' || spec.deploy?.mode === 'global-job';
}

function directNeighbours(
  view: View,
  service: ServiceObject,
  seenNetworks: Set<string>,
): ServiceObject[] {
  const networks = networksOfService(view, service).filter(
    (one) => !seenNetworks.has(one.id) && !spansNodes(view, one),
  );
  for (const { id } of networks) seenNetworks.add(id);
  return [
    ...networks.flatMap((network) => servicesOnNetwork(view, network.id)),
    ...(sharersOf(view, service.projectName).get(service.name) ?? []),
    ...namespaceServices(service.spec).flatMap(({ serviceName }) =>
      servicesOfProject(view, service.projectName).filter((one) => one.name === serviceName),
    ),
  ];
}

const sharersByProject = derived(
  (_: object) => new Map<string, ReadonlyMap<string, readonly ServiceObject[]>>(),
);

/** The services of a project that join namespaces, by the name of the service that has them. */
function sharersOf(view: View, projectName: string): ReadonlyMap<string, readonly ServiceObject[]> {
  const projects = sharersByProject(view.tables.service);
  const known = projects.get(projectName);
  if (known !== undefined) return known;
  const sharers = new Map<string, readonly ServiceObject[]>();
  for (const one of servicesOfProject(view, projectName))
    for (const { serviceName } of namespaceServices(one.spec))
      sharers.set(serviceName, [...(sharers.get(serviceName) ?? []), one]);
  projects.set(projectName, sharers);
  return sharers;
}
