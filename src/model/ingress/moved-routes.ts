import type { ServiceObject } from '../objects.ts';
import type { Route } from './ingress.ts';
import { routesOf } from './routes.ts';

/** A service, as far as the ownership of hosts is concerned. */
export type RouteOwner = {
  readonly projectName: string;
  readonly routes: readonly Route[];
  readonly isRemoved?: boolean;
};

export function routeOwnerOf({ projectName, spec, desired, run }: ServiceObject): RouteOwner {
  return {
    projectName,
    routes: run === undefined ? routesOf(spec) : [],
    isRemoved: desired === 'removed',
  };
}

export function isSamePlace(a: Route, b: Route): boolean {
  return a.host === b.host && a.path === b.path;
}

/** A route with `moved_from` gets no requests while that application still has the same host and path. */
export function isHeldBack(route: Route, projectName: string, all: readonly RouteOwner[]): boolean {
  if (route.movedFrom === undefined || route.movedFrom === projectName) return false;
  return all.some(
    (one) =>
      one.projectName === route.movedFrom &&
      one.isRemoved !== true &&
      one.routes.some((theirs) => isSamePlace(route, theirs)),
  );
}

/**
 * Which of the routes that a service has lent can answer for a route of another one. The keys of the new routes apply
 * to the old containers, so those must get the same requests as before, and stay as protected as they were.
 * `siblings`: all routes of the other service.
 */
export function lentFor(
  route: Route,
  { siblings, lent }: { readonly siblings: readonly Route[]; readonly lent: readonly Route[] },
): Route | undefined {
  const isStillProtected = (former: Route): boolean =>
    (former.password === undefined && former.allow.length === 0) ||
    siblings.some(
      (one) =>
        isSamePlace(one, former) &&
        (former.password === undefined || one.password === former.password) &&
        (former.allow.length === 0 || String(one.allow) === String(former.allow)),
    );
  if (!lent.every((one) => one.host !== route.host || isStillProtected(one))) return undefined;
  return lent.find(
    (one) =>
      isSamePlace(one, route) &&
      one.protocol === route.protocol &&
      one.isPathStripped === route.isPathStripped,
  );
}
