import { familiarPullName } from '../../../base/image-reference.ts';
import type { PinnedImage, ServiceObject } from '../../../model/objects.ts';
import { requestKey } from '../../../model/standalone.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { composeHashOf } from '../../lower/compose-hash.ts';
import { tasksOfService, type View } from '../../state/view.ts';
import { isCurrent, isLeaving } from '../facts.ts';
import { stableText } from '../stable-text.ts';
import { versionOf } from '../versions.ts';

/** Whether a tool has created the container: see copies.ts. */
export function isCopy(service: ServiceObject, task: TaskObject): boolean {
  return versionOf(service, task)?.spec[requestKey] !== undefined;
}

/**
 * The image that a service runs. An updater's copy has a newer one than was deployed, and may have migrated the data,
 * so backups and deployments that keep images use that one.
 */
export function runningImage(view: View, service: ServiceObject): PinnedImage | null {
  const nameOf = ({ image = '' }: ServiceObject['spec']): string => familiarPullName(image);
  const ofCopies = tasksOfService(view, service.id)
    .filter((task) => !isLeaving(task) && isCurrent(task, service) && isCopy(service, task))
    .flatMap((task) => versionOf(service, task) ?? [])
    .flatMap(({ spec, image }) => (nameOf(spec) === nameOf(service.spec) ? (image ?? []) : []));
  return ofCopies.find(({ id }) => id !== service.image?.id) ?? service.image ?? null;
}

/**
 * The copies that `up` leaves alone. As for Docker Compose, the service has not changed, and the copy has its image and
 * the hash of its definition.
 */
export function keptCopies(view: View, before: ServiceObject, after: ServiceObject): TaskObject[] {
  const tasks = tasksOfService(view, before.id).filter((task) => {
    const { spec, image } = versionOf(before, task) ?? {};
    const hash = spec?.labels?.['com.docker.compose.config-hash'];
    return isCopy(before, task) && hash === composeHashOf(after, task) && image?.id === after.image?.id;
  });
  if (tasks.length === 0) return [];
  const definitionOf = (one: ServiceObject): string =>
    stableText([one.spec, one.refs, one.specHash, one.forceCount]);
  return definitionOf(before) === definitionOf(after) ? tasks : [];
}
