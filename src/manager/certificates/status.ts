import { derived } from '../../base/derived.ts';
import {
  type CertificateNeed,
  certificateNeeds,
  pemOfSecret,
  secretOfRoute,
} from '../../cluster/certificates/needs.ts';
import {
  hostAt,
  isRefusedBy,
  nextOrderMs,
  type OrderContext,
} from '../../cluster/certificates/order-times.ts';
import { orderContext } from '../../cluster/certificates/plan.ts';
import { recordOf } from '../../cluster/state/records.ts';
import type { View } from '../../cluster/state/view.ts';
import {
  acmeAccounts,
  acmeHosts,
  type CertificateStatus,
  internalHosts,
  onlyKey,
  type OrderProblem,
} from '../../model/ingress/certificate.ts';
import { legoInstallHint, renewCommand } from '../../model/ingress/certificate-text.ts';
import type { SecretObject } from '../../model/objects.ts';
import { validityOf } from '../../trust/certificate.ts';

/** Nothing renews a certificate from a secret, so users are told this long before it expires. */
export const secretWarningMs: number = 14 * 24 * 60 * 60 * 1000;

/** The certificates of all hosts that are served over HTTPS, by host. */
export function certificateStatuses(view: View, nowMs: number): ReadonlyMap<string, CertificateStatus> {
  const context = orderContext(view, recordOf(view, acmeAccounts, onlyKey)?.value.directory ?? '');
  const statusOf = (need: CertificateNeed): CertificateStatus => {
    const { host, source, certified } = need;
    const facts =
      source === 'acme'
        ? acmeFacts(view, certified, context, nowMs)
        : source === 'secret'
          ? secretFacts(secretOfRoute(view, need.service, need.route), nowMs)
          : internalFacts(view, host);
    const { expiresMs, problem } = facts;
    const missing = problem === null ? 'pending' : 'failed';
    return {
      source,
      ...facts,
      state: expiresMs === null ? missing : expiresMs > nowMs ? 'valid' : 'expired',
    };
  };
  return new Map([...certificateNeeds(view)].map(([host, need]) => [host, statusOf(need)]));
}

type Facts = Omit<CertificateStatus, 'source' | 'state'>;

function internalFacts(view: View, host: string): Facts {
  const issued = recordOf(view, internalHosts, host)?.value.issued;
  return { expiresMs: issued?.untilMs ?? null, renewsMs: issued?.renewMs ?? null, problem: null };
}

function secretFacts(secret: SecretObject | null, nowMs: number): Facts {
  const expiresMs = secret === null ? null : expiryOf(secret);
  const hint = 'put a new certificate into the secret, and deploy again';
  if (secret === null || expiresMs === null)
    return { expiresMs, renewsMs: null, problem: { message: 'its secret has no certificate', hint } };
  const message = `the certificate in secret ${secret.key} ${expiryText(expiresMs, nowMs)}`;
  return {
    expiresMs,
    renewsMs: null,
    problem: expiresMs - nowMs < secretWarningMs ? { message, hint } : null,
  };
}

export function expiryText(untilMs: number, nowMs: number): string {
  return `${untilMs > nowMs ? 'expires' : 'expired'} on ${new Date(untilMs).toISOString().slice(0, 10)}`;
}

const expiryOf = derived((secret: SecretObject): number | null => {
  try {
    return validityOf(pemOfSecret(secret).certificates[0] ?? '').untilMs;
  } catch {
    // It is not a certificate.
    return null;
  }
});

function acmeFacts(view: View, host: string, context: OrderContext, nowMs: number): Facts {
  const known = hostAt(recordOf(view, acmeHosts, host)?.value, context.directory);
  const expiresMs = known.issued?.untilMs ?? null;
  if (isRefusedBy(context.directory, host)) {
    const message = `Let's Encrypt issues no certificates for ${host}, which is not a public name`;
    return {
      expiresMs,
      renewsMs: null,
      problem: {
        message,
        hint:
          'use a public name, or give the route tls: internal ' +
          '(after `domain add`, in the file of `flotilla override show`)',
      },
    };
  }
  const renewsMs = Math.max(nowMs, nextOrderMs(known, context));
  if (known.failure !== null) return { expiresMs, renewsMs, problem: explain(known.failure, host) };
  const isHeldBack = expiresMs === null && renewsMs > nowMs;
  const problem = {
    message: "the order waits for a rate limit of Let's Encrypt",
    hint: 'it continues by itself',
  };
  return { expiresMs, renewsMs, problem: isHeldBack ? problem : null };
}

function explain({ kind, detail, dnsId }: OrderProblem, host: string): CertificateStatus['problem'] {
  const toNodes = `point the DNS records of ${host} (A and AAAA) at nodes of the cluster`;
  if (kind === 'elsewhere')
    return {
      message: `the name does not lead to this cluster: ${detail}`,
      hint: `${toNodes}; the order follows by itself. To order anyway: ${renewCommand(host)}`,
    };
  const toRecord = `check that the CA can look up _acme-challenge.${host.replace(/^\*\./, '')} at this DNS provider`;
  const toCluster = dnsId === undefined ? `another server has answered the CA: ${toNodes}` : toRecord;
  const fixes: ReadonlyMap<string, string> = new Map([
    ['dns', dnsId === undefined ? toNodes : toRecord],
    ['connection', `${toNodes}, and let the CA reach their port 80`],
    ['unauthorized', toCluster],
    ['incorrectResponse', toCluster],
    ['lego', 'check the credentials in the secret, and that the zone is at this DNS provider'],
    ['legoMissing', legoInstallHint],
    [
      'legoProvider',
      'put a release from https://github.com/go-acme/lego/releases into /usr/local/bin on every manager',
    ],
    ['caa', `allow this CA in the CAA records of ${host}`],
    ['rejectedIdentifier', 'use a name that the CA accepts, or set tls: internal'],
    ['invalidContact', 'correct the setting acme.email'],
    ['externalAccountRequired', 'set acme.directory to a CA that needs no external account'],
    [
      'unreachable',
      'check that the managers can reach acme.directory; a private CA needs acme.rootFile',
    ],
  ]);
  const fix = fixes.get(kind);
  return {
    message: `${kind === 'unreachable' ? "the CA can't be reached" : `the order has failed (${kind})`}: ${detail}`,
    hint: fix === undefined ? 'it is tried again by itself' : `${fix}; then run: ${renewCommand(host)}`,
  };
}
