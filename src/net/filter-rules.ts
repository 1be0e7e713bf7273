import { formatIp, type Ip } from '../base/cidr.ts';
import { slotCounts } from './balance.ts';
import type { BalancedKind } from './balance.ts';
import type { OverlayPorts } from '../model/node-network.ts';
import { dnsPort, dockerResolver } from './dns/addresses.ts';
import { forgeryChains } from './forgery-rules.ts';
import { anyLinkPrefix } from './link-names.ts';
import type { KernelNames } from './link-names.ts';
import { buildOverlayRules, noOverlayRules, overlaySetsText } from './overlay/overlay-chains.ts';

/**
 * The nftables rules of an instance. They don't depend on what is running: containers, networks and ports are
 * elements of the sets and maps (element-rules.ts). So a change only affects a few elements, and the cost per
 * packet does not depend on their number.
 *
 * In: the names of the instance; the ports between nodes, or null on a single machine, which has no rules for
 * other nodes. Out: the body of an nftables table, in the format of `nft -f`.
 */
export function buildFilterTable(
  names: KernelNames,
  ports: OverlayPorts | null = null,
  counts: readonly number[] = slotCounts,
): string {
  return `table inet ${names.table} {
${setsText}${ports === null ? '' : overlaySetsText}
${chainsText(names, ports, counts)}
}
`;
}

export const setNames = {
  /** The source addresses that each link may use. */
  sources: ['sources4', 'sources6'],
  /** By subnet: which containers may communicate. */
  same: ['same4', 'same6'],
  internal: 'internal',
  /** The links of restored copies. */
  copies: 'copies',
  /** The gateway's address: the only one of the host that internal networks can reach. */
  inner: ['inner4', 'inner6'],
  gateways: ['gateways4', 'gateways6'],
  masquerade: ['masquerade4', 'masquerade6'],
  /** The only container of a service → the virtual address from which it connects. */
  callers: ['callers4', 'callers6'],
  /** Virtual addresses that have had other connections than those of TCP. */
  datagrams: ['datagrams4', 'datagrams6'],
  /** Address families for which we enabled forwarding. */
  guarded: 'guarded',
} as const;

/** For each kind: the verdict for new connections, and the member of each slot. */
export const balancedSets: Readonly<
  Record<
    BalancedKind,
    { readonly verdicts: readonly [string, string]; readonly slots: readonly [string, string] }
  >
> = {
  vip: { verdicts: ['vip_do4', 'vip_do6'], slots: ['vip4', 'vip6'] },
  port: { verdicts: ['port_do4', 'port_do6'], slots: ['port4', 'port6'] },
  portAt: { verdicts: ['port_at_do4', 'port_at_do6'], slots: ['port_at4', 'port_at6'] },
};

/** The chain that distributes connections over this number of slots. */
export function balanceChain(kind: BalancedKind, family: 0 | 1, slots: number): string {
  return `${balancedSets[kind].slots[family]}_${slots}`;
}

/** Rejects new connections if there is no member. */
export const closedChain = 'closed';

/** The source port of the packets that test other programs' rules (firewall/probes.ts), while they do. */
export const probesSet = 'probes';
/** The chains that a new connection meets after all filters. */
export const probeEnds: readonly string[] = ['postrouting', 'arrived'];
/** 203.0.113.251 to .253, reserved for examples (RFC 5737): a client outside, our end of its link, a server. */
export const probeIps: Readonly<Record<'client' | 'host' | 'server', Ip>> = {
  client: { family: 4, value: 0xcb0071fbn },
  host: { family: 4, value: 0xcb0071fcn },
  server: { family: 4, value: 0xcb0071fdn },
};

/** Not derived from the state: describes the rules when the table was created. */
export const factsMap = 'facts';

/** The kernel reserves 16 bytes for each. */
export const datagramIdsMax = 8192;

/** NOTE: with data of the type `tcp dport`, nft 1.0.6 would limit the first rule that uses the map to TCP. */
const setsText = `	set sources4 { type ifname . ipv4_addr; }
	set sources6 { type ifname . ipv6_addr; }
	set same4 { type ipv4_addr . ipv4_addr; flags interval; }
	set same6 { type ipv6_addr . ipv6_addr; flags interval; }
	set internal { type ifname; }
	set copies { type ifname; }
	set inner4 { type ifname . ipv4_addr; }
	set inner6 { type ifname . ipv6_addr; }
	map gateways4 { type ifname : ipv4_addr; }
	map gateways6 { type ifname : ipv6_addr; }
	set masquerade4 { type ipv4_addr; }
	set masquerade6 { type ipv6_addr; }
	map callers4 { type ipv4_addr : ipv4_addr; }
	map callers6 { type ipv6_addr : ipv6_addr; }
	map vip_do4 { type ipv4_addr : classid; }
	map vip_do6 { type ipv6_addr : classid; }
	map vip4 { typeof ip daddr . numgen random mod 2 : ip daddr; }
	map vip6 { typeof ip6 daddr . numgen random mod 2 : ip6 daddr; }
	set datagrams4 { type ipv4_addr; size ${datagramIdsMax}; flags dynamic; }
	set datagrams6 { type ipv6_addr; size ${datagramIdsMax}; flags dynamic; }
	map port_do4 { type inet_proto . inet_service : verdict; }
	map port_do6 { type inet_proto . inet_service : verdict; }
	map port4 { typeof meta l4proto . th dport . numgen random mod 2 : ip daddr . th dport; }
	map port6 { typeof meta l4proto . th dport . numgen random mod 2 : ip6 daddr . th dport; }
	map port_at_do4 { type ipv4_addr . inet_proto . inet_service : verdict; }
	map port_at_do6 { type ipv6_addr . inet_proto . inet_service : verdict; }
	map port_at4 { typeof ip daddr . meta l4proto . th dport . numgen random mod 2 : ip daddr . th dport; }
	map port_at6 { typeof ip6 daddr . meta l4proto . th dport . numgen random mod 2 : ip6 daddr . th dport; }
	set probes { type inet_service; }
	set guarded { type nf_proto; }
	map facts { type mark : mark; }`;

function chainsText(names: KernelNames, ports: OverlayPorts | null, counts: readonly number[]): string {
  const own = `"${names.linkPrefix}*"`;
  const any = `"${anyLinkPrefix}*"`;
  const more = ports === null ? noOverlayRules : buildOverlayRules(names, ports);
  return `
	# A container sends from its own addresses only, and never to the host's loopback: route_localnet is on for its link.
	chain spoof {
		type filter hook prerouting priority raw; policy accept;
		th sport @probes meta nftrace set 1${more.spoof}
		iifname . ip saddr @sources4 ip daddr != 127.0.0.0/8 accept
		iifname ${own} jump spoof_own
	}
	chain spoof_own {
		iifname . ip saddr @sources4 ip daddr ${dockerResolver} meta l4proto { tcp, udp } th dport 53 accept
		iifname . ip6 saddr @sources6 accept
		drop
	}

	# Between links. Both ends in one subnet of ours, or a published port, or the way out; all else is refused at once.
	chain forward {
		type filter hook forward priority filter; policy accept;
		ct state established,related accept${more.forward}
		iifname ${own} oifname ${own} goto between
		iifname ${own} goto outward
		oifname ${own} goto inward
		meta nfproto @guarded goto guard
	}
	chain between {
		ct state invalid drop
		ip saddr . ip daddr @same4 accept
		ip6 saddr . ip6 daddr @same6 accept
		iifname @copies goto refuse
		iifname @internal goto refuse${more.between}
		oifname @internal goto refuse
		ct status dnat accept
		goto refuse
	}
	chain outward {${more.outward}
		ct state invalid drop
		iifname @internal goto refuse
		accept
	}
	# From other hosts only what came by a published port: a route to our subnets leads nowhere.
	chain inward {
		oifname @internal drop
		ct status dnat accept
		drop
	}
	# Forwarding was off on this host until we needed it, so it stays off between all other links, except for those
	# of virtual machines and tunnels.
	chain guard {
		iifname ${any} return
		oifname ${any} return
		meta iifkind { "bridge", "tun", "wireguard" } return
		meta oifkind { "bridge", "tun", "wireguard" } return
		drop
	}
	chain refuse {
		meta l4proto tcp reject with tcp reset
		reject with icmpx admin-prohibited
	}

	# To the host itself: containers can use its services like any other client, but from an internal network, they
	# can only reach the gateway. A restored copy only reaches DNS.
	chain input {
		type filter hook input priority filter; policy accept;${more.input}
		ct state established,related accept${more.newInput}
		iifname @internal jump internal_input
		iifname @copies meta l4proto { tcp, udp } th dport != ${dnsPort} goto refuse
	}
	chain internal_input {
		iifname . ip daddr @inner4 return
		iifname . ip6 daddr @inner6 return
		drop
	}
	chain closed {
		meta l4proto tcp reject with tcp reset
		reject with icmpx port-unreachable
	}

	# While no DNS server is running, queries get no response rather than a refusal, so that clients repeat them until
	# the next server responds.
	chain output {
		type ${more.outputHook}; policy accept;
		th sport @probes meta nftrace set 1${more.output}
		oifname ${own} jump quiet
	}
	chain quiet {
		icmp type destination-unreachable icmp code port-unreachable @th,240,16 ${dnsPort} drop
		tcp sport ${dnsPort} tcp flags & (rst | syn) == rst drop
	}

	# Services' virtual addresses, which only their own network can use, and published ports. Only the first packet of
	# a connection is looked up; the others follow its tracked state.
	chain prerouting {
		type nat hook prerouting priority dstnat; policy accept;${more.prerouting}
		th dport 53 iifname ${own} jump names
		ip saddr . ip daddr @same4 meta priority set ip daddr map @vip_do4 goto vips4
		ip6 saddr . ip6 daddr @same6 meta priority set ip6 daddr map @vip_do6 goto vips6
		ip daddr 127.0.0.0/8 return
		ip6 daddr ::1 return
		fib daddr type local goto ports
	}
	# Queries to the gateway, which is the host's only address in a container's subnet.
	chain names {
		meta l4proto { tcp, udp } ip daddr ${dockerResolver} dnat ip to iifname map @gateways4 : ${dnsPort}
		meta l4proto { tcp, udp } ip saddr . ip daddr @same4 fib daddr type local dnat ip to ip daddr : ${dnsPort}
		meta l4proto { tcp, udp } ip6 saddr . ip6 daddr @same6 fib daddr type local dnat ip6 to ip6 daddr : ${dnsPort}
	}
	chain local {
		type nat hook output priority -100; policy accept;
		ip6 daddr ::1 return
		fib daddr type local goto ports
	}
	chain ports {
		ip daddr . meta l4proto . th dport vmap @port_at_do4
		meta nfproto ipv4 meta l4proto . th dport vmap @port_do4
		ip6 daddr . meta l4proto . th dport vmap @port_at_do6
		meta nfproto ipv6 meta l4proto . th dport vmap @port_do6
	}
${balanceChains(counts)}
	# A priority only means something to links, later: until then, it is the number of slots. The kernel validates all
	# elements of a map that selects chains when one of them is added.
${vipChain(0, counts)}
${vipChain(1, counts)}

	# Packets to the outside get the host's address. Those from the host's loopback, or back to their own sender, get
	# the gateway's.
	chain postrouting {
		type nat hook postrouting priority srcnat; policy accept;
		th sport @probes jump probed
		oifname ${own} goto returning
		ip saddr @masquerade4 masquerade
		ip6 saddr @masquerade6 masquerade
	}
	# Probes reach neither a published container nor another host. The empty chain shows in their trace.
	chain probed {
		ip saddr ${formatIp(probeIps.client)} drop
		ip daddr ${formatIp(probeIps.server)} drop
	}
	chain arrived {
		type nat hook input priority 100; policy accept;
	}
	chain returning {
		ip saddr 127.0.0.0/8 snat ip to oifname map @gateways4
		oifname . ip saddr @sources4 snat ip to oifname map @gateways4
		oifname . ip6 saddr @sources6 snat ip6 to oifname map @gateways6${more.returning}
		# Only the receiver's node does this: no route leads to a virtual address.
		oifname . ip daddr @sources4 ip saddr . ip daddr @same4 snat ip to ip saddr map @callers4
		oifname . ip6 daddr @sources6 ip6 saddr . ip6 daddr @same6 snat ip6 to ip6 saddr map @callers6
	}${forgeryChains(names, ports)}${more.chains}`;
}

/** In place of a number of slots, for addresses without members. */
export const noSlots = { refuse: 0xfffe, hold: 0xffff } as const;

function vipChain(family: 0 | 1, counts: readonly number[]): string {
  const verdicts = [
    ...counts.map((slots) => [slots, `goto ${balanceChain('vip', family, slots)}`] as const),
    [noSlots.refuse, `goto ${closedChain}`] as const,
    [noSlots.hold, 'drop'] as const,
  ].map(([slots, verdict]) => `0:${slots.toString(16)} : ${verdict}`);
  return `	chain vips${family === 0 ? 4 : 6} {
		meta priority vmap { ${verdicts.join(', ')} }
	}`;
}

/**
 * One chain per number of slots. The rule with `datagrams` is for `staleFlows`, which need not look for connections of
 * services that only use TCP. The second `dnat` is for packets that arrive between two states of the maps. If the last
 * member was removed in the meantime, the packet is dropped, so that the client sends it again: without the last rule,
 * it would reach the socket that reserves the port, which never responds.
 */
function balanceChains(counts: readonly number[]): string {
  const keys: Readonly<Record<BalancedKind, readonly [string, string]>> = {
    vip: ['ip daddr', 'ip6 daddr'],
    port: ['meta l4proto . th dport', 'meta l4proto . th dport'],
    portAt: ['ip daddr . meta l4proto . th dport', 'ip6 daddr . meta l4proto . th dport'],
  };
  const chain = (kind: BalancedKind, family: 0 | 1, slots: number): string => {
    const dnat = (modulus: number): string =>
      `		dnat ${family === 0 ? 'ip' : 'ip6'} to ${keys[kind][family]} . ` +
      `numgen random mod ${modulus} map @${balancedSets[kind].slots[family]}`;
    const address = family === 0 ? 'ip daddr' : 'ip6 daddr';
    const note =
      kind === 'vip'
        ? `		meta priority set none\n		meta l4proto != tcp add @${setNames.datagrams[family]} { ${address} }\n`
        : '';
    return `	chain ${balanceChain(kind, family, slots)} {
${note}${dnat(slots)}${slots === 1 ? '' : `\n${dnat(1)}`}
		drop
	}`;
  };
  const kinds: readonly BalancedKind[] = ['vip', 'port', 'portAt'];
  return kinds
    .flatMap((kind) => counts.flatMap((slots) => [chain(kind, 0, slots), chain(kind, 1, slots)]))
    .join('\n');
}
