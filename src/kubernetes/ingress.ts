import { parseIp } from '../base/cidr.ts';
import { isRecord, type JsonRecord } from '../base/record.ts';
import type { Route } from '../model/ingress/ingress.ts';
import { routesBelow } from '../model/ingress/route-options.ts';
import { readRoute, routesOf } from '../model/ingress/routes.ts';
import {
  add,
  type Conversion,
  type Path,
  selectorOf,
  unlessEmpty,
  type Workload,
} from './conversion.ts';
import { certificateOf } from './data.ts';
import { isDnsName } from './names.ts';

type Served = { readonly route: Route; readonly path: Path };

const controllerKeys =
  'dns sticky strip_path redirect_http redirect_from timeout headers compress rate_limit pages moved_from'.split(
    ' ',
  );
const appProtocols = { http: 'http', h2c: 'kubernetes.io/h2c', https: 'https' };

/** The routes that an Ingress can have. */
export function servedRoutesOf({ service, list }: Workload): Served[] {
  const routes: unknown = service['x-ingress'];
  return (Array.isArray(routes) ? routes : []).flatMap((given: unknown, index) => {
    const path = ['x-ingress', index];
    const { route, mistakes } = readRoute(given);
    if (route === null || !isRecord(given)) list(path, mistakes.map((one) => one.message).join('; '));
    else if (isClosed(route))
      list(
        [...path, route.allow.length > 0 ? 'allow' : 'password'],
        'the route is left out, because an Ingress would admit everybody',
      );
    else if (routesBelow(route, routesOf(service)).some(isClosed))
      list(path, 'the route is left out, because it would admit everybody to a protected path below it');
    else if (!isDnsName(route.host.replace(/^\*\./, '')) || parseIp(route.host) !== null)
      list([...path, 'host'], 'the route is left out, because Kubernetes rejects this host');
    else {
      for (const key of controllerKeys.filter((one) => given[one] !== undefined))
        list([...path, key], 'each ingress controller has its own setting for it');
      return [{ route, path }];
    }
    return [];
  });
}

function isClosed({ allow, password }: Route): boolean {
  return allow.length > 0 || password !== undefined;
}

/** Adds an Ingress for the routes of a workload, and a Service with its ready pods. */
export function addIngress(conversion: Conversion, workload: Workload): void {
  const served = servedRoutesOf(workload);
  if (served.length === 0) return;
  const name = conversion.names.of('Service', workload.key, 'http');
  const routes = served.map((one) => one.route);
  const ports = [...new Map(routes.map((one) => [one.port, one.protocol]))].map(([port, protocol]) => ({
    name: `${protocol}-${port}`,
    port,
    appProtocol: appProtocols[protocol],
  }));
  add(
    conversion,
    { kind: 'Service', name },
    { spec: { selector: selectorOf(conversion, workload), ports } },
  );
  const rules = [...Map.groupBy(routes, (one) => one.host)].map(([host, own]) => {
    const paths = own.map(({ path, port }) => ({
      path,
      pathType: 'Prefix',
      backend: { service: { name, port: { number: port } } },
    }));
    return { host, http: { paths } };
  });
  const tls = new Map(served.map((one) => [one.route.host, tlsOf(conversion, workload, one)]));
  const spec = { rules, tls: unlessEmpty([...tls.values()].flatMap((one) => one ?? [])) };
  add(conversion, { kind: 'Ingress', name: workload.name }, { spec });
}

function tlsOf(conversion: Conversion, { list }: Workload, { route, path }: Served): JsonRecord | null {
  const { host, tls } = route;
  if (tls.kind === 'off') return null;
  const secretName = tls.kind === 'secret' ? certificateOf(conversion, tls.secret) : null;
  if (secretName === null)
    list(
      [...path, 'tls'],
      `${host} gets the controller's default certificate: add one, such as with cert-manager`,
    );
  return { hosts: [host], secretName: secretName ?? undefined };
}
