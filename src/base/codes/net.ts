/** Codes of the room `net`: code → what it means. */
export const netCodes = {
  NET_PORT_PRIVILEGED: "A daemon without root can't open a port below 1024.",
  NET_SUBNET_ON_LINK:
    'A subnet overlaps with that of another link of the host; a warning if no address in use is affected.',
  NET_PORT_IN_USE: 'Another program on this host is using a port to be published.',
  NET_HOST_IP_MISSING: 'The host IP of a published port is not an address of this host.',
  NET_NO_DESCRIPTOR: "The daemon's limit on open files is too low for the published ports.",
  NET_BAD_STATE: 'The desired network state is inconsistent or contains an invalid address.',
  NET_NAMESPACE: "A container's network namespace could not be created.",
  NET_LINK: 'A network link or route on the host could not be changed.',
  NET_CONTAINER_LINK:
    'The network link of a container could not be created, for example because the container has an ' +
    'interface with the same name.',
  NET_DNS_ADDRESS_IN_USE:
    'The DNS server could not listen on port 453 of a gateway address: another program is using it.',
  NET_NOT_PERMITTED: 'Only root can set up container networking.',
  NET_NODES_UNREACHABLE:
    'Containers on other nodes are unreachable, because the link to these nodes could not be created.',
  NET_NODE_SILENT: 'A node is up, but does not answer another node through their encrypted tunnel.',
  NET_NO_ENCRYPTION:
    'Containers on other nodes are unreachable, because their network is encrypted and this node has no WireGuard.',
  NET_TRAFFIC_BLOCKED:
    "The host's firewall drops packets of containers. The warning has the rules to add.",
  NET_PORT_CLOSED: "The host's firewall drops connections from other machines to a published port.",
  NET_ROUTE_HIDDEN: 'Routes of a VPN cover all address pools, so a network takes some of its addresses.',
  NET_NO_WAY_OUT:
    "The host has only IPv6, so containers on a network without IPv6 can't reach the outside.",
  NET_KERNEL_FEATURE: 'The kernel lacks a part of nftables that container networks need.',
  NET_NO_SUBNET: 'No subnet is left for a container that does not belong to an application.',
} as const;
