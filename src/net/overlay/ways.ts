import type { Cidr, Ip } from '../../base/cidr.ts';
import type { OverlayPorts } from '../../model/node-network.ts';
import type { KernelNames } from '../link-names.ts';

/**
 * Numbers and addresses that all nodes derive in the same way. A *way* leads to one node, encrypted or not. It
 * has a packet mark, which is also the number of its routing table:
 *
 *     31          20 19   17 16        15           0
 *     node's number  0       is plain  instance
 */
export function wayMark(
  names: KernelNames,
  way: { readonly nodeNumber: number; readonly isEncrypted: boolean },
): number {
  return (way.nodeNumber * 2 ** 20 + (way.isEncrypted ? 0 : plainBit) + names.mark) >>> 0;
}

export const plainBit = 0x10000;
/** Selects the instance of a mark. */
export const instanceMask = 0xffff;
/** No node has this number: marks packets that this host's own processes send to other nodes. */
const ownNumber = 4095;

export function ownMark(names: KernelNames): number {
  return wayMark(names, { nodeNumber: ownNumber, isEncrypted: true });
}

/** The routing table of direct-routes.ts: no way has this number. */
export const directTable = ownMark;

/** Only on tracked connections: the other end was lost with its node, so they are reset. */
export function lostMark(names: KernelNames): number {
  return wayMark(names, { nodeNumber: ownNumber, isEncrypted: false });
}

/**
 * A node's own addresses between nodes. IPv4: link-local, as no other network has these, and outside of the
 * ranges that cloud providers use. Two clusters on one machine have different ports, so usually also
 * different ranges.
 */
export function nodeIp(nodeNumber: number, ports: OverlayPorts): Ip {
  return { family: 4, value: nodeRange(ports).value + BigInt(nodeNumber) };
}

/** 169.254.176.0/20 or one of the three after it. */
export function nodeRange(ports: OverlayPorts): Cidr {
  const third = 176 + 16 * (ports.plain % 4);
  return { family: 4, value: 0xa9fe0000n + BigInt(third * 256), prefix: 20 };
}

export function nodeIp6(nodeNumber: number, ports: OverlayPorts): Ip {
  return {
    family: 6,
    value: 0xfd3c9a17e2b5n * 2n ** 80n + BigInt(ports.plain) * 2n ** 64n + BigInt(nodeNumber),
  };
}
