import { hostAddresses } from '../os/host-addresses.ts';
import type { CheckedNetwork } from './checked-state.ts';
import type { TrafficProblem } from './net.ts';

/** On a host with only IPv6, containers need IPv6 addresses to reach anything outside. */
export function missingWayOut(networks: readonly CheckedNetwork[]): TrafficProblem[] {
  const lacksIpv6 = networks.some((one) => !one.isInternal && one.subnet6 === null);
  if (!lacksIpv6 || hostAddresses()[0]?.address.includes(':') !== true) return [];
  const message =
    'this machine has only IPv6, so containers only reach the outside from networks with `enable_ipv6: true`';
  return [{ code: 'NET_NO_WAY_OUT', message, commands: [] }];
}
