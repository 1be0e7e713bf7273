import { formatCidr } from '../../base/cidr.ts';
import type { OverlayPorts } from '../../model/node-network.ts';
import { anyLinkPrefix } from '../link-names.ts';
import type { KernelNames } from '../link-names.ts';
import { instanceMask, lostMark, nodeRange, ownMark, plainBit } from './ways.ts';

/**
 * What the table of filter-rules.ts has in addition on a node of a cluster. A packet's mark says which node sent
 * it, and whether it was encrypted (ways.ts).
 */
export const overlaySets = {
  /** The address of a node → its mark, unencrypted and through WireGuard. */
  peers: ['peers4', 'peers6'],
  encryptedPeers: 'encrypted_peers',
  /** By mark: the subnets behind a node, and the local networks that they belong to. */
  blocks: ['blocks4', 'blocks6'],
  within: ['within4', 'within6'],
  zones: 'zones',
  entrances: ['entrances4', 'entrances6'],
  plainEntrances: ['plain_entrances4', 'plain_entrances6'],
  /** A node's own address, and the subnets behind it. */
  home: ['home4', 'home6'],
  /** The addresses of the other nodes, while this one runs a restored copy. */
  nodes: ['nodes4', 'nodes6'],
} as const;

export const overlaySetsText = `
	set nodes4 { type ipv4_addr; }
	set nodes6 { type ipv6_addr; }
	map peers4 { type ipv4_addr : mark; }
	map peers6 { type ipv6_addr : mark; }
	map encrypted_peers { type ipv4_addr : mark; }
	set blocks4 { type mark . ipv4_addr; flags interval; }
	set blocks6 { type mark . ipv6_addr; flags interval; }
	set within4 { type mark . ipv4_addr . ipv4_addr; flags interval; }
	set within6 { type mark . ipv6_addr . ipv6_addr; flags interval; }
	map zones { typeof meta mark : ct zone; }
	set entrances4 { type ipv4_addr . inet_proto . inet_service; }
	set entrances6 { type ipv6_addr . inet_proto . inet_service; }
	set plain_entrances4 { type ipv4_addr . inet_proto . inet_service; }
	set plain_entrances6 { type ipv6_addr . inet_proto . inet_service; }
	set home4 { type ipv4_addr . ipv4_addr; flags interval; }
	set home6 { type ipv6_addr . ipv6_addr; flags interval; }`;

/** Rules at the start or end of the chains that every node has. */
export type OverlayRules = {
  readonly spoof: string;
  readonly forward: string;
  readonly between: string;
  readonly outward: string;
  readonly input: string;
  /** For packets that don't belong to an established connection. */
  readonly newInput: string;
  readonly prerouting: string;
  /** Its type and priority. */
  readonly outputHook: string;
  readonly output: string;
  readonly returning: string;
  readonly chains: string;
};

export const noOverlayRules: OverlayRules = {
  spoof: '',
  forward: '',
  between: '',
  outward: '',
  input: '',
  newInput: '',
  prerouting: '',
  outputHook: 'filter hook output priority mangle',
  output: '',
  returning: '',
  chains: '',
};

export function buildOverlayRules(names: KernelNames, ports: OverlayPorts): OverlayRules {
  const link = `"${names.overlayLink}"`;
  const wireguard = `"${names.wireguardLink}"`;
  const any = `"${anyLinkPrefix}*"`;
  const own = hex(ownMark(names));
  const lost = hex(lostMark(names));
  const port = ports.plain;
  const nodes = formatCidr(nodeRange(ports));
  const isProbe = `iifname ${wireguard} ip saddr ${nodes} ip daddr ${nodes} icmp type { echo-request, echo-reply }`;
  const isOurs = (mark: string): string => `${mark} & ${hex(instanceMask)} == ${hex(names.mark)}`;
  const arrivesAt = (sets: readonly [string, string], plain: string): string =>
    [
      `		iifname ${link} ct mark & ${hex(plainBit)} == ${plain} ip daddr . meta l4proto . th dport @${sets[0]} accept`,
      `		iifname ${link} ct mark & ${hex(plainBit)} == ${plain} ip6 daddr . meta l4proto . th dport @${sets[1]} accept`,
    ].join('\n');
  return {
    // Of direct packets, WireGuard has checked that they come from the node that has their source address.
    spoof: `
		meta mark != 0 iifname ${link} goto tunnelled
		iifname ${wireguard} ip saddr . ip daddr @same4 accept
		iifname ${wireguard} ip6 saddr . ip6 daddr @same6 accept
		udp dport ${port} jump from_node
		${isProbe} accept`,
    // NOTE: Linux 6.1 can only read the value of a map, not test whether it has a key.
    forward: `
		udp dport ${port} meta mark set ip daddr map @peers4 drop
		udp dport ${port} meta mark set ip6 daddr map @peers6 drop`,
    between: `
${arrivesAt(overlaySets.entrances, '0')}
${arrivesAt(overlaySets.plainEntrances, hex(plainBit))}`,
    outward: `
		iifname @copies ip daddr @nodes4 goto refuse
		iifname @copies ip6 daddr @nodes6 goto refuse
		iifname { ${link}, ${wireguard} } drop`,
    input: `
		udp dport ${port} goto into_tunnel`,
    // Only containers are reached through the tunnel: a firewall in front of this host does not see what is inside.
    // The exception is the probes of path-watch.ts.
    newInput: `
		${isProbe} accept
		iifname { ${link}, ${wireguard} } drop`,
    // The node that sent them has already chosen the container.
    prerouting: `
		iifname { ${link}, ${wireguard} } return`,
    // Resets and errors of this host take the way back of their connection.
    outputHook: 'route hook output priority mangle',
    // The resets and prompts of connection-resets.ts belong to the lost connections, too.
    output: `
		ct mark ${lost} tcp flags & (syn | rst) == 0 goto refuse
		ct mark ${lost} accept
		${isOurs('ct mark')} ct direction reply meta mark set ct mark`,
    // A container of an internal network has no route to the proxy of another node.
    returning: `
		oifname @internal ip saddr . ip daddr != @same4 snat ip to oifname map @gateways4
		ip saddr . ip daddr @home4 snat ip to oifname map @gateways4
		ip6 saddr . ip6 daddr @home6 snat ip6 to oifname map @gateways6`,
    chains: `

	# VXLAN packets are only accepted from nodes: through WireGuard's link, or unencrypted if a network allows it. The
	# packet inside keeps their mark.
	chain from_node {
		iifname ${wireguard} meta mark set ip saddr map @encrypted_peers notrack accept
		iifname ${any} return
		meta mark set ip saddr map @peers4 notrack accept
		meta mark set ip6 saddr map @peers6 notrack accept
	}
	chain into_tunnel {
		${isOurs('meta mark')} accept
		drop
	}
	# Within a network, nothing else is needed. All other packets have come through a published port of the node that
	# sent them, and their responses return there.
	chain tunnelled {
		meta mark . ip saddr . ip daddr @within4 meta mark set 0 accept
		meta mark . ip6 saddr . ip6 daddr @within6 meta mark set 0 accept
		ip daddr 127.0.0.0/8 drop
		ip saddr . ip saddr != @same4 goto by_port
		ip6 saddr . ip6 saddr != @same6 goto by_port
		meta mark . ip saddr @blocks4 goto by_port
		meta mark . ip6 saddr @blocks6 goto by_port
		drop
	}
	# Two nodes can forward connections with the same client address and port: each node has its own zone.
	chain by_port {
		ct original zone set meta mark map @zones
	}
	# Connections of lost containers are reset before routing, because their node may have no route any more.
	chain remember {
		type filter hook prerouting priority mangle; policy accept;
		meta mark != 0 iifname ${link} goto remember_node
		ct mark ${lost} iifname != "lo" goto refuse
		${isOurs('ct mark')} ct direction reply meta mark set ct mark
	}
	chain remember_node {
		ct state new ct mark set meta mark
		meta mark set 0
	}

	# Before a packet is wrapped: with the mark of its way, the outer packet would be sent into the tunnel again.
	# Connections learn the largest segment that fits.
	chain wrap {
		type filter hook postrouting priority mangle; policy accept;
		oifname ${link} goto wrap_own
		oifname ${wireguard} tcp flags & syn == syn tcp option maxseg size set rt mtu
	}
	chain wrap_own {
		tcp flags & syn == syn tcp option maxseg size set rt mtu
		meta mark set 0
		meta skuid != 4294967295 meta mark set ${own}
	}
	# Only the kernel may send VXLAN packets to nodes: a process that does so pretends to be a node. Packets of
	# containers belong to no process here, so they skip these checks.
	chain wrapped {
		type filter hook output priority raw; policy accept;
		udp dport ${port} goto to_node
	}
	chain to_node {
		meta skuid != 4294967295 goto from_process
		notrack
	}
	chain from_process {
		meta mark ${own} notrack accept
		oifname ${wireguard} drop
		meta mark set ip daddr map @peers4 drop
		meta mark set ip6 daddr map @peers6 drop
	}`,
  };
}

function hex(value: number): string {
  return `0x${value.toString(16).padStart(8, '0')}`;
}
