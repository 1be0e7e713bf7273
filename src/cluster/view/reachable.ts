import { derived } from '../../base/derived.ts';
import type { ReachableService } from '../../model/assignment.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { linkAliasesOf } from '../decide/link-aliases.ts';
import { stackNamesOf } from '../lower/names.ts';
import { perProject } from '../state/per-project.ts';
import { get, servicesOfProject, servicesOnNetwork, type View } from '../state/view.ts';

/**
 * The services with a virtual address on one of these networks, regardless of the nodes of their tasks.
 * Sorted by ID.
 */
export function reachableServices(view: View, networkIds: Iterable<string>): ReachableService[] {
  const found = new Map<string, ServiceObject>();
  for (const networkId of networkIds)
    for (const service of servicesOnNetwork(view, networkId))
      if (hasAddressOn(service, networkId)) found.set(service.id, service);
  return [...found.values()]
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .map((one) => describeService(view, one));
}

/** undefined unless it has a virtual address on one of these networks. */
export function reachableService(
  view: View,
  id: string,
  networkIds: ReadonlySet<string>,
): ReachableService | undefined {
  const service = get(view, 'service', id);
  if (service === undefined || service.desired === 'removed') return undefined;
  return service.addresses?.some((one) => networkIds.has(one.networkId)) === true
    ? describeService(view, service)
    : undefined;
}

const linksOf = perProject((view, projectName) => linkAliasesOf(servicesOfProject(view, projectName)));
/** By the names that others link it as. Many nodes get the same one. */
const described = derived((_: ServiceObject) => new Map<string, ReachableService>());

function describeService(view: View, service: ServiceObject): ReachableService {
  const { id, name, projectName, addresses = [] } = service;
  const links = linksOf(view, projectName).get(name) ?? [];
  const known = described(service);
  const one = known.get(links.join()) ?? {
    id,
    name,
    projectName,
    addresses,
    aliases: aliasesOf(service, links),
  };
  known.set(links.join(), one);
  return one;
}

function hasAddressOn({ desired, addresses }: ServiceObject, networkId: string): boolean {
  return desired !== 'removed' && (addresses ?? []).some((one) => one.networkId === networkId);
}

function aliasesOf(service: ServiceObject, links: readonly string[]): Record<string, readonly string[]> {
  const found: Record<string, readonly string[]> = {};
  const inStack = stackNamesOf({ ...service, serviceName: service.name }, service.spec).slice(0, -1);
  for (const [key, networkId] of Object.entries(service.refs.networks)) {
    const names = [...(service.spec.networks?.[key]?.aliases ?? []), ...links, ...inStack];
    if (names.length > 0) found[networkId] = names;
  }
  return found;
}

export function isSameService(a: ReachableService, b: ReachableService): boolean {
  return (
    a.id === b.id &&
    a.addresses === b.addresses &&
    JSON.stringify(a.aliases) === JSON.stringify(b.aliases)
  );
}
