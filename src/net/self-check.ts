import { randomBytes } from 'node:crypto';
import { isAppError } from '../base/app-error.ts';
import { type IsolatedNetworks, isolatedNetworkId } from './isolated-networks.ts';
import type { Net } from './net.ts';
import type { Check } from '../os/doctor-disk.ts';

/**
 * Connects two throwaway namespaces like containers, which needs every feature of the kernel that containers do, and
 * sends packets between them, to the DNS server, to the outside, and from the outside to the published ports.
 */
export async function checkNetwork({
  net,
  isolated,
}: {
  readonly net: Net;
  readonly isolated: IsolatedNetworks;
}): Promise<Check[]> {
  const first = randomBytes(32).toString('hex');
  const second = randomBytes(32).toString('hex');
  const traffic = { name: 'container network', isOk: false, isRequired: true };
  // NOTE: `apply` also reports ports of applications that are in use, which have a check of their own.
  const unlessOfOthers = (error: unknown): void => {
    if (!isAppError(error) || !errorsOfOthers.includes(error.code)) throw error;
  };
  try {
    await isolated.join(first).catch(unlessOfOthers);
    await isolated.join(second, first).catch(unlessOfOthers);
    const linkError = net.linkErrorOf(first) ?? net.linkErrorOf(second);
    if (linkError !== null) return [{ ...traffic, found: linkError.message, fix: 'sudo modprobe veth' }];
    const problems = await net.checkTraffic({
      networkIds: [isolatedNetworkId(first)],
      ports: null,
      needsAnswers: true,
    });
    const found = 'packets pass between containers, to their DNS server and from this host';
    return [
      ...(problems.some((one) => one.code === 'NET_TRAFFIC_BLOCKED')
        ? []
        : [{ ...traffic, isOk: true, found, fix: null }]),
      ...problems.map(({ code, message, commands }) => ({
        ...(code === 'NET_TRAFFIC_BLOCKED'
          ? traffic
          : {
              name: code === 'NET_PORT_CLOSED' ? 'published ports' : 'subnets',
              isOk: false,
              isRequired: false,
            }),
        found: message,
        fix: commands.length === 0 ? null : commands.join('\n         '),
      })),
      ...(net.status().isGuarding === true ? [guard] : []),
      ...((await net.overlaySupport()) === null ? [noVxlan] : []),
    ];
  } catch (error) {
    if (!isAppError(error)) throw error;
    return [{ ...traffic, found: error.message, fix: error.hint ?? null }];
  } finally {
    for (const id of [second, first]) await isolated.leave(id).catch(() => undefined);
  }
}

const errorsOfOthers: readonly string[] = [
  'NET_PORT_IN_USE',
  'NET_HOST_IP_MISSING',
  'NET_NO_ENCRYPTION',
  'NET_NODES_UNREACHABLE',
  'NET_CONTAINER_LINK',
];

const guard: Check = {
  name: 'IP forwarding',
  isOk: true,
  isRequired: false,
  found:
    'on for containers, bridges and tunnels; between other links it stays off. To use this host as a router or ' +
    'hotspot, set "ipForwardNoDrop": true in /etc/flotilla/config.json',
  fix: null,
};

const noVxlan: Check = {
  name: 'VXLAN, for clusters',
  isOk: false,
  isRequired: false,
  found: "this kernel can't create such links (CONFIG_VXLAN)",
  fix: 'sudo modprobe vxlan',
};
