import type { NetworkObject, NodeObject, ServiceObject } from '../../model/objects.ts';
import { isEncrypted, isMacvlan } from '../lower/network-options.ts';
import { perNodes } from '../state/per-nodes.ts';
import { get, type View } from '../state/view.ts';
import { networkKeysOf } from './namespaces.ts';

/**
 * Whether containers on several nodes can share the network. Once it spans nodes, it stays that way. It
 * begins when every node can take part: a cluster that is being upgraded keeps all containers of a network on
 * one node until the last node is done.
 */
export function spansNodes(view: View, network: NetworkObject | undefined): boolean {
  if (network === undefined || isMacvlan(network)) return false;
  if (network.blocks !== undefined) return true;
  const nodes = differentNodes(view);
  return nodes.length > 0 && nodes.every((one) => excludedFrom(network, one) === null);
}

/** Of the nodes that have connected, one for each kind of support for networks. */
const differentNodes = perNodes((nodes) => {
  const known = nodes.filter((one) => one.status !== 'unknown');
  return [...new Map(known.map((one) => [one.overlay && one.overlay.publicKey !== null, one])).values()];
});

/** Why a node can't have containers on a network that spans nodes; null if it can. */
export function excludedFrom(
  network: Pick<NetworkObject, 'name' | 'options'>,
  { overlay }: Pick<NodeObject, 'overlay'>,
): string | null {
  if (overlay === undefined) return 'it does not support networks that span nodes';
  return overlay.publicKey === null && isEncrypted(network)
    ? `network ${network.name} is encrypted, and it has no WireGuard`
    : null;
}

/** Whether containers and published ports on other nodes can reach the service. */
export function isReachable(view: View, service: Pick<ServiceObject, 'spec' | 'refs'>): boolean {
  const networks = networksOfService(view, service).filter((one) => !isMacvlan(one));
  return networks.length > 0 && networks.every((one) => spansNodes(view, one));
}

/** The networks that a service's containers have an address on. */
export function networksOfService(
  view: View,
  { spec, refs }: Pick<ServiceObject, 'spec' | 'refs'>,
): NetworkObject[] {
  return networkKeysOf(spec)
    .map((key) => get(view, 'network', refs.networks[key] ?? ''))
    .filter((one) => one !== undefined);
}
