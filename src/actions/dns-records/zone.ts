import { AppError, isAppError, messageOf } from '../../base/app-error.ts';
import { formatIp, parseIp } from '../../base/cidr.ts';
import { timeout } from '../../base/clock.ts';
import type { KeptName } from '../../model/dns-records/kept-name.ts';
import type { NodeParts } from '../context.ts';

/** `ttlSeconds` is null if the provider chooses it. */
export type AddressRecord = { readonly ip: string; readonly ttlSeconds: number | null };

/** `put`: these get a record with `recordTtlSeconds`, whether or not they have one. */
export type RecordEdit = { readonly put: readonly string[]; readonly remove: readonly string[] };

/** The A and AAAA records of one name at its provider. Errors: INGRESS_DNS_FAILED. */
export type Zone = {
  readonly read: (signal: AbortSignal) => Promise<AddressRecord[]>;
  /** The name has an address at every moment, if it has one before and after. */
  readonly edit: (edit: RecordEdit, signal: AbortSignal) => Promise<void>;
};

type Parts = Pick<NodeParts, 'clock' | 'proxies'>;
type Account = Pick<KeptName, 'provider' | 'credentials'>;

const callMsMax = 20_000;
const reasonLengthMax = 300;

/** Its calls have a deadline, and their errors have no secrets. */
export async function openZone(
  parts: Parts,
  name: string,
  { provider, credentials }: Account,
): Promise<Zone> {
  const zone =
    provider === 'cloudflare'
      ? (await import('./cloudflare.ts')).cloudflareZone(parts, { name, credentials })
      : (await import('./rfc2136.ts')).rfc2136Zone({ name, credentials });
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
    edit: (edit, signal) => call(signal, (ended) => zone.edit(edit, ended)),
  };
}

/** Makes an edit, and reads the records back: a server may accept an update and ignore it. */
export async function editAndRead(
  zone: Zone,
  edit: RecordEdit,
  signal: AbortSignal,
): Promise<AddressRecord[]> {
  await zone.edit(edit, signal);
  const records = await zone.read(signal);
  const isListed = (ip: string): boolean => records.some((one) => one.ip === ip);
  const wrong = [...edit.put.filter((ip) => !isListed(ip)), ...edit.remove.filter(isListed)];
  if (wrong.length === 0) return records;
  throw zoneError(
    `the DNS provider has accepted the change of ${wrong.join(', ')}, but does not show it`,
    "check that the credentials name the zone's primary server, and that no other program changes these records",
  );
}

export function zoneError(message: string, hint: string, retryAfterMs = 0): AppError {
  return new AppError({ code: 'INGRESS_DNS_FAILED', message, hint, retryAfterMs });
}

export function aliasError(name: string, target: string): AppError {
  return zoneError(
    `${name} is an alias (CNAME) of ${target}`,
    `keep ${target} instead, or delete the alias`,
  );
}

/** An IPv6 address has many spellings. */
export function plainIp(text: string): string {
  const ip = parseIp(text);
  return ip === null ? text : formatIp(ip);
}
