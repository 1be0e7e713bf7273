import { parseIp } from '../base/cidr.ts';
import { limits } from '../base/limits.ts';
import { nearestWord } from '../base/nearest.ts';
import type { Route } from './ingress.ts';
import type { Project, Service } from './project.ts';
import { hostsOf, readRoute, routeItemsMax, type RouteMistake } from './routes.ts';

/** `path` starts at `services`. */
export type RouteProblem = RouteMistake & { readonly isUndefined?: boolean };

/** A route, and the service that has it. */
export type Claim = { readonly serviceName: string; readonly route: Route };

/**
 * Everything that is wrong with the routes of these services. The loader reports it with positions, and managers
 * check it again. `kept`: routes of the project's other services, which stay as they are.
 */
export function routeProblems(
  services: readonly (readonly [string, Service])[],
  project: Pick<Project, 'secrets'>,
  kept: readonly Claim[] = [],
): RouteProblem[] {
  const found: RouteProblem[] = [];
  const claims = new Map<string, Claim[]>();
  const claim = (one: Claim): void => {
    for (const host of hostsOf(one.route)) claims.set(host, [...(claims.get(host) ?? []), one]);
  };
  kept.forEach(claim);
  for (const [serviceName, spec] of services) {
    const given = spec['x-ingress'];
    if (given === undefined || found.length >= limits.diagnosticsMax) continue;
    const add = (at: readonly number[], { path, message, ...rest }: RouteProblem): void =>
      void found.push({
        ...rest,
        path: ['services', serviceName, 'x-ingress', ...at, ...path],
        message: `service \`${serviceName}\`: x-ingress: ${message}`,
      });
    const ofService = serviceProblem(spec, given);
    if (ofService !== null) add([], ofService);
    if (ofService !== null || !Array.isArray(given)) continue;
    given.map(readRoute).forEach(({ route, mistakes }, index) => {
      for (const one of mistakes) add([index], one);
      if (route === null) return;
      const own = { serviceName, route };
      const others = hostsOf(route).flatMap((host) => claims.get(host) ?? []);
      const problem =
        ownProblem(route, project) ?? others.flatMap((other) => conflict(own, other) ?? [])[0];
      if (problem === undefined) claim(own);
      else add([index], problem);
    });
  }
  return found.slice(0, limits.diagnosticsMax);
}

function serviceProblem({ network_mode: mode = '' }: Service, given: unknown): RouteProblem | null {
  if (!Array.isArray(given) || given.length > routeItemsMax)
    return {
      path: [],
      message: `it must be a list of at most ${routeItemsMax} routes`,
      hint: 'begin each route with a dash; "*.example.com" stands for many hosts',
    };
  if (given.length === 0 || !/^(host$|none$|service:|container:)/.test(mode)) return null;
  return {
    path: [],
    message: `with \`network_mode: ${mode}\`, the container has no address of its own`,
    hint: mode.includes(':')
      ? 'put the route on the service whose network it uses'
      : 'remove `network_mode`',
  };
}

function ownProblem(route: Route, { secrets = {} }: Pick<Project, 'secrets'>): RouteProblem | null {
  const { host, tls, redirectFrom } = route;
  if (tls.kind === 'secret' && !Object.hasOwn(secrets, tls.secret)) {
    const nearest = nearestWord(tls.secret, ['auto', 'internal', 'off', ...Object.keys(secrets)]);
    return {
      path: ['tls'],
      isUndefined: true,
      message: `tls must be auto, internal, off or a secret, and the secret \`${tls.secret}\` is not defined`,
      hint:
        nearest === undefined
          ? 'define it under the top-level `secrets:`, with the chain and the key in one PEM file'
          : `did you mean \`${nearest}\`?`,
    };
  }
  const unprovable = hostsOf(route).find(
    (one) => (one.startsWith('*.') && !one.endsWith('.localhost')) || parseIp(one) !== null,
  );
  if (tls.kind === 'auto' && unprovable !== undefined)
    return {
      path: [unprovable === host ? 'host' : 'redirect_from'],
      message: `\`tls: auto\` can't get a certificate for ${unprovable}`,
      hint: 'name a secret with your own certificate in `tls`, or write `tls: internal` or `tls: off`',
    };
  if (redirectFrom.length > 0 && (host.startsWith('*.') || redirectFrom.includes(host)))
    return {
      path: ['redirect_from'],
      message: `other hosts can't be redirected to ${host}`,
      hint: '`host` must be a single name, and `redirect_from` must list other names',
    };
  return null;
}

/** In: two routes that share a host. */
function conflict({ serviceName, route }: Claim, other: Claim): RouteProblem | null {
  const theirs = other.route;
  const owner = `a route of service \`${other.serviceName}\``;
  if (route.host !== theirs.host)
    return {
      path: [route.redirectFrom.length > 0 ? 'redirect_from' : 'host'],
      message: `${hostsOf(route).find((one) => hostsOf(theirs).includes(one))} also belongs to ${owner}`,
      hint: 'a host is either redirected to one other host, or has routes',
    };
  if (route.path === theirs.path)
    return {
      path: ['host'],
      message: `${route.host}${route.path} is already ${owner}`,
      hint: 'give one of them another `host` or `path`; in a later file, `x-ingress: !override` replaces the list',
    };
  if (JSON.stringify(route.tls) !== JSON.stringify(theirs.tls))
    return {
      path: ['tls'],
      message: `${route.host} has another \`tls\` in ${owner}`,
      hint: 'a host has one certificate: give all its routes the same `tls`',
    };
  // NOTE: applications read /ADMIN, //admin or /x/../admin as /admin, and the proxy can't know which of them do.
  const inner = route.path.length > theirs.path.length ? route : theirs;
  const isSameServer = serviceName === other.serviceName && route.port === theirs.port;
  if (isSameServer && inner.allow.length > 0 && String(route.allow) !== String(theirs.allow))
    return {
      path: [route.allow.length > 0 ? 'allow' : 'path'],
      message: `\`allow\` can't protect ${inner.path}, because another route of ${route.host} leads to the same port`,
      hint: 'serve that path on another port, or check the header X-Real-IP in the application',
    };
  return null;
}
