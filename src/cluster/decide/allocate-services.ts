import { cidrHasIp, formatIp, parseCidr, parseIp } from '../../base/cidr.ts';
import { derived } from '../../base/derived.ts';
import { sha256Hex } from '../../base/sha256.ts';
import type { Change } from '../../model/transaction.ts';
import type { NetworkObject, ServiceAddress, ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { get, servicesOfProject, servicesOnNetwork, tasksOnNetwork, type View } from '../state/view.ts';
import {
  addressText,
  ip6For,
  openBook,
  ownAddress,
  type AddressBook,
  countForServices,
} from './address-book.ts';
import { patch } from './draft.ts';
import { networkKeysOf } from './namespaces.ts';
import { isMacvlan } from '../lower/network-options.ts';

/**
 * Smaller subnets are for containers only: services on them have no virtual address, and their names resolve
 * to the containers.
 */
const rangeMin = 30n;

/**
 * Allocates a virtual address for each service of a project on each of its networks, for the lifetime of the
 * service. Containers get addresses from the start of a subnet; virtual addresses come from its last quarter,
 * at a position derived from the service's name: after `rm` and `up`, it has the address that its clients know. If the
 * compose file gives the container a fixed address, the service gets the same one: connections to it wait
 * while the container is being replaced. Services with `endpoint_mode: dnsrr` have none. Bound: O(services ×
 * addresses in use).
 */
export function allocateServices(view: View, projectName: string): Change[] {
  const books: Books = {
    bookOf: derived((network: NetworkObject) => openBook(view, network)),
    fixedOf: derived((network: NetworkObject) => fixedAddresses(view, network.id)),
  };
  return servicesOfProject(view, projectName).flatMap((service) => {
    if (service.desired === 'removed') return [];
    const now = service.addresses ?? [];
    const wanted = addressesOf(view, service, books);
    return JSON.stringify(wanted) === JSON.stringify(now)
      ? []
      : [patch<'service'>(service, { addresses: wanted })];
  });
}

type Books = {
  readonly bookOf: (network: NetworkObject) => AddressBook;
  readonly fixedOf: (network: NetworkObject) => ReadonlySet<string>;
};

function addressesOf(view: View, service: ServiceObject, { bookOf, fixedOf }: Books): ServiceAddress[] {
  if (service.spec.deploy?.endpoint_mode === 'dnsrr') return [];
  return networkKeysOf(service.spec).flatMap((key) => {
    const network = get(view, 'network', service.refs.networks[key] ?? '');
    if (network === undefined || network.subnet === null || isMacvlan(network)) return [];
    const own = ownAddress(service, network.id);
    if (own !== null)
      return isOwn(view, service, bookOf(network), own.ip) ? [{ networkId: network.id, ...own }] : [];
    const fixed = fixedOf(network);
    const kept = (service.addresses ?? []).find((one) => one.networkId === network.id);
    if (kept !== undefined && isStillGood(kept, network, fixed)) return [kept];
    const given = freeAddress(
      bookOf(network),
      `${service.projectName} ${service.name} ${network.id}`,
      fixed,
    );
    return given === null ? [] : [given];
  });
}

/**
 * Whether a fixed address belongs to the network and is only used by this service. Errors are reported to the
 * container that requests the address.
 */
function isOwn(
  view: View,
  service: ServiceObject,
  { network, subnet }: AddressBook,
  ip: string,
): boolean {
  const parsed = parseIp(ip);
  if (parsed === null || !cidrHasIp(subnet, parsed) || ip === addressText(network.gateway)) return false;
  const isRival = (other: ServiceObject): boolean =>
    other.id < service.id && other.desired !== 'removed' && ownAddress(other, network.id)?.ip === ip;
  const isTaken = (task: TaskObject): boolean =>
    task.serviceId !== service.id &&
    task.attachments.some((one) => one.networkId === network.id && one.ip === ip);
  return (
    !servicesOnNetwork(view, network.id).some(isRival) && !tasksOnNetwork(view, network.id).some(isTaken)
  );
}

function isStillGood(
  address: ServiceAddress,
  network: NetworkObject,
  fixed: ReadonlySet<string>,
): boolean {
  const [ip, subnet] = [parseIp(address.ip), parseCidr(network.subnet ?? '')];
  return ip !== null && subnet !== null && cidrHasIp(subnet, ip) && !fixed.has(address.ip);
}

/** Fixed addresses of containers on a network: a virtual address gives way to them. */
function fixedAddresses(view: View, networkId: string): ReadonlySet<string> {
  const found = new Set<string>();
  for (const { spec, refs } of servicesOnNetwork(view, networkId)) {
    for (const [key, use] of Object.entries(spec.networks ?? {})) {
      const ip = refs.networks[key] === networkId ? parseIp(use?.ipv4_address ?? '') : null;
      if (ip !== null) found.add(formatIp(ip));
    }
  }
  return found;
}

/** Whether IPv4 addresses fit below the prefix; smaller subnets are for containers only. */
function isWide(subnet6: string | null): boolean {
  const subnet = parseCidr(subnet6 ?? '');
  return subnet !== null && subnet.prefix <= 96;
}

function freeAddress(
  book: AddressBook,
  seed: string,
  fixed: ReadonlySet<string>,
): ServiceAddress | null {
  const { first, last } = book.range;
  if (last - first + 1n < rangeMin) return null;
  const size = countForServices(book.range);
  const start = BigInt(`0x${sha256Hex(seed).slice(0, 12)}`) % size;
  // There are more attempts than addresses in use, so a free address is found if there is one.
  const tries = BigInt(book.used.sizeMax + fixed.size) + 1n;
  for (let step = 0n; step < tries && step < size; step += 1n) {
    const ip = formatIp({ family: 4, value: last - ((start + step) % size) });
    if (book.used.has(ip) || fixed.has(ip)) continue;
    const ip6 = isWide(book.network.subnet6) ? ip6For(book, null, ip) : null;
    const given = { networkId: book.network.id, ip, ip6: typeof ip6 === 'string' ? ip6 : null };
    book.used.set(ip, 'a service');
    if (given.ip6 !== null) book.used6.set(given.ip6, 'a service');
    return given;
  }
  return null;
}
