import { AppError, isAppError, messageOf } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import type { KeptName } from '../../model/dns-records/kept-name.ts';
import type { NodeParts } from '../context.ts';
import { cloudflareZone } from './cloudflare.ts';
import { rfc2136Zone } from './rfc2136.ts';
import type { Zone } from './zone.ts';

type Parts = Pick<NodeParts, 'clock' | 'proxies'>;
type Account = Pick<KeptName, 'provider' | 'credentials'>;

const callMsMax = 20_000;
const reasonLengthMax = 300;

/** Its calls have a deadline, and their errors have no secrets. */
export function openZone(parts: Parts, name: string, { provider, credentials }: Account): Zone {
  const zone =
    provider === 'cloudflare'
      ? cloudflareZone(parts, { name, credentials })
      : rfc2136Zone({ name, credentials });
  const secrets = Object.entries(credentials).flatMap(([key, value]) =>
    /SECRET|TOKEN/.test(key) ? value : [],
  );
  async function call<T>(signal: AbortSignal, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    using late = timeout(parts.clock, callMsMax);
    try {
      return await run(AbortSignal.any([signal, late]));
    } catch (thrown) {
      signal.throwIfAborted();
      const error: unknown = thrown instanceof AggregateError ? thrown.errors[0] : thrown;
      const known = isAppError(error) && !late.aborted ? error : null;
      const said = late.aborted ? `no answer within ${callMsMax / 1000} seconds` : messageOf(error);
      const reason = secrets.reduce(
        (text, one) => (one === '' ? text : text.replaceAll(one, '***')),
        said,
      );
      throw new AppError({
        code: 'INGRESS_DNS_FAILED',
        message: `${provider}: ${reason.replace(/\s+/g, ' ').trim().slice(0, reasonLengthMax)}`,
        hint: known?.hint ?? 'check that every manager can reach the DNS provider',
        retryAfterMs: known?.retryAfterMs,
      });
    }
  }
  return {
    read: (signal) => call(signal, zone.read),
    isCoveredByWildcard: (signal) => call(signal, zone.isCoveredByWildcard),
    edit: (edit, signal) => call(signal, (ended) => zone.edit(edit, ended)),
  };
}
