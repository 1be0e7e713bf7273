import { bytesFromBase64 } from '../../base/base64.ts';
import { compareText } from '../../base/compare-text.ts';
import { derived } from '../../base/derived.ts';
import { type PemContents, pemContentsOf } from '../../base/pem.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import { acmeHosts, type CertificateSource } from '../../model/ingress/certificate.ts';
import { type DnsCredentials, readDnsCredentials } from '../../model/ingress/dns-providers.ts';
import type { Route } from '../../model/ingress/ingress.ts';
import { isHeldBack, routeOwnerOf } from '../../model/ingress/moved-routes.ts';
import type { SecretObject, ServiceObject } from '../../model/objects.ts';
import { hostsOf, routesOf } from '../../model/ingress/routes.ts';
import { recordOf } from '../state/records.ts';
import { get, type View } from '../state/view.ts';
import { routedServices } from '../view/ingress.ts';
import { uiRoute } from '../view/published-ui.ts';

/** A host that is served over HTTPS, and the first of its routes in the order of `compareRoutes`. */
export type CertificateNeed = {
  readonly host: string;
  readonly source: CertificateSource;
  /** The name in its certificate: the host, or a wildcard that spares it an order of its own. */
  readonly certified: string;
  /** null for the web UI. */
  readonly service: ServiceObject | null;
  readonly route: Route;
};

/** A failed renewal is tried at least daily, so an attempt falls into this time before the expiry. */
const givenUpMs = 3 * 24 * 60 * 60 * 1000;

/** By host. */
export const certificateNeeds: (view: View) => ReadonlyMap<string, CertificateNeed> = derived(
  (view: View) => {
    const needs = new Map<string, CertificateNeed>();
    const add = (service: ServiceObject | null, route: Route): void => {
      for (const host of hostsOf(route)) {
        const source = sourceOf(route, host);
        const other = needs.get(host)?.route;
        if (source !== null && (other === undefined || compareRoutes(route, other) < 0))
          needs.set(host, { host, source, certified: host, service, route });
      }
    };
    const ui = uiRoute(view);
    if (ui !== undefined) add(null, ui);
    const services = routedServices(view);
    const owners = services.map(routeOwnerOf);
    for (const service of services)
      for (const route of routesOf(service.spec))
        if (!isHeldBack(route, service.projectName, owners)) add(service, route);
    for (const [host, need] of needs)
      if (
        need.source === 'acme' &&
        needs.get(wildcardOf(host))?.source === 'acme' &&
        isCovered(view, host)
      )
        needs.set(host, { ...need, certified: wildcardOf(host) });
    return needs;
  },
);

export function wildcardOf(host: string): string {
  return host.replace(/^[^.]+/, '*');
}

/**
 * A new host waits for the first order of its wildcard, but not for a second attempt. Hosts also get their own
 * certificates before one that can't be renewed expires.
 */
function isCovered(view: View, host: string): boolean {
  const [wildcard, own] = [wildcardOf(host), host].map((one) => recordOf(view, acmeHosts, one)?.value);
  const { issued = null, failure = null } = wildcard ?? {};
  if (issued === null) return failure === null && own?.issued == null;
  return failure === null || failure.atMs < issued.untilMs - givenUpMs;
}

/** How a route proves its hosts by DNS-01. `id` changes with the provider and with the credentials. */
export type DnsProof = {
  readonly id: string;
  readonly provider: string;
  readonly credentials: () => DnsCredentials;
};

/** null: the route uses HTTP-01. */
export function dnsProofOf(
  view: View,
  { service, route: { dns } }: Pick<CertificateNeed, 'service' | 'route'>,
): DnsProof | null {
  if (dns === undefined) return null;
  const secret = get(view, 'secret', service?.refs.secrets[dns.secret] ?? '');
  return {
    id: `${dns.provider} ${secret?.digest ?? ''}`,
    provider: dns.provider,
    credentials: () => readDnsCredentials(dns.provider, secret === undefined ? '' : textOf(secret)),
  };
}

/** Which route of a shared host provides its certificate: one with `dns`, then the one with the shortest path. */
export function compareRoutes(a: Route, b: Route): number {
  const byDns = Number(a.dns === undefined) - Number(b.dns === undefined);
  return byDns || a.path.length - b.path.length || compareText(a.path, b.path);
}

function sourceOf({ tls: { kind } }: Route, host: string): CertificateSource | null {
  if (kind === 'off') return null;
  if (kind !== 'auto') return kind;
  return /(^|\.)localhost$/.test(host) ? 'internal' : 'acme';
}

/** The secret with the certificate of a route; null if it names none. */
export function secretOfRoute(
  view: View,
  service: ServiceObject | null,
  { tls }: Route,
): SecretObject | null {
  return tls.kind === 'secret'
    ? (get(view, 'secret', service?.refs.secrets[tls.secret] ?? '') ?? null)
    : null;
}

export const pemOfSecret: (secret: SecretObject) => PemContents = derived((secret: SecretObject) =>
  pemContentsOf(textOf(secret)),
);

function textOf({ dataBase64 }: SecretObject): string {
  return decodeSaved(bytesFromBase64(dataBase64));
}
