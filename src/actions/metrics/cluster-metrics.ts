import { certificateStatuses } from '../../manager/certificates/status.ts';
import type { Queries } from '../../manager/queries.ts';
import { hasTriggers } from '../../model/service-kinds.ts';
import type { ManagerParts, NodeParts } from '../context.ts';
import { summaryOf } from '../projects/services.ts';
import { type Metric, metricsOf, seconds } from './metric.ts';

/** The state of the whole cluster, from this manager's copy of the store. */
export function clusterMetrics({ queries, clock }: NodeParts, { records }: ManagerParts): Metric[] {
  const certificates = [...certificateStatuses(records.read(), clock.nowMs())];
  return [
    ...metricsOf(queries.all('node'), ({ hostname, role }) => ({ node: hostname, role }), [
      ['node_ready', '1 if a node is in contact with the leader.', (one) => one.status === 'ready'],
      ['node_active', '1 if it may get new containers.', (one) => one.availability === 'active'],
      ['node_cpus', 'Its CPUs.', (one) => one.cpuCount],
      ['node_memory_bytes', 'Its memory.', (one) => one.memoryBytes],
    ]),
    ...serviceMetrics(queries),
    ...metricsOf(certificates, ([host, { source }]) => ({ host, source }), [
      [
        'certificate_expiry_timestamp_seconds',
        'When the certificate of a host expires. Missing while it has none.',
        ([, one]) => seconds(one.expiresMs),
      ],
      ['certificate_valid', '1 if it has one that has not expired.', ([, one]) => one.state === 'valid'],
      [
        'certificate_problem',
        '1 if its last order has failed, or if its secret needs a new certificate.',
        ([, one]) => one.problem !== null,
      ],
    ]),
  ];
}

function serviceMetrics(queries: Queries): Metric[] {
  const tasks = Map.groupBy(queries.all('task'), (task) => task.serviceId);
  const services = queries
    .all('service')
    .filter((one) => one.run === undefined && !hasTriggers(one.spec) && one.desired !== 'removed')
    .map((service) => {
      const own = tasks.get(service.id) ?? [];
      return { ...summaryOf(queries, service, own), own };
    });
  const labelsOf = (one: (typeof services)[number]): Record<string, string> => ({
    project: one.projectName,
    service: one.serviceName,
  });
  return [
    ...metricsOf(services, labelsOf, [
      [
        'service_desired_replicas',
        'Containers that a service should have running: none if it is stopped, and none for work that is done.',
        (one) =>
          one.desired === 'running'
            ? Math.max(0, one.replicas - one.own.filter((task) => task.isDone).length)
            : 0,
      ],
      [
        'service_running_replicas',
        'Those that are running, and not unhealthy.',
        (one) => one.runningReplicas,
      ],
      [
        'service_restarts',
        'Restarts of its present containers by their restart policy.',
        (one) => one.own.reduce((sum, task) => sum + task.status.restarts, 0),
      ],
      [
        'service_update_start_timestamp_seconds',
        'When its last update began.',
        (one) => seconds(one.update?.startedMs),
      ],
      [
        'service_update_end_timestamp_seconds',
        'When that ended.',
        (one) => seconds(one.update?.endedMs),
      ],
    ]),
    ...metricsOf(services, (one) => ({ ...labelsOf(one), state: one.update?.state ?? '' }), [
      [
        'service_update_state',
        '1 for the state of its last update.',
        (one) => (one.update === null ? null : 1),
      ],
    ]),
  ];
}
