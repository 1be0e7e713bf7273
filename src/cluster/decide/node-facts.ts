import { parseCidr } from '../../base/cidr.ts';
import type { AgentReport } from '../../model/assignment.ts';
import type { Change } from '../../model/transaction.ts';
import type { NodeObject } from '../../model/objects.ts';
import { allOf, type View } from '../state/view.ts';
import { addressText } from './address-book.ts';
import { patch, unstored } from './draft.ts';
import { numberFor } from './node-number.ts';

// What nodes say about themselves. It must not harm others: a worker may be compromised.

/** What a node reports about itself; see wire/session.ts. */
export type NodeIntroduction = Pick<
  NodeObject,
  | 'hostname'
  | 'os'
  | 'architecture'
  | 'cpuCount'
  | 'memoryBytes'
  | 'daemonVersion'
  | 'bootId'
  | 'hostSubnets'
  | 'hostAddresses'
  | 'seenAddresses'
> & { readonly nodeId: string; readonly address?: string; readonly trustDigest?: string };

/** A node that has joined but not connected yet. */
export function newNode(id: string, role: NodeObject['role']): NodeObject {
  return {
    kind: 'node',
    id,
    ...unstored,
    hostname: id,
    status: 'unknown',
    availability: 'active',
    role,
    labels: {},
    os: '',
    architecture: '',
    cpuCount: 0,
    memoryBytes: 0,
    daemonVersion: '',
    bootId: '',
    hostSubnets: [],
    address: null,
    engineLabels: {},
  };
}

/** The node as it introduces itself when it connects. */
export function introduced(
  view: View,
  node: NodeObject,
  { nodeId: _, ...given }: NodeIntroduction,
): NodeObject {
  const {
    lastContactMs: _contact,
    lastHeardMs: _heard,
    stoppedMs: _stopped,
    shutdown: _shutdown,
    isAwaited: _awaited,
    isUnconfirmed,
    ...known
  } = node;
  const [hostname, bootId] = [plainFact(given.hostname), plainFact(given.bootId)];
  const wasAway = isUnconfirmed === true || node.status === 'down';
  const fields = {
    ...given,
    // Its containers may have changed meanwhile. After a reboot, none of them is running.
    ...(wasAway && node.bootId === bootId ? { isUnconfirmed: true } : {}),
    ...bootsOf(node, bootId),
    ...(isOfAnother(view, node, given.address) ? { address: node.address } : {}),
    bootId,
    hostname: hostname === '' || isNameOfAnother(view, node, hostname) ? node.hostname : hostname,
    os: plainFact(given.os),
    architecture: plainFact(given.architecture),
    daemonVersion: plainFact(given.daemonVersion),
    hostSubnets: subnetsIn(given.hostSubnets),
  };
  if (fields.address !== undefined) return { ...known, ...fields, status: 'ready' };
  // It has left its cluster, or never was in one.
  const { overlay: _overlay, number: _number, ...alone } = known;
  return { ...alone, ...fields, address: null, status: 'ready' };
}

/** What has changed since then. */
export function reportedNode(
  view: View,
  node: NodeObject,
  {
    hostSubnets: reached = node.hostSubnets,
    portProblems: problems = node.portProblems ?? [],
    overlay: reported = node.overlay,
    tasks,
  }: AgentReport,
): Change[] {
  const isConfirmed = node.isUnconfirmed === true && tasks.length > 0;
  const hostSubnets = subnetsIn(reached);
  const portProblems = problems
    .slice(0, portProblemsMax)
    .map((one) => ({ ...one, message: plainFact(one.message) }));
  // NOTE: packets for a key go to one node, so another one with the same key would cut it off. A node that is down may
  // have joined again under another ID.
  const isTaken =
    reported !== undefined &&
    reported.publicKey !== null &&
    reported.publicKey !== node.overlay?.publicKey &&
    [...view.tables.node.values()].some(
      (one) => one.status === 'ready' && one.overlay?.publicKey === reported.publicKey,
    );
  const overlay = isTaken ? { publicKey: null } : reported;
  const isOld =
    !isConfirmed &&
    isSameList(hostSubnets, node.hostSubnets) &&
    JSON.stringify(portProblems) === JSON.stringify(node.portProblems ?? []);
  if (
    isOld &&
    overlay?.publicKey === node.overlay?.publicKey &&
    overlay?.acceptsDirect === node.overlay?.acceptsDirect
  )
    return [];
  const numbered = overlay === undefined ? null : numberFor(view, node);
  return [
    patch<'node'>(node, {
      hostSubnets,
      ...(isConfirmed ? { isUnconfirmed: false } : {}),
      ...(portProblems.length === 0 && node.portProblems === undefined ? {} : { portProblems }),
      ...(overlay === undefined || numbered === null ? {} : { overlay, number: numbered.number }),
    }),
    ...(numbered?.changes ?? []),
  ];
}

function isSameList(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((one, index) => one === b[index]);
}

/** A machine reaches a few subnets; more would slow down every search for a free one. */
const hostSubnetsMax = 256;
const portProblemsMax = 100;

function subnetsIn(said: readonly string[]): readonly string[] {
  return said.slice(0, hostSubnetsMax).filter((one) => parseCidr(one) !== null);
}

/** The length of a host name. */
const factLengthMax = 253;

/** NOTE: all nodes get some of these texts, and commands print them. */
function plainFact(said: string): string {
  return said.slice(0, factLengthMax).replace(/\p{C}/gu, '');
}

export const bootIdsMax = 10;

/**
 * A machine never has an earlier boot ID again. So if one returns, the machine that connected in between uses a copy of
 * the node's data directory.
 */
function bootsOf(node: NodeObject, bootId: string): Pick<NodeObject, 'formerBootIds' | 'copyBootIds'> {
  const { formerBootIds = [], copyBootIds = [] } = node;
  if (node.bootId === '' || node.bootId === bootId) return {};
  return formerBootIds.includes(bootId)
    ? { copyBootIds: [...copyBootIds, node.bootId].slice(-bootIdsMax) }
    : { formerBootIds: [...formerBootIds, node.bootId].slice(-bootIdsMax) };
}

/** NOTE: it would get containers that are meant for the other one. Constraints ignore case. */
function isNameOfAnother(view: View, node: NodeObject, hostname: string): boolean {
  const name = hostname.toLowerCase();
  return (
    hostname !== node.hostname &&
    allOf(view, 'node').some((one) => one.id !== node.id && one.hostname.toLowerCase() === name)
  );
}

/**
 * Whether a node that had no address or another one claims that of a node in contact: packets of that one would be
 * taken for its own. A node that has just joined may have replaced the other one, or be behind another NAT.
 */
function isOfAnother(view: View, node: NodeObject, said: string | undefined): boolean {
  const address = addressText(said ?? null);
  return (
    address !== null &&
    node.status !== 'unknown' &&
    address !== addressText(node.address) &&
    allOf(view, 'node').some(
      (one) => one.id !== node.id && one.status === 'ready' && addressText(one.address) === address,
    )
  );
}
