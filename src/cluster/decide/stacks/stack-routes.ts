import type { Diagnostic } from '../../../base/diagnostic.ts';
import { limits } from '../../../base/limits.ts';
import type { JsonRecord } from '../../../base/record.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import { isSamePlace } from '../../../model/ingress/moved-routes.ts';
import { conflict, routeProblems } from '../../../model/ingress/route-problems.ts';
import {
  hostsOf,
  isRouted,
  proxiedPorts,
  routeItemsMax,
  routesOf,
} from '../../../model/ingress/routes.ts';
import { isStandalone } from '../../../model/standalone.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, type View } from '../../state/view.ts';
import { isServed, routedServices } from '../../view/ingress.ts';
import { problem } from '../stack-objects.ts';
import type { Route } from '../../../model/ingress/ingress.ts';
import { uiRoute } from '../../view/published-ui.ts';

/** Refuses invalid routes, and those that belong to another application or to the web UI. */
export function checkRoutes(
  view: View,
  { project, options, versions = {} }: PreparedDeployment,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  if (isStandalone(project.name) || chosen.every(([, spec]) => spec['x-ingress'] === undefined))
    return [];
  const names = new Set(chosen.map(([name]) => name));
  const { own = [], foreign = [] } = Object.groupBy(routedServices(view), (one) =>
    one.projectName === project.name ? 'own' : 'foreign',
  );
  const kept = own
    .filter(({ name }) => !names.has(name) && (name in project.services || !options.removeOrphans))
    .flatMap(({ name, spec }) => routesOf(spec).map((route) => ({ serviceName: name, route })));
  const hasOrphans = kept.some((one) => !(one.serviceName in project.services));
  // A restored version brings its own secrets and configs.
  const defined = (kind: 'secrets' | 'configs'): JsonRecord => {
    const restored = Object.values(versions).flatMap(({ refs }) => Object.keys(refs[kind]));
    return { ...Object.fromEntries(restored.map((key) => [key, {}])), ...project[kind] };
  };
  const data = { secrets: defined('secrets'), configs: defined('configs') };
  const invalid = routeProblems(chosen, data, kept).map(({ path, message, hint }) =>
    problem({
      code: 'CLUSTER_KEY_REFUSED',
      message,
      hint: hasOrphans
        ? `if you have renamed or removed the other service, add --remove-orphans; otherwise, ${hint}`
        : hint,
      path: path
        .map((one) => (typeof one === 'number' ? `[${one}]` : `.${one}`))
        .join('')
        .slice(1),
    }),
  );
  return invalid.length > 0
    ? invalid
    : takenHosts(view, { ownName: project.name, chosen, foreign }).slice(0, limits.diagnosticsMax);
}

/** Names the hosts that no route has after these changes. */
export function removedHostWarnings(view: View, changes: readonly Change[]): Diagnostic[] {
  const changed = changes.flatMap((one) =>
    one.kind === 'put' && one.object.kind === 'service' ? one.object : [],
  );
  const hostsIn = (services: readonly ServiceObject[]): Set<string> =>
    new Set(
      services.flatMap((one) =>
        one.desired !== 'removed' && isRouted(one) ? routesOf(one.spec).flatMap(hostsOf) : [],
      ),
    );
  const lost = hostsIn(changed.flatMap((one) => get(view, 'service', one.id) ?? [])).difference(
    hostsIn(changed),
  );
  if (lost.size === 0) return [];
  const changedIds = new Set(changed.map((one) => one.id));
  const hosts = [
    ...lost.difference(hostsIn(routedServices(view).filter((one) => !changedIds.has(one.id)))),
  ];
  if (hosts.length === 0) return [];
  const message = `this deployment takes ${hosts.join(', ')} off the air`;
  return [problem({ code: 'INGRESS_HOST_REMOVED', severity: 'warning', message })];
}

/**
 * The proxies don't switch at the same moment, so a port that loses its route stays open until the next version. A
 * route keeps using that port while its new one is closed.
 */
export function keptRoutePorts(
  view: View,
  existing: ServiceObject | undefined,
  { spec, specHash }: ServiceVersion,
): Pick<ServiceObject, 'formerRoutePorts' | 'formerRoutes'> {
  if (existing?.specHash !== specHash) return {};
  const ports = new Set(proxiedPorts(existing, existing.spec));
  for (const { port } of routesOf(spec)) ports.delete(port);
  const [before, { formerRoutes: earlier = [] }] = [routesOf(existing.spec), existing];
  const formerRoutes = routesOf(spec).flatMap((route) => {
    const working =
      before.find((one) => isSamePlace(one, route) && isServed(view, existing, one)) ??
      earlier.find((one) => isSamePlace(one, route));
    return working === undefined || working.port === route.port ? [] : working;
  });
  return {
    ...(ports.size > 0 && { formerRoutePorts: [...ports].slice(0, routeItemsMax) }),
    ...(formerRoutes.length > 0 && { formerRoutes }),
  };
}

/** Applications share a host by the same rules as the services of one. A deployer also needs the permit `domain`. */
function takenHosts(
  view: View,
  {
    ownName,
    chosen,
    foreign,
  }: {
    readonly ownName: string;
    readonly chosen: readonly (readonly [string, Service])[];
    readonly foreign: readonly ServiceObject[];
  },
): Diagnostic[] {
  const claims = foreign.flatMap((service) =>
    routesOf(service.spec).flatMap((route) => hostsOf(route).map((host) => ({ host, service, route }))),
  );
  const byHost = Map.groupBy(claims, (one) => one.host);
  const reasonOf = (route: Route, host: string): Reason | undefined => {
    if (host === uiRoute(view)?.host)
      return { message: `${host} belongs to the web UI of Flotilla`, hint: 'choose another host' };
    return (byHost.get(host) ?? []).flatMap(({ service: { projectName, name }, route: theirs }) => {
      // The names of secrets mean nothing in another application: see `compareRoutes`.
      const tls = theirs.tls.kind === route.tls.kind ? route.tls : theirs.tls;
      // If exactly one of the two waits for the other, they may have the same path.
      const isMoving = (route.movedFrom === projectName) !== (theirs.movedFrom === ownName);
      const found = conflict(route, {
        serviceName: `${projectName}/${name}`,
        route: { ...theirs, tls, ...(isMoving ? { path: '' } : {}) },
      });
      if (found === null) return [];
      const taken = `${host}${theirs.path === '/' ? '' : theirs.path}`;
      const message = `${taken} belongs to service ${name} of project ${projectName}`;
      if (found.path[0] === 'tls')
        return { message: `${message}, which has another \`tls\``, hint: found.hint };
      if (!isSamePlace(route, theirs))
        return { message, hint: 'choose another host, or remove that route first' };
      const move =
        route.movedFrom === projectName
          ? 'remove `moved_from` from that route first'
          : `add \`moved_from: ${projectName}\` to take over when that route is removed`;
      return { message, hint: `choose another host or path, or ${move}` };
    })[0];
  };
  return chosen.flatMap(([name, spec]) =>
    routesOf(spec).flatMap((route, index) =>
      hostsOf(route).flatMap((host) => {
        const reason = reasonOf(route, host);
        if (reason === undefined) return [];
        return problem({
          code: 'INGRESS_HOST_TAKEN',
          message: `service ${name}: ${reason.message}`,
          hint: reason.hint,
          path: `services.${name}.x-ingress[${index}].${host === route.host ? 'host' : 'redirect_from'}`,
        });
      }),
    ),
  );
}

type Reason = { readonly message: string; readonly hint: string };
