import { formatIp, parseIp } from '../base/cidr.ts';
import type { NodeObject } from './objects.ts';

const hostAddressesMax = 6;
const seenAddressesMax = 2;

/** Where a node may answer besides its advertised address, the likeliest first. */
export function otherAddressesOf({
  address,
  seenAddresses = [],
  hostAddresses = [],
}: NodeObject): string[] {
  return [...new Set([...seenAddresses, ...hostAddresses])].filter((one) => one !== address);
}

/** The first few texts that can be the address of another machine: no loopback, link-local or group address. */
export function usableAddresses(texts: readonly string[]): string[] {
  return texts
    .flatMap((one) => parseIp(one) ?? [])
    .map(formatIp)
    .filter((one) => !/^(?:0\.|127\.|169\.254\.|2(?:2[4-9]|[3-5]\d)\.|::|fe80:|ff..:)/.test(one))
    .slice(0, hostAddressesMax);
}

/** A node's `seenAddresses` after it was seen at this address. */
export function seenAt(
  { address, seenAddresses = [] }: Pick<NodeObject, 'address' | 'seenAddresses'>,
  seen: string,
): string[] {
  return [...new Set([...usableAddresses([seen]), ...seenAddresses])]
    .filter((one) => one !== address)
    .slice(0, seenAddressesMax);
}
