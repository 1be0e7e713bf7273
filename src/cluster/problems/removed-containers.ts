import type { ServiceObject } from '../../model/objects.ts';
import { isContainerId } from '../../model/services/borrowed.ts';
import { hasTriggers, networkKindOf } from '../../model/services/service-kinds.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { isCopy } from '../decide/docker-clients/kept-copies.ts';
import { isLeaving, isVacant } from '../decide/facts.ts';
import { hasFormerOwner, ownersOf } from '../decide/namespaces.ts';
import { strandingOwners } from '../decide/stacks/gone-owners.ts';
import { replacing, upAgain } from '../decide/stacks/stopped-owners.ts';
import { asVersionOf } from '../decide/versions.ts';
import { restartPolicyOf } from '../restart.ts';
import { isAlive } from '../state/node-use.ts';
import { allOf, tasksOfService, type View } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { aboutService } from './services.ts';

/** What a command or a tool leaves behind when it removes or replaces one container. */

/** Only services that are meant to keep running: a completed migration may be removed. */
export function* emptyServices({ view }: Facts): Iterable<Finding> {
  for (const service of allOf(view, 'service')) {
    if (service.desired !== 'running' || !isVacant(service) || hasTriggers(service.spec)) continue;
    if (['always', 'unless-stopped'].includes(restartPolicyOf(service.spec).condition))
      yield {
        ...aboutService(view, service),
        kind: 'exited',
        key: 'containers',
        severity: 'critical',
        title: 'Removed',
        cause: `the containers of ${service.name} were removed, and nothing replaces them`,
        fix: upAgain(service.name),
      };
  }
}

export function* lostNetworks({ view }: Facts): Iterable<Finding> {
  for (const service of allOf(view, 'service')) {
    const isContainer = isStandalone(service.projectName);
    if (networkKindOf(service.spec) !== 'shared' || (service.run !== undefined && !isContainer))
      continue;
    for (const task of tasksOfService(view, service.id)) {
      const loss = isWanted(service, task) ? lossOf(view, service, task) : null;
      if (loss === null) continue;
      const name = task.containerName;
      yield {
        ...(isContainer ? { subject: { type: 'container', name } } : aboutService(view, service)),
        kind: 'network-lost',
        // A standalone container may have been created without any attempt to start it.
        severity: isContainer && !isAlive(task) ? 'warning' : 'critical',
        title: 'No network',
        cause: `${name} has lost its network, because ${loss.owner} was removed or replaced`,
        fix: loss.fix,
      };
      break;
    }
  }
}

function lossOf(
  view: View,
  service: ServiceObject,
  task: TaskObject,
): { readonly owner: string; readonly fix: string } | null {
  const mode = asVersionOf(service, task).spec.network_mode ?? '';
  const [kind, name = ''] = mode.split(':');
  if (kind === 'service')
    return strandingOwners(view, service, task).some((one) => one.serviceName === name)
      ? { owner: `the container of ${name}`, fix: upAgain(service.name) }
      : null;
  if (kind !== 'container') return null;
  const owner = `container ${isContainerId(name) ? name.slice(0, 12) : name}`;
  const fix = replacing(service, task);
  if (hasFormerOwner(view, task, mode)) return { owner, fix };
  const isMissing = !isContainerId(name) && ownersOf(view, service, mode).length === 0;
  return isMissing ? { owner, fix: `create ${name} again, and then ${fix}` } : null;
}

/** An updater stops the original, so a copy that it then fails to start looks as if it was stopped on purpose. */
function isWanted(service: ServiceObject, task: TaskObject): boolean {
  if (isLeaving(task)) return false;
  return (
    (service.desired === 'running' && isAlive(task)) ||
    (isCopy(service, task) && task.status.startedMs === null)
  );
}
