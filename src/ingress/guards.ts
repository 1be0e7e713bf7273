import { isStricter, routesBelow } from '../model/ingress/route-options.ts';
import { section, subnetAcl, word } from './config-words.ts';
import { isRepeated } from './handover.ts';
import { reply } from './pages.ts';
import type { ServedRoute } from './served-routes.ts';

// The rules that turn requests away: `allow`, `rate_limit` and `password`. All are in the backends of their routes, so
// other routes don't pay for them.

/** A route whose rules apply to the requests of a backend, if the ACLs in `when` hold. */
type Guard = { readonly route: ServedRoute; readonly when: string; readonly counter: 'sc0' | 'sc1' };

/** An IPv6 customer usually has a whole /64. */
const client = 'src,ipmask(32,64)';
const clientsMax = '100k';
const wrongPasswords = { max: 20, periodSeconds: 60 };
const pathLengthMax = 8_192;

/** `early` comes before the redirect to HTTPS. `late` comes after it, so nobody sends a password over plain HTTP. */
export function guardLines(route: ServedRoute): Readonly<Record<'early' | 'late', string[]>> {
  const below = routesBelow(route, route.siblings).filter((one) => isStricter(one, route));
  const guards: Guard[] = [
    { route, when: '', counter: 'sc0' },
    ...below.map((one) => ({
      route: one,
      when: ` below_${word('id', one.id)}`,
      counter: 'sc1' as const,
    })),
  ];
  const hasStricterSibling = route.siblings.some(
    (one) =>
      one !== route && one.host === route.host && one.port === route.port && isStricter(one, route),
  );
  return {
    early: [
      ...(hasStricterSibling ? pathLines : []),
      ...below.map(belowAcl),
      ...guards.flatMap(allowLines),
    ],
    late: [...guards.flatMap(rateLines), ...guards.flatMap(passwordLines), ...guards.flatMap(userLines)],
  };
}

const decode = `http-request set-var(txn.path) 'var(txn.path),regsub("%(?![0-9a-f]{2})|%00","/",gi),url_dec'`;

/**
 * Sets txn.path to the path as the most lenient application would read it: decoded twice, in any case, with `\` for
 * `/`, and without blanks, `;parameters` and empty segments. The container still gets the original. `.` and `..` could
 * lead out of any route, and browsers never send them.
 * NOTE: servers disagree about where `;a%2fb` ends, and URL parsers read the `x` of `//x/admin` as a host.
 */
const pathLines: readonly string[] = [
  `http-request deny status 400 if { path,length gt ${pathLengthMax} }`,
  String.raw`http-request deny status 400 if !{ path -m beg / } || { path -m reg '^/[/\x5c]|;[^/;]*[%\x5c]' }`,
  'http-request set-var(txn.path) path',
  decode,
  decode,
  String.raw`http-request set-var(txn.path) 'var(txn.path),` +
    String.raw`regsub("[\\x01-\\x20]+|;[^/\\x5c]*","",g),regsub("[/\\x5c]+","/",g)'`,
  `http-request deny status 400 if { var(txn.path) -m reg '/[.][.]?(/|$)' }`,
];

/** Rails reads /admin.json as /admin. */
function belowAcl({ id, path }: ServedRoute): string {
  const prefix = word('path', path).replace(/[.+]/g, '[$&]');
  return `acl below_${word('id', id)} var(txn.path) -m reg -i '^${prefix}($|[^a-z0-9_-])'`;
}

function allowLines({ route: { id, allow, ownPages }, when }: Guard): string[] {
  if (allow.length === 0) return [];
  const name = `allowed_${word('id', id)}`;
  return [...subnetAcl(name, allow), `http-request deny ${reply('403', ownPages)} if${when} !${name}`];
}

/** Refused requests don't count, so a client that is too fast is slowed down, and not locked out. */
function rateLines({ route, when, counter }: Guard): string[] {
  if (route.rateLimit === undefined) return [];
  const { requests, periodMs } = route.rateLimit;
  const table = `rate_${word('id', route.id)}`;
  const ifNew = `if${when} !${isRepeated}`;
  return [
    `${tooMany(route, periodMs / 1000)} ${ifNew} { ${client},table_http_req_rate(${table}) ge ${requests} }`,
    `http-request track-${counter} ${client} table ${table} ${ifNew}`,
  ];
}

/**
 * A hash is slow on purpose, so a right password is remembered, and wrong ones are limited.
 * NOTE: that limit comes first. Otherwise, a client beyond it could still test guesses against the remembered ones.
 */
function passwordLines({ route, when }: Guard): string[] {
  if (route.password === undefined) return [];
  const id = word('id', route.id);
  const isSent = `${when} { req.fhdr(authorization,1) -m found }`;
  const isRight = '{ var(txn.right) -m bool }';
  return [
    `${tooMany(route, wrongPasswords.periodSeconds)} if${isSent} ` +
      `{ ${client},table_http_req_rate(wrong_passwords) ge ${wrongPasswords.max} }`,
    'http-request set-var(txn.right) bool(false)',
    `http-request set-var(txn.login) req.fhdr(authorization,1),sha2(256),hex,concat(${id}) if${isSent}`,
    `http-request set-var(txn.right) var(txn.login),in_table(right_passwords) if${isSent}`,
    `http-request set-var(txn.right) http_auth(users_${id}) if${isSent} !${isRight}`,
    `http-request track-sc2 var(txn.login) table right_passwords if ${isRight}`,
    `http-request track-sc2 ${client} table wrong_passwords if${isSent} !${isRight}`,
    `http-request auth realm ${word('host', route.host)}${word('path', route.path)} if${when} !${isRight}`,
  ];
}

/** The container learns the user, but not the password. */
function userLines({ route, when }: Guard): string[] {
  if (route.password === undefined) return [];
  const condition = `if${when} { req.fhdr(authorization,1) -m found }`;
  return [
    `http-request set-header X-Forwarded-User %[http_auth_user] ${condition}`,
    `http-request del-header authorization ${condition}`,
  ];
}

function tooMany({ ownPages }: ServedRoute, seconds: number): string {
  return `http-request deny ${reply('429', ownPages)} hdr retry-after ${seconds}`;
}

/** The lists of users and the tables that the rules name. A reload empties the tables. */
export function guardSections(routes: readonly ServedRoute[]): string[] {
  const rates = (name: string, ms: number): string =>
    section(`backend ${name}`, [
      `stick-table type ipv6 size ${clientsMax} expire ${2 * ms} store http_req_rate(${ms})`,
    ]);
  const withPassword = routes.filter((one) => one.password !== undefined);
  return [
    ...routes.flatMap(({ id, rateLimit }) =>
      rateLimit === undefined ? [] : rates(`rate_${word('id', id)}`, rateLimit.periodMs),
    ),
    ...withPassword.map(({ id, logins }) =>
      section(
        `userlist users_${word('id', id)}`,
        logins.map(({ user, hash }) => `user ${word('user', user)} password '${word('hash', hash)}'`),
      ),
    ),
    ...(withPassword.length === 0
      ? []
      : [
          rates('wrong_passwords', wrongPasswords.periodSeconds * 1000),
          section('backend right_passwords', ['stick-table type string len 100 size 10k expire 1h']),
        ]),
  ];
}
