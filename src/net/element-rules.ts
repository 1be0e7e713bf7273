import type { Ip, IpFamily } from '../base/cidr.ts';
import { joinedLists, listChanges, mappedList } from '../base/kept-lists.ts';
import { isEqual } from '../base/record.ts';
import type { NftElement } from '../os/netlink-nft.ts';
import type { Balanced } from './balance.ts';
import type { CheckedAttachment, CheckedPort, CheckedService, CheckedState } from './checked-state.ts';
import { encodePart, encodeParts, formatPart, joinBytes } from './element-parts.ts';
import type { Part } from './element-parts.ts';
import { setNames } from './filter-rules.ts';
import { hostLinkName } from './link-names.ts';
import type { KernelNames } from './link-names.ts';

/**
 * Translates the desired state into elements of the sets and maps in filter-rules.ts.
 * In: a checked state, and the address families whose forwarding was disabled before. Out: all elements in
 * the order of the state, except those of services (`buildBalanced`, `createCallerList`). Bound: O(attachments).
 */
export type Element = {
  readonly set: string;
  readonly key: readonly Part[];
  readonly data: readonly Part[] | null;
};

export function buildElements(
  state: CheckedState,
  names: KernelNames,
  guarded: readonly IpFamily[] = [],
): Element[] {
  return [
    ...guarded.map((family) => element(setNames.guarded, [{ kind: 'family', family }])),
    ...state.networks
      .flatMap((network) => [network.subnet, ...(network.subnet6 === null ? [] : [network.subnet6])])
      .map((subnet) =>
        element(setNames.same[at(subnet)], [
          { kind: 'subnet', subnet },
          { kind: 'subnet', subnet },
        ]),
      ),
    ...state.endpoints.flatMap((endpoint) =>
      endpoint.attachments.flatMap((one) =>
        attachmentElements(one, hostLinkName(names, endpoint.id, one.interfaceName)),
      ),
    ),
  ];
}

/**
 * Returns a function that gives the elements with which a service's only container connects from the service's address.
 * The list stays the same object until one of these addresses changes.
 */
export function createCallerList(): (services: readonly CheckedService[]) => readonly Element[] {
  let before: readonly CheckedService[] = [];
  let elements: readonly Element[] = [];
  return (services) => {
    const { removed, added } = listChanges(before, services);
    if (!isEqual(callerElements(removed), callerElements(added))) elements = callerElements(services);
    before = services;
    return elements;
  };
}

/** NOTE: the kernel rejects a key that is given twice, and with it the whole table. */
function callerElements(services: readonly CheckedService[]): Element[] {
  const found = new Map<bigint, Element>();
  for (const service of services)
    for (const caller of service.callers ?? [])
      for (const key of ['ip', 'ip6'] as const) {
        const [ip, virtual] = [caller[key], service[key]];
        if (ip === null || virtual === null || ip.value === virtual.value) continue;
        found.set(
          ip.value,
          element(setNames.callers[at(ip)], [{ kind: 'ip', ip }], [{ kind: 'ip', ip: virtual }]),
        );
      }
  return [...found.values()];
}

/** In the kernel's format: each part is padded to 4 bytes, except a single protocol number. */
export function encodeElement(one: Element): NftElement {
  const isRange = one.key.some((part) => part.kind === 'subnet');
  return {
    set: one.set,
    key: encodeParts(one.key),
    keyEnd: isRange ? joinBytes(one.key.map((part) => encodePart(part, true))) : null,
    data: one.data === null ? null : encodeParts(one.data),
  };
}

/** In the syntax of the nft command: for display, for tests, and for creating a table with its elements. */
export function formatElement(one: Element, table: string): string {
  const text = (parts: readonly Part[]): string => parts.map(formatPart).join(' . ');
  return `add element inet ${table} ${one.set} { ${text(one.key)}${one.data === null ? '' : ` : ${text(one.data)}`} }`;
}

function attachmentElements(one: CheckedAttachment, linkName: string): Element[] {
  const link: Part = { kind: 'link', name: linkName };
  const { network } = one;
  const families = [
    { ip: one.ip, gateway: network.gateway },
    ...(one.ip6 === null || network.gateway6 === null
      ? []
      : [{ ip: one.ip6, gateway: network.gateway6 }]),
  ];
  return [
    ...(network.isInternal ? [element(setNames.internal, [link])] : []),
    ...(network.isOfCopy === true ? [element(setNames.copies, [link])] : []),
    ...families.flatMap(({ ip, gateway }) => {
      const own: Part = { kind: 'ip', ip };
      const gate: Part = { kind: 'ip', ip: gateway };
      return [
        element(setNames.sources[at(ip)], [link, own]),
        element(setNames.gateways[at(ip)], [link], [gate]),
        network.isInternal
          ? element(setNames.inner[at(ip)], [link, gate])
          : element(setNames.masquerade[at(ip)], [own]),
      ];
    }),
  ];
}

/** What new connections are distributed over: the members of services and published ports. */
export function buildBalanced(state: Pick<CheckedState, 'services' | 'ports'>): readonly Balanced[] {
  return createBalancedList()(state);
}

/** Returns a function that does the same for one state after the other; unchanged parts stay the same objects. */
export function createBalancedList(): (
  state: Pick<CheckedState, 'services' | 'ports'>,
) => readonly Balanced[] {
  const [services, ports] = [mappedList(balancedService), mappedList(balancedPort)];
  const joined = joinedLists((one: readonly Balanced[]) => one);
  return (state) => joined([...services(state.services), ...ports(state.ports)]);
}

function balancedService(service: CheckedService): Balanced[] {
  const { members, whenEmpty } = service;
  const own = (family: 0 | 1, address: Ip, ips: readonly Ip[]): Balanced => ({
    kind: 'vip',
    family,
    key: [{ kind: 'ip', ip: address }],
    members: ips.map((ip) => [{ kind: 'ip', ip }]),
    whenEmpty,
  });
  return [
    own(
      0,
      service.ip,
      members.map((one) => one.ip),
    ),
    ...(service.ip6 === null
      ? []
      : [
          own(
            1,
            service.ip6,
            members.flatMap((one) => (one.ip6 === null ? [] : [one.ip6])),
          ),
        ]),
  ];
}

/**
 * Targets of the other address family are served by the forwarder (port-forwarder.ts): such a port has no
 * element.
 */
function balancedPort(port: CheckedPort): Balanced[] {
  const targets = port.targets.filter((one) => one.ip.family === port.hostIp.family);
  if (targets.length === 0 && port.targets.length > 0) return [];
  const host: Part[] = [
    { kind: 'protocol', protocol: port.protocol },
    { kind: 'port', port: port.hostPort },
  ];
  return [
    {
      kind: port.isAnyAddress ? 'port' : 'portAt',
      family: at(port.hostIp),
      key: port.isAnyAddress ? host : [{ kind: 'ip', ip: port.hostIp }, ...host],
      members: targets.map((target) => [
        { kind: 'ip', ip: target.ip },
        { kind: 'port', port: target.port },
      ]),
      whenEmpty: port.whenEmpty,
    },
  ];
}

export function element(
  set: string,
  key: readonly Part[],
  data: readonly Part[] | null = null,
): Element {
  return { set, key, data };
}

/** The index of an address family in the pairs of set names. */
export function at(one: { readonly family: 4 | 6 }): 0 | 1 {
  return one.family === 4 ? 0 : 1;
}
