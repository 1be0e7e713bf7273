import { sha256Hex } from '../base/sha256.ts';
import { headerLimits, type IngressSettings, type RoutedService } from '../model/ingress/ingress.ts';
import { addedHeaderLimits } from '../model/ingress/route-options.ts';
import { logFormat } from './access-line.ts';
import {
  backendLines,
  backendOf,
  headerLines,
  notFoundOf,
  redirectorLines,
  redirectorOf,
} from './backend-config.ts';
import { type CertificateFiles, certificateLines } from './certificate-list.ts';
import { clientLines } from './client-config.ts';
import { quoted, section, word } from './config-words.ts';
import { guardSections } from './guards.ts';
import { handoverBackendLines, handoverLines } from './handover.ts';
import { healthFiles, healthGlobalLine, healthLines, type Lease } from './health-config.ts';
import { maintenanceBackendOf, maintenanceLines, maintenanceReply } from './maintenance.ts';
import { errorLines, pageFiles, reply } from './pages.ts';
import { type RouteMaps, routeMaps } from './route-maps.ts';
import { type ServedRoute, servedRoutes } from './served-routes.ts';
import { serverLine, serversOf, type WantedServer } from './servers.ts';
import { waitingBackends, waitingFiles, waitingGlobalLine, waitingRules } from './waiting.ts';
import {
  versionFiles,
  versionLines,
  versionsBackendLines,
  versionServerLine,
  type VersionServers,
  versionServers,
} from './versions.ts';

/** What the configuration depends on besides routes and certificates. */
export type ProxyHost = {
  readonly dir: string;
  readonly settings: IngressSettings;
  /** The addresses to listen on. */
  readonly addresses: readonly string[];
  /** Those of the node's interfaces. */
  readonly ownAddresses?: readonly string[];
  /** Of the workers, which handle all traffic. */
  readonly user: { readonly uid: number; readonly gid: number };
  readonly threads: number;
  readonly isShuttingDown?: boolean;
  readonly lease?: Lease;
  /** The IDs of tasks that only answer requests for the files of their version. */
  readonly lingering?: readonly string[];
};

export type ProxyConfig = {
  /** By name. */
  readonly files: Readonly<Record<string, string>>;
  /** A hash of all but the servers: if a running HAProxy has another one, it has to be reloaded. */
  readonly structure: string;
  readonly servers: readonly WantedServer[];
  /** The backends whose requests wait for a server; not part of `structure` either. */
  readonly waiting: readonly string[];
  readonly versions: VersionServers;
};

export const configFile = 'haproxy.cfg';

const noLease: Lease = { serial: 0, seconds: 0, isCutOff: false, managers: [] };

const accessLogBytes = 2 * 1024 * 1024;

/** The files for HAProxy 2.6 to 3.0. Pure. Errors: those of `word`. */
export function buildConfig(
  services: readonly RoutedService[],
  tls: CertificateFiles,
  host: ProxyHost,
): ProxyConfig {
  const routes = servedRoutes(services);
  const maps = routeMaps(routes);
  const lists = {
    'hosts.map': textOf(maps.hosts),
    'paths.map': textOf(maps.paths),
    'acme-hosts.list': textOf(maps.acmeHosts),
    'certificates.list': textOf(certificateLines(tls, host.ownAddresses ?? [])),
  };
  const sections = (withServers: boolean): string[] => [
    section('defaults', defaultLines(host.settings)),
    section('ring access', ['format raw', 'maxlen 1024', `size ${accessLogBytes}`]),
    section('frontend web', frontendLines(host, { maps, routes }, tls)),
    section('backend unknown', [`http-request return ${reply('404')}`]),
    section('backend handover', handoverBackendLines),
    section('backend versions', versionsBackendLines),
    ...guardSections(routes),
    ...routes.flatMap((route) => routeSections(route, host.settings, withServers)),
  ];
  // NOTE: the protocol is an option of each server, which no command changes.
  const protocols = routes.map((one) => one.protocol);
  const structure = sha256Hex(JSON.stringify([globalLines(host), sections(false), lists, protocols]));
  const global = section('global', [...globalLines(host), `description ${structure}`]);
  const waiting = waitingBackends(services);
  const versions = versionServers(routes, host.lingering ?? []);
  return {
    waiting,
    versions,
    files: {
      ...lists,
      ...pageFiles(routes.map((one) => one.ownPages)),
      ...waitingFiles(waiting),
      ...versionFiles(versions),
      ...healthFiles(host.lease ?? noLease),
      [configFile]: [global, ...sections(true)].join('\n'),
    },
    structure,
    servers: routes.flatMap(serversOf),
  };
}

function globalLines({ dir, user, threads }: ProxyHost): string[] {
  return [
    `uid ${user.uid}`,
    `gid ${user.gid}`,
    `chroot ${quoted(`${dir}/jail`)}`,
    `crt-base ${quoted(`${dir}/certificates`)}`,
    `nbthread ${threads}`,
    // Its tables grow with this limit, which allows about 32,000 clients.
    'fd-hard-limit 65536',
    // Otherwise, another HAProxy could bind the same ports, and get half of the connections.
    'noreuseport',
    // After a reload, a former worker finishes its requests and WebSockets.
    'hard-stop-after 1h',
    'mworker-max-reloads 50',
    // All headers have to fit into one buffer, with HAProxy's index of them and the headers that it adds.
    `tune.bufsize ${headerLimits.sizeBytes + 16_384}`,
    `tune.maxrewrite ${addedHeaderLimits.sizeBytes + 1_024}`,
    // Beyond these two limits, HAProxy can't read a request, and answers with status 400 instead of 431.
    `tune.http.maxhdr ${headerLimits.count * 2}`,
    'ssl-default-bind-options ssl-min-ver TLSv1.2',
    'ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20',
    // Its HTTP client is unused, but would load all of the system's CAs.
    'httpclient.ssl.verify none',
    waitingGlobalLine,
    healthGlobalLine,
  ];
}

function defaultLines({ syslog, trustedProxies }: IngressSettings): string[] {
  return [
    'mode http',
    'log ring@access format raw local0 info info',
    ...(syslog === null ? [] : [`log ${quoted(`udp@${syslog.replace(/[[\]]/g, '')}`)} local0 info`]),
    'option dontlognull',
    'balance roundrobin',
    'retries 3',
    'option redispatch 1',
    // A reload must not close a connection on which a request may already be on its way.
    'option idle-close-on-response',
    'timeout connect 2s',
    'timeout http-request 30s',
    // A proxy in front has to close an unused connection first, or it loses a request. Cloudflare waits 15 minutes.
    `timeout http-keep-alive ${trustedProxies.length === 0 ? '75s' : '16m'}`,
    `timeout client ${trustedProxies.length === 0 ? '10m' : '16m'}`,
    'timeout client-fin 30s',
    'timeout server 10m',
    'timeout tunnel 1h',
    ...errorLines(),
  ];
}

function frontendLines(
  host: ProxyHost,
  { maps, routes }: { readonly maps: RouteMaps; readonly routes: readonly ServedRoute[] },
  { certificates, acmeThumbprint }: CertificateFiles,
): string[] {
  const { dir, settings, addresses } = host;
  // HAProxy only starts without any certificate if it needs no default one.
  const strict = certificates.length === 0 ? ' strict-sni' : '';
  const tls = `ssl crt-list ${quoted(`${dir}/certificates.list`)}${strict} alpn h2,http/1.1`;
  const handover = handoverLines(host.user);
  const versions = versionLines(host.user);
  return [
    ...addresses.flatMap((address) => {
      const only = address === '::' ? ' v6only' : '';
      return [
        `bind ${address}:${settings.httpPort}${only}`,
        `bind ${address}:${settings.httpsPort}${only} ${tls}`,
      ];
    }),
    handover.bind,
    ...healthLines(host.isShuttingDown === true),
    `log-format "${logFormat}"`,
    ...clientLines(settings, handover.scheme),
    `http-request set-var(txn.host) 'req.fhdr(host),regsub("[.]?(:[0-9]+)?$",""),lower'`,
    ...oversizeLines,
    ...(acmeThumbprint === null ? [] : challengeLines(acmeThumbprint)),
    ...lookupLines(maps),
    ...maintenanceLines(routes),
    ...waitingRules,
    ...versions.rules,
    handover.rule,
    versions.choice,
    'use_backend %[var(txn.route)]',
    'default_backend unknown',
  ];
}

/** The margins are for the headers that the proxy has added. */
const oversizeLines: readonly string[] = [
  `acl oversize req.fhdr_cnt gt ${headerLimits.count + 4}`,
  `acl oversize req.hdrs,length gt ${headerLimits.sizeBytes + 512}`,
  `http-request deny ${reply('431')} if oversize`,
];

/** Source: RFC 8555, sections 8.1 and 8.3. */
function challengeLines(thumbprint: string): string[] {
  return [
    `http-request return status 200 content-type text/plain lf-string %[path,field(4,/)].${word('id', thumbprint)} ` +
      `if { path_beg /.well-known/acme-challenge/ } { path_reg '^/[^/]+/[^/]+/[A-Za-z0-9_-]+$' } ` +
      '{ var(txn.host) -m str -f acme-hosts.list }',
  ];
}

/** The names of files are relative to the directory in which HAProxy is started. */
function lookupLines({ hosts, paths }: RouteMaps): string[] {
  const byWildcard = `'var(txn.host),regsub("^[a-z0-9_-]+[.]","*."),map_str(hosts.map)'`;
  const byPath = 'if { var(txn.route) -m beg h_ }';
  return [
    'http-request set-var(txn.route) var(txn.host),map_str(hosts.map)',
    ...(hosts.some((one) => one.startsWith('*.'))
      ? [`http-request set-var(txn.route) ${byWildcard} unless { var(txn.route) -m found }`]
      : []),
    ...(paths.length === 0
      ? []
      : [
          `http-request set-var-fmt(txn.route) %[var(txn.route)]%[path]/ ${byPath}`,
          `http-request set-var(txn.route) var(txn.route),map_beg(paths.map,unknown) ${byPath}`,
        ]),
  ];
}

function routeSections(route: ServedRoute, settings: IngressSettings, withServers: boolean): string[] {
  const servers = withServers ? serversOf(route).map(serverLine) : [];
  return [
    section(`backend ${backendOf(route)}`, [
      ...backendLines(route, settings),
      versionServerLine,
      ...servers,
    ]),
    ...(route.redirectFrom.length === 0
      ? []
      : [section(`backend ${redirectorOf(route)}`, redirectorLines(route, settings))]),
    ...(route.maintenance === undefined
      ? []
      : [
          section(`backend ${maintenanceBackendOf(route)}`, [
            ...backendLines(route, settings),
            maintenanceReply(route),
          ]),
        ]),
    ...(route.ownPages[404] === undefined
      ? []
      : [
          section(`backend ${notFoundOf(route)}`, [
            `http-request return ${reply('404', route.ownPages)}`,
            ...headerLines(route),
          ]),
        ]),
  ];
}

function textOf(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}
