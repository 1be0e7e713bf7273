import { formatCidr, cidrOf, parseCidr, parseIp } from '../../base/cidr.ts';
import { derived } from '../../base/derived.ts';
import { durationMs } from '../../base/duration.ts';
import { isRecord, type JsonRecord } from '../../base/record.ts';
import type { Route, RouteTls } from './ingress.ts';
import type { ServiceObject } from '../objects.ts';
import type { Project, Service } from '../project.ts';
import { readDns } from './route-dns.ts';
import { optionTexts, readOptions, type Refuse, withInherited } from './route-options.ts';

/** `path` starts below the route: `['allow', 1]`. */
export type RouteMistake = {
  readonly path: readonly (string | number)[];
  readonly message: string;
  readonly hint: string;
};

/** `route` is null if there are mistakes. */
export type ReadRoute = { readonly route: Route | null; readonly mistakes: readonly RouteMistake[] };

/** Of the routes of a service, and of each list in a route. */
export const routeItemsMax = 100;
const timeoutMsDefault = 600_000;
const timeoutMsMax = 24 * 3_600_000;

const label = '[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?';
/** NOTE: hosts and paths are written to the proxy's files, so they have no character with a meaning there. */
export const hostPattern: RegExp = new RegExp(`^(?=.{1,253}$)(?:\\*\\.)?${label}(?:\\.${label})*$`);
export const pathPattern: RegExp = /^(?=.{1,255}$)(?:\/|(?:\/(?!\.\.?(?:\/|$))[\w.~@:+=-]+)+)$/;

/** Version 0.2 drops a route that has one of these keys. */
export const recentRouteKeys: readonly string[] =
  'password headers compress rate_limit pages dns moved_from'.split(' ');
const knownKeys: readonly string[] = [
  ...'host port path tls protocol sticky strip_path redirect_http redirect_from allow timeout'.split(
    ' ',
  ),
  ...recentRouteKeys,
];

/** The valid routes of a service. Managers refuse the others: see route-problems.ts. */
export function routesOf(spec: Service | null | undefined): readonly Route[] {
  const given = spec?.['x-ingress'];
  return Array.isArray(given) ? validRoutes(given) : [];
}

const validRoutes = derived((given: readonly unknown[]): readonly Route[] => {
  const routes = given.slice(0, routeItemsMax).flatMap((one) => readRoute(one).route ?? []);
  return routes.map((one) => withInherited(one, routes));
});

/** The TCP ports that a service publishes or exposes, without ranges of `expose`. */
export function namedPortsOf({ ports = [], expose = [] }: Partial<Service>): number[] {
  const published = ports.flatMap((one) => (one.protocol === 'udp' ? [] : (one.target ?? [])));
  const exposed = expose.flatMap((one) => /^(\d+)(?:\/tcp)?$/.exec(one)?.[1] ?? []).map(Number);
  return [...new Set([...published, ...exposed])];
}

/** The port that a route can follow: the one in `expose`, if the service names no other. */
export function onlyPortOf(spec: Partial<Service> = {}): number | undefined {
  const [port, another] = namedPortsOf(spec);
  return another === undefined && namedPortsOf({ expose: spec.expose ?? [] }).length > 0
    ? port
    : undefined;
}

/** Joins the host and the path of a route, as in `shop.example.com/api`. No two routes have the same address. */
export function addressOf({ host, path }: { readonly host?: unknown; readonly path?: unknown }): string {
  return `${String(host).toLowerCase()}${typeof path === 'string' ? path.replace(/\/$/, '') : ''}`;
}

/** Gives the routes at these addresses the only port that their service exposes, so it can change with the code. */
export function withExposedPorts(project: Project, addresses: readonly string[]): Project {
  const services = Object.entries(project.services).map(([name, spec]): [string, Service] => {
    const [given, port] = [spec['x-ingress'], onlyPortOf(spec)];
    if (!Array.isArray(given) || port === undefined) return [name, spec];
    const routes = given.map((one) =>
      isRecord(one) && addresses.includes(addressOf(one)) ? { ...one, port } : one,
    );
    return [name, { ...spec, 'x-ingress': routes }];
  });
  return { ...project, services: Object.fromEntries(services) };
}

/** A container of `compose run` has the definition of its service, but gets none of its requests. */
export function isRouted(service: Pick<ServiceObject, 'spec' | 'run'> | undefined): boolean {
  return service !== undefined && service.run === undefined && routesOf(service.spec).length > 0;
}

/** The ports of a container that proxies may have requests for. `spec`: that of the container's version. */
export function proxiedPorts(
  { run, formerRoutePorts = [] }: Pick<ServiceObject, 'run' | 'formerRoutePorts'>,
  spec: Service | null | undefined,
): number[] {
  return run === undefined ? [...routesOf(spec).map((one) => one.port), ...formerRoutePorts] : [];
}

export function hostsOf(route: Pick<Route, 'host' | 'redirectFrom'>): readonly string[] {
  return [route.host, ...route.redirectFrom];
}

/** The keys of the secrets that hold the certificates of a service's routes, or the credentials to get them. */
export function tlsSecretsOf(spec: Service): string[] {
  return routesOf(spec).flatMap(({ tls, dns }) =>
    tls.kind === 'secret' ? tls.secret : (dns?.secret ?? []),
  );
}

/** The keys of all secrets that a service needs: those that it mounts, and those of its routes. */
export function secretKeysOf(spec: Service): string[] {
  return [
    ...(spec.secrets ?? []).flatMap((one) => one.source ?? []),
    ...tlsSecretsOf(spec),
    ...passwordSecretsOf(spec),
  ];
}

export function passwordSecretsOf(spec: Service): string[] {
  return routesOf(spec).flatMap((one) => one.password ?? []);
}

export function pageConfigsOf(spec: Service): string[] {
  return routesOf(spec).flatMap(({ pages = {} }) => Object.values(pages));
}

/** The keys of all configs that a service needs: those that it mounts, and the pages of its routes. */
export function configKeysOf(spec: Service): string[] {
  return [...(spec.configs ?? []).flatMap((one) => one.source ?? []), ...pageConfigsOf(spec)];
}

/** `https://shop.example.com/api`; with a port unless it is the usual one. */
export function urlOf(
  { host, path, tls }: Pick<Route, 'host' | 'path' | 'tls'>,
  { httpPort = 80, httpsPort = 443 }: { readonly httpPort?: number; readonly httpsPort?: number } = {},
): string {
  const [scheme, port, usual] = tls.kind === 'off' ? ['http', httpPort, 80] : ['https', httpsPort, 443];
  return `${scheme}://${host}${port === usual ? '' : `:${port}`}${path === '/' ? '' : path}`;
}

/** For plans: the URL, the port, and what differs from the defaults. */
export function routeText(route: Route): string {
  const { tls, redirectFrom, allow } = route;
  const options = [
    tls.kind === 'internal' && 'tls internal',
    tls.kind === 'secret' && `tls ${tls.secret}`,
    route.dns !== undefined && `dns ${route.dns.provider}`,
    route.protocol !== 'http' && route.protocol,
    route.isSticky && 'sticky',
    route.isPathStripped && 'strip_path',
    !route.isHttpRedirected && 'also http',
    redirectFrom.length > 0 && `from ${redirectFrom.join(' ')}`,
    allow.length > 0 && `allow ${allow.join(' ')}`,
    route.timeoutMs !== timeoutMsDefault && `timeout ${route.timeoutMs / 1000}s`,
    ...optionTexts(route),
  ].filter((one) => one !== false);
  return `${urlOf(route)} to ${route.port}${options.length === 0 ? '' : ` (${options.join(', ')})`}`;
}

/** Why a node does not serve routes. */
export function proxyProblemText(problem: {
  readonly node: string;
  readonly message: string;
  readonly hint: string | null;
}): string {
  return `the proxy of node ${problem.node}: ${problem.message}${problem.hint === null ? '' : `; ${problem.hint}`}`;
}

/** In: one item of `x-ingress`, which may not have passed the schema: the API takes any value. */
export function readRoute(given: unknown): ReadRoute {
  if (!isRecord(given)) {
    const hint = 'write it as {host: shop.example.com, port: 3000}';
    return { route: null, mistakes: [{ path: [], message: 'a route must be a mapping', hint }] };
  }
  const mistakes: RouteMistake[] = Object.keys(given)
    .filter((key) => !knownKeys.includes(key) && !key.startsWith('x-'))
    .map((key) => ({
      path: [key],
      message: `${shown(key)} is not a key of a route`,
      hint: `known keys are ${knownKeys.join(', ')}`,
    }));
  const refuse: Refuse = (path, value, wanted, hint) =>
    void mistakes.push({ path, message: `${path[0]} must be ${wanted}, not ${shown(value)}`, hint });
  const isCompressed = readFlag(given, 'compress', refuse);
  const route: Route = {
    host: readHost(given['host'], ['host'], refuse),
    path: readPath(given['path'] ?? '/', refuse),
    port: readPort(given['port'], refuse),
    tls: readTls(given['tls'] ?? 'auto', refuse),
    ...readDns(given['dns'], refuse),
    protocol: readProtocol(given['protocol'] ?? 'http', refuse),
    isHttpRedirected: readFlag(given, 'redirect_http', refuse) ?? true,
    isSticky: readFlag(given, 'sticky', refuse) ?? false,
    isPathStripped: readFlag(given, 'strip_path', refuse) ?? false,
    redirectFrom: readList(given, 'redirect_from', refuse).map((one, index) =>
      readHost(one, ['redirect_from', index], refuse),
    ),
    allow: readList(given, 'allow', refuse).map((one, index) => readSubnet(one, index, refuse)),
    timeoutMs: readTimeout(given['timeout'], refuse),
    ...(isCompressed === null ? {} : { isCompressed }),
    ...readOptions(given, refuse),
  };
  // An empty variable must not open the route to everybody.
  if (Array.isArray(given['allow']) && given['allow'].length === 0)
    refuse(['allow'], [], 'at least one address', 'remove `allow` to let all clients in');
  return { route: mistakes.length === 0 ? route : null, mistakes };
}

function readHost(value: unknown, path: RouteMistake['path'], refuse: Refuse): string {
  const host = typeof value === 'string' ? value.toLowerCase().replace(/\.$/, '') : '';
  if (!hostPattern.test(host)) refuse(path, value, 'a host name', hostHint(host));
  return host;
}

function hostHint(host: string): string {
  if (host === '') return 'write for example `host: shop.example.com`; if it is a variable, set it';
  if (host.includes('://'))
    return 'leave out the scheme: HTTPS is the default, and `tls: off` gives HTTP';
  if (host.includes('/')) return 'put the path in its own key: `path: /api`';
  if (/:\d+$/.test(host))
    return "leave out the port: `port` is the container's, and nodes listen on 80 and 443";
  if (/[ ,]/.test(host)) return 'write one route for each host, or list the others in `redirect_from`';
  if (host.includes('*')) return 'a wildcard is a whole first label: "*.example.com"';
  if (/[^ -~]/.test(host))
    return 'write an international name in its ASCII form, which begins with xn--';
  return 'use letters, digits and `-`, with dots between the labels';
}

function readPath(value: unknown, refuse: Refuse): string {
  const path = typeof value === 'string' ? value.replace(/(?<=.)\/$/, '') : '';
  if (pathPattern.test(path)) return path;
  const hint = path.includes('*')
    ? 'leave out the `*`: a path includes everything below it'
    : 'begin it with `/`, and use letters, digits and . _ ~ @ : + = -';
  refuse(['path'], value, 'a path such as /api', hint);
  return path;
}

function readPort(value: unknown, refuse: Refuse): number {
  const port = typeof value === 'string' && /^\d{1,5}$/.test(value) ? Number(value) : value;
  if (typeof port === 'number' && Number.isInteger(port) && port >= 1 && port <= 65_535) return port;
  refuse(
    ['port'],
    value,
    'a number from 1 to 65535',
    `${value === undefined ? 'add `port:` with' : 'name only'} the port that the container listens on`,
  );
  return 0;
}

function readTls(value: unknown, refuse: Refuse): RouteTls {
  if (value === 'auto' || value === 'internal' || value === 'off') return { kind: value };
  // Tools for YAML 1.1 turn `off` into false.
  const flag = flagOf(value);
  if (flag !== null) return { kind: flag ? 'auto' : 'off' };
  const secret = isRecord(value) && Object.keys(value).length === 1 ? value['secret'] : value;
  if (typeof secret === 'string' && /^[\w.-]+$/.test(secret)) return { kind: 'secret', secret };
  refuse(['tls'], value, 'auto, internal, off or the name of a secret', 'leave it out for auto');
  return { kind: 'auto' };
}

function readProtocol(value: unknown, refuse: Refuse): Route['protocol'] {
  if (value === 'http' || value === 'h2c' || value === 'https') return value;
  if (value !== 'grpc') refuse(['protocol'], value, 'http, h2c, grpc or https', 'leave it out for http');
  return 'h2c';
}

function readFlag(given: JsonRecord, key: string, refuse: Refuse): boolean | null {
  const flag = flagOf(given[key]);
  if (flag === null && given[key] !== undefined)
    refuse([key], given[key], 'true or false', `write \`${key}: true\``);
  return flag;
}

/** Variables give strings. */
function flagOf(value: unknown): boolean | null {
  if (typeof value !== 'string') return typeof value === 'boolean' ? value : null;
  return /^(true|yes|on)$/i.test(value) ? true : /^(false|no|off)$/i.test(value) ? false : null;
}

function readList(given: JsonRecord, key: string, refuse: Refuse): readonly unknown[] {
  const list = given[key] ?? [];
  if (Array.isArray(list) && list.length <= routeItemsMax) return list;
  refuse([key], list, `a list of at most ${routeItemsMax} items`, 'begin each item with a dash');
  return [];
}

function readSubnet(value: unknown, index: number, refuse: Refuse): string {
  const subnet = typeof value === 'string' ? subnetOf(value) : null;
  if (subnet === null)
    refuse(
      ['allow', index],
      value,
      'addresses or subnets',
      'write for example 192.0.2.7 or 192.0.2.0/24',
    );
  return subnet ?? '';
}

/** An address or a subnet in CIDR notation; null if it is neither. */
export function subnetOf(text: string): string | null {
  const ip = parseIp(text);
  const cidr = ip === null ? parseCidr(text) : cidrOf(ip, ip.family === 4 ? 32 : 128);
  return cidr === null ? null : formatCidr(cidr);
}

function readTimeout(value: unknown, refuse: Refuse): number {
  if (value === undefined) return timeoutMsDefault;
  const ms = durationMs(value) ?? 0;
  if (ms < 1_000 || ms > timeoutMsMax)
    refuse(['timeout'], value, 'a duration from 1s to 24h', 'write for example `timeout: 30m`');
  return ms;
}

function shown(value: unknown): string {
  const text = value === undefined ? 'missing' : JSON.stringify(value);
  return text.length > 60 ? `${text.slice(0, 57)}…` : text;
}

/** People paste an address from their browser, such as `https://Shop.example.com/`. */
export function hostOfPasted(given: string): string {
  return given
    .trim()
    .toLowerCase()
    .replace(/^https?:\/\//, '')
    .replace(/\.?\/?$/, '');
}
