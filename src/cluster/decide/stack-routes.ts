import type { Diagnostic } from '../../base/diagnostic.ts';
import { limits } from '../../base/limits.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import { routeProblems } from '../../model/route-problems.ts';
import { hostsOf, routesOf } from '../../model/routes.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { View } from '../state/view.ts';
import { routedServices } from '../view/ingress.ts';
import { problem } from './stack-objects.ts';

/** Refuses invalid routes, and hosts that belong to another application. */
export function checkRoutes(
  view: View,
  { project, options }: Deployment,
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
  const invalid = routeProblems(chosen, project, kept).map(({ path, message, hint }) =>
    problem({
      code: 'CLUSTER_KEY_REFUSED',
      message,
      hint: hasOrphans
        ? `${hint}; --remove-orphans removes services that are no longer in the file`
        : hint,
      path: path
        .map((one) => (typeof one === 'number' ? `[${one}]` : `.${one}`))
        .join('')
        .slice(1),
    }),
  );
  return invalid.length > 0 ? invalid : takenHosts(chosen, foreign).slice(0, limits.diagnosticsMax);
}

/** A wildcard and a name below it count as the same host: each would get requests that are meant for the other. */
function takenHosts(
  chosen: readonly (readonly [string, Service])[],
  foreign: readonly ServiceObject[],
): Diagnostic[] {
  const hosts = foreign.flatMap((service) =>
    routesOf(service.spec).flatMap((route) => hostsOf(route).map((host) => ({ host, service }))),
  );
  const byHost = new Map(hosts.map((one) => [one.host, one]));
  const byWildcard = new Map(hosts.map((one) => [wildcardOf(one.host), one]));
  return chosen.flatMap(([name, spec]) =>
    routesOf(spec).flatMap((route, index) =>
      hostsOf(route).flatMap((host) => {
        const taken = byHost.get(host) ?? byHost.get(wildcardOf(host)) ?? byWildcard.get(host);
        if (taken === undefined) return [];
        const { projectName, name: theirs } = taken.service;
        return problem({
          code: 'INGRESS_HOST_TAKEN',
          message: `service ${name}: ${taken.host} belongs to service ${theirs} of project ${projectName}`,
          hint: 'choose another host, or remove that route first',
          path: `services.${name}.x-ingress[${index}].${host === route.host ? 'host' : 'redirect_from'}`,
        });
      }),
    ),
  );
}

function wildcardOf(host: string): string {
  return host.replace(/^[^.]+/, '*');
}
