import { humanDuration } from '../../base/units.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { closedPortFix } from '../../model/ingress/closed-port.ts';
import type { AssignedRoute } from '../../model/ingress/ingress.ts';
import { renewCertificate, restartService } from '../../model/problems/fix-actions.ts';
import { advice } from '../../model/problems/fix.ts';
import { type Slot, slotMs, sumOfSlots } from '../../model/problems/route-history.ts';
import { certificateNeeds } from '../certificates/needs.ts';
import { isLeaving } from '../decide/facts.ts';
import { holdOn } from '../decide/locations/holds.ts';
import { isHalted, presentUpdate } from '../decide/update.ts';
import { get, tasksOfService, type View } from '../state/view.ts';
import { routedServiceOf, routedServices } from '../view/ingress.ts';
import { type Facts, type Finding, idOf } from './finding.ts';
import { mergedSlots, type RequestFailure, requestFailureOf } from './request-failures.ts';
import { aboutService, failureOfService, orRestart, startOfDependency, whyHint } from './services.ts';
import { isOfCompose } from '../../model/services/service-kinds.ts';

/** Pulling an image and passing the first health check may take this long. */
export const startMsMax = 5 * 60_000;
/** Visitors wait for a container that is starting, but not for long. The same holds if the route has served before. */
const visitedStartMsMax = 20_000;

export function* deadRoutes(facts: Facts): Iterable<Finding> {
  const { view, nowMs } = facts;
  for (const service of routedServices(view)) {
    const { routes, maintenance } = routedServiceOf(view, service);
    const dead = routes.filter(({ servers }) => !servers.some((one) => one.state === 'serving'));
    if (dead.length === 0 || maintenance !== undefined || !isMeantToServe(view, service)) continue;
    const tasks = tasksOfService(view, service.id).filter((one) => !isLeaving(one));
    const failure = failureOfService(facts, service);
    const areVisitorsWaiting = dead.some(
      ({ id, servers }) => facts.histories.has(id) && !servers.some((one) => one.state === 'running'),
    );
    const graceMs = areVisitorsWaiting || tasks.some(hasServedBefore) ? visitedStartMsMax : startMsMax;
    // A container that starts again gets no new time at the visitors' expense.
    const haveWaitedLong = dead.some(({ id }) =>
      facts.histories.get(id)?.some(({ waitingMs = 0 }) => waitingMs >= visitedStartMsMax),
    );
    if (
      failure === null &&
      !haveWaitedLong &&
      tasks.some((one) => isStarting(one) && nowMs - one.updatedMs < graceMs)
    )
      continue;
    const closed = tasks.find((one) => one.status.closedPort !== undefined)?.status.closedPort;
    for (const route of dead) {
      const [name, { port }] = [nameOf(route), route];
      yield {
        kind: 'route-dead',
        severity: 'critical',
        title: 'Not reachable',
        subject: { type: 'route', name },
        projectName: service.projectName,
        serviceName: service.name,
        sinceMs: failure?.sinceMs ?? Math.max(service.createdMs, ...tasks.map((one) => one.updatedMs)),
        cause: `${name} has no container that is ready for port ${port}`,
        fix:
          failure?.fix ??
          startOfDependency(view, service) ??
          (closed !== undefined
            ? (closedPortFix(service.name, closed, service.spec) ??
              `make ${service.name} listen on 0.0.0.0:${port}, or correct the port in \`x-ingress\``)
            : whyHint(view, service)),
        causedBy: failure === null ? undefined : idOf(failure),
      };
    }
  }
}

const symptomTexts: Readonly<Record<RequestFailure['symptom'], Pick<Finding, 'title' | 'cause'>>> = {
  errors: { title: 'Server errors', cause: 'have failed, mostly with a status of 500 or above' },
  unanswered: { title: 'No response', cause: 'have failed, mostly without any response' },
  unfinished: { title: 'Responses hang', cause: 'are still waiting for the end of their response' },
};

/** What the proxies of all nodes have seen of a route. */
export function* failingRoutes({ view, histories, nowMs }: Facts): Iterable<Finding> {
  for (const service of routedServices(view)) {
    const { routes, maintenance } = routedServiceOf(view, service);
    for (const route of routes) {
      const seen = histories.get(route.id);
      const slots = seen === undefined ? [] : mergedSlots(seen);
      const failure = isOfFormerVersion(slots, service, nowMs) ? null : requestFailureOf(slots);
      if (failure === null || maintenance !== undefined || !isMeantToServe(view, service)) continue;
      const { symptom, failed, requests, ageMs } = failure;
      const { title, cause } = symptomTexts[symptom];
      const { name } = aboutService(view, service).subject;
      const culprits = culpritsText(view, route, new Set(seen?.flatMap((one) => one.failingTaskIds)));
      const logs = isOfCompose(service, get(view, 'project', service.projectName))
        ? `logs -p ${service.projectName} --tail 50 ${service.name}`
        : `service logs --tail 50 ${name}`;
      const correction = `correct what \`flotilla ${logs}\` shows`;
      yield {
        kind: 'route-failing',
        key: 'route-dead',
        // The proxy can't tell a response that hangs from a stream.
        severity: symptom === 'unfinished' ? 'warning' : 'critical',
        title,
        subject: { type: 'route', name: nameOf(route) },
        projectName: service.projectName,
        serviceName: service.name,
        sinceMs: nowMs - ageMs,
        cause: `${failed} of the last ${requests} requests to ${name} ${cause}${culprits}`,
        fix:
          startOfDependency(view, service) ??
          (symptom === 'unanswered'
            ? orRestart(correction, restartService(service.projectName, service.name), service)
            : correction),
      };
    }
  }
}

/** Counts the recent 5xx responses of an application, but none from before a service's completed update. */
export function serverErrorsOf(
  { view, histories, nowMs }: Pick<Facts, 'view' | 'histories' | 'nowMs'>,
  projectName: string,
): number {
  const own = routedServices(view).filter((one) => one.projectName === projectName);
  const slots = own.flatMap((service) => {
    const seen = routedServiceOf(view, service).routes.flatMap(({ id }) => histories.get(id) ?? []);
    return lastSlots(mergedSlots(seen), nowMs - (presentUpdate(service)?.endedMs ?? -Infinity));
  });
  return sumOfSlots(slots).errors;
}

function lastSlots(slots: readonly Slot[], periodMs: number): Slot[] {
  return slots.slice(Math.max(0, slots.length - Math.floor(periodMs / slotMs)));
}

/** Whether no request has failed since the last update was complete. In: slots, oldest first. */
function isOfFormerVersion(slots: readonly Slot[], service: ServiceObject, nowMs: number): boolean {
  const endedMs = presentUpdate(service)?.endedMs ?? Infinity;
  if (endedMs > nowMs || isHalted(service)) return false;
  return lastSlots(slots, nowMs - endedMs).every(
    ({ errors, unanswered, unfinished }) => Math.max(errors, unanswered, unfinished) <= 0,
  );
}

/** Nothing if all containers of the route fail alike. */
function culpritsText(view: View, { servers }: AssignedRoute, taskIds: ReadonlySet<string>): string {
  const failing = servers.filter((one) => taskIds.has(one.taskId));
  if (failing.length === 0 || failing.length === servers.length) return '';
  const names = failing
    .slice(0, 3)
    .map(
      (one) => `${one.containerName} on ${get(view, 'node', one.nodeId)?.hostname ?? 'a removed node'}`,
    );
  return `; they went to ${names.join(', ')}${failing.length > names.length ? ' and others' : ''}`;
}

export function nameOf({ host, path }: AssignedRoute): string {
  return `${host}${path === '/' ? '' : path}`;
}

/** Whether visitors should reach it. Not after `stop`, at scale 0, or while a backup or a move holds its data. */
function isMeantToServe(view: View, service: ServiceObject): boolean {
  const isWanted = (task: TaskObject): boolean => !isLeaving(task) && holdOn(view, task) == null;
  return service.desired === 'running' && tasksOfService(view, service.id).some(isWanted);
}

/** A container that was ready before its route got another port is not starting. */
function isStarting({ desired, status }: TaskObject): boolean {
  if (desired === 'stopped' || status.closedPort?.isAdded === true) return false;
  return status.health === 'starting' || status.closedPort?.isOverdue !== true;
}

/** Whether it has replaced a container that served, or was restarted by a command. */
function hasServedBefore({ rollout, restartCount }: TaskObject): boolean {
  return rollout !== undefined || restartCount > 0;
}

export function* failedProxies({ proxyErrors }: Facts): Iterable<Finding> {
  for (const [node, errors] of Map.groupBy(proxyErrors, (one) => one.node))
    yield {
      kind: 'proxy-failed',
      severity: 'critical',
      title: 'No proxy',
      subject: { type: 'node', name: node },
      cause: `the proxy of ${node} does not serve the routes`,
      detail: errors.map((one) => one.message).join('; '),
      fix: errors[0]?.hint ?? '`flotilla domain ls`',
    };
}

export function* badCertificates({ view, certificates, nowMs }: Facts): Iterable<Finding> {
  for (const [host, { service, certified }] of certificateNeeds(view)) {
    // The wildcard is reported once.
    if (certified !== host) continue;
    const status = certificates.get(host);
    if (status === undefined || (status.problem === null && status.state !== 'expired')) continue;
    const { state, problem, expiresMs } = status;
    const left = humanDuration(((expiresMs ?? nowMs) - nowMs) / 1000).toLowerCase();
    yield {
      kind: 'certificate',
      severity: state === 'valid' ? 'warning' : 'critical',
      title: state === 'valid' ? 'Certificate expires' : 'No certificate',
      subject: { type: 'certificate', name: host },
      projectName: service?.projectName,
      serviceName: service?.name,
      sinceMs: state === 'expired' ? (expiresMs ?? undefined) : undefined,
      cause:
        state === 'valid'
          ? `the certificate of ${host} expires in ${left}, and has not been renewed`
          : `${host} has no valid certificate`,
      detail: problem?.message,
      fix: problem?.hint ?? advice`\`${renewCertificate(host)}\``,
    };
  }
}
