import type { ServiceObject } from '../../model/objects.ts';
import { hasTriggers } from '../../model/services/service-kinds.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { isCopy } from '../decide/docker-clients/kept-copies.ts';
import { isLeaving, isVacant } from '../decide/facts.ts';
import { strandingOwners } from '../decide/stacks/gone-owners.ts';
import { createAgain, ownersOf } from '../decide/stacks/stopped-owners.ts';
import { restartPolicyOf } from '../restart.ts';
import { isAlive } from '../state/node-use.ts';
import { allOf, tasksOfService } from '../state/view.ts';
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
    const mode = service.spec.network_mode ?? '';
    const [kind, owner] = mode.split(':');
    if (isContainer ? kind !== 'container' : kind !== 'service' || service.run !== undefined) continue;
    const lacksOwner = (task: TaskObject): boolean =>
      isContainer
        ? ownersOf(view, service, mode).length === 0
        : strandingOwners(view, service, task).some((one) => one.serviceName === owner);
    const task = tasksOfService(view, service.id).find(
      (one) => isWanted(service, one) && lacksOwner(one),
    );
    if (task === undefined) continue;
    const name = task.containerName;
    const gone = isContainer ? 'the container that provided it' : `the container of ${owner}`;
    yield {
      ...(isContainer ? { subject: { type: 'container', name } } : aboutService(view, service)),
      kind: 'network-lost',
      severity: 'critical',
      title: 'No network',
      cause: `${name} has lost its network, because ${gone} was removed or replaced`,
      fix: isContainer ? createAgain(task) : upAgain(service.name),
    };
  }
}

/** An updater stops the original, so a copy that it then fails to start looks as if it was stopped on purpose. */
function isWanted(service: ServiceObject, task: TaskObject): boolean {
  if (isLeaving(task)) return false;
  return (
    (service.desired === 'running' && isAlive(task)) ||
    (isCopy(service, task) && task.status.startedMs === null)
  );
}

function upAgain(serviceName: string): string {
  return `run \`flotilla compose up -d ${serviceName}\` in the application's directory`;
}
