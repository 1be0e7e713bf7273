import { AppError } from '../../base/app-error.ts';
import { formatIp, parseIp } from '../../base/cidr.ts';

/** `ttlSeconds` is null if the provider chooses it. */
export type AddressRecord = { readonly ip: string; readonly ttlSeconds: number | null };

/** `put`: these get a record with `recordTtlSeconds`, whether or not they have one. */
export type RecordEdit = { readonly put: readonly string[]; readonly remove: readonly string[] };

/** The A and AAAA records of one name at its provider. Errors: INGRESS_DNS_FAILED. */
export type Zone = {
  readonly read: (signal: AbortSignal) => Promise<AddressRecord[]>;
  /** Whether the name has no record of its own, and gets its answers from a wildcard. Its first record ends that. */
  readonly isCoveredByWildcard: (signal: AbortSignal) => Promise<boolean>;
  /** The name has an address at every moment, if it has one before and after. */
  readonly edit: (edit: RecordEdit, signal: AbortSignal) => Promise<void>;
};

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

/** The wildcard that would answer for a name, such as `*.example.com` for `shop.example.com`. */
export function wildcardOf(name: string): string {
  return name.replace(/^[^.]+/, '*');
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
