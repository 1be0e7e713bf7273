import {
  cidrHasIp,
  cidrHosts,
  cidrLast,
  formatCidr,
  formatIp,
  parseCidr,
  parseIp,
  type Cidr,
} from '../../base/cidr.ts';
import type { NetworkBlock, NetworkObject, ServiceAddress, ServiceObject } from '../../model/objects.ts';
import type { ObjectError } from '../../model/task-object.ts';
import type { ServiceNetwork } from '../../model/project.ts';
import { addressKeyOf, servicesOnNetwork, tasksWithAddressKey, type View } from '../state/view.ts';

/** The addresses in use on a network, while new ones are allocated. */
export type AddressBook = {
  readonly network: NetworkObject;
  readonly subnet: Cidr;
  readonly range: { readonly first: bigint; readonly last: bigint };
  readonly used: UsedAddresses;
  readonly used6: UsedAddresses;
  cursor: string | null;
  /** null: the network does not span nodes. */
  blocks: readonly NetworkBlock[] | null;
  blockCursors: Readonly<Record<string, string>>;
  /** With these blocks, there was none left to claim. */
  exhaustedBlocks?: readonly NetworkBlock[];
};

/** The holders of a network's addresses. It only reads the tasks near the addresses that it is asked about. */
export class UsedAddresses {
  readonly #view: View;
  readonly #networkId: string;
  readonly #byKey = new Map<string, Map<string, string>>();
  /** No more addresses of one family than this are in use. */
  sizeMax: number;

  constructor(view: View, networkId: string) {
    this.#view = view;
    this.#networkId = networkId;
    this.sizeMax = view.indexes.tasksByNetwork.get(networkId)?.size ?? 0;
  }

  get(ip: string): string | undefined {
    return this.#near(ip).get(ip);
  }

  has(ip: string): boolean {
    return this.#near(ip).has(ip);
  }

  set(ip: string, holder: string): void {
    this.#near(ip).set(ip, holder);
    this.sizeMax += 1;
  }

  delete(ip: string): void {
    this.#near(ip).delete(ip);
  }

  #near(ip: string): Map<string, string> {
    const key = addressKeyOf(ip);
    const holders = this.#byKey.get(key) ?? new Map<string, string>();
    if (this.#byKey.has(key)) return holders;
    this.#byKey.set(key, holders);
    for (const { attachments, containerName } of tasksWithAddressKey(this.#view, key))
      for (const one of attachments)
        if (one.networkId === this.#networkId)
          holders.set(one.ip, containerName).set(one.ip6 ?? one.ip, containerName);
    return holders;
  }
}

export function openBook(view: View, network: NetworkObject): AddressBook {
  const subnet = parseCidr(network.subnet ?? '') ?? { family: 4, value: 0n, prefix: 32 };
  const [used, used6] = [new UsedAddresses(view, network.id), new UsedAddresses(view, network.id)];
  used.set(addressText(network.gateway) ?? '', 'the gateway');
  used6.set(addressText(network.gateway6) ?? '', 'the gateway');
  for (const pool of network.ipam) {
    for (const [name, address] of Object.entries(pool.auxAddresses)) {
      const ip = parseIp(address);
      if (ip !== null) (ip.family === 4 ? used : used6).set(formatIp(ip), `aux address ${name}`);
    }
  }
  for (const service of servicesOnNetwork(view, network.id)) {
    for (const one of service.addresses ?? []) {
      if (one.networkId !== network.id || service.desired === 'removed') continue;
      // Reserved for the service's own container.
      if (ownAddress(service, network.id) !== null) continue;
      used.set(one.ip, `service ${service.name}`);
      if (one.ip6 !== null) used6.set(one.ip6, `service ${service.name}`);
    }
  }
  const requested = parseCidr(
    network.ipam.find((one) => one.ipRange !== null && !one.ipRange.includes(':'))?.ipRange ?? '',
  );
  const hosts = cidrHosts(subnet);
  const first =
    requested === null || requested.value < hosts.first.value ? hosts.first.value : requested.value;
  const last =
    requested === null || cidrLast(requested).value > hosts.last.value
      ? hosts.last.value
      : cidrLast(requested).value;
  return {
    network,
    subnet,
    range: { first, last },
    used,
    used6,
    cursor: network.addressCursor,
    blocks: network.blocks ?? null,
    blockCursors: network.blockCursors ?? {},
  };
}

/** How many addresses at the end of the range are for the virtual addresses of services. */
export function countForServices({ first, last }: AddressBook['range']): bigint {
  return (last - first + 1n) / 4n;
}

export function nextAddress(book: AddressBook): string | ObjectError {
  const cursor = parseIp(book.cursor ?? '');
  const { first, last } = book.range;
  const start =
    cursor === null || cursor.value < first || cursor.value >= last ? first : cursor.value + 1n;
  const size = last - first + 1n;
  // There are more attempts than addresses in use, so a free address is found if there is one.
  const tries = BigInt(book.used.sizeMax) + 1n < size ? BigInt(book.used.sizeMax) + 1n : size;
  for (let step = 0n; step < tries; step += 1n) {
    const ip = formatIp({ family: 4, value: first + ((start - first + step) % size) });
    if (!book.used.has(ip)) {
      book.cursor = ip;
      return ip;
    }
  }
  return {
    code: 'CLUSTER_POOL_EXHAUSTED',
    message: `network ${book.network.name}: every address of ${book.network.subnet ?? ''} is in use`,
    hint: 'give the network a larger subnet in `ipam`',
  };
}

export function staticAddress(
  book: AddressBook,
  text: string,
  subnet: Cidr | null,
  used: UsedAddresses,
): string | ObjectError {
  const ip = parseIp(text);
  if (ip === null || subnet === null || !cidrHasIp(subnet, ip)) {
    return {
      code: 'CLUSTER_ADDRESS_INVALID',
      message:
        `network ${book.network.name}: ${text} is not an address of ` +
        (subnet === null ? 'it' : formatCidr(subnet)),
      hint: 'specify the subnet in `ipam`, and an address in it',
    };
  }
  const holder = used.get(formatIp(ip));
  if (holder !== undefined)
    return {
      code: 'CLUSTER_ADDRESS_IN_USE',
      message: `network ${book.network.name}: ${text} belongs to ${holder}`,
      hint: 'choose another address, or remove the container that has it',
    };
  return formatIp(ip);
}

/**
 * The IPv4 address below the network's IPv6 prefix if that has room for it, otherwise its position in the
 * IPv4 subnet: it is unique because the IPv4 address is, and stays the same after a replacement. If neither
 * fits, any free address.
 */
export function ip6For(
  book: AddressBook,
  requested: ServiceNetwork | null,
  ip: string,
): string | ObjectError | null {
  const subnet = parseCidr(book.network.subnet6 ?? '');
  if (requested?.ipv6_address !== undefined)
    return staticAddress(book, requested.ipv6_address, subnet, book.used6);
  if (subnet === null) return null;
  const low = parseIp(ip)?.value ?? 0n;
  const { first, last } = cidrHosts(subnet);
  const isFree = (value: bigint): boolean =>
    value >= first.value && value <= last.value && !book.used6.has(formatIp({ family: 6, value }));
  const near = [subnet.value + low, subnet.value + low - book.subnet.value].find(isFree);
  if (near !== undefined) return formatIp({ family: 6, value: near });
  // There are more attempts than addresses in use, so a free address is found if there is one.
  for (
    let value = first.value;
    value <= last.value && value <= first.value + BigInt(book.used6.sizeMax);
    value += 1n
  )
    if (isFree(value)) return formatIp({ family: 6, value });
  return {
    code: 'CLUSTER_POOL_EXHAUSTED',
    message: `network ${book.network.name}: every address of ${formatCidr(subnet)} is in use`,
    hint: 'give the network a larger IPv6 subnet under `ipam`',
  };
}

/** Normalizes an address, so that the same address in different notations compares equal. */
export function addressText(text: string | null): string | null {
  const ip = parseIp(text ?? '');
  return ip === null ? null : formatIp(ip);
}

/** The fixed address that the compose file gives to a service's only container on a network. */
export function ownAddress(
  { spec, refs }: Pick<ServiceObject, 'spec' | 'refs'>,
  networkId: string,
): Pick<ServiceAddress, 'ip' | 'ip6'> | null {
  const key = Object.keys(refs.networks).find((one) => refs.networks[one] === networkId) ?? '';
  const use = spec.networks?.[key];
  const ip = parseIp(use?.ipv4_address ?? '');
  const ip6 = parseIp(use?.ipv6_address ?? '');
  return ip === null ? null : { ip: formatIp(ip), ip6: ip6 === null ? null : formatIp(ip6) };
}
