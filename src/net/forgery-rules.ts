import type { OverlayPorts } from '../model/node-network.ts';
import type { KernelNames } from './link-names.ts';

/**
 * Chains against packets that a container has made up, besides the check of the source address in filter-rules.ts,
 * whose sets they use. See docs/internals/decisions/0010-default-capabilities.md.
 */
export function forgeryChains(names: KernelNames, ports: OverlayPorts | null): string {
  const notFromNodes = `iifname != "${names.overlayLink}" iifname != "${names.wireguardLink}"`;
  const fromContainer = `iifname "${names.linkPrefix}*" ${notFromNodes}`;
  // A node may have more addresses than the one that we know, and would see ours as the source.
  const vxlan =
    ports === null
      ? ''
      : `
		udp dport ${ports.plain} ${fromContainer} ct direction original goto forged_vxlan
	}
	chain forged_vxlan {
		ip saddr . ip daddr @same4 accept
		ip6 saddr . ip6 daddr @same6 accept
		drop`;
  return `

	# Before fragments are joined, which happens regardless of their links.
	chain fragments {
		type filter hook prerouting priority -450; policy accept;
		ip frag-off & 0x3fff != 0 ${fromContainer} iifname . ip saddr != @sources4 drop
		exthdr frag exists ${fromContainer} iifname . ip6 saddr != @sources6 drop
	}
	# An error ends a connection or shrinks its packets, so only the two ends may report one.
	chain forged_error {
		iifname . ct original ip saddr @sources4 accept
		iifname . ct reply ip saddr @sources4 accept
		iifname . ct original ip6 saddr @sources6 accept
		iifname . ct reply ip6 saddr @sources6 accept
		drop
	}
	# The types are all errors, and redirects.
	chain forged {
		type filter hook prerouting priority mangle; policy accept;
		icmp type { 3, 4, 5, 11, 12 } ${fromContainer} goto forged_error
		icmpv6 type { 1, 2, 3, 4, 137 } ${fromContainer} goto forged_error${vxlan}
	}`;
}
