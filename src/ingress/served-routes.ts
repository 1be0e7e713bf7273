import type { AssignedRoute, Login, RoutedService } from '../model/ingress/ingress.ts';
import { isHeldBack } from '../model/ingress/moved-routes.ts';
import { hostsOf } from '../model/ingress/routes.ts';
import { type Pages, pagesOf } from './pages.ts';

/** A route with what it needs from its service. */
export type ServedRoute = AssignedRoute & {
  readonly logins: readonly Login[];
  readonly ownPages: Pages;
  readonly maintenance: RoutedService['maintenance'];
  /** Its backend is ready, but the maps still lead to the application in `movedFrom`. */
  readonly isHeldBack: boolean;
  /** All served routes of its service, including itself. */
  readonly siblings: readonly ServedRoute[];
};

/** A service that is being removed gives way to one that has taken its host, and all give way to the web UI. */
export function servedRoutes(services: readonly RoutedService[]): ServedRoute[] {
  const taken = new Set(services.flatMap((one) => (one.isRemoved ? [] : one.routes.flatMap(hostsOf))));
  const ui = services.flatMap((one) => one.routes).find((one) => one.isUi === true);
  return services.flatMap(({ projectName, routes, isRemoved, logins = {}, pages, maintenance }) => {
    const siblings: ServedRoute[] = [];
    for (const route of routes) {
      if (isRemoved && hostsOf(route).some((host) => taken.has(host))) continue;
      if (route !== ui && route.host === ui?.host) continue;
      const own = Object.entries(logins).find(([key]) => key === route.password)?.[1] ?? [];
      siblings.push({
        ...route,
        logins: own,
        ownPages: pagesOf(route.pages, pages),
        maintenance,
        isHeldBack: isHeldBack(route, projectName, services),
        siblings,
      });
    }
    return siblings;
  });
}
