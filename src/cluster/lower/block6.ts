import { cidrHosts, cidrOf, formatCidr, parseCidr } from '../../base/cidr.ts';
import type { NetworkObject } from '../../model/objects.ts';

/**
 * The IPv6 addresses of containers with an IPv4 address in the block, by the rule of `ip6For`; null if the
 * network has none, or no room for it.
 */
export function block6Of(
  { subnet, subnet6 }: Pick<NetworkObject, 'subnet' | 'subnet6'>,
  block: string,
): string | null {
  const [whole, whole6, part] = [subnet, subnet6, block].map((one) => parseCidr(one ?? ''));
  if (whole == null || whole6 == null || part == null) return null;
  const prefix = prefix6Of(part.prefix);
  const last = cidrHosts(whole6).last.value;
  const value = [whole6.value + part.value, whole6.value + part.value - whole.value].find(
    (one) => one + (1n << BigInt(128 - prefix)) - 1n <= last,
  );
  return value === undefined || cidrOf({ family: 6, value }, prefix).value !== value
    ? null
    : formatCidr({ family: 6, value, prefix });
}

/** The prefix length of as many IPv6 addresses as an IPv4 subnet has. */
export function prefix6Of(prefix: number): number {
  return 96 + prefix;
}
