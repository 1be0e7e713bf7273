import { derived } from '../../base/derived.ts';
import type { ServiceObject, ServiceRefs } from '../../model/objects.ts';
import { isStandalone } from '../../model/standalone.ts';
import { isTemplate, volumeIdsOf } from '../lower/templates.ts';
import { allOf, tasksOfService, type View } from '../state/view.ts';
import { knownVersions } from './versions.ts';
import { isVacant } from './facts.ts';

type Kind = keyof ServiceRefs;

const idsOf = derived((byKey: ServiceRefs[Kind]) => new Set(Object.values(byKey)));

/**
 * Services whose containers use a network, volume, secret or config, now or soon. Stopped services count, because their
 * containers still exist. A vacant service holds no network or volume: it is removed with them.
 */
export function servicesUsing(view: View, kind: Kind, id: string): ServiceObject[] {
  return allOf(view, 'service').filter(
    (service) => service.desired !== 'removed' && refersTo(view, service, kind, id),
  );
}

export function hasUsers(view: View, kind: Kind, id: string): boolean {
  return servicesUsing(view, kind, id).length > 0;
}

function refersTo(view: View, service: ServiceObject, kind: Kind, id: string): boolean {
  if ((kind === 'networks' || kind === 'volumes') && isVacant(service)) return false;
  // `network connect` only changes the container.
  const isConnected =
    kind === 'networks' &&
    tasksOfService(view, service.id).some(
      (task) => task.desired !== 'removed' && task.attachments.some((one) => one.networkId === id),
    );
  if (isConnected) return true;
  return knownVersions(service).some(
    ({ refs, specHash }) =>
      (idsOf(refs[kind]).has(id) || (kind === 'volumes' && isMadeFor(view, service, refs, id))) &&
      (specHash === service.specHash ||
        tasksOfService(view, service.id).some((task) => task.specHash === specHash)),
  );
}

/** Whether one of the service's templates names this volume for one of its containers. */
function isMadeFor(
  view: View,
  { id: serviceId }: ServiceObject,
  refs: ServiceRefs,
  id: string,
): boolean {
  return (
    Object.values(refs.volumes).some(isTemplate) &&
    tasksOfService(view, serviceId).some((task) => volumeIdsOf(refs, task).includes(id))
  );
}

/** `user (app, worker), other (db), container proxy` */
export function userNames(services: readonly ServiceObject[]): string {
  return [...Map.groupBy(services, (one) => one.projectName)]
    .map(([projectName, list]) => {
      const names = list
        .map((one) => one.name)
        .sort()
        .join(', ');
      return isStandalone(projectName) ? `container ${names}` : `${projectName} (${names})`;
    })
    .sort()
    .join(', ');
}
