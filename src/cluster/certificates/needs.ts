import { bytesFromBase64 } from '../../base/base64.ts';
import { derived } from '../../base/derived.ts';
import { type PemContents, pemContentsOf } from '../../base/pem.ts';
import type { CertificateSource } from '../../model/certificate.ts';
import type { Route } from '../../model/ingress.ts';
import type { SecretObject, ServiceObject } from '../../model/objects.ts';
import { hostsOf, routesOf } from '../../model/routes.ts';
import { get, type View } from '../state/view.ts';
import { routedServices } from '../view/ingress.ts';

/** A host that is served over HTTPS, and the first route that says so. */
export type CertificateNeed = {
  readonly host: string;
  readonly source: CertificateSource;
  readonly service: ServiceObject;
  readonly route: Route;
};

/** By host. */
export const certificateNeeds: (view: View) => ReadonlyMap<string, CertificateNeed> = derived(
  (view: View) => {
    const needs = new Map<string, CertificateNeed>();
    for (const service of routedServices(view))
      for (const route of routesOf(service.spec))
        for (const host of hostsOf(route)) {
          const source = sourceOf(route, host);
          if (source !== null && !needs.has(host)) needs.set(host, { host, source, service, route });
        }
    return needs;
  },
);

function sourceOf({ tls: { kind } }: Route, host: string): CertificateSource | null {
  if (kind === 'off') return null;
  if (kind !== 'auto') return kind;
  return /(^|\.)localhost$/.test(host) ? 'internal' : 'acme';
}

/** The secret with the certificate of a route; null if it names none. */
export function secretOfRoute(view: View, { refs }: ServiceObject, { tls }: Route): SecretObject | null {
  return tls.kind === 'secret' ? (get(view, 'secret', refs.secrets[tls.secret] ?? '') ?? null) : null;
}

export const pemOfSecret: (secret: SecretObject) => PemContents = derived(
  ({ dataBase64 }: SecretObject) => pemContentsOf(new TextDecoder().decode(bytesFromBase64(dataBase64))),
);
