import {
  cidrHosts,
  cidrOverlaps,
  firstFreeSubnet,
  formatCidr,
  formatIp,
  parseCidr,
  parseIp,
  type Cidr,
} from '../../base/cidr.ts';
import { derived } from '../../base/derived.ts';
import type { Change } from '../../model/transaction.ts';
import type { NetworkObject, NodeObject, ServiceObject } from '../../model/objects.ts';
import type { ObjectError, TaskAttachment, TaskObject } from '../../model/task-object.ts';
import type { ServiceNetwork } from '../../model/project.ts';
import { applyChanges } from '../state/apply.ts';
import { perNodes } from '../state/per-nodes.ts';
import { allOf, get, networksOfProject, servicesOfProject, type View } from '../state/view.ts';
import {
  addressText,
  ip6For,
  nextAddress,
  openBook,
  staticAddress,
  type AddressBook,
} from './address-book.ts';
import { allocatePorts, hasLostPort, spreadPorts } from './allocate-ports.ts';
import { allocateServices } from './allocate-services.ts';
import { firstBlocks, nextBlockAddress } from './blocks.ts';
import { patch } from './draft.ts';
import { claimsAtStart, crowdedSlots, isCurrent, isLeaving } from './facts.ts';
import { isTemplate, templateValues } from '../lower/templates.ts';
import { linkAliasesOf } from './link-aliases.ts';
import { portHoldersAwaitedBy } from './updates/passing-ports.ts';
import { asVersionOf } from './versions.ts';
import { poolsOf } from '../../model/address-pools.ts';
import { networkKeysOf } from './namespaces.ts';
import { PortBook } from './port-book.ts';
import { isReachable, networksOfService, spansNodes } from './spans.ts';
import { hasLeavingGuests } from './docker-clients/guests.ts';
import {
  activeServices,
  activeTasks,
  activeTasksInReach,
  noneResting,
  type Resting,
} from './updates/resting.ts';

/**
 * Allocates subnets for the project's networks, and addresses, names and ports for its tasks, as soon as
 * their slots are free. A released address is reused as late as possible: the search continues after the last
 * allocated one. Errors are stored in the status of the object, and the allocation is retried when something
 * changes. Bound: O(networks² + addresses in use).
 */
export function allocate(view: View, projectName: string, resting: Resting = noneResting): Change[] {
  const subnets = allocateSubnets(view, projectName);
  if (subnets.length > 0) return subnets;
  const divided = divideNetworks(view, projectName, resting);
  if (divided.length > 0) return divided;
  const changes = allocateServices(view, projectName);
  return changes.length > 0 ? changes : allocateTasks(view, projectName, resting);
}

/** Each allocation sees those before it. */
function allocateSubnets(base: View, projectName: string): Change[] {
  let view = base;
  return networksOfProject(base, projectName).flatMap((network) => {
    const changes = allocateSubnet(view, network);
    if (changes.length > 0)
      view = applyChanges(view, { revision: view.revision, timeMs: view.timeMs, changes }).view;
    return changes;
  });
}

/** Networks begin to span nodes as soon as all nodes can take part. */
function divideNetworks(view: View, projectName: string, resting: Resting): Change[] {
  const networks = new Map(networksOfProject(view, projectName).map((one) => [one.id, one]));
  for (const service of activeServices(view, projectName, resting))
    for (const one of [
      ...networksOfService(view, service),
      ...connectedNetworks(view, activeTasks(view, service, resting)),
    ])
      networks.set(one.id, one);
  return [...networks.values()].flatMap((network) =>
    network.blocks !== undefined ||
    network.subnet === null ||
    network.desired === 'removed' ||
    !spansNodes(view, network)
      ? []
      : [patch<'network'>(network, { blocks: firstBlocks(view, network) })],
  );
}

/** Those that containers were connected to by hand. */
function connectedNetworks(view: View, tasks: readonly TaskObject[]): NetworkObject[] {
  const ids = new Set<string>();
  for (const task of tasks) for (const one of task.attachments) ids.add(one.networkId);
  return [...ids].flatMap((one) => get(view, 'network', one) ?? []);
}

/** Errors are stored in the returned network. */
export function allocateSubnet(view: View, network: NetworkObject): Change[] {
  if (network.subnet !== null || network.desired === 'removed') return [];
  const others = allOf(view, 'network').filter((one) => one.id !== network.id && one.subnet !== null);
  const requested = network.ipam.find((one) => one.subnet !== null && !one.subnet.includes(':'));
  if (requested === undefined) return fromPools(view, network, others);
  const subnet = parseCidr(requested.subnet ?? '');
  if (subnet === null)
    return failNetwork(network, {
      code: 'CLUSTER_SUBNET_INVALID',
      message: `network ${network.name}: ${requested.subnet ?? ''} is not a subnet`,
      hint: 'write it as 10.20.0.0/24',
    });
  return giveSubnet(network, { subnet, gateway: requested.gateway, others });
}

/** Also allocates an IPv6 subnet if the network requests one. */
function giveSubnet(
  network: NetworkObject,
  given: {
    readonly subnet: Cidr;
    readonly gateway: string | null;
    readonly others: readonly NetworkObject[];
  },
): Change[] {
  const { subnet, gateway, others } = given;
  const six = subnet6Of(network);
  for (const wanted of [subnet, parseCidr(six.subnet6 ?? '')]) {
    const rival =
      wanted === null
        ? undefined
        : others.find((one) => cidrsOf(one).some((cidr) => cidrOverlaps(cidr, wanted)));
    if (wanted !== null && rival !== undefined)
      return failNetwork(network, overlapError(network.name, wanted, rival));
  }
  return [
    patch<'network'>(network, {
      subnet: formatCidr(subnet),
      gateway: addressText(gateway) ?? formatIp(cidrHosts(subnet).first),
      ...six,
      error: null,
    }),
  ];
}

export function overlapError(
  name: string,
  subnet: Cidr,
  rival: Pick<NetworkObject, 'name' | 'subnet' | 'subnet6'>,
): ObjectError {
  const theirs = (subnet.family === 4 ? rival.subnet : rival.subnet6) ?? '';
  return {
    code: 'CLUSTER_SUBNET_OVERLAP',
    message: `network ${name}: the subnet ${formatCidr(subnet)} overlaps ${theirs} of network ${rival.name}`,
    fact: { kind: 'subnet-overlaps' },
    hint: 'choose another subnet, or omit it to get a free one',
  };
}

function fromPools(view: View, network: NetworkObject, others: readonly NetworkObject[]): Change[] {
  const cluster = allOf(view, 'cluster')[0];
  const taken = others.flatMap(cidrsOf);
  for (const avoided of avoidedSubnets(view)) {
    const occupied = [...taken, ...avoided];
    for (const pool of poolsOf(cluster, avoided)) {
      const cidr = parseCidr(pool.cidr);
      const free = cidr === null ? null : firstFreeSubnet(cidr, pool.prefixLength, occupied);
      if (free !== null) return giveSubnet(network, { subnet: free, gateway: null, others });
    }
  }
  return failNetwork(network, {
    code: 'CLUSTER_POOL_EXHAUSTED',
    message: `network ${network.name}: no subnet is left in the address pools`,
    hint: 'remove unused networks, specify a subnet in `ipam`, or set addressPools in /etc/flotilla/config.json',
  });
}

/** NOTE: a worker that claims to reach everything must not prevent new networks. */
const avoidedSubnets = perNodes((nodes) =>
  [nodes, nodes.filter((one) => one.role === 'manager')].map(subnetsReachedBy),
);

export function subnetsReachedBy(nodes: readonly NodeObject[]): Cidr[] {
  return [...new Set(nodes.flatMap((node) => node.hostSubnets))]
    .map(parseCidr)
    .filter((one) => one !== null);
}

function subnet6Of(network: NetworkObject): {
  readonly subnet6: string | null;
  readonly gateway6: string | null;
} {
  const requested = network.ipam.find((one) => one.subnet?.includes(':') === true);
  const subnet = parseCidr(
    requested?.subnet ?? (network.enableIpv6 ? uniqueLocalSubnet(network.id) : ''),
  );
  if (subnet === null) return { subnet6: null, gateway6: null };
  return {
    subnet6: formatCidr(subnet),
    gateway6: addressText(requested?.gateway ?? null) ?? formatIp(cidrHosts(subnet).first),
  };
}

/** A /64 of the unique local addresses (RFC 4193), derived from the network's ID, so that it is unique. */
function uniqueLocalSubnet(id: string): string {
  let bits = 0n;
  for (const character of id)
    bits = (bits * 36n + BigInt(parseInt(character, 36) || 0)) & ((1n << 56n) - 1n);
  return formatCidr({ family: 6, value: (0xfdn << 120n) | (bits << 64n), prefix: 64 });
}

const cidrsOf = derived((network: NetworkObject): readonly Cidr[] =>
  [network.subnet, network.subnet6].map((text) => parseCidr(text ?? '')).filter((one) => one !== null),
);

function failNetwork(network: NetworkObject, error: ObjectError): Change[] {
  return network.error?.message === error.message ? [] : [patch<'network'>(network, { error })];
}

function allocateTasks(view: View, projectName: string, resting: Resting): Change[] {
  const changes: Change[] = [];
  const books = new Map<string, AddressBook>();
  const ports = new PortBook(view);
  let isHeldUp: boolean | undefined;
  const linkAliases = linkAliasesOf(servicesOfProject(view, projectName));
  for (const service of activeServices(view, projectName, resting)) {
    if (service.desired === 'removed') continue;
    const tasks = activeTasksInReach(view, service, resting);
    const crowded = crowdedSlots(tasks);
    const isSpanning = isReachable(view, service);
    for (const task of tasks) {
      if (task.isAllocated && task.desired === 'prepared')
        changes.push(...renewPorts(view, ports, { service, task, isSpanning }));
      else if (task.isAllocated && isSpanning) changes.push(...spreadPorts(ports, service, task));
      if (task.isAllocated || task.nodeId === null || isLeaving(task) || !isCurrent(task, service))
        continue;
      if (task.rollout?.isSideBySide !== true && crowded.has(task.slot)) continue;
      if (portHoldersAwaitedBy(view, service, task).length > 0) continue;
      if ((isHeldUp ??= hasLeavingGuests(view, projectName))) continue;
      const given = allocateTask(view, {
        service: asVersionOf(service, task),
        task,
        books,
        ports,
        isSpanning,
        linkAliases,
      });
      if (given === null) continue;
      if (given.isAllocated) ports.add(given);
      if (given !== task) changes.push(patch<'task'>(task, given));
    }
  }
  return [...changes, ...[...books.values()].flatMap(bookChanges)];
}

/** Stores what was allocated. */
export function bookChanges({ network, cursor, blocks, blockCursors }: AddressBook): Change[] {
  const isSame =
    cursor === network.addressCursor &&
    blocks === (network.blocks ?? null) &&
    (blocks === null || blockCursors === network.blockCursors || Object.keys(blockCursors).length === 0);
  return isSame
    ? []
    : [
        patch<'network'>(network, {
          addressCursor: cursor,
          ...(blocks === null ? {} : { blocks, blockCursors }),
        }),
      ];
}

/**
 * For ports that were taken while the container was stopped: another port of the range, or an error that says
 * who uses it. It waits for a port that passes back to it.
 */
function renewPorts(
  view: View,
  book: PortBook,
  wanted: { readonly service: ServiceObject; readonly task: TaskObject; readonly isSpanning: boolean },
): Change[] {
  const { service, task } = wanted;
  const { error } = task.status;
  if (!hasLostPort(book, task) || portHoldersAwaitedBy(view, service, task).length > 0)
    return error?.code === 'CLUSTER_PORT_IN_USE'
      ? [patch<'task'>(task, { status: { ...task.status, error: null } })]
      : [];
  const ports = allocatePorts(book, wanted);
  if (ports === null) return [];
  if (!('code' in ports)) {
    book.add({ ...task, ports });
    return [patch<'task'>(task, { ports })];
  }
  const next = failTask(task, ports);
  return next === task ? [] : [patch<'task'>(task, next)];
}

type TaskContext = {
  readonly service: ServiceObject;
  readonly task: TaskObject;
  readonly books: Map<string, AddressBook>;
  readonly ports: PortBook;
  readonly isSpanning: boolean;
  readonly linkAliases: ReadonlyMap<string, readonly string[]>;
};

/** null: it has to wait for a network. */
function allocateTask(view: View, context: TaskContext): TaskObject | null {
  const { service, task, books, isSpanning } = context;
  // Ports first, because allocating an address moves its network's cursor, even if the task is rejected
  // afterwards.
  const found = allocatePorts(context.ports, { service, task, isSpanning });
  const ports = found !== null && 'code' in found && claimsAtStart(service) ? [] : found;
  if (ports === null) return null;
  if ('code' in ports) return failTask(task, ports);
  const attachments: TaskAttachment[] = [];
  const undo: (() => void)[] = [];
  for (const key of networkKeysOf(service.spec)) {
    const network = get(view, 'network', service.refs.networks[key] ?? '');
    const refusal =
      network === undefined || network.subnet === null ? (network?.error ?? 'waits') : null;
    if (network === undefined || refusal !== null) {
      for (const one of undo) one();
      return refusal === null || refusal === 'waits' ? null : failTask(task, refusal);
    }
    const book = books.get(network.id) ?? openBook(view, network);
    books.set(network.id, book);
    const { cursor, blocks, blockCursors } = book;
    const given = attach({
      view,
      book,
      service,
      task,
      requested: service.spec.networks?.[key] ?? null,
      isFirst: attachments.length === 0,
      linkAliases: context.linkAliases,
    });
    undo.push(() => {
      Object.assign(book, { cursor, blocks, blockCursors });
      if ('code' in given) return;
      book.used.delete(given.ip);
      if (given.ip6 !== null) book.used6.delete(given.ip6);
    });
    if ('code' in given) {
      for (const one of undo.reverse()) one();
      return failTask(task, given);
    }
    attachments.push(given);
  }
  const error =
    task.status.error !== null && isOfAllocation(task.status.error) ? null : task.status.error;
  return { ...task, attachments, ports, isAllocated: true, status: { ...task.status, error } };
}

function isOfAllocation(error: ObjectError): boolean {
  return error.code.startsWith('CLUSTER_') && error.code !== 'CLUSTER_DEPENDENCY_FAILED';
}

function failTask(task: TaskObject, error: ObjectError): TaskObject {
  return task.status.error?.message === error.message
    ? task
    : { ...task, status: { ...task.status, error } };
}

type AttachContext = {
  readonly view: View;
  readonly book: AddressBook;
  readonly service: ServiceObject;
  readonly task: TaskObject;
  readonly requested: ServiceNetwork | null;
  readonly isFirst: boolean;
  readonly linkAliases: ReadonlyMap<string, readonly string[]>;
};

function attach(context: AttachContext): TaskAttachment | ObjectError {
  const { book, requested } = context;
  const wanted = takeAddresses(context);
  const isTaken = 'code' in wanted && wanted.code === 'CLUSTER_ADDRESS_IN_USE';
  const given =
    isTaken && claimsAtStart(context.service) ? takeAddresses({ ...context, requested: null }) : wanted;
  if ('code' in given) return given;
  // The service's `mac_address` applies to its first network interface.
  const mac =
    requested?.mac_address ?? (context.isFirst ? context.service.spec.mac_address : undefined) ?? null;
  return { networkId: book.network.id, ...given, mac, aliases: namesOf(context, requested) };
}

/** The addresses of a container on a network. */
export function takeAddresses({
  view,
  book,
  task,
  requested,
}: Pick<AttachContext, 'view' | 'book' | 'task' | 'requested'>):
  | Pick<TaskAttachment, 'ip' | 'ip6'>
  | ObjectError {
  const ip =
    requested?.ipv4_address === undefined
      ? (inheritedAddress(book, task) ?? nextBlockAddress(view, book, task) ?? nextAddress(book))
      : staticAddress(book, requested.ipv4_address, book.subnet, book.used);
  if (typeof ip !== 'string') return ip;
  book.used.set(ip, task.containerName);
  const ip6 = ip6For(book, requested, ip);
  if (ip6 !== null && typeof ip6 !== 'string') return ip6;
  if (ip6 !== null) book.used6.set(ip6, task.containerName);
  return { ip, ip6 };
}

/**
 * The names of a container on a network. Source: the union of what Compose and Docker add: service,
 * container, aliases, host name, short ID.
 */
function namesOf(
  { view, service, task, linkAliases }: Pick<AttachContext, 'view' | 'service' | 'task' | 'linkAliases'>,
  requested: ServiceNetwork | null,
): string[] {
  const names = [
    task.containerName,
    ...(service.run?.of == null ? [service.name] : []),
    ...(requested?.aliases ?? []),
    ...(linkAliases.get(service.name) ?? []),
    task.containerId.slice(0, 12),
    ...hostnamesOf(view, service, task),
  ];
  return [...new Set(names)];
}

/** As the node fills it in; none if it has a template that stays. */
export function hostnamesOf(view: View, { spec }: ServiceObject, task: TaskObject): string[] {
  const service = get(view, 'project', task.projectName);
  const fill = templateValues(
    { task, spec, service },
    get(view, 'node', task.nodeId ?? '')?.hostname ?? '',
  );
  const name = spec.hostname ?? task.hostname;
  return name === undefined ? [] : [fill(name)].filter((one) => !isTemplate(one));
}

/** The address of the replaced container, unless it has been taken since, or the network has changed. */
function inheritedAddress(book: AddressBook, task: TaskObject): string | null {
  const ip = parseIp(task.inheritedIps[book.network.id] ?? '');
  const { first, last } = cidrHosts(book.subnet);
  if (ip?.family !== 4 || ip.value < first.value || ip.value > last.value) return null;
  return book.used.has(formatIp(ip)) ? null : formatIp(ip);
}
