import {
  cidrHasIp,
  cidrHosts,
  cidrLast,
  cidrOf,
  formatCidr,
  formatIp,
  parseCidr,
  parseIp,
  type Cidr,
} from '../../base/cidr.ts';
import type { NetworkBlock, NetworkObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { perNodes } from '../state/per-nodes.ts';
import { get, tasksOnNetwork, type View } from '../state/view.ts';
import { type AddressBook, countForServices } from './address-book.ts';

/**
 * Parts of a network's subnet that belong to nodes. A node claims one when it needs an address, so that the
 * others need a single route for all containers there. An address outside of its node's blocks (a fixed or
 * inherited one, or if all blocks are taken) gets a route of its own.
 */

/** A node has this many addresses before it reuses one, if its share of the subnet permits. */
const addressesWanted = 256n;

/** The size of a network's blocks; null: it is too small to be divided. */
export function blockPrefixOf(subnet: Cidr): number | null {
  return subnet.prefix > 26 ? null : Math.min(Math.max(subnet.prefix + 4, 24), 28);
}

/** For a network that begins to span nodes: the node of the first container in a block gets it. */
export function firstBlocks(view: View, network: NetworkObject): NetworkBlock[] {
  const subnet = parseCidr(network.subnet ?? '');
  const prefix = subnet === null ? null : blockPrefixOf(subnet);
  if (prefix === null) return [];
  const owners = new Map<string, string>();
  for (const { nodeId, attachments } of tasksOnNetwork(view, network.id)) {
    const ip = parseIp(attachments.find((one) => one.networkId === network.id)?.ip ?? '');
    const block = ip === null ? '' : formatCidr(cidrOf(ip, prefix));
    if (nodeId !== null && block !== '' && !owners.has(block)) owners.set(block, nodeId);
  }
  return [...owners].sort().map(([block, nodeId]) => ({ nodeId, subnet: block }));
}

/**
 * The next free address in the blocks of the task's node, which claims another one if necessary; null if there
 * is none. Released addresses are reused as late as possible.
 */
export function nextBlockAddress(view: View, book: AddressBook, { nodeId }: TaskObject): string | null {
  if (book.blocks === null || nodeId === null) return null;
  const own = book.blocks.filter((one) => one.nodeId === nodeId).map((one) => one.subnet);
  const cursor = parseIp(book.blockCursors[nodeId] ?? '');
  const current = cursor === null ? -1 : own.findIndex((one) => hasIp(one, cursor.value));
  const ahead = (current < 0 ? own : own.slice(current))
    .map((one, index) => freeIn(book, one, index === 0 && current >= 0 ? (cursor?.value ?? null) : null))
    .find((one) => one !== null);
  if (ahead !== undefined) return take(book, nodeId, ahead);
  const isSmall = own.length < fairShare(view, book);
  const again = (): string | null =>
    own.map((one) => freeIn(book, one, null)).find((one) => one !== null) ?? null;
  const found = isSmall
    ? (claimed(view, book, nodeId) ?? again())
    : (again() ?? claimed(view, book, nodeId));
  return found === null ? null : take(book, nodeId, found);
}

function take(book: AddressBook, nodeId: string, ip: string): string {
  book.blockCursors = { ...book.blockCursors, [nodeId]: ip };
  return ip;
}

const areAllReady = perNodes((nodes) => nodes.every((one) => one.status === 'ready'));

/**
 * How many blocks a node claims before it reuses addresses. While a node has no contact, it may send packets to the
 * containers that it last knew, so addresses are only reused when all others have been.
 */
function fairShare(view: View, { subnet, range }: AddressBook): number {
  const prefix = blockPrefixOf(subnet);
  if (prefix === null) return 0;
  const size = 1n << BigInt(32 - prefix);
  const share = (range.last - range.first + 1n) / size / BigInt(Math.max(1, view.tables.node.size));
  return Number(areAllReady(view) && addressesWanted / size < share ? addressesWanted / size : share);
}

/** The first address of a new block. Blocks of nodes that have left the cluster come last, oldest first. */
function claimed(view: View, book: AddressBook, nodeId: string): string | null {
  const blocks = book.blocks ?? [];
  if (book.exhaustedBlocks === blocks) return null;
  const isOwned = new Set(blocks.map((one) => one.subnet));
  for (const subnet of blocksOf(book)) {
    if (isOwned.has(subnet)) continue;
    const ip = freeIn(book, subnet, null);
    if (ip === null) continue;
    book.blocks = [...blocks, { nodeId, subnet }];
    return ip;
  }
  for (const left of blocks) {
    if (get(view, 'node', left.nodeId) !== undefined) continue;
    const ip = freeIn(book, left.subnet, null);
    if (ip === null) continue;
    book.blocks = [...blocks.filter((one) => one !== left), { nodeId, subnet: left.subnet }];
    return ip;
  }
  book.exhaustedBlocks = blocks;
  return null;
}

/** All blocks with addresses for containers. */
function* blocksOf({ subnet, range }: AddressBook): Generator<string> {
  const prefix = blockPrefixOf(subnet);
  if (prefix === null) return;
  const size = 1n << BigInt(32 - prefix);
  const last = lastForContainers(range);
  for (let at = cidrOf({ family: 4, value: range.first }, prefix).value; at <= last; at += size)
    yield formatCidr({ family: 4, value: at, prefix });
}

function lastForContainers(range: AddressBook['range']): bigint {
  return range.last - countForServices(range);
}

/** The first free address of a block, after `cursor` unless that is null. */
function freeIn(book: AddressBook, block: string, cursor: bigint | null): string | null {
  const cidr = parseCidr(block);
  if (cidr === null) return null;
  const { first } = book.range;
  const last = lastForContainers(book.range);
  // Some programs reject addresses that end in 0 or 255.
  const hosts = cidr.prefix > 24 ? { first: cidr, last: cidrLast(cidr) } : cidrHosts(cidr);
  const start = cursor === null ? hosts.first.value : cursor + 1n;
  const end = hosts.last.value < last ? hosts.last.value : last;
  for (let value = start < first ? first : start; value <= end; value += 1n) {
    const ip = formatIp({ family: 4, value });
    if (!book.used.has(ip)) return ip;
  }
  return null;
}

function hasIp(block: string, value: bigint): boolean {
  const cidr = parseCidr(block);
  return cidr !== null && cidrHasIp(cidr, { family: 4, value });
}
