import { parseCidr, parseIp } from '../../base/cidr.ts';
import type { Cidr, Ip } from '../../base/cidr.ts';
import { derived } from '../../base/derived.ts';
import type {
  Entrance,
  Overlay,
  OverlayPeer,
  OverlayPorts,
  RemoteEndpoint,
} from '../../model/node-network.ts';
import { badState, checkIp } from '../state-errors.ts';

/** The overlay of a state, parsed and validated. */
export type CheckedOverlay = {
  readonly nodeNumber: number;
  /** This node's key as the other nodes know it; null: unknown. */
  readonly publicKey: string | null;
  readonly ports: OverlayPorts;
  /** Sorted by number. */
  readonly peers: readonly CheckedPeer[];
  readonly entrances: readonly CheckedEntrance[];
};

export type CheckedPeer = {
  readonly hostname: string;
  readonly nodeNumber: number;
  readonly ip: Ip;
  readonly otherIps: readonly Ip[];
  readonly publicKey: string | null;
  readonly isDirect: boolean;
  readonly subnets: readonly CheckedSubnet[];
};

export type CheckedSubnet = {
  readonly networkId: string;
  readonly subnet: Cidr;
  readonly isEncrypted: boolean;
};

export type CheckedEntrance = Omit<Entrance, 'ip'> & { readonly ip: Ip };

/** An address of a container on another node, with its names. */
export type RemoteAttachment = {
  readonly networkId: string;
  readonly ip: Ip;
  readonly ip6: Ip | null;
  /** Lower case. */
  readonly names: readonly string[];
  readonly isInRotation: boolean;
  readonly reverseName: string;
};

const nodeNumberMax = 4094;

/** Whether any network asks for unencrypted packets: without one, none are sent or accepted. */
export const usesPlain: (overlay: CheckedOverlay) => boolean = derived(
  ({ entrances, peers }: CheckedOverlay) =>
    entrances.some((one) => !one.isEncrypted) ||
    peers.some((peer) => peer.subnets.some((one) => !one.isEncrypted)),
);

/** Errors: NET_BAD_STATE, naming the object. */
export function checkOverlay(overlay: Overlay): CheckedOverlay {
  const peers = overlay.peers.map(checkPeer).sort((a, b) => a.nodeNumber - b.nodeNumber);
  const numbers = [overlay.nodeNumber, ...peers.map((one) => one.nodeNumber)];
  for (const [index, number] of numbers.entries()) {
    if (!Number.isInteger(number) || number < 1 || number > nodeNumberMax)
      throw badState(`node number ${number} is not from 1 to ${nodeNumberMax}`);
    if (numbers.indexOf(number) !== index) throw badState(`node number ${number} is given twice`);
  }
  return {
    nodeNumber: overlay.nodeNumber,
    publicKey: overlay.publicKey ?? null,
    ports: overlay.ports,
    peers,
    entrances: overlay.entrances.map((one) => ({ ...one, ip: checkIp(one.ip, 'entrance') })),
  };
}

/** Errors: NET_BAD_STATE. */
export function checkRemote({ id, attachments }: RemoteEndpoint): readonly RemoteAttachment[] {
  return attachments.map((one) => ({
    networkId: one.networkId,
    ip: checkIp(one.ip, `endpoint ${id}`),
    ip6: one.ip6 === null ? null : checkIp(one.ip6, `endpoint ${id}`),
    names: one.names.map((name) => name.toLowerCase()),
    isInRotation: one.isInRotation,
    reverseName: one.reverseName,
  }));
}

function checkPeer(peer: OverlayPeer): CheckedPeer {
  const what = `node ${peer.hostname}`;
  return {
    hostname: peer.hostname,
    nodeNumber: peer.nodeNumber,
    ip: checkIp(peer.ip, what),
    otherIps: (peer.otherIps ?? []).flatMap((one) => parseIp(one) ?? []),
    publicKey: peer.publicKey,
    isDirect: peer.isDirect === true,
    subnets: peer.subnets.map(({ networkId, subnet, isEncrypted }) => {
      const cidr = parseCidr(subnet);
      if (cidr === null) throw badState(`${what}: ${JSON.stringify(subnet)} is not a subnet`);
      return { networkId, subnet: cidr, isEncrypted };
    }),
  };
}
