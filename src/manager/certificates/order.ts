import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { pemContentsOf } from '../../base/pem.ts';
import { Secret } from '../../base/secret.ts';
import {
  hostAt,
  isTemporary,
  nextOrderMs,
  renewalMs,
  withFailure,
  withIssued,
  withNewOrder,
} from '../../cluster/certificates/order-times.ts';
import { certificateNeeds, type DnsProof, dnsProofOf } from '../../cluster/certificates/needs.ts';
import { orderContext } from '../../cluster/certificates/plan.ts';
import { putRecord, recordOf } from '../../cluster/state/records.ts';
import {
  acmeAccounts,
  type AcmeHost,
  acmeHosts,
  type IssuedCertificate,
  onlyKey,
} from '../../model/ingress/certificate.ts';
import { createKeyPair, validityOf } from '../../trust/certificate.ts';
import { faultOf } from '../../trust/check-certificate.ts';
import type { Records } from '../records.ts';
import { type AcmeSession, OrderFailure } from './acme-session.ts';
import type { Lego } from './lego.ts';
import type { Miss } from './probe.ts';

export type OrderParts = {
  readonly records: Pick<Records, 'read' | 'write'>;
  readonly directory: string;
  readonly session: () => Promise<AcmeSession>;
  /** Resolves when the proxies answer challenges for the present routes, or after a while. */
  readonly whenServed: () => Promise<void>;
  /** See `probeHost`. */
  readonly probe: (host: string) => Promise<Miss | null>;
  /** null: it is not installed. */
  readonly lego: () => Promise<Lego | null>;
  readonly clock: Clock;
  readonly log: Log;
  /** Aborted when the leadership ends. */
  readonly signal: AbortSignal;
};

type Ordered = Pick<IssuedCertificate, 'chain' | 'privateKey'>;

/**
 * One attempt to get a host its certificate, which stores the certificate or the failure.
 * Errors: those of the store.
 */
export async function orderCertificate(host: string, parts: OrderParts): Promise<void> {
  const { records, clock, log } = parts;
  const need = certificateNeeds(records.read()).get(host);
  const dns = need === undefined ? null : dnsProofOf(records.read(), need);
  if (dns === null) await parts.whenServed();
  const miss = dns === null && stored(host, parts).order === null ? await parts.probe(host) : null;
  try {
    const ordered = await (dns === null ? orderByHttp(host, miss, parts) : orderByDns(host, dns, parts));
    if (ordered === null) return;
    const issued = issuedOf(host, ordered, clock.nowMs());
    await update(host, parts, (now) => withIssued(now, issued, clock.nowMs()));
    log.info('certificate.issued', { host, expires: new Date(issued.untilMs).toISOString() });
  } catch (error) {
    if (!(error instanceof OrderFailure)) throw error;
    const isUnreached = miss !== null && !isTemporary(error.problem);
    const problem = {
      ...error.problem,
      isUnreached,
      ...(isUnreached && miss.isCertain ? { wasElsewhere: true } : {}),
      ...(dns === null ? {} : { dnsId: dns.id }),
    };
    await update(host, parts, (now) => withFailure(now, problem, clock.nowMs()));
    log.warn('certificate.order-failed', { host, kind: problem.kind, error: problem.detail });
  }
}

/**
 * The order and its key are stored before the CA can issue anything, so the next leader fetches that certificate
 * instead of ordering another. null: see `countOrder`.
 */
async function orderByHttp(host: string, miss: Miss | null, parts: OrderParts): Promise<Ordered | null> {
  const known = stored(host, parts);
  if (miss?.isCertain === true && !known.isRequested && known.failure?.isUnreached !== true)
    throw new OrderFailure({ kind: 'elsewhere', detail: miss.detail, notBeforeMs: null });
  const session = await parts.session();
  const order = known.order ?? (await begin(host, session, parts));
  if (order === null) return null;
  const { url, privateKey } = order;
  return { chain: await session.finish({ url, host, privateKey: new Secret(privateKey) }), privateKey };
}

/** lego can't continue an order, so the next leader places another one. null: see `countOrder`. */
async function orderByDns(host: string, dns: DnsProof, parts: OrderParts): Promise<Ordered | null> {
  const credentials = dns.credentials();
  if (!('variables' in credentials))
    throw new OrderFailure({
      kind: 'lego',
      detail: `the secret ${credentials.message}`,
      notBeforeMs: null,
    });
  const lego = await parts.lego();
  if (lego === null)
    throw new OrderFailure({
      kind: 'legoMissing',
      detail: 'lego is not installed on the leader',
      notBeforeMs: null,
    });
  // This registers the account.
  await parts.session();
  if (!(await countOrder(host, parts))) return null;
  const accountKey = new Secret(
    recordOf(parts.records.read(), acmeAccounts, onlyKey)?.value.privateKey ?? '',
  );
  return lego({
    host,
    provider: dns.provider,
    variables: credentials.variables,
    accountKey,
    signal: parts.signal,
  });
}

function stored(host: string, { records, directory }: Omit<OrderParts, 'session'>): AcmeHost {
  return hostAt(recordOf(records.read(), acmeHosts, host)?.value, directory);
}

/**
 * Ends the back-off of a host whose name has begun to lead to the cluster. A leader that can't reach its own public
 * address only sees that the name no longer leads elsewhere, which is worth one order. Errors: those of the store.
 */
export async function probeAgain(host: string, parts: Omit<OrderParts, 'session'>): Promise<void> {
  const miss = await parts.probe(host);
  if (miss !== null && (miss.isCertain || stored(host, parts).failure?.wasElsewhere !== true)) return;
  await update(host, parts, (now) =>
    now.failure?.isUnreached === true ? { ...now, failure: null } : now,
  );
}

/** false: orders for other hosts have used up a limit in the meantime. */
function countOrder(host: string, { records, directory, clock, signal }: OrderParts): Promise<boolean> {
  return records.write((view) => {
    signal.throwIfAborted();
    const known = hostAt(recordOf(view, acmeHosts, host)?.value, directory);
    const isDue = nextOrderMs(known, orderContext(view, directory)) <= clock.nowMs();
    const changes = isDue ? [putRecord(acmeHosts, host, withNewOrder(known, clock.nowMs()))] : [];
    return { changes, result: isDue };
  });
}

async function begin(host: string, session: AcmeSession, parts: OrderParts): Promise<AcmeHost['order']> {
  if (!(await countOrder(host, parts))) return null;
  const order = { url: await session.begin(host), privateKey: createKeyPair().privateKey.reveal() };
  await update(host, parts, (now) => ({ ...now, order }));
  return order;
}

function update(
  host: string,
  { records, directory, signal }: Omit<OrderParts, 'session'>,
  change: (now: AcmeHost) => AcmeHost,
): Promise<null> {
  return records.write((view) => {
    signal.throwIfAborted();
    const now = hostAt(recordOf(view, acmeHosts, host)?.value, directory);
    return { changes: [putRecord(acmeHosts, host, change(now))], result: null };
  });
}

/** Errors: OrderFailure if the proxies couldn't use it. */
function issuedOf(host: string, { chain, privateKey }: Ordered, nowMs: number): IssuedCertificate {
  const { certificates } = pemContentsOf(chain);
  const fault = faultOf({ certificates, keys: [privateKey] }, [host])?.message;
  const untilMs = fault === undefined ? validityOf(certificates[0] ?? '').untilMs : 0;
  if (untilMs > nowMs)
    return { chain: certificates.join(''), privateKey, untilMs, renewMs: renewalMs(untilMs, nowMs) };
  const detail = `its response ${fault ?? "has a certificate that has expired, by this node's clock"}`;
  throw new OrderFailure({ kind: 'unusable', detail, notBeforeMs: null });
}
