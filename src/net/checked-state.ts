import { compareText } from '../base/compare-text.ts';
import { cidrHasIp, formatIp, parseCidr } from '../base/cidr.ts';
import { derivedFromLists, keepEqual, listChanges, mappedList } from '../base/kept-lists.ts';
import { slicesOf, type Steps } from '../base/pacer.ts';
import type { Cidr, Ip } from '../base/cidr.ts';
import { isInterfaceName, isUnicastMac, macOf } from '../model/node-network.ts';
import type {
  Attachment,
  Endpoint,
  NodeNetwork,
  NodeNetworkState,
  PublishedPort,
  VirtualService,
  WhenEmpty,
} from '../model/node-network.ts';
import { derived } from '../base/derived.ts';
import { checkOverlay } from './overlay/checked-overlay.ts';
import type { CheckedOverlay } from './overlay/checked-overlay.ts';
import { badState, checkIp } from './state-errors.ts';

/** The desired state, parsed and validated, so that later code need not check it again. */
export type CheckedState = {
  /** Sorted by ID, as are the endpoints. */
  readonly networks: readonly CheckedNetwork[];
  readonly endpoints: readonly CheckedEndpoint[];
  /** In the order of the state. */
  readonly services: readonly CheckedService[];
  readonly ports: readonly CheckedPort[];
  /** Without the containers on other nodes, which only concern DNS; null on a single machine. */
  readonly overlay: CheckedOverlay | null;
};

export type CheckedNetwork = {
  readonly id: string;
  readonly name: string;
  readonly subnet: Cidr;
  readonly gateway: Ip;
  readonly subnet6: Cidr | null;
  readonly gateway6: Ip | null;
  readonly isInternal: boolean;
  readonly isOfCopy?: boolean | undefined;
  readonly mtu: number;
};

export type CheckedEndpoint = {
  readonly id: string;
  readonly projectName: string | undefined;
  readonly attachments: readonly CheckedAttachment[];
  readonly dnsServers: readonly Ip[];
  readonly links?: Endpoint['links'];
};

export type CheckedAttachment = {
  readonly network: CheckedNetwork;
  readonly interfaceName: string;
  readonly ip: Ip;
  readonly ip6: Ip | null;
  readonly mac: string;
  readonly isDefaultRoute: boolean;
  /** Lower case. */
  readonly names: readonly string[];
  readonly isInRotation: boolean;
  readonly reverseName: string;
};

export type CheckedService = {
  readonly projectName: string | undefined;
  readonly network: CheckedNetwork;
  readonly ip: Ip;
  readonly ip6: Ip | null;
  /** Lower case. */
  readonly names: readonly string[];
  readonly tasksName: string;
  readonly reverseName: string;
  readonly members: readonly { readonly ip: Ip; readonly ip6: Ip | null }[];
  readonly callers: CheckedService['members'] | undefined;
  readonly whenEmpty: WhenEmpty;
};

export type CheckedPort = {
  readonly hostIp: Ip;
  readonly isAnyAddress: boolean;
  readonly hostPort: number;
  readonly protocol: 'tcp' | 'udp';
  readonly targets: readonly { readonly ip: Ip; readonly port: number }[];
  readonly whenEmpty: WhenEmpty;
};

const mtuDefault = 1500;

/** Errors: NET_BAD_STATE, naming the object. */
export function checkState(state: NodeNetworkState): CheckedState {
  return createStateChecker()(state);
}

/** Returns a function that does the same for one state after the other, and only checks what has changed. */
export function createStateChecker(): (state: NodeNetworkState) => CheckedState {
  const checkOwn = derivedFromLists(checkContainers);
  const checkPorts = derivedFromLists(checkAllPorts);
  const checkServices = derivedFromLists((networks: readonly CheckedNetwork[]) => {
    const byId = new Map(networks.map((one) => [one.id, one]));
    return mappedList((one: VirtualService) => checkService(one, byId));
  });
  const checkAddresses = createAddressCheck();
  return (state) => {
    const { networks, endpoints } = checkOwn(state.networks, state.endpoints);
    const services = checkServices(networks)(state.services);
    checkAddresses(networks, services);
    const { overlay } = state;
    return {
      networks,
      endpoints,
      services,
      ports: checkPorts(state.publishedPorts),
      overlay: overlay === undefined ? null : checkOverlay(overlay),
    };
  };
}

/**
 * Returns a function that prepares the ports of one state after the other for the checker, in steps. Equal ports keep
 * their objects, so that a range of thousands is not derived again when another port changes.
 */
export function createPortKeeper(): (
  ports: readonly PublishedPort[],
) => Steps<readonly PublishedPort[]> {
  let last: {
    readonly given: readonly PublishedPort[];
    readonly kept: ReadonlyMap<string, PublishedPort>;
    readonly list: readonly PublishedPort[];
  } = { given: [], kept: new Map(), list: [] };
  return function* (given) {
    if (given === last.given) return last.list;
    const kept = new Map<string, PublishedPort>();
    const list: PublishedPort[] = [];
    for (const slice of slicesOf(given)) {
      const former = slice.flatMap((one) => last.kept.get(portText(one)) ?? []);
      for (const port of keepEqual(former, slice, portText)) {
        knownPortName(knownPort(port));
        kept.set(portText(port), port);
        list.push(port);
      }
      yield;
    }
    last = { given, kept, list };
    return list;
  };
}

function checkContainers(
  networkList: readonly NodeNetwork[],
  endpointList: readonly Endpoint[],
): Pick<CheckedState, 'networks' | 'endpoints'> {
  const networks = sorted(networkList, (one) => one.id).map(knownNetwork);
  const byId = new Map(networks.map((one) => [one.id, one]));
  unique(
    networks.map((one) => one.id),
    'network',
  );
  unique(
    networks.map((one) => formatIp(one.gateway)),
    'gateway',
  );
  const endpoints = sorted(endpointList, (one) => one.id).map((one) => checkEndpoint(one, byId));
  unique(
    endpoints.map((one) => one.id),
    'endpoint',
  );
  unique(
    [
      ...gatewaysOf(networks),
      ...endpoints.flatMap((one) =>
        one.attachments.flatMap((a) => [a.ip, ...(a.ip6 === null ? [] : [a.ip6])]),
      ),
    ].map(formatIp),
    'address',
  );
  return { networks, endpoints };
}

function checkAllPorts(list: readonly PublishedPort[]): readonly CheckedPort[] {
  const ports = sorted(list, portText).map(knownPort);
  unique(ports.map(knownPortName), 'published port');
  return ports;
}

function gatewaysOf(networks: readonly CheckedNetwork[]): Ip[] {
  return networks.flatMap((one) => [one.gateway, ...(one.gateway6 === null ? [] : [one.gateway6])]);
}

/**
 * Returns a function that refuses addresses that two services have, or a service and a gateway. It remembers those of
 * the services before.
 */
function createAddressCheck(): (
  networks: readonly CheckedNetwork[],
  services: readonly CheckedService[],
) => void {
  let known: readonly CheckedService[] = [];
  let addresses = new Set<string>();
  const refuse = (address: string): never => {
    // After an error, everything is checked again.
    known = [];
    addresses = new Set();
    throw badState(`virtual address ${address} is given twice`);
  };
  return (networks, services) => {
    const { removed, added } = listChanges(known, services);
    for (const address of removed.flatMap(virtualAddresses)) addresses.delete(address);
    for (const address of added.flatMap(virtualAddresses)) {
      if (addresses.has(address)) refuse(address);
      addresses.add(address);
    }
    for (const gateway of gatewaysOf(networks).map(formatIp))
      if (addresses.has(gateway)) refuse(gateway);
    known = services;
  };
}

/** `tcp 0.0.0.0:80`, for people. */
export function portName(port: Pick<CheckedPort, 'hostIp' | 'hostPort' | 'protocol'>): string {
  const ip = formatIp(port.hostIp);
  return `${port.protocol} ${port.hostIp.family === 6 ? `[${ip}]` : ip}:${port.hostPort}`;
}

const virtualAddresses = derived(({ ip, ip6 }: CheckedService) =>
  (ip6 === null ? [ip] : [ip, ip6]).map(formatIp),
);
const knownNetwork = derived(checkNetwork);
const knownPort = derived(checkPort);
export const knownPortName: (port: CheckedPort) => string = derived(portName);

function checkNetwork(network: NodeNetwork): CheckedNetwork {
  const what = `network ${network.name}`;
  const subnet = cidrText(network.subnet, 4, what);
  const gateway = checkIp(network.gateway, what);
  if (!cidrHasIp(subnet, gateway))
    throw badState(`${what}: its gateway ${network.gateway} is not in its subnet ${network.subnet}`);
  const subnet6 = network.subnet6 === null ? null : cidrText(network.subnet6, 6, what);
  const gateway6 = network.gateway6 === null ? null : checkIp(network.gateway6, what);
  if ((subnet6 === null) !== (gateway6 === null))
    throw badState(`${what}: an IPv6 subnet needs a gateway, and a gateway a subnet`);
  if (subnet6 !== null && gateway6 !== null && !cidrHasIp(subnet6, gateway6))
    throw badState(`${what}: its gateway ${network.gateway6} is not in its subnet ${network.subnet6}`);
  return {
    id: network.id,
    name: network.name,
    subnet,
    gateway,
    subnet6,
    gateway6,
    isInternal: network.isInternal,
    isOfCopy: network.isOfCopy,
    mtu: integer(network.mtu ?? mtuDefault, 68, 65535, `${what}: mtu`),
  };
}

function checkEndpoint(
  endpoint: Endpoint,
  networks: ReadonlyMap<string, CheckedNetwork>,
): CheckedEndpoint {
  const what = `endpoint ${endpoint.id}`;
  const attachments = endpoint.attachments.map((one) => checkAttachment(one, networks, what));
  unique(
    attachments.map((one) => one.interfaceName),
    `${what}: interface`,
  );
  unique(
    attachments.map((one) => one.network.id),
    `${what}: network`,
  );
  if (attachments.filter((one) => one.isDefaultRoute).length > 1)
    throw badState(`${what} has two default routes`);
  return {
    id: endpoint.id,
    projectName: endpoint.projectName,
    attachments,
    dnsServers: endpoint.dnsServers.map((one) => checkIp(one, what)),
    ...(endpoint.links === undefined ? {} : { links: endpoint.links }),
  };
}

function checkAttachment(
  attachment: Attachment,
  networks: ReadonlyMap<string, CheckedNetwork>,
  what: string,
): CheckedAttachment {
  const network = networks.get(attachment.networkId);
  if (network === undefined)
    throw badState(`${what} is attached to network ${attachment.networkId}, which is not in the state`);
  const { ip, ip6 } = addressesIn(network, attachment, what);
  if (!isInterfaceName(attachment.interfaceName))
    throw badState(`${what}: ${JSON.stringify(attachment.interfaceName)} is not a valid interface name`);
  const mac = macOf(attachment).toLowerCase();
  if (!isUnicastMac(mac))
    throw badState(`${what}: ${JSON.stringify(attachment.mac)} is not a valid unicast MAC address`);
  return {
    network,
    interfaceName: attachment.interfaceName,
    ip,
    ip6,
    mac,
    isDefaultRoute: attachment.isDefaultRoute,
    names: attachment.names.map((one) => one.toLowerCase()),
    isInRotation: attachment.isInRotation,
    reverseName: attachment.reverseName,
  };
}

/**
 * NOTE: a service may have the same address as its only task, if the compose file gives the task a fixed one:
 * it belongs to the service while the task is being replaced.
 */
function checkService(
  service: VirtualService,
  networks: ReadonlyMap<string, CheckedNetwork>,
): CheckedService {
  const what = `service address ${service.ip}`;
  const network = networks.get(service.networkId);
  if (network === undefined)
    throw badState(`${what} is on network ${service.networkId}, which is not in the state`);
  const location = { ...addressesIn(network, service, what), network };
  const members = service.members.map((one) => addressesIn(network, one, what));
  unique(
    members.map((one) => formatIp(one.ip)),
    `${what}: member`,
  );
  return {
    ...location,
    projectName: service.projectName,
    names: service.names.map((one) => one.toLowerCase()),
    tasksName: service.tasksName.toLowerCase(),
    reverseName: service.reverseName,
    members,
    callers: service.callers?.map((one) => addressesIn(network, one, what)),
    whenEmpty: service.whenEmpty,
  };
}

function addressesIn(
  network: CheckedNetwork,
  one: { readonly ip: string; readonly ip6: string | null },
  what: string,
): { readonly ip: Ip; readonly ip6: Ip | null } {
  const ip = checkIp(one.ip, what);
  if (!cidrHasIp(network.subnet, ip))
    throw badState(`${what}: ${one.ip} is not in the subnet of network ${network.name}`);
  const ip6 = one.ip6 === null ? null : checkIp(one.ip6, what);
  if (ip6 !== null && (network.subnet6 === null || !cidrHasIp(network.subnet6, ip6)))
    throw badState(`${what}: ${one.ip6} is not in an IPv6 subnet of network ${network.name}`);
  return { ip, ip6 };
}

function checkPort(port: PublishedPort): CheckedPort {
  const what = `published port ${portText(port)}`;
  const hostIp = checkIp(port.hostIp, what);
  const targets = port.targets.map((one) => ({
    ip: checkIp(one.ip, what),
    port: integer(one.port, 1, 65535, what),
  }));
  return {
    hostIp,
    isAnyAddress: hostIp.value === 0n,
    hostPort: integer(port.hostPort, 1, 65535, what),
    protocol: port.protocol,
    targets,
    whenEmpty: port.whenEmpty,
  };
}

function portText(port: PublishedPort): string {
  return `${port.protocol} ${port.hostIp}:${port.hostPort}`;
}

function cidrText(text: string, family: 4 | 6, what: string): Cidr {
  const cidr = parseCidr(text);
  if (cidr === null || cidr.family !== family)
    throw badState(`${what}: ${JSON.stringify(text)} is not an IPv${family} subnet`);
  return cidr;
}

function integer(value: number, min: number, max: number, what: string): number {
  if (!Number.isInteger(value) || value < min || value > max)
    throw badState(`${what}: ${value} is not from ${min} to ${max}`);
  return value;
}

function unique(keys: readonly string[], what: string): void {
  const seen = new Set<string>();
  for (const key of keys) {
    if (seen.has(key)) throw badState(`${what} ${key} is given twice`);
    seen.add(key);
  }
}

function sorted<T>(list: readonly T[], key: (one: T) => string): T[] {
  return list
    .map((one) => [key(one), one] as const)
    .sort((a, b) => compareText(a[0], b[0]))
    .map(([, one]) => one);
}
