import {
  listOf,
  mapOf,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../base/shape.ts';
import type { NodeObject } from '../objects.ts';
import { type Collection, collection } from '../record.ts';

/** The providers of model/ingress/dns-providers.ts at which the leader can keep address records. */
export const recordProviders = ['cloudflare', 'rfc2136'] as const;

/** Resolvers may use a kept record for this long. Cloudflare allows no less. */
export const recordTtlSeconds = 60;

/** An address that the leader may add and remove. Without a node, it is only left to be removed. */
export type PublicAddress = ValueOf<typeof publicAddress>;
const publicAddress = object({ ip: text, node: nullable(object({ id: text, hostname: text })) });

/** A name whose A and AAAA records the leader keeps on the nodes that serve. */
export type KeptName = ValueOf<typeof keptName>;
const keptName = object({
  provider: oneOf(...recordProviders),
  /** From `readDnsCredentials`. */
  credentials: mapOf(text),
  addresses: listOf(publicAddress),
  /** All addresses of the name when it was last read, also those of no node. */
  listed: listOf(text),
  /** The addresses that don't serve. */
  failing: listOf(text),
  /** When the leader last began to change the records. */
  changedMs: number,
  /** Why the provider has failed. */
  failure: optional(object({ message: text, hint: nullable(text), sinceMs: number })),
});

/** By name. */
export const keptNames: Collection<KeptName> = collection('dns-names', keptName);

/** A machine that was installed again has the hostname of its former self. */
export function nodeOfAddress(
  nodes: readonly NodeObject[],
  { node }: PublicAddress,
): NodeObject | undefined {
  return (
    nodes.find((one) => one.id === node?.id) ?? nodes.find((one) => one.hostname === node?.hostname)
  );
}

/**
 * Whether an address is that of a removed node, and its record is gone. It only returns with a machine of that name.
 */
export function isForgotten(
  nodes: readonly NodeObject[],
  address: PublicAddress,
  listed: readonly string[],
): boolean {
  return nodeOfAddress(nodes, address) === undefined && !listed.includes(address.ip);
}

export function recordTypeOf(ip: string): 'A' | 'AAAA' {
  return ip.includes(':') ? 'AAAA' : 'A';
}
