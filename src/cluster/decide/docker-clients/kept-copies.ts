import type { ServiceObject } from '../../../model/objects.ts';
import { requestKey } from '../../../model/standalone.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { composeHashOf } from '../../lower/compose-hash.ts';
import { tasksOfService, type View } from '../../state/view.ts';
import { stableText } from '../stable-text.ts';
import { versionOf } from '../versions.ts';

/** Whether a tool has created the container: see copies.ts. */
export function isCopy(service: ServiceObject, task: TaskObject): boolean {
  return versionOf(service, task)?.spec[requestKey] !== undefined;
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
