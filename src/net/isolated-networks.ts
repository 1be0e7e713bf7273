import { cidrHosts, formatCidr, formatIp, lastFreeSubnet, parseCidr } from '../base/cidr.ts';
import { AppError } from '../base/app-error.ts';
import type { Endpoint, NodeNetwork, NodeNetworkState } from '../model/node-network.ts';
import type { Net } from './net.ts';

/**
 * Networks for containers that don't belong to an application, such as builds. Each has its own network,
 * without other containers.
 */
export type IsolatedNetworks = {
  /** In: `besideId`, a container whose network it shares. Errors: NET_NO_SUBNET, and those of `Net.apply`. */
  readonly join: (
    containerId: string,
    besideId?: string,
  ) => Promise<{ readonly path: string; readonly gateway: string }>;
  /** A namespace that only has a loopback interface. */
  readonly joinNone: (containerId: string) => Promise<{ readonly path: string }>;
  readonly leave: (containerId: string) => Promise<void>;
};

type IsolatedContainer = { readonly network: NodeNetwork; readonly endpoint: Endpoint };

export function isolatedNetworkId(containerId: string): string {
  return `isolated-${containerId.slice(0, 12)}`;
}

/** Enough for a gateway and two containers. */
const prefix = 29;
const empty: NodeNetworkState = { networks: [], endpoints: [], services: [], publishedPorts: [] };

/**
 * Divides the network of a node: `net` is for the agent, which always sets the complete state, and `isolated`
 * adds its own networks to it. While they exist, their subnets are reported as the host's, so that no
 * application's network gets them. In: pools for their subnets. These are used from the end, because the other networks
 * fill them from the beginning, and a node only knows the networks of its own containers.
 */
export function withIsolatedNetworks(
  net: Net,
  pools: readonly string[],
): { readonly net: Net; readonly isolated: IsolatedNetworks } {
  const containers = new Map<string, IsolatedContainer>();
  /** By container, from before its network exists, so that no other one gets the same. */
  const subnets = new Map<string, string>();
  let desired: NodeNetworkState | null = null;
  let isFirst = (): void => undefined;
  const first = new Promise<void>((resolve) => (isFirst = resolve));
  const merged = (): NodeNetworkState => {
    const state = desired ?? empty;
    const all = [...containers.values()];
    return {
      ...state,
      networks: [...state.networks, ...new Set(all.map((one) => one.network))],
      endpoints: [...state.endpoints, ...all.map((one) => one.endpoint)],
    };
  };
  const takeSubnet = async (containerId: string): Promise<NonNullable<ReturnType<typeof parseCidr>>> => {
    const ofHost = await net.hostSubnets();
    // NOTE: nothing may be awaited from here until it is taken.
    const taken = [
      ...ofHost,
      ...(desired ?? empty).networks.map((one) => one.subnet),
      ...subnets.values(),
    ].flatMap((text) => parseCidr(text) ?? []);
    for (const pool of pools.toReversed()) {
      const cidr = parseCidr(pool);
      const found = cidr === null ? null : lastFreeSubnet(cidr, prefix, taken);
      if (found === null) continue;
      subnets.set(containerId, formatCidr(found));
      return found;
    }
    throw new AppError({
      code: 'NET_NO_SUBNET',
      message: 'no subnet is left for a container without an application',
      hint: 'add an address pool to the configuration (addressPools), or remove unused networks',
    });
  };
  return {
    net: {
      ...net,
      apply: async (state) => {
        desired = state;
        try {
          await net.apply(merged());
        } finally {
          isFirst();
        }
      },
      hostSubnets: async () => [...(await net.hostSubnets()), ...subnets.values()],
    },
    isolated: {
      join: async (containerId, besideId = '') => {
        // NOTE: before the agent has set its state, applying only ours would remove the networks of running
        // containers.
        await first;
        const shared = containers.get(besideId)?.network;
        const subnet = parseCidr(shared?.subnet ?? '') ?? (await takeSubnet(containerId));
        const gateway = cidrHosts(subnet).first;
        const network: NodeNetwork = shared ?? {
          id: isolatedNetworkId(containerId),
          name: isolatedNetworkId(containerId),
          subnet: formatCidr(subnet),
          gateway: formatIp(gateway),
          subnet6: null,
          gateway6: null,
          isInternal: false,
          mtu: null,
        };
        const attachment = {
          networkId: network.id,
          interfaceName: 'eth0',
          ip: formatIp({ ...gateway, value: gateway.value + (shared === undefined ? 1n : 2n) }),
          ip6: null,
          mac: null,
          isDefaultRoute: true,
          names: [],
          isInRotation: true,
          reverseName: '',
        };
        const { path } = await net.createNamespace(containerId);
        containers.set(containerId, {
          network,
          endpoint: { id: containerId, attachments: [attachment], dnsServers: [] },
        });
        await net.apply(merged());
        return { path, gateway: network.gateway };
      },
      joinNone: async (containerId) => ({ path: (await net.createNamespace(containerId)).path }),
      leave: async (containerId) => {
        await net.removeNamespace(containerId);
        if (containers.delete(containerId)) await net.apply(merged());
        subnets.delete(containerId);
      },
    },
  };
}
