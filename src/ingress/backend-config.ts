import type { AssignedRoute, IngressSettings } from '../model/ingress.ts';
import { subnetAcl, word } from './config-words.ts';

/** Holds for requests that the client has sent over TLS, to this proxy or to a trusted one before it. */
export const isHttps = '{ var(txn.scheme) -m str https }';

export function backendOf({ id }: Pick<AssignedRoute, 'id'>): string {
  return `r_${word('id', id)}`;
}

/** The backend that redirects the hosts in `redirectFrom`. */
export function redirectorOf({ id }: Pick<AssignedRoute, 'id'>): string {
  return `m_${word('id', id)}`;
}

/** The lines of a route's backend, without its servers. A change of them needs a reload. */
export function backendLines(route: AssignedRoute, settings: IngressSettings): string[] {
  const isHttpsOnly = route.tls.kind !== 'off' && route.isHttpRedirected;
  const https = `https://%[var(txn.host)]${portText(settings.httpsPort, 443)}%[pathq]`;
  return [
    `timeout server ${route.timeoutMs}`,
    ...subnetAcl('allowed', route.allow),
    ...(route.allow.length > 0 ? ['http-request deny unless allowed'] : []),
    ...(isHttpsOnly ? [`http-request redirect location ${https} code 308 unless ${isHttps}`] : []),
    ...(route.isPathStripped && route.path !== '/' ? stripLines(word('path', route.path)) : []),
    ...(route.isSticky ? stickyLines(word('id', route.id), isHttpsOnly) : []),
  ];
}

export function redirectorLines({ host, tls }: AssignedRoute, settings: IngressSettings): string[] {
  const origin =
    tls.kind === 'off'
      ? `http://${word('host', host)}${portText(settings.httpPort, 80)}`
      : `https://${word('host', host)}${portText(settings.httpsPort, 443)}`;
  return [`http-request redirect location ${origin}%[pathq] code 308`];
}

/** The frontend has matched the prefix, so only its length counts. */
function stripLines(prefix: string): string[] {
  return [
    `http-request set-header X-Forwarded-Prefix ${prefix}`,
    `http-request replace-path ^.{${prefix.length}}/?(.*) /\\1`,
  ];
}

/** The cookie's value is a hash of the key and the container's address, so every node understands it. */
function stickyLines(routeId: string, isHttpsOnly: boolean): string[] {
  const secure = isHttpsOnly ? ' secure' : '';
  return [
    `cookie flotilla_${routeId.slice(0, 8)} insert indirect nocache dynamic httponly${secure} attr SameSite=Lax`,
    `dynamic-cookie-key ${routeId}`,
  ];
}

function portText(port: number, usual: number): string {
  return port === usual ? '' : `:${port}`;
}
