import { compareText } from '../../base/compare-text.ts';
import { derived } from '../../base/derived.ts';
import { sha256Hex } from '../../base/sha256.ts';
import {
  acmeAccounts,
  acmeHosts,
  internalHosts,
  type IssuedCertificate,
  onlyKey,
} from '../../model/certificate.ts';
import type { IngressCertificates, ServedCertificate } from '../../model/ingress.ts';
import {
  type CertificateNeed,
  certificateNeeds,
  pemOfSecret,
  secretOfRoute,
} from '../certificates/needs.ts';
import { recordOf } from '../state/records.ts';
import type { View } from '../state/view.ts';

/** What every proxy serves. Until ACME has given a host its first certificate, it has one of the internal CA. */
export const ingressCertificates: (view: View) => IngressCertificates = derived((view: View) => {
  const needs = [...certificateNeeds(view).values()];
  const account = recordOf(view, acmeAccounts, onlyKey)?.value;
  return {
    certificates: needs
      .flatMap((need) => servedFor(view, need) ?? [])
      .sort((a, b) => compareText(a.id, b.id)),
    acmeThumbprint: needs.some((one) => one.source === 'acme') ? (account?.thumbprint ?? null) : null,
  };
});

function servedFor(
  view: View,
  { host, source, service, route }: CertificateNeed,
): ServedCertificate | null {
  const secret = secretOfRoute(view, service, route);
  if (secret !== null) {
    const { certificates, keys } = pemOfSecret(secret);
    return { id: `${host} ${secret.digest}`, hosts: [host], pem: [...certificates, ...keys].join('') };
  }
  const ordered = source === 'acme' ? recordOf(view, acmeHosts, host)?.value.issued : null;
  const issued = ordered ?? recordOf(view, internalHosts, host)?.value.issued;
  return issued === undefined ? null : { ...contentOf(issued), hosts: [host] };
}

const contentOf = derived(({ chain, privateKey }: IssuedCertificate) => ({
  id: sha256Hex(chain),
  pem: chain + privateKey,
}));
