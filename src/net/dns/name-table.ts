import { cidrHasIp, formatIp, parseIp } from '../../base/cidr.ts';
import type { Ip } from '../../base/cidr.ts';
import { chunkChanges, type Chunks } from '../../base/chunked-list.ts';
import { derivedFromLists, listChanges } from '../../base/kept-lists.ts';
import { partitionPoint } from '../../base/partition-point.ts';
import type { RemoteEndpoint } from '../../model/node-network.ts';
import type {
  CheckedAttachment,
  CheckedEndpoint,
  CheckedNetwork,
  CheckedService,
  CheckedState,
} from '../checked-state.ts';
import { checkRemote } from '../overlay/checked-overlay.ts';
import type { RemoteAttachment } from '../overlay/checked-overlay.ts';

/** The names of a state, arranged so that a query takes two look-ups. */
export type NameTable = {
  /** Address → client; queries from unknown addresses get no answer. */
  readonly clients: ReadonlyMap<string, DnsClient>;
};

export type DnsClient = {
  readonly endpointId: string;
  readonly projectName: string | undefined;
  /** Its own IPv4 addresses. */
  readonly addresses: ReadonlySet<string>;
  /** In the order of its interfaces. */
  readonly networks: readonly NetworkNames[];
  readonly dnsServers: readonly Ip[];
  readonly links?: CheckedEndpoint['links'];
  /** false if it only has internal networks: then none of its queries leave the host. */
  readonly mayAskOutside: boolean;
};

export type NetworkNames = {
  readonly network: CheckedNetwork;
  readonly holders: ReadonlyMap<string, readonly Holder[]>;
  /** Address → name. */
  readonly reverse: ReadonlyMap<string, string>;
  /** The same for services, which may have the address of their only container. */
  readonly serviceReverse: ReadonlyMap<string, Pick<CheckedService, 'reverseName' | 'callers'>>;
  /** A container's IPv4 address → the service from whose address it connects. */
  readonly sources: ReadonlyMap<bigint, Holder>;
};

type Holder = {
  readonly of: unknown;
  readonly ip: Ip;
  readonly ip6: Ip | null;
  readonly isInRotation: boolean;
  /** The name of the tasks behind a service's virtual address. */
  readonly tasksName?: string;
  /** The tasks of a service with one container. Another application's service can have the same `tasksName`. */
  readonly callers?: CheckedService['callers'];
  /** The application of a service that refuses connections, because none of its containers runs. */
  readonly stoppedIn?: string | undefined;
};

/**
 * What a name or an address resolves to. `elsewhere`: it is not one of ours, so an upstream server may know
 * it.
 */
export type Lookup =
  | { readonly kind: 'addresses'; readonly own: readonly Ip[]; readonly ips: readonly Ip[] }
  | { readonly kind: 'names'; readonly names: readonly string[] }
  | { readonly kind: 'absent' }
  | { readonly kind: 'elsewhere' };

type NameTables = (state: CheckedState, remotes: Chunks<RemoteEndpoint>) => NameTable;

/**
 * Returns a function that builds the table of one state after the other, and only changes the names of objects that
 * have changed. A table is valid until the next one is built.
 */
export function createNameTables(): NameTables {
  let before: Parameters<NameTables> | null = null;
  const indexOf = derivedFromLists((networks: readonly CheckedNetwork[]) => {
    before = null;
    return new Map(networks.map((network) => [network.id, emptyIndex(network)]));
  });
  return (state, remotes) => {
    const index = indexOf(state.networks);
    const [former, formerRemotes] = before ?? [null, []];
    const endpoints = listChanges(former?.endpoints ?? [], state.endpoints);
    const others = chunkChanges(formerRemotes, remotes);
    const services = listChanges(former?.services ?? [], state.services);
    const removed = entriesOf(endpoints.removed, others.removed, services.removed);
    const added = entriesOf(endpoints.added, others.added, services.added);
    for (const one of removed) changeNames(index.get(networkIdOf(one.named)), one, false);
    for (const one of added) changeNames(index.get(networkIdOf(one.named)), one, true);
    before = [state, remotes];
    return { clients: clientsOf(state.endpoints, index) };
  };
}

function entriesOf(
  endpoints: readonly CheckedEndpoint[],
  remotes: readonly RemoteEndpoint[],
  services: readonly CheckedService[],
): readonly Entry[] {
  return [
    ...endpoints.flatMap((one) => one.attachments).map((named) => ({ named, of: named })),
    ...remotes.flatMap((one) =>
      checkRemote(one).map((named, index) => ({ named, of: one.attachments[index] })),
    ),
    ...services.map((named) => ({ named, of: named })),
  ];
}

/** Something with an address and names on a network: a container here or on another node, or a service. */
type Named = CheckedAttachment | RemoteAttachment | CheckedService;
/** `of`: the same object whenever this one is added or removed. */
type Entry = { readonly named: Named; readonly of: unknown };
type NetworkIndex = {
  readonly network: CheckedNetwork;
  readonly holders: Map<string, Holder[]>;
  readonly reverse: Map<string, string>;
  readonly serviceReverse: Map<string, CheckedService>;
  readonly sources: Map<bigint, Holder>;
};

function emptyIndex(network: CheckedNetwork): NetworkIndex {
  return {
    network,
    holders: new Map(),
    reverse: new Map(),
    serviceReverse: new Map(),
    sources: new Map(),
  };
}

function networkIdOf(one: Named): string {
  return 'network' in one ? one.network.id : one.networkId;
}

/** Adds the names of an object, or removes them. */
function changeNames(
  index: NetworkIndex | undefined,
  { named: one, of }: Entry,
  isThere: boolean,
): void {
  if (index === undefined) return;
  const isService = 'tasksName' in one;
  const containerName = isService ? null : ownName(one.reverseName, index.network.name);
  const holder: Holder = {
    of,
    ip: one.ip,
    ip6: one.ip6,
    isInRotation: isService ? one.members.length > 0 : one.isInRotation,
    ...(isService ? { tasksName: one.tasksName, callers: one.callers } : {}),
    ...(isService && one.members.length === 0 && one.whenEmpty === 'refuse'
      ? { stoppedIn: one.projectName }
      : {}),
  };
  for (const name of new Set(one.names)) {
    const holders = index.holders.get(name) ?? [];
    // A container's own name always resolves to it; shared names only while it is in rotation.
    if (isThere) insert(holders, name === containerName ? { ...holder, isInRotation: true } : holder);
    else remove(holders, holder);
    if (holders.length === 0) index.holders.delete(name);
    else index.holders.set(name, holders);
  }
  for (const ip of [one.ip, one.ip6]) {
    if (ip === null) continue;
    if (!isThere) (isService ? index.serviceReverse : index.reverse).delete(formatIp(ip));
    else if (isService) index.serviceReverse.set(formatIp(ip), one);
    else index.reverse.set(formatIp(ip), one.reverseName);
  }
  for (const { ip } of holder.callers ?? [])
    if (isThere) index.sources.set(ip.value, holder);
    else if (index.sources.get(ip.value)?.of === of) index.sources.delete(ip.value);
}

function insert(holders: Holder[], one: Holder): void {
  holders.splice(placeOf(holders, one), 0, one);
}

/** Thousands of containers can have the same name. */
function remove(holders: Holder[], one: Holder): void {
  let place = placeOf(holders, one);
  while (place < holders.length && holders[place]?.of !== one.of) place += 1;
  holders.splice(place, 1);
}

/** Containers first, then by address. */
function placeOf(holders: readonly Holder[], one: Holder): number {
  const isService = one.tasksName !== undefined;
  return partitionPoint(holders, (other) =>
    (other.tasksName !== undefined) === isService ? other.ip.value < one.ip.value : isService,
  );
}

function clientsOf(
  endpoints: readonly CheckedEndpoint[],
  index: ReadonlyMap<string, NetworkNames>,
): ReadonlyMap<string, DnsClient> {
  const clients = new Map<string, DnsClient>();
  for (const endpoint of endpoints) {
    const client: DnsClient = {
      endpointId: endpoint.id,
      projectName: endpoint.projectName,
      addresses: new Set(endpoint.attachments.map((one) => formatIp(one.ip))),
      networks: endpoint.attachments.flatMap((one) => index.get(one.network.id) ?? []),
      dnsServers: endpoint.dnsServers,
      links: endpoint.links,
      mayAskOutside: endpoint.attachments.some((one) => !one.network.isInternal),
    };
    for (const ip of endpoint.attachments.flatMap((one) => [one.ip, one.ip6]))
      if (ip !== null) clients.set(formatIp(ip), client);
  }
  return clients;
}

/**
 * Resolves a name for a client: on the first of its networks that knows it, as in Docker; `name.network` only
 * asks that network. If all containers with the name are out of rotation, it resolves to all of them: an
 * unhealthy server is better than none. Another application's stopped service comes last. The client's own keeps its
 * place, so that the client doesn't write to another application's database on its next network.
 *
 * If a container looks up its own service, it gets the containers instead of the virtual address, with itself
 * first: some programs listen on the address of their own name (Kafka, ZooKeeper, Hadoop) and use it to find
 * their peers. To other services, each name of a container gives the address from which that container connects.
 * In: the name in any case, without the final dot. Out: addresses of both families in the order of the state,
 * except that the client's own come first.
 */
export function lookUpName(client: DnsClient, name: string): Lookup {
  const { links = {} } = client;
  const asked = name.toLowerCase();
  const key = (Object.hasOwn(links, asked) ? links[asked] : undefined) ?? asked;
  let stopped: Lookup | undefined;
  for (const { network, holders, sources } of client.networks) {
    const suffix = `.${network.name.toLowerCase()}`;
    const held =
      holders.get(key) ?? (key.endsWith(suffix) ? holders.get(key.slice(0, -suffix.length)) : undefined);
    if (held === undefined) continue;
    const isOwn = (one: Pick<Holder, 'ip'>): boolean => client.addresses.has(formatIp(one.ip));
    const tasksOf = (one: Holder): readonly Holder[] => {
      const { tasksName = '', callers } = one;
      const named = holders.get(tasksName);
      const tasks =
        callers === undefined
          ? named
          : named?.filter(({ ip }) => callers.some((other) => other.ip.value === ip.value));
      return tasks?.some(isOwn) === true ? tasks : [one];
    };
    const asSeen = (one: Holder): Holder => {
      const service = sources.get(one.ip.value);
      return service === undefined || service.callers?.some(isOwn) === true ? one : service;
    };
    const seen = held.flatMap(tasksOf).map(asSeen);
    const found = [...new Map(seen.map((one) => [one.of, one])).values()];
    const others = found.filter((one) => !isOwn(one));
    const taking = others.filter((one) => one.isInRotation);
    const own = found.filter(isOwn);
    const answer: Lookup = {
      kind: 'addresses',
      own: own.flatMap(bothFamilies),
      ips: (taking.length + own.length > 0 ? taking : others).flatMap(bothFamilies),
    };
    if (held.some(({ stoppedIn }) => stoppedIn === undefined || stoppedIn === client.projectName))
      return answer;
    stopped ??= answer;
  }
  return stopped ?? { kind: 'elsewhere' };
}

function bothFamilies(one: Holder): Ip[] {
  return one.ip6 === null ? [one.ip] : [one.ip, one.ip6];
}

/**
 * Reverse lookup: the names for `4.3.2.1.in-addr.arpa` or a name under ip6.arpa. Addresses in our subnets are
 * never looked up elsewhere.
 */
export function lookUpReverse(client: DnsClient, name: string): Lookup {
  const ip = parseReverseName(name.toLowerCase());
  if (ip === null) return { kind: 'elsewhere' };
  for (const { network, reverse, serviceReverse } of client.networks) {
    const found = reverse.get(formatIp(ip));
    if (found !== undefined) return { kind: 'names', names: [found] };
    const service = serviceReverse.get(formatIp(ip));
    if (service !== undefined) {
      const ofCallers = (service.callers ?? []).flatMap((one) => reverse.get(formatIp(one.ip)) ?? []);
      return { kind: 'names', names: [...new Set([service.reverseName, ...ofCallers])] };
    }
    if (cidrHasIp(network.subnet, ip) || (network.subnet6 !== null && cidrHasIp(network.subnet6, ip)))
      return { kind: 'absent' };
  }
  return { kind: 'elsewhere' };
}

export function parseReverseName(name: string): Ip | null {
  const v4 = /^((?:\d{1,3}\.){3}\d{1,3})\.in-addr\.arpa$/.exec(name)?.[1];
  if (v4 !== undefined) return parseIp(v4.split('.').reverse().join('.'));
  const v6 = /^((?:[0-9a-f]\.){31}[0-9a-f])\.ip6\.arpa$/.exec(name)?.[1];
  if (v6 === undefined) return null;
  const digits = v6.split('.').reverse().join('');
  return parseIp(digits.replace(/(.{4})(?=.)/g, '$1:'));
}

function ownName(reverseName: string, networkName: string): string {
  const suffix = `.${networkName}`;
  return (
    reverseName.endsWith(suffix) ? reverseName.slice(0, -suffix.length) : reverseName
  ).toLowerCase();
}
