/** The complete network state of one node. Always sorted by ID, so that equal states give equal strings. */
export type NodeNetworkState = {
  readonly networks: readonly NodeNetwork[];
  readonly endpoints: readonly Endpoint[];
  /** The virtual addresses of services: one per service and network. */
  readonly services: readonly VirtualService[];
  readonly publishedPorts: readonly PublishedPort[];
  /** The other nodes of the cluster, and the containers there; missing on a single machine. */
  readonly overlay?: Overlay;
};

/** What a node can do for the traffic between containers of different nodes. */
export type OverlaySupport = {
  /** Its WireGuard key, in base64; null: it has none, so encrypted networks don't reach it. */
  readonly publicKey: string | null;
  /** Whether it accepts packets of containers through WireGuard alone. Earlier versions need VXLAN inside. */
  readonly acceptsDirect?: boolean;
};

/**
 * How packets reach the containers of other nodes. Members of services and targets of published ports can be
 * containers on any node.
 */
export type Overlay = {
  /** This node's number in the cluster: 1 to 4094. */
  readonly nodeNumber: number;
  /** This node's key as the other nodes know it; when it renews its key, it waits for this to change. */
  readonly publicKey?: string;
  readonly ports: OverlayPorts;
  readonly peers: readonly OverlayPeer[];
  /** Containers on other nodes that share a network with one of this node: a list for each service. */
  readonly endpoints: readonly (readonly RemoteEndpoint[])[];
  /**
   * Ports of this node's containers that other nodes may forward connections to, because they are published
   * on every node or have a route.
   */
  readonly entrances: readonly Entrance[];
  /** The addresses of containers that were given up with their node, if any: their connections are reset. */
  readonly lostIps?: readonly string[];
};

/**
 * UDP ports for packets between nodes, the same on all nodes of a cluster. Clusters that share a machine need
 * different ones.
 */
export type OverlayPorts = {
  /** WireGuard. */
  readonly encrypted: number;
  /** VXLAN, for networks without encryption. */
  readonly plain: number;
};

export const overlayPortsDefault: OverlayPorts = { encrypted: 2377, plain: 4790 };

export type OverlayPeer = {
  readonly nodeId: string;
  readonly hostname: string;
  readonly nodeNumber: number;
  /** The address at which other nodes reach it, IPv4 or IPv6. */
  readonly ip: string;
  /** These are tried if it doesn't answer there. */
  readonly otherIps?: readonly string[];
  /** Its WireGuard key, in base64; null: it has none, so encrypted networks don't reach it. */
  readonly publicKey: string | null;
  /** Packets within an encrypted network are sent to it through WireGuard alone, without VXLAN. */
  readonly isDirect?: boolean;
  /** When it changes, the connections to and from the peer's containers are reset. */
  readonly bootId?: string;
  /**
   * The parts of networks whose containers are on this peer, of both address families. They are blocks of a
   * subnet, or single addresses, which are more specific than the block that they are part of.
   */
  readonly subnets: readonly RemoteSubnet[];
};

/** The path to a node on which large packets vanish. `mtu`: the size that is known to arrive, in bytes. */
export type NarrowPath = { readonly hostname: string; readonly mtu: number };

export type RemoteSubnet = {
  readonly networkId: string;
  readonly subnet: string;
  /** false only if the network asks for it (`driver_opts: {encrypted: "false"}`). */
  readonly isEncrypted: boolean;
};

/** A container on another node, as far as DNS needs it. */
export type RemoteEndpoint = {
  /** The container's id. */
  readonly id: string;
  readonly attachments: readonly Pick<
    Attachment,
    'networkId' | 'ip' | 'ip6' | 'names' | 'isInRotation' | 'reverseName'
  >[];
};

export type Entrance = {
  readonly ip: string;
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
  /** As for its network: false lets connections arrive unencrypted. */
  readonly isEncrypted: boolean;
};

export type NodeNetwork = {
  readonly id: string;
  readonly name: string;
  /**
   * In CIDR notation, such as `10.201.4.0/24`. The gateway is an address in it that belongs to the node and
   * serves DNS.
   */
  readonly subnet: string;
  readonly gateway: string;
  readonly subnet6: string | null;
  readonly gateway6: string | null;
  /** Without external connectivity and published ports. */
  readonly isInternal: boolean;
  /** The network of a restored copy reaches no port of any node, apart from DNS. */
  readonly isOfCopy?: boolean;
  /** Bytes; null: 1500. */
  readonly mtu: number | null;
};

/** The network interfaces of a container on this node. */
export type Endpoint = {
  /** The container's id. */
  readonly id: string;
  readonly projectName?: string | undefined;
  readonly attachments: readonly Attachment[];
  /** DNS servers for names that no network knows (`dns:`); []: the host's. */
  readonly dnsServers: readonly string[];
  /** Further names that only this container can resolve (`external_links`): alias → name. */
  readonly links?: Readonly<Record<string, string>>;
};

export type Attachment = {
  readonly networkId: string;
  /** `eth0`, `eth1`, … in the order of priority. */
  readonly interfaceName: string;
  readonly ip: string;
  readonly ip6: string | null;
  readonly mac: string | null;
  /** The network that provides the default route. */
  readonly isDefaultRoute: boolean;
  /**
   * Names that other containers on this network can resolve: service, `tasks.<service>`, container name,
   * short ID, aliases. A name of several endpoints resolves to all of them that are in rotation.
   */
  readonly names: readonly string[];
  /**
   * false while it is draining or unhealthy: its shared names don't resolve to it, but its container name
   * does.
   */
  readonly isInRotation: boolean;
  /** The name for reverse lookups: `<container>.<network>`. */
  readonly reverseName: string;
};

/** A container's interface on the network of an interface of its node. */
export type MacvlanLink = Pick<Attachment, 'interfaceName' | 'ip' | 'mac' | 'isDefaultRoute'> & {
  readonly networkName: string;
  /** The interface of the node. */
  readonly parent: string;
  readonly mode: string;
  /** IPv4 first. `gateway`: null on an internal network. */
  readonly addresses: readonly {
    readonly ip: string;
    readonly subnet: string;
    readonly gateway: string | null;
  }[];
};

/**
 * A service's virtual address on one network (`endpoint_mode: vip`). It stays the same for the lifetime of
 * the service. Each new connection goes to one of the members; established connections stay with their
 * member, even after it has left the list.
 */
export type VirtualService = {
  readonly projectName?: string | undefined;
  readonly networkId: string;
  readonly ip: string;
  readonly ip6: string | null;
  /** Names that resolve to this address: the service's name and its aliases. */
  readonly names: readonly string[];
  /**
   * `tasks.<service>`, which resolves to the addresses of its tasks. A task that looks up its own service
   * also gets these, with its own address first.
   */
  readonly tasksName: string;
  /** The name for reverse lookups: `<service>.<network>`. */
  readonly reverseName: string;
  /** Tasks that receive new connections: healthy and not stopping, on any node. */
  readonly members: readonly ServiceMember[];
  /** Tasks, on any node, whose connections this node's containers see as coming from this address. */
  readonly callers?: readonly ServiceMember[];
  readonly whenEmpty: WhenEmpty;
};

export type ServiceMember = { readonly ip: string; readonly ip6: string | null };

/**
 * What happens to new connections if there are no members. `hold` drops their first packet, so the client's
 * kernel tries again after a second: a new container is about to be ready. `refuse` rejects them immediately.
 */
export type WhenEmpty = 'hold' | 'refuse';

export type PublishedPort = {
  /** `0.0.0.0` and `::` mean all addresses. */
  readonly hostIp: string;
  readonly hostPort: number;
  readonly protocol: 'tcp' | 'udp';
  /** The addresses of healthy endpoints, with the container port. */
  readonly targets: readonly { readonly ip: string; readonly port: number }[];
  readonly whenEmpty: WhenEmpty;
};

/** A port that is not published on a node, and why: usually, another program there uses it. */
export type PortProblem = {
  readonly hostPort: number;
  readonly protocol: 'tcp' | 'udp';
  readonly message: string;
};

/**
 * `all` and `default` are directories in /proc/sys/net, so the kernel does not accept them as names of
 * interfaces.
 */
const reservedInterfaceNames = ['lo', 'all', 'default', '.', '..'];

export function isInterfaceName(name: string): boolean {
  return /^[a-zA-Z0-9_.-]{1,15}$/.test(name) && !reservedInterfaceNames.includes(name);
}

/**
 * The MAC address of a container's interface. By default, as in Docker, 02:42 followed by the IPv4 address, so that it
 * stays the same if the container is recreated with its address.
 */
export function macOf({ ip, mac }: { readonly ip: string; readonly mac: string | null }): string {
  const bytes = ip.split('.').map((one) => Number(one).toString(16).padStart(2, '0'));
  return mac ?? ['02', '42', ...bytes].join(':');
}

/**
 * In: an address such as `02:42:ac:11:00:02`, in lower or upper case. If the first byte is odd, it is a
 * multicast address; the kernel also rejects an address of zeros.
 */
export function isUnicastMac(mac: string): boolean {
  return /^(?!00(:00){5}$)[0-9a-f][02468ace](:[0-9a-f]{2}){5}$/i.test(mac);
}
