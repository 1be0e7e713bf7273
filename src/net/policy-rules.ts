import { type Cidr, cidrContains, formatCidr } from '../base/cidr.ts';
import { delMarkRule, getRules, type MarkRule, newMarkRule, readMarkRule } from '../os/netlink-rules.ts';
import { netlinkFamily, openNetlink } from '../os/netlink-socket.ts';
import { routingGroups, watchedDump } from '../os/netlink-watch.ts';
import type { CheckedState } from './checked-state.ts';
import { type KernelNames, overlayProtocol, routeProtocol } from './link-names.ts';
import { missingErrors, mustAll } from './link-requests.ts';
import { instanceMask, nodeRange } from './overlay/ways.ts';

/**
 * A VPN's policy rule may send all packets to its own routing table, before the main one, which has our routes. Then
 * each of our subnets gets a rule before it. Other hosts get none, because each rule slows down all routing.
 */
export type PolicyRules = {
  readonly set: (state: CheckedState | null) => void;
  readonly close: () => void;
};

const main = { table: 254, priority: 32_766 } as const;
const eexist = 17;

export function createPolicyRules(names: KernelNames): PolicyRules {
  const socket = openNetlink(netlinkFamily.route);
  /** There are rules for each other node, so they are only read again after a change. */
  const rules = watchedDump(routingGroups.rules, () =>
    ([4, 6] as const).flatMap((family) => socket.dump(getRules(family)).map(readMarkRule)),
  );
  const keyOf = ({ priority, target }: MarkRule): string =>
    `${priority} ${target && formatCidr(target)}`;
  return {
    set: (state) => {
      const all = rules.read();
      const foreign = all.filter(
        ({ priority, protocol }) =>
          priority > 0 &&
          priority < main.priority &&
          ![routeProtocol, overlayProtocol].includes(protocol),
      );
      const nodes = state?.overlay ? nodeRange(state.overlay.ports) : null;
      const wanted = (state === null || foreign.length === 0 ? [] : subnetsOf(state)).map(
        (target): MarkRule => ({
          family: target.family,
          priority: Math.min(...foreign.map((one) => one.priority)) - 1,
          target,
          // Answers that return through another node have its mark, and its rule. Tunnel packets may have any.
          mark: 0,
          mask: nodes !== null && cidrContains(nodes, target) ? 0 : instanceMask,
          isInverted: false,
          action: { kind: 'table', table: main.table },
          // Tells the rules of instances apart: this group only has links that are being removed.
          ignoredGroup: names.number,
          protocol: routeProtocol,
        }),
      );
      const own = all.filter(
        (one) => one.protocol === routeProtocol && one.ignoredGroup === names.number,
      );
      const [ownKeys, wantedKeys] = [new Set(own.map(keyOf)), new Set(wanted.map(keyOf))];
      mustAll(socket, wanted.filter((one) => !ownKeys.has(keyOf(one))).map(newMarkRule), [eexist]);
      mustAll(socket, own.filter((one) => !wantedKeys.has(keyOf(one))).map(delMarkRule), missingErrors);
    },
    close: () => {
      rules.close();
      socket.close();
    },
  };
}

function subnetsOf({ networks, overlay }: CheckedState): Cidr[] {
  const local = networks.flatMap(({ subnet, subnet6 }) =>
    subnet6 === null ? [subnet] : [subnet, subnet6],
  );
  if (overlay === null) return local;
  const ids = new Set(networks.map((one) => one.id));
  const remote = overlay.peers.flatMap((peer) => peer.subnets.filter((one) => !ids.has(one.networkId)));
  return [...local, ...remote.map((one) => one.subnet), nodeRange(overlay.ports)];
}
