import type { AppError } from '../base/app-error.ts';
import type {
  MacvlanLink,
  NodeNetworkState,
  OverlaySupport,
  PortProblem,
} from '../model/node-network.ts';
import type { PathFacts } from './overlay/node-paths.ts';

/** `other`: the subnet of the link. */
export type LinkOverlap = Readonly<Record<'subnet' | 'link' | 'other', string>> & {
  readonly hasCarrier: boolean;
  /** An address in `subnet` that the link itself, a gateway or a known neighbour has. */
  readonly usedAddress: string | null;
};

export type TrafficQuestion = {
  /** The containers of these networks send the packets. */
  readonly networkIds: readonly string[];
  /** Published ports, as `8080/tcp`; null: all. */
  readonly ports: ReadonlySet<string> | null;
  /** TCP ports of the host itself, such as those of the proxy. `address` null: all. */
  readonly hostPorts?: readonly { readonly address: string | null; readonly port: number }[];
  /** Packets must be answered, too. Only for containers that have no firewall of their own. */
  readonly needsAnswers: boolean;
};

export type TrafficProblem = {
  readonly code: 'NET_TRAFFIC_BLOCKED' | 'NET_PORT_CLOSED' | 'NET_ROUTE_HIDDEN' | 'NET_NO_WAY_OUT';
  readonly message: string;
  /** To paste into a shell. */
  readonly commands: readonly string[];
};

/**
 * The network of one node. The caller sets the complete desired state; `apply` changes the kernel to match
 * it, in one nftables transaction and a few netlink messages, and removes what is not in the state. The real
 * implementation and the fake pass the same contract tests.
 */
export type Net = {
  /**
   * Creates a network namespace for a container, with loopback up, before the container exists. Idempotent.
   * Returns the path for the runtime, and whether the namespace is new. Errors: NET_NAMESPACE.
   */
  readonly createNamespace: (
    endpointId: string,
  ) => Promise<{ readonly path: string; readonly isNew: boolean }>;
  /** Removes the namespace and its links. Idempotent. */
  readonly removeNamespace: (endpointId: string) => Promise<void>;
  /** Gives a namespace exactly these macvlan links; they are not part of the state. Errors: NET_LINK. */
  readonly setMacvlanLinks: (endpointId: string, links: readonly MacvlanLink[]) => Promise<void>;
  /** Endpoints that have a namespace, sorted: after a crash, the unknown ones should be removed. */
  readonly listNamespaces: () => Promise<readonly string[]>;
  /**
   * Applies the state. Resolves when packets are forwarded and names resolve accordingly. Endpoints without a
   * namespace are skipped: they don't exist yet, or no longer. Calls are processed in order. Errors:
   * NET_PORT_IN_USE, NET_HOST_IP_MISSING, NET_NO_DESCRIPTOR, NET_CONTAINER_LINK, NET_NO_ENCRYPTION,
   * NET_NODES_UNREACHABLE (everything except these ports, links and routes is in effect), NET_BAD_STATE
   * (nothing has changed), NET_LINK, NET_DNS_ADDRESS_IN_USE, OS_NFT, OS_NETLINK.
   */
  readonly apply: (state: NodeNetworkState) => Promise<void>;
  readonly paths: PathFacts;
  /** Fails with NET_PORT_IN_USE, naming the port, if another program on this host uses one of the ports. */
  readonly checkPortsFree: (
    ports: readonly {
      readonly hostIp: string;
      readonly port: number;
      readonly protocol: 'tcp' | 'udp';
    }[],
  ) => Promise<void>;
  /** Sends packets, and names the rules of other programs that drop them. */
  readonly checkTraffic: (question: TrafficQuestion) => Promise<readonly TrafficProblem[]>;
  /** Why the last `apply` could not create the network link of an endpoint; null if it exists. */
  readonly linkErrorOf: (endpointId: string) => AppError | null;
  /**
   * Subnets that the host reaches by other routes, and its DNS servers, in CIDR notation: our networks must
   * not overlap with them.
   */
  readonly hostSubnets: () => Promise<readonly string[]>;
  /** The host's other links whose subnets overlap with these. */
  readonly overlappingLinks: (subnets: readonly string[]) => readonly LinkOverlap[];
  /** null if this node can't exchange packets with the containers of other nodes. */
  readonly overlaySupport: () => Promise<OverlaySupport | null>;
  /**
   * The hash of the current state ('' before the first one), how many differences the audits have found and
   * repaired, also by the kind of object, the nodes that don't answer on encrypted networks: `node2 (192.0.2.2)`, and
   * the ports that could not be published.
   */
  readonly status: () => {
    readonly stateHash: string;
    readonly repairs: number;
    readonly repaired: Readonly<Record<'rules' | 'links' | 'routes' | 'encryption', number>>;
    /** Whether packets between other links are dropped, because forwarding was off until we needed it. */
    readonly isGuarding?: boolean;
    readonly silentNodes: readonly string[];
    readonly portProblems: readonly PortProblem[];
  };
  /** Stops managing the network. The kernel's state stays, so containers keep their connectivity. */
  readonly close: () => Promise<void>;
  /** Removes everything of this instance from the kernel: namespaces, links, tables, rules in the host's firewall. */
  readonly purge: () => Promise<void>;
};
