import type { IngressCertificates } from '../../model/ingress.ts';
import type { View } from '../state/view.ts';

/** The certificates that every proxy serves. */
export function ingressCertificates(_view: View): IngressCertificates {
  return { certificates: [], acmeThumbprint: null };
}
