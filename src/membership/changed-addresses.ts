import { AppError } from '../base/app-error.ts';
import type { HostAddress } from '../os/host-addresses.ts';
import { addressText } from '../wire/node-tls.ts';
import { managerAddress, resolved } from './addresses.ts';
import type { Membership } from './membership.ts';

type Addresses = Pick<Membership, 'listenAddress' | 'advertiseAddress' | 'managers'>;

/**
 * The addresses of a node after `swarm set-address`. Its ports stay, unless one is given for the others to use. If it
 * listened only on its advertised address, it follows to the new one.
 * Errors: DAEMON_ADDRESS_UNCLEAR; WIRE_NO_MANAGER for an invalid address of a manager.
 */
export function changedAddresses(
  now: Addresses,
  given: { readonly advertiseAddress?: string | undefined; readonly managers: readonly string[] },
  known: readonly HostAddress[],
): Addresses {
  const [former, listen] = [managerAddress(now.advertiseAddress), managerAddress(now.listenAddress)];
  const next = resolved(given.advertiseAddress ?? now.advertiseAddress, former.port, known);
  const advertiseAddress = addressText(next);
  const isFollowing = listen.host === former.host && known.some((one) => one.address === next.host);
  const needsIpv6 = listen.host === '0.0.0.0' && next.host.includes(':');
  const managers = [
    ...given.managers.map((one) => addressText(managerAddress(one))),
    ...now.managers.map((one) => (one === now.advertiseAddress ? advertiseAddress : one)),
  ];
  return {
    advertiseAddress,
    listenAddress: addressText({
      ...listen,
      host: isFollowing ? next.host : needsIpv6 ? '::' : listen.host,
    }),
    managers: [...new Set(managers)],
  };
}

/** Up to version 0.3, a manager only looks for the others at the addresses in its log. */
export function besideOlderManagers(hostname: string): AppError {
  return new AppError({
    code: 'DAEMON_IS_MANAGER',
    message:
      "the addresses of a manager can't be changed while another manager runs a version before 0.4",
    hint:
      `on another manager: flotilla node demote ${hostname}; then run this command again, ` +
      `and on that manager: flotilla node promote ${hostname}`,
  });
}
