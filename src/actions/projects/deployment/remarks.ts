import type { ChangeEvent } from '../../../model/progress.ts';
import { isSamePlace } from '../../../model/ingress/moved-routes.ts';
import { routesOf } from '../../../model/ingress/routes.ts';
import { standbyKey } from '../../../model/standby/policy.ts';
import { routeEvents } from '../../ingress/in-deployments.ts';
import { trafficWarnings } from '../../networks/traffic.ts';
import { closedPortWarnings, unreachedServices } from '../closed-ports.ts';
import { awaitRoutedPorts, follow } from '../follow-change.ts';
import { pausedIn, pausedWarnings } from '../paused-containers.ts';
import { startedServices } from '../preflight.ts';
import { leftOnNewVersion } from '../releases.ts';
import type { Admitted, Applied } from './apply.ts';
import { versionsOf } from '../../../cluster/decide/revisions.ts';
import { factsOf } from '../../../cluster/decide/locations/service-facts.ts';
import { publicDatabase } from '../../../model/data/public-database.ts';

type Events = Iterable<ChangeEvent> | AsyncIterable<ChangeEvent>;

/** What the user is told after the change. A remark may also wait, or fail the command. */
type Remark = (applied: Applied) => Events | Promise<Events>;

export type Remarks = { readonly onSuccess: readonly Remark[]; readonly onFailure: readonly Remark[] };

export const deploymentRemarks: Remarks = {
  onSuccess: [
    keptImages,
    movedTags,
    blockedTraffic,
    pausedContainers,
    failoverRisks,
    publicDatabases,
    movedRoutes,
    routes,
    routedPorts,
    firstVisits,
  ],
  // A firewall may be the reason why a service has not become healthy.
  onFailure: [blockedTraffic, partlyDeployed, changedLogins],
};

export const restoreRemarks: Remarks = {
  ...deploymentRemarks,
  onSuccess: deploymentRemarks.onSuccess.filter((one) => one !== failoverRisks),
};

export const oneOffRemarks: Remarks = {
  onSuccess: [blockedTraffic, routes, routedPorts],
  onFailure: [blockedTraffic],
};

/** Reports the progress of a stored deployment until its goal is reached, and then the remarks. */
export async function* followDeployment(
  applied: Applied,
  { onSuccess, onFailure }: Remarks,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const { context, caller, deployment, goal, timeoutMs = null, response } = applied;
  try {
    for await (const event of follow(
      context,
      caller,
      deployment.project.name,
      goal,
      timeoutMs,
      async () => response,
    )) {
      if (event.kind === 'done') for (const remark of onSuccess) yield* await remark(applied);
      yield event;
    }
  } catch (error) {
    for (const remark of onFailure) yield* await remark(applied);
    throw error;
  }
}

export function pausedContainers({ context, deployment }: Admitted): Events {
  const services = startedServices(deployment).map(([name]) => name);
  return pausedWarnings(pausedIn(context, { projectName: deployment.project.name, services }));
}

async function keptImages({ keepImages }: Applied): Promise<Events> {
  return (await keepImages?.()) ?? [];
}

/** Names the tags that have given a run another image, for example because another application has pulled them. */
function movedTags({ context: { queries }, deployment, before }: Applied): Events {
  const { project, commit, redeploy, restoredFrom } = deployment;
  const isRun = commit !== undefined && redeploy === undefined && restoredFrom === undefined;
  const former = isRun && before !== null ? versionsOf(queries.view(), before) : {};
  const moved = queries.services(project.name).flatMap(({ name, spec, image }) => {
    const had = former[name];
    const isOther = had?.image != null && image != null && had.image.id !== image.id;
    return isOther && spec.build === undefined && had.spec.image === spec.image
      ? (spec.image ?? [])
      : [];
  });
  const details = `since revision ${before?.number}, because its tag has moved`;
  return Array.from(new Set(moved), (tag) => ({
    kind: 'progress',
    id: `Image ${tag}`,
    status: 'done',
    text: 'Changed',
    details,
  }));
}

/** Names the routes that lead to another port than before, which they may have followed by themselves. */
function movedRoutes({ context: { queries }, deployment, before }: Applied): Events {
  const former = before === null ? {} : versionsOf(queries.view(), before);
  return queries.services(deployment.project.name).flatMap(({ name, spec }) =>
    routesOf(spec).flatMap((route): ChangeEvent | [] => {
      const { port = route.port } =
        routesOf(former[name]?.spec).find((one) => isSamePlace(one, route)) ?? {};
      const details = `from port ${port} to ${route.port} of ${name}`;
      return port === route.port
        ? []
        : { kind: 'progress', id: `Route ${route.host}`, status: 'done', text: 'Moved', details };
    }),
  );
}

async function blockedTraffic(applied: Applied): Promise<Events> {
  const { context, caller, deployment } = applied;
  if (caller.signal.aborted) return [];
  const services = startedNames(applied);
  const tasks = context.queries
    .tasks(deployment.project.name)
    .filter((one) => services.has(one.serviceName));
  return trafficWarnings(context, tasks, caller);
}

async function failoverRisks({ context, deployment: { project } }: Applied): Promise<Events> {
  if (!Object.values(project.volumes ?? {}).some((one) => standbyKey in one)) return [];
  return (await import('../../../manager/protection.ts')).failoverWarnings(
    context.records,
    project.name,
  );
}

/** Warns of the published databases that only their images reveal. A run has named the others before its build. */
function publicDatabases({ context: { queries }, deployment: { project, commit } }: Applied): Events {
  return (commit === undefined ? [] : queries.services(project.name)).flatMap((one): ChangeEvent[] => {
    const found = publicDatabase(one.name, factsOf(queries.view(), one));
    if (found === null || one.desired === 'removed' || publicDatabase(one.name, one) !== null) return [];
    return [
      { kind: 'warning', code: 'CLUSTER_DATABASE_PUBLIC', message: `${found.cause}; ${found.fix}` },
    ];
  });
}

function routes({ context, caller, deployment }: Applied): Events {
  return routeEvents(context, { deployment, services: startedServices(deployment) }, caller);
}

function routedPorts(applied: Applied): Events | Promise<Events> {
  const { context, caller, deployment, goal, timeoutMs = null } = applied;
  const services = startedNames(applied);
  if (services.size === 0) return [];
  if (deployment.options.isAtomic === true) return unreachedServices(context, deployment.project.name);
  if (goal !== 'healthy') {
    const scope = { projectName: deployment.project.name, services: [...services] };
    return closedPortWarnings(context, scope, caller.signal);
  }
  return awaitRoutedPorts(context, caller, { name: deployment.project.name, services, timeoutMs });
}

/**
 * Requests each new route once. It only does so after an atomic deployment, such as a push or a new domain, because
 * only that has waited until its containers serve.
 */
async function firstVisits({ context, caller, deployment, servedRoutes }: Applied): Promise<Events> {
  if (servedRoutes === null) return [];
  const added = context.queries
    .routed()
    .flatMap((one) =>
      one.projectName === deployment.project.name && one.maintenance === undefined ? one.routes : [],
    )
    .filter((one) => !servedRoutes.has(one.id));
  if (added.length === 0) return [];
  const { firstVisit } = await import('../../ingress/first-visit.ts');
  return (await Promise.all(added.map((one) => firstVisit(context, one, caller.signal)))).flat();
}

/** An atomic deployment undoes itself, and the error of a single service says what has become of it. */
function partlyDeployed({ context, deployment, response, before }: Applied): Events {
  const isTold = deployment.options.isAtomic === true || response.services.length < 2;
  return isTold || before === null ? [] : leftOnNewVersion(context, before);
}

/** A step may have set a new password in a database before the services returned to the former one. */
async function changedLogins({ context, caller: { signal }, deployment }: Applied): Promise<Events> {
  if (deployment.harmFacts.rejectedLogins.length === 0 || signal.aborted) return [];
  const { checkLogins } = await import('../../data-steps/check-logins.ts');
  const events: ChangeEvent[] = [];
  const report = (event: ChangeEvent): void => void events.push(event);
  await checkLogins({ context, signal, report }, context.queries.tasks(deployment.project.name));
  return events;
}

function startedNames({ deployment }: Applied): ReadonlySet<string> {
  return new Set(startedServices(deployment).map(([name]) => name));
}
