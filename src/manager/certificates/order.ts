import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { pemContentsOf } from '../../base/pem.ts';
import { Secret } from '../../base/secret.ts';
import {
  hostAt,
  nextOrderMs,
  renewalMs,
  withFailure,
  withIssued,
  withNewOrder,
} from '../../cluster/certificates/order-times.ts';
import { orderContext } from '../../cluster/certificates/plan.ts';
import { putRecord, recordOf } from '../../cluster/state/records.ts';
import { type AcmeHost, acmeHosts, type IssuedCertificate } from '../../model/certificate.ts';
import { createKeyPair, validityOf } from '../../trust/certificate.ts';
import { faultOf } from '../../trust/check-certificate.ts';
import type { Records } from '../records.ts';
import { type AcmeSession, OrderFailure } from './acme-session.ts';

export type OrderParts = {
  readonly records: Pick<Records, 'read' | 'write'>;
  readonly directory: string;
  readonly session: () => Promise<AcmeSession>;
  /** Resolves when the proxies answer challenges for the present routes, or after a while. */
  readonly whenServed: () => Promise<void>;
  readonly clock: Clock;
  readonly log: Log;
  /** Aborted when the leadership ends. */
  readonly signal: AbortSignal;
};

/**
 * One attempt to get a host its certificate, which stores the certificate or the failure. The order and its key are
 * stored before the CA can issue anything, so the next leader fetches that certificate instead of ordering another.
 * Errors: those of the store.
 */
export async function orderCertificate(host: string, parts: OrderParts): Promise<void> {
  const { clock, log } = parts;
  try {
    const session = await parts.session();
    const known = recordOf(parts.records.read(), acmeHosts, host)?.value;
    const order = hostAt(known, parts.directory).order ?? (await begin(host, session, parts));
    if (order === null) return;
    await parts.whenServed();
    const chain = await session.finish({
      url: order.url,
      host,
      privateKey: new Secret(order.privateKey),
    });
    const issued = issuedOf(host, { chain, privateKey: order.privateKey }, clock.nowMs());
    await update(host, parts, (now) => withIssued(now, issued, clock.nowMs()));
    log.info('certificate.issued', { host, expires: new Date(issued.untilMs).toISOString() });
  } catch (error) {
    if (!(error instanceof OrderFailure)) throw error;
    const { problem } = error;
    await update(host, parts, (now) => withFailure(now, problem, clock.nowMs()));
    log.warn('certificate.order-failed', { host, kind: problem.kind, error: problem.detail });
  }
}

/** null: orders for other hosts have used up a limit in the meantime. */
async function begin(host: string, session: AcmeSession, parts: OrderParts): Promise<AcmeHost['order']> {
  const { records, directory, clock, signal } = parts;
  const isAllowed = await records.write((view) => {
    signal.throwIfAborted();
    const known = hostAt(recordOf(view, acmeHosts, host)?.value, directory);
    const isDue = nextOrderMs(known, orderContext(view, directory)) <= clock.nowMs();
    const changes = isDue ? [putRecord(acmeHosts, host, withNewOrder(known, clock.nowMs()))] : [];
    return { changes, result: isDue };
  });
  if (!isAllowed) return null;
  const order = { url: await session.begin(host), privateKey: createKeyPair().privateKey.reveal() };
  await update(host, parts, (now) => ({ ...now, order }));
  return order;
}

function update(
  host: string,
  { records, directory, signal }: OrderParts,
  change: (now: AcmeHost) => AcmeHost,
): Promise<null> {
  return records.write((view) => {
    signal.throwIfAborted();
    const now = hostAt(recordOf(view, acmeHosts, host)?.value, directory);
    return { changes: [putRecord(acmeHosts, host, change(now))], result: null };
  });
}

/** Errors: OrderFailure if the proxies couldn't use it. */
function issuedOf(
  host: string,
  { chain, privateKey }: Pick<IssuedCertificate, 'chain' | 'privateKey'>,
  nowMs: number,
): IssuedCertificate {
  const { certificates } = pemContentsOf(chain);
  const fault = faultOf({ certificates, keys: [privateKey] }, [host])?.message;
  const untilMs = fault === undefined ? validityOf(certificates[0] ?? '').untilMs : 0;
  if (untilMs > nowMs)
    return { chain: certificates.join(''), privateKey, untilMs, renewMs: renewalMs(untilMs, nowMs) };
  const detail = `its response ${fault ?? "has a certificate that has expired, by this node's clock"}`;
  throw new OrderFailure({ kind: 'unusable', detail, notBeforeMs: null });
}
