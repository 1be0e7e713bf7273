import { isAppError } from '../../base/app-error.ts';
import { routeCountersOf } from '../../ingress/traffic.ts';
import type { NodeParts } from '../context.ts';
import { type Metric, metricsOf } from './metric.ts';

const classes = ['1xx', '2xx', '3xx', '4xx', '5xx'];

/** This node's proxy. HAProxy counts for each route, also the responses that it makes itself, such as 503. */
export async function ingressMetrics(parts: NodeParts): Promise<Metric[]> {
  const ingress = await parts.ingress();
  const routes = ingress.state.services.flatMap(({ projectName: project, name: service, routes }) =>
    routes.map(({ id, host, path }) => ({
      id,
      labels: { project, service, host, path },
    })),
  );
  if (routes.length === 0) return [];
  const { isRunning, error } = await parts.proxy.status();
  const table = await ingress.command('@1 show stat -1 2 -1').catch((cause: unknown) => {
    if (!isAppError(cause, 'INGRESS_PROXY_FAILED')) throw cause;
    return '';
  });
  const counters = routeCountersOf(table);
  const rows = routes.flatMap(({ id, labels }) => {
    const field = counters.get(id);
    return field === undefined ? [] : [{ labels, field }];
  });
  const responses = rows.flatMap(({ labels, field }) =>
    classes.map((code) => ({ labels: { ...labels, code }, count: field(`hrsp_${code}`) })),
  );
  return [
    ...metricsOf([null], () => ({}), [
      ['ingress_up', '1 if the proxy runs with the present routes.', () => isRunning && error === null],
    ]),
    ...metricsOf(responses, (one) => one.labels, [
      [
        'ingress_responses_total',
        'Responses for a route, by the class of their status.',
        (one) => one.count,
      ],
    ]),
    ...metricsOf(rows, (one) => one.labels, [
      [
        'ingress_active_requests',
        'Its requests in flight, with WebSockets.',
        ({ field }) => field('scur'),
      ],
      ['ingress_containers', 'Containers that get its requests.', ({ field }) => field('act')],
      ['ingress_received_bytes_total', 'Bytes from its clients.', ({ field }) => field('bin')],
      ['ingress_sent_bytes_total', 'Bytes to its clients.', ({ field }) => field('bout')],
    ]),
  ];
}
