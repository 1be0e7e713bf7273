import type { ReachableService } from '../../model/assignment.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { linkAliasesOf } from '../decide/link-aliases.ts';
import { stackNamesOf } from '../lower/names.ts';
import { perProject } from '../state/per-project.ts';
import { get, servicesOfProject, type View } from '../state/view.ts';
import { isOfStack } from '../../model/services/service-kinds.ts';
import { isTemplate } from '../lower/templates.ts';

/** undefined if it is gone, or is being removed. */
export function reachableService(view: View, id: string): ReachableService | undefined {
  const service = get(view, 'service', id);
  return service === undefined || service.desired === 'removed'
    ? undefined
    : describeService(view, service);
}

const linksOf = perProject((view, projectName) => linkAliasesOf(servicesOfProject(view, projectName)));

function describeService(view: View, service: ServiceObject): ReachableService {
  const { id, name, projectName, addresses = [] } = service;
  const links = linksOf(view, projectName).get(name) ?? [];
  return {
    id,
    name,
    projectName,
    addresses,
    aliases: aliasesOf(service, links),
    ...soleNamesOf(service),
  };
}

/** Stacks are written for Swarm, where containers connect from the addresses of `tasks.NAME`. */
function soleNamesOf({
  replicas,
  places,
  spec,
  name,
}: ServiceObject): Pick<ReachableService, 'soleNames'> {
  if ((places?.length ?? replicas) !== 1 || isOfStack(spec)) return {};
  return {
    soleNames: [spec.container_name ?? name, spec.hostname ?? name].filter((one) => !isTemplate(one)),
  };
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
