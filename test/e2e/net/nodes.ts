// A cluster's network on one machine: each node is a network namespace. Nodes 1, 2 and 4 share a wire; node 3 and a
// client outside are behind a router, which is the simulated host of this process.
import type {
  Endpoint,
  NodeNetwork,
  NodeNetworkState,
  Overlay,
  OverlayPeer,
} from '../../../src/model/node-network.ts';
import { overlayPortsDefault } from '../../../src/model/node-network.ts';
import { attachment, endpoint, openLab, startProgram } from './lab.ts';
import type { Lab, Peer } from './lab.ts';
import type { NodeOrder } from './node-process.ts';

export type NodeStatus = { readonly stateHash: string; readonly repairs: number };

export type TestNode = {
  readonly number: number;
  /** Its namespace. */
  readonly path: string;
  readonly ip: string;
  readonly ip6: string;
  /** Rejects with the code and message of the error. */
  readonly ask: (order: NodeOrder) => Promise<unknown>;
  readonly apply: (state: NodeNetworkState) => Promise<NodeStatus>;
  readonly run: (command: string) => string;
  readonly containerPath: (endpointId: string) => string;
  /** Kills its daemon; the next order starts another one. */
  readonly stop: () => Promise<void>;
  /** The next daemon is that of another checkout, or of this one. */
  readonly install: (checkout?: string) => void;
};

export type Nodes = {
  readonly lab: Lab;
  readonly nodes: ReadonlyMap<number, TestNode>;
  /** The namespace of the client outside: 198.51.100.10, 2001:db8:c::10. */
  readonly clientPath: string;
  readonly clean: () => Promise<void>;
};

export const underlay4 = (n: number): string => (n === 3 ? '192.0.3.3' : `192.0.2.${n}`);
export const underlay6 = (n: number): string => (n === 3 ? '2001:db8:3::3' : `2001:db8:2::${n}`);

export function openNodes(numbers: readonly number[]): Nodes {
  const lab = openLab();
  // The sockets of wireguard-go, which other tests on this machine may also use.
  lab.run('mkdir -p /run/wireguard; mount -t tmpfs none /run/wireguard');
  // The bridge is a switch: on some kernels, packets between nodes would pass the rules and connection tracking of this
  // host, too. Without an address of its own, it has that of a port, and changes it when that port is unplugged.
  lab.run(
    `sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
     sysctl -qew net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0
     ip link add br0 address 02:00:00:00:00:fe type bridge
     ip link set br0 up
     ip addr add 192.0.2.254/24 dev br0
     ip addr add 2001:db8:2::fe/64 dev br0 nodad`,
  );
  const wire = (name: string, options: { ip: string; ip6: string; isOnBridge: boolean }): string => {
    const path = lab.space();
    const gateway = options.ip.replace(/\.\d+$/, '.254');
    const gateway6 = options.ip6.replace(/::\w+$/, '::fe');
    lab.run(`ip link add ${name} type veth peer name eth0 netns ${path}; ip link set ${name} up`);
    lab.run(
      options.isOnBridge
        ? `ip link set ${name} master br0`
        : `ip addr add ${gateway}/24 dev ${name}; ip addr add ${gateway6}/64 dev ${name} nodad`,
    );
    lab.run(
      `ip link set eth0 up; ip addr add ${options.ip}/24 dev eth0; ip addr add ${options.ip6}/64 dev eth0 nodad; ` +
        `ip route add default via ${gateway}; ip route add default via ${gateway6}`,
      path,
    );
    return path;
  };
  const clientPath = wire('client', { ip: '198.51.100.10', ip6: '2001:db8:c::10', isOnBridge: false });
  const nodes = new Map(
    numbers.map((number) => {
      const [ip, ip6] = [underlay4(number), underlay6(number)];
      const path = wire(`node${number}`, { ip, ip6, isOnBridge: number !== 3 });
      // As on many distributions: packets must come by the link that leads to their source.
      lab.run('sysctl -qw net.ipv4.conf.all.rp_filter=1', path);
      return [number, startNode(lab, { number, path, ip, ip6 })] as const;
    }),
  );
  return {
    lab,
    nodes,
    clientPath,
    clean: async () => {
      for (const node of nodes.values()) {
        await node.ask({ op: 'purge' }).catch(() => undefined);
        await node.stop();
        lab.run(`umount --lazy ${lab.runRoot}-${node.number}`);
      }
      await lab.clean();
    },
  };
}

function startNode(lab: Lab, where: Pick<TestNode, 'number' | 'path' | 'ip' | 'ip6'>): TestNode {
  const runRoot = `${lab.runRoot}-${where.number}`;
  // The namespaces that its daemon mounts here are visible to others.
  lab.run(`mkdir ${runRoot}; mount --bind ${runRoot} ${runRoot}; mount --make-shared ${runRoot}`);
  let program: ReturnType<typeof startProgram> | null = null;
  let file = 'node-process.ts';
  const ask = async (order: NodeOrder): Promise<unknown> => {
    program ??= startProgram(file, [runRoot, `node${where.number}`], where.path, {
      hasOwnSys: true,
    });
    const answer = (await program.ask({ order })) as { result?: unknown; error?: string };
    if (answer.error !== undefined) throw new Error(answer.error);
    return answer.result;
  };
  return {
    ...where,
    ask,
    apply: async (state) => (await ask({ op: 'apply', state })) as NodeStatus,
    run: (command) => lab.run(command, where.path),
    containerPath: (endpointId) => `${runRoot}/netns/${endpointId}`,
    install: (checkout) =>
      void (file = `${checkout === undefined ? '' : `${checkout}/test/e2e/net/`}node-process.ts`),
    stop: async () => {
      await program?.stop();
      program = null;
    },
  };
}

/** The WireGuard key of each node, by its number. */
export async function keysOf({ nodes }: Nodes): Promise<Map<number, string>> {
  const keys = [...nodes].map(async ([number, node]) => {
    const { publicKey } = (await node.ask({ op: 'support' })) as { publicKey: string };
    return [number, publicKey] as const;
  });
  return new Map(await Promise.all(keys));
}

/** Network A is 10.1.0.0/16 with the block 10.1.N.0/24 on node N; network B is 10.2.0.0/16. Both have IPv6. */
export const letters = ['a', 'b'] as const;
export type Letter = (typeof letters)[number];

export const containerIp = (letter: Letter, n: number): string => `10.${letter === 'a' ? 1 : 2}.${n}.10`;
export const containerIp6 = (letter: Letter, n: number): string => `fd00:${letter}::${n}:10`;

function networkOf(letter: Letter): NodeNetwork {
  const second = letter === 'a' ? 1 : 2;
  return {
    id: letter,
    name: letter,
    subnet: `10.${second}.0.0/16`,
    gateway: `10.${second}.0.1`,
    subnet6: `fd00:${letter}::/64`,
    gateway6: `fd00:${letter}::1`,
    isInternal: false,
    mtu: null,
  };
}

function endpointsOf(n: number): Endpoint[] {
  return letters.map((letter) =>
    endpoint(`${letter}${n}`, [
      attachment(letter, containerIp(letter, n), {
        ip6: containerIp6(letter, n),
        names: [`${letter}${n}`, 'all'],
        reverseName: `${letter}${n}.${letter}`,
      }),
    ]),
  );
}

export type ClusterOptions = {
  readonly numbers: readonly number[];
  readonly isEncrypted: (letter: Letter) => boolean;
  readonly keys?: ReadonlyMap<number, string>;
  /** Nodes that only accept VXLAN inside of WireGuard, as release a7724b7e does. */
  readonly vxlanOnly?: readonly number[];
  /** Nodes reach each other over IPv6. */
  readonly isOverIpv6?: boolean;
  readonly services?: NodeNetworkState['services'];
  readonly publishedPorts?: NodeNetworkState['publishedPorts'];
  /** Container ports that are published on every node. */
  readonly entrancePorts?: readonly number[];
};

/** The state of node `n`: one container of each network on each node. */
export function clusterState(n: number, options: ClusterOptions): NodeNetworkState {
  const { numbers, isEncrypted, isOverIpv6 = false } = options;
  const others = numbers.filter((one) => one !== n);
  const peers = others.map((one): OverlayPeer => ({
    nodeId: `id${one}`,
    hostname: `node${one}`,
    nodeNumber: one,
    ip: isOverIpv6 ? underlay6(one) : underlay4(one),
    publicKey: options.keys?.get(one) ?? null,
    isDirect: ![n, one].some((number) => options.vxlanOnly?.includes(number)),
    subnets: letters.flatMap((letter) =>
      [`10.${letter === 'a' ? 1 : 2}.${one}.0/24`, `fd00:${letter}::${one}:0/112`].map((subnet) => ({
        networkId: letter,
        subnet,
        isEncrypted: isEncrypted(letter),
      })),
    ),
  }));
  const overlay: Overlay = {
    nodeNumber: n,
    ports: overlayPortsDefault,
    peers,
    endpoints: others.map((one) => endpointsOf(one).map(({ id, attachments }) => ({ id, attachments }))),
    entrances: letters.flatMap((letter) =>
      [containerIp(letter, n), containerIp6(letter, n)].flatMap((ip) =>
        (['tcp', 'udp'] as const).flatMap((protocol) =>
          (options.entrancePorts ?? []).map((port) => ({
            ip,
            port,
            protocol,
            isEncrypted: isEncrypted(letter),
          })),
        ),
      ),
    ),
  };
  return {
    networks: letters.map(networkOf),
    endpoints: endpointsOf(n),
    services: options.services ?? [],
    publishedPorts: options.publishedPorts ?? [],
    overlay,
  };
}

/**
 * A process in each container, with servers on the ports 80 (who asks) and 81 (echo), on each node (`n1`), and
 * outside (`client`).
 */
export async function startPeers({ lab, nodes, clientPath }: Nodes): Promise<ReadonlyMap<string, Peer>> {
  const peers = new Map([['client', await lab.peer(clientPath)]]);
  for (const [n, node] of nodes) {
    peers.set(`n${n}`, await lab.peer(node.path));
    for (const letter of letters) {
      const name = `${letter}${n}`;
      const own = await lab.peer(node.containerPath(name));
      peers.set(name, own);
      await own.do({ op: 'listenTcp', host: '::', port: 80, text: name });
      await own.do({ op: 'listenEcho', host: '::', port: 81 });
      for (const host of [containerIp(letter, n), containerIp6(letter, n)])
        await own.do({ op: 'listenUdp', host, port: 80, text: name });
    }
  }
  return peers;
}

/** Distinct answers, sorted. */
export async function askMany(
  peer: Peer,
  order: Parameters<Peer['do']>[0],
  times: number,
): Promise<string[]> {
  const answers: string[] = [];
  const patient = order.op === 'tcp' || order.op === 'udp' ? { timeoutMs: 5000, ...order } : order;
  for (let i = 0; i < times; i += 10)
    answers.push(...(await Promise.all(Array.from({ length: 10 }, () => peer.do(patient)))));
  return [...new Set(answers)].sort();
}
