import { counted, humanDuration } from '../../base/units.ts';
import type { CertificateStatus } from './certificate.ts';

const dayMs = 24 * 60 * 60 * 1000;

/** For lists: `acme, expires in 61 days`. */
export function certificateText(
  { source, state, expiresMs, problem }: CertificateStatus,
  nowMs: number,
): string {
  if (expiresMs === null || state === 'expired') return `${source}, ${state}`;
  const leftMs = expiresMs - nowMs;
  const left =
    leftMs < 2 * dayMs ? humanDuration(leftMs / 1000) : counted(Math.floor(leftMs / dayMs), 'day');
  const failed = problem !== null && source === 'acme' ? ', renewal failed' : '';
  return `${source}, expires in ${left.toLowerCase()}${failed}`;
}

export function certificateProblemText(
  host: string,
  problem: NonNullable<CertificateStatus['problem']>,
): string {
  return `${host}: ${problem.message} (${problem.hint})`;
}

export const legoInstallHint = 'install lego on every manager: sudo apt-get install lego';

/** A shell would expand a wildcard. */
export function renewCommand(host: string): string {
  return `flotilla domain renew ${host.startsWith('*') ? `'${host}'` : host}`;
}

type OfHost = { readonly host: string; readonly status: CertificateStatus };

/** Each host once, although several routes may have it. */
export function certificatesOf(
  routes: readonly { readonly certificates: readonly OfHost[] }[],
): OfHost[] {
  return [
    ...new Map(routes.flatMap((route) => route.certificates.map((one) => [one.host, one]))).values(),
  ];
}
