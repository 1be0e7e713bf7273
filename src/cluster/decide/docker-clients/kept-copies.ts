import { familiarPullName } from '../../../base/image-reference.ts';
import type { PinnedImage, ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import { requestKey } from '../../../model/standalone.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { newestPin } from '../../../model/services/references.ts';
import { composeHashOf } from '../../lower/compose-hash.ts';
import { servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isCurrent, isLeaving } from '../facts.ts';
import { hasFormerOwner, namespaceKeys } from '../namespaces.ts';
import { stableText } from '../stable-text.ts';
import { versionOf } from '../versions.ts';

/** Whether a tool has created the container: see copies.ts. */
export function isCopy(service: ServiceObject, task: TaskObject): boolean {
  return versionOf(service, task)?.spec[requestKey] !== undefined;
}

/**
 * The image that a service runs. An updater's copy may have a newer image than the deployed one, and that image may
 * have migrated the data. So backups, and deployments that keep images, use the newest image.
 */
export function runningImage(view: View, service: ServiceObject): PinnedImage | null {
  const nameOf = ({ image = '' }: ServiceObject['spec']): string => familiarPullName(image);
  const ofCopies = tasksOfService(view, service.id)
    .filter((task) => !isLeaving(task) && isCurrent(task, service) && isCopy(service, task))
    .flatMap((task) => versionOf(service, task) ?? [])
    .flatMap(({ spec, image }) => (nameOf(spec) === nameOf(service.spec) ? (image ?? []) : []));
  const newest = newestPin([...ofCopies, ...(service.image ? [service.image] : [])]);
  return newest?.id === service.image?.id ? (service.image ?? null) : newest;
}

/** The versions of a revision by service. A version that is still deployed gets the image that its service runs. */
export function withRunningImages(
  view: View,
  projectName: string,
  versions: readonly (readonly [string, ServiceVersion])[],
): [string, ServiceVersion][] {
  const services = new Map(servicesOfProject(view, projectName).map((one) => [one.name, one]));
  return versions.map(([name, version]) => {
    const service = services.get(name);
    const isDeployed = service?.specHash === version.specHash;
    return [name, isDeployed ? { ...version, image: runningImage(view, service) } : version];
  });
}

/**
 * The copies that `up` leaves alone. As for Docker Compose, the service has not changed, and the copy has its image and
 * the hash of its definition. A copy that has lost a shared namespace is not left alone.
 */
export function keptCopies(view: View, before: ServiceObject, after: ServiceObject): TaskObject[] {
  const tasks = tasksOfService(view, before.id).filter((task) => {
    const { spec, image } = versionOf(before, task) ?? {};
    if (namespaceKeys.some((key) => hasFormerOwner(view, task, spec?.[key]))) return false;
    const hash = spec?.labels?.['com.docker.compose.config-hash'];
    return isCopy(before, task) && hash === composeHashOf(after, task) && image?.id === after.image?.id;
  });
  if (tasks.length === 0) return [];
  const definitionOf = (one: ServiceObject): string =>
    stableText([one.spec, one.refs, one.specHash, one.forceCount]);
  return definitionOf(before) === definitionOf(after) ? tasks : [];
}
