import { sha256Hex } from '../base/sha256.ts';
import type { AssignedRoute, IngressSettings, RoutedService } from '../model/ingress.ts';
import { logFormat } from './access-line.ts';
import { backendLines, backendOf, redirectorLines, redirectorOf } from './backend-config.ts';
import { quoted, section, subnetAcl, word } from './config-words.ts';
import { handoverBackendLines, handoverLines } from './handover.ts';
import { type RouteMaps, routeMaps, servedRoutes } from './route-maps.ts';
import { serverLine, serversOf, type WantedServer } from './servers.ts';
import { waitingBackends, waitingFiles, waitingGlobalLine, waitingRule } from './waiting.ts';

/** What the configuration depends on besides routes and certificates. */
export type ProxyHost = {
  readonly dir: string;
  readonly settings: IngressSettings;
  /** The addresses to listen on. */
  readonly addresses: readonly string[];
  /** Of the workers, which handle all traffic. */
  readonly user: { readonly uid: number; readonly gid: number };
  readonly threads: number;
};

/** `file`: its name in the directory `certificates`. */
export type CertificateFiles = {
  readonly certificates: readonly { readonly file: string; readonly hosts: readonly string[] }[];
  readonly acmeThumbprint: string | null;
};

export type ProxyConfig = {
  /** By name. */
  readonly files: Readonly<Record<string, string>>;
  /** A hash of all but the servers: if a running HAProxy has another one, it has to be reloaded. */
  readonly structure: string;
  readonly servers: readonly WantedServer[];
  /** The backends whose requests wait for a server; not part of `structure` either. */
  readonly waiting: readonly string[];
};

export const configFile = 'haproxy.cfg';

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
    'certificates.list': textOf(
      tls.certificates.flatMap(({ file, hosts }) =>
        hosts.map((one) => `${word('id', file)} ${word('host', one)}`),
      ),
    ),
  };
  const sections = (withServers: boolean): string[] => [
    section('defaults', defaultLines(host.settings)),
    section('ring access', ['format raw', 'maxlen 1024', `size ${accessLogBytes}`]),
    section('frontend web', frontendLines(host, maps, tls.acmeThumbprint)),
    section('backend unknown', [
      'http-request return status 404 content-type text/plain string "No route has this host and path.\\n"',
    ]),
    section('backend handover', handoverBackendLines),
    ...routes.flatMap((route) => routeSections(route, host.settings, withServers)),
  ];
  // NOTE: the protocol is an option of each server, which no command changes.
  const protocols = routes.map((one) => one.protocol);
  const structure = sha256Hex(JSON.stringify([globalLines(host), sections(false), lists, protocols]));
  const global = section('global', [...globalLines(host), `description ${structure}`]);
  const waiting = waitingBackends(services);
  return {
    waiting,
    files: { ...lists, ...waitingFiles(waiting), [configFile]: [global, ...sections(true)].join('\n') },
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
    'ssl-default-bind-options ssl-min-ver TLSv1.2',
    'ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20',
    // Its HTTP client is unused, but would load all of the system's CAs.
    'httpclient.ssl.verify none',
    waitingGlobalLine,
  ];
}

function defaultLines({ syslog }: IngressSettings): string[] {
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
    'timeout http-keep-alive 75s',
    'timeout client 10m',
    'timeout client-fin 30s',
    'timeout server 10m',
    'timeout tunnel 1h',
  ];
}

function frontendLines(host: ProxyHost, maps: RouteMaps, acmeThumbprint: string | null): string[] {
  const { dir, settings, addresses } = host;
  const tls = `ssl crt-list ${quoted(`${dir}/certificates.list`)} strict-sni alpn h2,http/1.1`;
  const handover = handoverLines(host.user);
  return [
    ...addresses.flatMap((address) => {
      const only = address === '::' ? ' v6only' : '';
      return [
        `bind ${address}:${settings.httpPort}${only}`,
        `bind ${address}:${settings.httpsPort}${only} ${tls}`,
      ];
    }),
    handover.bind,
    `log-format "${logFormat}"`,
    ...clientLines(settings, handover.scheme),
    `http-request set-var(txn.host) 'req.fhdr(host),regsub("[.]?(:[0-9]+)?$",""),lower'`,
    ...(acmeThumbprint === null ? [] : challengeLines(acmeThumbprint)),
    ...lookupLines(maps),
    waitingRule,
    handover.rule,
    'use_backend %[var(txn.route)]',
    'default_backend unknown',
  ];
}

/** What a client says about itself is removed, also with underscores, which CGI and WSGI read as dashes. */
function clientLines({ trustedProxies }: IngressSettings, handedScheme: string): string[] {
  const trusting = [
    ...subnetAcl('trusted', trustedProxies),
    'http-request set-var(txn.scheme) str(https) if trusted { req.hdr(x-forwarded-proto,-1) -i https }',
    'http-request set-src req.hdr_ip(x-forwarded-for,-1) if trusted',
  ];
  return [
    'http-request set-var(txn.scheme) ssl_fc,iif(https,http)',
    handedScheme,
    ...(trustedProxies.length === 0 ? [] : trusting),
    `http-request del-header '^(x[-_]forwarded[-_].*|x[-_]real[-_]ip|forwarded|proxy)$' -m reg`,
    'http-request add-header X-Forwarded-For %[src]',
    'http-request add-header X-Real-IP %[src]',
    'http-request add-header X-Forwarded-Proto %[var(txn.scheme)]',
    'http-request add-header X-Forwarded-Host %[req.fhdr(host)]',
  ];
}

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

function routeSections(route: AssignedRoute, settings: IngressSettings, withServers: boolean): string[] {
  const servers = withServers ? serversOf(route).map(serverLine) : [];
  return [
    section(`backend ${backendOf(route)}`, [...backendLines(route, settings), ...servers]),
    ...(route.redirectFrom.length === 0
      ? []
      : [section(`backend ${redirectorOf(route)}`, redirectorLines(route, settings))]),
  ];
}

function textOf(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}
