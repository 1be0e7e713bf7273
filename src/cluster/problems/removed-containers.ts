import { hasTriggers } from '../../model/services/service-kinds.ts';
import { isVacant } from '../decide/facts.ts';
import { strandingOwners } from '../decide/stacks/gone-owners.ts';
import { restartPolicyOf } from '../restart.ts';
import { isAlive } from '../state/node-use.ts';
import { allOf, tasksOfService } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { aboutService } from './services.ts';

/** What a command or a tool leaves behind when it removes or replaces one container of an application. */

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
    const [kind, owner] = service.spec.network_mode?.split(':') ?? [];
    if (kind !== 'service' || service.desired !== 'running' || service.run !== undefined) continue;
    const stranded = tasksOfService(view, service.id).find(
      (task) =>
        // An updater's copy that was refused its start also counts.
        (isAlive(task) || task.status.startedMs === null) &&
        strandingOwners(view, service, task).some((one) => one.serviceName === owner),
    );
    if (stranded !== undefined)
      yield {
        ...aboutService(view, service),
        kind: 'network-lost',
        severity: 'critical',
        title: 'No network',
        cause:
          `${stranded.containerName} has lost its network, because the container of ${owner} was ` +
          'removed or replaced',
        fix: upAgain(service.name),
      };
  }
}

function upAgain(serviceName: string): string {
  return `run \`flotilla compose up -d ${serviceName}\` in the application's directory`;
}
