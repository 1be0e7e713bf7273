import { certificateStatuses } from '../../manager/certificates/status.ts';
import type { Queries } from '../../manager/queries.ts';
import type { ManagerParts, NodeParts } from '../context.ts';
import { countedServices } from '../projects/counted-services.ts';
import { type Metric, metricsOf, seconds } from './metric.ts';
import { runMetrics } from './run-metrics.ts';
import { standbyStatuses } from '../../cluster/decide/standby/status.ts';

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
    ...runMetrics(queries, clock.nowMs()),
    ...metricsOf(
      standbyStatuses(queries.view(), clock.nowMs()),
      ({ projectName, volume }) => ({ project: projectName ?? '', volume }),
      [
        [
          'standby_copy_age_seconds',
          'The age of the standby copy of a volume. Missing while it has none.',
          ({ timeMs }) => (timeMs === null ? null : (clock.nowMs() - timeMs) / 1000),
        ],
        [
          'standby_copy_pause_seconds',
          'How long its containers were paused for that copy.',
          ({ pauseMs }) => (pauseMs === null ? null : pauseMs / 1000),
        ],
      ],
    ),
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
  const services = countedServices(queries);
  const labelsOf = (one: (typeof services)[number]): Record<string, string> => ({
    project: one.projectName,
    service: one.serviceName,
  });
  return [
    ...metricsOf(services, labelsOf, [
      [
        'service_desired_replicas',
        'Containers that a service should have running: none if it is stopped, and none for work that is done.',
        (one) => one.desiredReplicas,
      ],
      [
        'service_running_replicas',
        'Those that are running, and not unhealthy.',
        (one) => one.runningReplicas,
      ],
      [
        'service_restarts',
        'Restarts of its present containers by their restart policy.',
        (one) => one.restarts,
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
