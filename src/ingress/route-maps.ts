import { hostsOf } from '../model/ingress/routes.ts';
import { backendOf, notFoundOf, redirectorOf } from './backend-config.ts';
import { word } from './config-words.ts';
import type { ServedRoute } from './served-routes.ts';

/** The tables in which the frontend looks up a request's backend, as lines of files. */
export type RouteMaps = {
  /** Host → backend; or → `h_NUMBER`, if the path decides. */
  readonly hosts: readonly string[];
  /** `h_NUMBER/path/` → backend. The longest prefix wins. */
  readonly paths: readonly string[];
  /** The hosts whose HTTP-01 challenges the proxy answers. */
  readonly acmeHosts: readonly string[];
};

/** NOTE: host and path are looked up one after the other, so that a Host header with a slash can't choose a path. */
export function routeMaps(all: readonly ServedRoute[]): RouteMaps {
  const routes = all.filter((one) => !one.isHeldBack);
  const hosts = new Map<string, string>();
  const paths: string[] = [];
  for (const route of routes)
    for (const host of route.redirectFrom) hosts.set(host, redirectorOf(route));
  for (const [index, [host, some]] of [...Map.groupBy(routes, (one) => one.host)].entries()) {
    const [first] = some;
    const isSingle = some.length === 1 && first?.path === '/';
    hosts.set(host, isSingle ? backendOf(first) : `h_${index}`);
    if (isSingle) continue;
    for (const one of some.toSorted((a, b) => b.path.length - a.path.length))
      paths.push(`h_${index}${word('path', one.path).replace(/\/$/, '')}/ ${backendOf(one)}`);
    const withPage = some.find((one) => one.ownPages[404] !== undefined);
    if (withPage !== undefined && some.every((one) => one.path !== '/'))
      paths.push(`h_${index}/ ${notFoundOf(withPage)}`);
  }
  const acmeHosts = new Set(routes.flatMap((one) => (one.tls.kind === 'auto' ? hostsOf(one) : [])));
  return {
    hosts: [...hosts].map(([host, target]) => `${word('host', host)} ${target}`),
    paths,
    acmeHosts: [...acmeHosts].map((host) => word('host', host)),
  };
}
