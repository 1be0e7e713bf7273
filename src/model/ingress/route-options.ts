import { durationMs } from '../../base/duration.ts';
import { isRecord, type JsonRecord } from '../../base/record.ts';
import { pageKinds, type RateLimit, type Route, type RouteOptions } from './ingress.ts';

/** Notes that the value of a key is not what is `wanted`. `path` starts below the route. */
export type Refuse = (
  path: readonly (string | number)[],
  value: unknown,
  wanted: string,
  hint: string,
) => void;

/** Of the `headers` of a route. HAProxy keeps room for them in each buffer. */
export const addedHeaderLimits = { sizeBytes: 6_144, count: 20 } as const;
export const headerNamePattern: RegExp = /^[a-z][\w-]{0,63}$/i;
/** Of a name in a password file. */
export const userPattern: RegExp = /^[\w.@+-]{1,100}$/;

const dataKeyPattern = /^[\w.-]+$/;
const requestsMax = 1_000_000;
const periodMsMax = 24 * 3_600_000;

/** They say how the message is transferred, or would replace the application's cookies. */
const reservedHeader =
  /^(connection|content-(encoding|length|range)|keep-alive|set-cookie|te|trailer|transfer-encoding|upgrade)$/i;

/** In: one item of `x-ingress`. */
export function readOptions(given: JsonRecord, refuse: Refuse): Omit<RouteOptions, 'isCompressed'> {
  const { password, headers, rate_limit: rate, pages, moved_from: from } = given;
  return {
    ...(password === undefined ? {} : { password: readPassword(password, refuse) }),
    ...(headers === undefined ? {} : { headers: readHeaders(headers, refuse) }),
    ...(rate === undefined ? {} : { rateLimit: readRate(rate, refuse) }),
    ...(pages === undefined ? {} : { pages: readPages(pages, refuse) }),
    ...(from === undefined ? {} : { movedFrom: readApplication(from, refuse) }),
  };
}

/** The routes that would get the requests of this one if it did not exist. The nearest comes last. */
export function routesAbove<One extends Route>({ host, path }: Route, routes: readonly One[]): One[] {
  return routes
    .filter((one) => one.host === host && one.path !== path)
    .filter((one) => one.path === '/' || path.startsWith(`${one.path}/`))
    .sort((a, b) => a.path.length - b.path.length);
}

/** A route that only adds a limit to /login must not take HSTS away from it. In: the routes of its service. */
export function withInherited(route: Route, routes: readonly Route[]): Route {
  return routesAbove(route, routes).reduceRight(
    (own: Route, { headers, isCompressed, pages }) => ({
      ...(headers === undefined ? {} : { headers }),
      ...(isCompressed === undefined ? {} : { isCompressed }),
      ...(pages === undefined ? {} : { pages }),
      ...own,
    }),
    route,
  );
}

/** For plans. */
export function optionTexts(route: RouteOptions): string[] {
  const { password, rateLimit, isCompressed, movedFrom, headers = {}, pages = {} } = route;
  return [
    ...(movedFrom === undefined ? [] : [`moved_from ${movedFrom}`]),
    ...(password === undefined ? [] : [`password ${password}`]),
    ...(rateLimit === undefined
      ? []
      : [`rate_limit ${rateLimit.requests}/${rateLimit.periodMs / 1000}s`]),
    ...(isCompressed === true ? ['compress'] : []),
    ...Object.entries(pages).map(([kind, config]) => `page ${kind} ${config}`),
    ...Object.keys(headers)
      .sort()
      .map((name) => (headers[name] === '' ? `no ${name}` : `${name}: ${headers[name]}`)),
  ];
}

/** Whether a route may turn a request away that the other one admits. */
export function isStricter({ allow, password, rateLimit }: Route, other: Route): boolean {
  return (
    (allow.length > 0 && String(allow) !== String(other.allow)) ||
    (password !== undefined && password !== other.password) ||
    rateLimit !== undefined
  );
}

/**
 * The other routes of a service that lead to the same port, for a path below that of `outer`. The application may read
 * a request of `outer`, such as //admin or /ADMIN, as one of theirs. The longest path comes first.
 */
export function routesBelow<One extends Route>(outer: One, routes: readonly One[]): One[] {
  return routes
    .filter((one) => one !== outer && one.host === outer.host && one.port === outer.port)
    .filter((one) => one.path.toLowerCase().startsWith(outer.path.toLowerCase()))
    .sort((a, b) => b.path.length - a.path.length);
}

/** An empty variable must not open the route to everybody. The value is not shown: it may be the password itself. */
function readPassword(value: unknown, refuse: Refuse): string {
  if (typeof value === 'string' && dataKeyPattern.test(value)) return value;
  refuse(
    ['password'],
    value === '' ? '' : '***',
    'the name of a secret',
    'define a secret with a file from `htpasswd -cB users.htpasswd NAME`',
  );
  return '';
}

function readApplication(value: unknown, refuse: Refuse): string {
  if (typeof value === 'string' && dataKeyPattern.test(value)) return value;
  refuse(
    ['moved_from'],
    value,
    'the name of an application',
    '`flotilla domain ls` shows which one has the host',
  );
  return '';
}

function readHeaders(given: unknown, refuse: Refuse): Record<string, string> {
  const entries = entriesOf(given, 'headers', '{X-Frame-Options: DENY}', refuse);
  const seen = new Set<string>();
  const headers = entries.map(([name, value]): [string, string] => {
    const path = ['headers', name];
    const text = ['string', 'number', 'boolean'].includes(typeof value) ? String(value).trim() : null;
    if (!headerNamePattern.test(name))
      refuse(path, name, 'names of letters, digits and `-`', 'write `Name: value`');
    else if (reservedHeader.test(name))
      refuse(path, name, 'headers that a proxy may replace', 'leave this header to the application');
    else if (seen.has(name.toLowerCase()))
      refuse(path, name, 'different names', 'join the values with a comma');
    else if (text === null || /[^ -~]/.test(text))
      refuse(path, value, 'single lines of ASCII', 'fold a long value with `>-`; "" removes a header');
    seen.add(name.toLowerCase());
    return [name, text ?? ''];
  });
  const { count, sizeBytes } = addedHeaderLimits;
  if (headers.length > count || headers.flat().join('').length > sizeBytes)
    refuse(
      ['headers'],
      given,
      `at most ${count} headers with ${sizeBytes} characters in all`,
      'let the application set the others',
    );
  return Object.fromEntries(headers);
}

function readRate(value: unknown, refuse: Refuse): RateLimit {
  const [, count = '0', times = '', unit = ''] =
    /^(\d+) ?\/ ?(\d*)(s|m|h)$/.exec(typeof value === 'string' ? value : '') ?? [];
  const [requests, periodMs] = [Number(count), durationMs(`${times || 1}${unit}`) ?? 0];
  if (requests < 1 || requests > requestsMax || periodMs < 1_000 || periodMs > periodMsMax)
    refuse(
      ['rate_limit'],
      value,
      `1 to ${requestsMax} requests in 1s to 24h`,
      'write for example `rate_limit: 600/m` or `rate_limit: 100/10s`',
    );
  return { requests, periodMs };
}

function readPages(given: unknown, refuse: Refuse): Record<string, string> {
  const entries = entriesOf(given, 'pages', '{"503": NAME_OF_A_CONFIG}', refuse);
  const kinds: readonly string[] = pageKinds;
  for (const [kind, config] of entries)
    if (!kinds.includes(kind))
      refuse(['pages', kind], kind, 'pages that the proxy has', `they are ${kinds.join(', ')}`);
    else if (typeof config !== 'string' || !dataKeyPattern.test(config))
      refuse(
        ['pages', kind],
        config,
        'names of configs',
        'define the file under the top-level `configs:`',
      );
  return Object.fromEntries(entries.map(([kind, config]) => [kind, String(config)]));
}

function entriesOf(given: unknown, key: string, example: string, refuse: Refuse): [string, unknown][] {
  if (isRecord(given)) return Object.entries(given);
  refuse([key], given, 'a mapping', `write for example \`${key}: ${example}\``);
  return [];
}
