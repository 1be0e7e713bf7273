import type { DnsNameRequest } from '../../api/dns-records.ts';
import { badRequest } from '../../base/bad-request.ts';
import type { Queries } from '../../manager/queries.ts';
import { nodeOfAddress, type PublicAddress } from '../../model/dns-records/kept-name.ts';
import { otherAddressesOf, usableAddresses } from '../../model/node-addresses.ts';
import type { NodeObject } from '../../model/objects.ts';

type Choice = Pick<DnsNameRequest, 'addresses' | 'without'> & {
  readonly name: string;
  /** The addresses that the name has. */
  readonly listed: readonly string[];
  /** undefined: the name is not kept yet. */
  readonly former: readonly PublicAddress[] | undefined;
};

const addressesMax = 100;

/**
 * The public addresses of a kept name after a command. A node that the command doesn't name keeps its addresses,
 * unless it was removed. An address that the name has, and that one node is known by, belongs to that node.
 * Errors: DAEMON_BAD_REQUEST.
 */
export function chooseAddresses(
  queries: Pick<Queries, 'all' | 'node'>,
  choice: Choice,
): PublicAddress[] {
  const { name, listed, former = [], without = [] } = choice;
  const nodes = queries.all('node');
  const given = (choice.addresses ?? []).map(({ node, ip }) =>
    addressOf(queries.node(node), checkedIp(ip)),
  );
  const twice = given.find((one) =>
    given.some(({ ip, node }) => ip === one.ip && node?.id !== one.node?.id),
  );
  if (twice !== undefined)
    throw badRequest(`${twice.ip} is given to two nodes`, 'give each node its own address');
  const known = [...former, ...listed.flatMap((ip) => recognized(nodes, ip))];
  const hostnameOf = (one: PublicAddress): string | undefined =>
    (nodeOfAddress(nodes, one) ?? one.node)?.hostname;
  // A node that was removed can still be named.
  const left = without.map((one) =>
    known.map(hostnameOf).includes(one) ? one : queries.node(one).hostname,
  );
  const both = given.map(hostnameOf).find((one) => left.includes(one ?? ''));
  if (both !== undefined)
    throw badRequest(`${both} is both given an address and left out`, 'name it once');
  const named = new Set([...left, ...given.map(hostnameOf)]);
  const others = known.flatMap((one): PublicAddress[] => {
    if (!named.has(hostnameOf(one)) && nodeOfAddress(nodes, one) !== undefined) return [one];
    return listed.includes(one.ip) ? [{ ip: one.ip, node: null }] : [];
  });
  const all = [...given, ...others].filter(
    (one, index, list) => list.findIndex(({ ip }) => ip === one.ip) === index,
  );
  if (all.length > addressesMax)
    throw badRequest(`a name can have ${addressesMax} addresses`, 'give it fewer');
  if (all.some((one) => one.node !== null)) return all;
  throw badRequest(
    `no node has a public address for ${name}`,
    `add ${nodes
      .slice(0, 3)
      .map((one) => `--address ${one.hostname}=IP`)
      .join(' ')}`,
  );
}

/** Nodes behind one router share its address, which then belongs to none of them. */
function recognized(nodes: readonly NodeObject[], ip: string): PublicAddress[] {
  const owners = nodes.filter((one) => [one.address, ...otherAddressesOf(one)].includes(ip));
  return owners.length === 1 ? owners.map((one) => addressOf(one, ip)) : [];
}

function addressOf({ id, hostname }: NodeObject, ip: string): PublicAddress {
  return { ip, node: { id, hostname } };
}

function checkedIp(given: string): string {
  const [ip] = usableAddresses([given]);
  if (ip !== undefined) return ip;
  throw badRequest(
    `${JSON.stringify(given.slice(0, 60))} is not an address that visitors can use`,
    'write for example --address node1=203.0.113.7',
  );
}
