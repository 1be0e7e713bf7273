import { timeout } from '../../base/clock.ts';
import type { AssignedRoute } from '../../model/ingress/ingress.ts';
import { urlOf } from '../../model/ingress/routes.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { evidenceLines } from '../../model/service-update.ts';
import type { ManagerContext } from '../context.ts';
import { readEvidence } from '../projects/explain-services.ts';

const answerMsMax = 10_000;
/** A server often logs a request after it has answered it. */
const logDelayMs = 300;
const containersMax = 3;

/** Requests a new route as a visitor would, and warns if the answer is 400 or a server error. */
export async function firstVisit(
  context: ManagerContext,
  route: AssignedRoute,
  signal: AbortSignal,
): Promise<ChangeEvent[]> {
  const { proxy, clock, queries, nodeId } = context;
  const servers = route.servers.filter(
    (one) => one.state === 'serving' && (one.isLocalOnly !== true || one.nodeId === nodeId),
  );
  if (servers.length === 0 || route.host.startsWith('*') || route.protocol === 'h2c') return [];
  using late = timeout(clock, answerMsMax);
  const status = (await proxy.visit?.(route, AbortSignal.any([signal, late]))) ?? 0;
  if (status !== 400 && status < 500 && !late.aborted) return [];
  await clock.sleep(logDelayMs, signal);
  const answer =
    status === 0
      ? `has not answered within ${answerMsMax / 1000} s`
      : `answers a visitor with the status ${status}`;
  const lines = [`${urlOf(route, proxy.settings)} ${answer}`];
  for (const task of servers
    .slice(0, containersMax)
    .flatMap((one) => queries.get('task', one.taskId) ?? [])) {
    const { log = [] } = (await readEvidence(context, task, { signal })) ?? {};
    lines.push(...evidenceLines(task.containerName, { log, health: null }));
  }
  return [{ kind: 'warning', code: 'INGRESS_VISIT_FAILED', message: lines.join('\n  ') }];
}
