import { createHostCa, issueForHost } from '../../src/trust/internal-ca.ts';
import { seededRandom } from './seeded-random.ts';

const random = seededRandom(7);
export const dayMs = 86_400_000;

/** A certificate of a new CA that is valid for 90 days from `nowMs`. `pem` is what a secret holds. */
export function hostCertificate(host: string, nowMs: number = Date.now()) {
  const ca = createHostCa({ nowMs: nowMs - dayMs, random });
  const { certificate, privateKey } = issueForHost(ca, host, { nowMs, random });
  const key = privateKey.reveal();
  return { root: ca.certificate, certificate, key, pem: certificate + ca.certificate + key };
}
