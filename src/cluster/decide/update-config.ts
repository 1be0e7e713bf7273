import { writesBorrowedVolumes } from '../../model/services/borrowed.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { networkKindOf } from '../../model/services/service-kinds.ts';
import type { TaskImage } from '../../model/task-object.ts';
import { databaseOf, hasDatabaseAt, type ServiceFacts } from '../../model/data/database-server.ts';
import type { Service } from '../../model/project.ts';
import { routesOf } from '../../model/ingress/routes.ts';
import type { ProjectGraph } from './facts.ts';
import { namespaceServices } from './namespaces.ts';
import { isWrittenOutside } from '../../model/data/mount-kinds.ts';

export type UpdateOrder = 'start-first' | 'stop-first';

/**
 * The order in which the old container stops and the new one starts, and why: as in the file, or as the
 * service permits.
 */
export function updateOrderOf(
  project: Pick<ProjectGraph, 'services'>,
  service: Pick<ServiceObject, 'projectName' | 'name' | 'spec'>,
  image: TaskImage | undefined,
  isRollback: boolean,
): { readonly order: UpdateOrder; readonly reason: string } {
  const { deploy } = service.spec;
  const forUpdates = deploy?.update_config?.order;
  // Two copies that must not overlap in an update must not in its rollback either.
  const asked = isRollback
    ? (deploy?.rollback_config?.order ?? (forUpdates === 'stop-first' ? forUpdates : undefined))
    : forUpdates;
  if (asked === 'start-first' && wouldShareDatabase({ ...service, imageCommand: image }))
    return { order: 'stop-first', reason: "two database servers would destroy each other's files" };
  if (asked === 'start-first' || asked === 'stop-first')
    return { order: asked, reason: 'set in the compose file' };
  const reason = reasonForStopFirst(project, service, image);
  const sign = hasHealthcheck(service.spec, image)
    ? 'it has a health check'
    : 'the port of its route shows when it is ready';
  return reason === null
    ? { order: 'start-first', reason: `${sign}, and two copies can run at once` }
    : { order: 'stop-first', reason };
}

/** Whether a second container in the same slot would run a known database server on the files of the first. */
export function wouldShareDatabase(service: ServiceFacts): boolean {
  const mounts = (service.spec.volumes ?? []).filter(
    (one) => isWrittenOutside(one) && Boolean(one.source) && isSharedInSlot(one.source ?? ''),
  );
  return (
    databaseOf(service) !== undefined && mounts.some((one) => hasDatabaseAt(service, one.target ?? ''))
  );
}

/** Whether the name of a volume or path is the same for the old and the new container of a slot. */
export function isSharedInSlot(name: string): boolean {
  return !/\{\{\s*\.Task\.(?!Slot)/.test(name);
}

/** Why two containers can't run side by side; null if they can. */
function reasonForStopFirst(
  project: Pick<ProjectGraph, 'services'>,
  { name, spec }: Pick<ServiceObject, 'name' | 'spec'>,
  image: TaskImage | undefined,
): string | null {
  if (image === undefined) return 'its image is not known yet';
  if (spec.container_name !== undefined) return 'container_name allows one copy';
  if (networkKindOf(spec) !== 'own') return `network_mode ${spec.network_mode ?? ''} is shared`;
  if ((spec.ports ?? []).some((port) => port.mode === 'host'))
    return 'a port of mode host allows one copy';
  const fixed = Object.entries(spec.networks ?? {}).find(([, one]) => hasFixedAddress(one));
  if (fixed !== undefined || spec.mac_address !== undefined)
    return `it has a fixed address${fixed === undefined ? '' : ` on network ${fixed[0]}`}`;
  const mount = (spec.volumes ?? []).find(isWrittenOutside);
  if (mount !== undefined) return `it writes to ${mount.source ?? 'a volume'} at ${mount.target ?? ''}`;
  if (writesBorrowedVolumes(spec)) return 'it writes to the volumes of another container';
  if (image.hasVolumes) return 'its image declares a volume, whose data the next container uses';
  const sharing = [...project.services.values()].find((one) =>
    namespaceServices(one.spec).some((two) => two.serviceName === name),
  );
  if (sharing !== undefined)
    return `service ${sharing.name} shares its ${sharing.spec.volumes_from === undefined ? 'namespaces' : 'volumes'}`;
  if (!hasHealthcheck(spec, image) && routesOf(spec).length === 0)
    return 'without a health check, it is unknown when a new replica is ready';
  return null;
}

function hasFixedAddress(
  network: {
    readonly ipv4_address?: string;
    readonly ipv6_address?: string;
    readonly mac_address?: string;
  } | null,
): boolean {
  return (
    network?.ipv4_address !== undefined ||
    network?.ipv6_address !== undefined ||
    network?.mac_address !== undefined
  );
}

export function hasHealthcheck({ healthcheck }: Service, image: TaskImage | undefined): boolean {
  if (healthcheck?.disable === true || healthcheck?.test?.[0] === 'NONE') return false;
  return healthcheck?.test !== undefined || image?.hasHealthcheck === true;
}
