import type { RouteSummary } from '../../api/ingress.ts';
import type { Route, RoutedService } from '../../model/ingress/ingress.ts';
import { routesAbove } from '../../model/ingress/route-options.ts';
import type { ChangeEvent } from '../../model/progress.ts';

// What a deployment says about routes that may not do what their author expects. `all`: the routes of all applications.

/** A path may be open on purpose, so this is no warning. */
export function publishedText(
  { host, path, waitsFor }: Pick<RouteSummary, 'host' | 'path' | 'waitsFor'>,
  all: readonly Route[],
): string {
  if (waitsFor !== undefined) return `Waits until ${waitsFor} gives up this route`;
  const route = all.find((one) => one.host === host && one.path === path);
  const above = route === undefined ? undefined : routesAbove(route, all).at(-1);
  if (route === undefined || above === undefined) return 'Published';
  const lost = [
    ...(above.password !== undefined && route.password === undefined ? ['`password`'] : []),
    ...(above.allow.length > 0 && route.allow.length === 0 ? ['`allow`'] : []),
  ];
  return lost.length === 0
    ? 'Published'
    : `Published, without the ${lost.join(' and ')} of ${host}${above.path}`;
}

export function unusedPageWarning(
  { name, routes }: RoutedService,
  all: readonly Route[],
): ChangeEvent[] {
  const hosts = routes.flatMap((one) => (one.pages?.['404'] === undefined ? [] : one.host));
  const hasRoot = (host: string): boolean => all.some((one) => one.host === host && one.path === '/');
  if (hosts.length === 0 || !hosts.every(hasRoot)) return [];
  const message =
    `the page "404" of service ${name} is never shown: every path of ${hosts[0]} has a route, ` +
    "and the proxy passes on the container's own 404 page";
  return [{ kind: 'warning', code: 'CLUSTER_KEY_UNHEEDED', message }];
}
