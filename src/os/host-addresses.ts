import { networkInterfaces } from 'node:os';

export type HostAddress = { readonly link: string; readonly address: string };

/** Interfaces of container engines: they only lead to this machine. */
const ofContainers = /^(fl[0-9a-z]{4}(gw|vx|wg|[0-9a-z]{8}$)|docker|podman|br-|veth|virbr|cni|lxc)/;

/** The addresses to advertise, of the machine or of one interface: those of IPv6 only if there are no others. */
export function hostAddresses(all: readonly HostAddress[] = allHostAddresses()): readonly HostAddress[] {
  const ipv4 = all.filter((one) => !one.address.includes(':'));
  return ipv4.length > 0 ? ipv4 : all;
}

/** Whether any interface has this address. */
export function hasHostAddress(address: string): boolean {
  return Object.values(networkInterfaces()).some((all) => all?.some((one) => one.address === address));
}

/** The addresses that other machines may use to reach this one, sorted by family and interface. */
export function allHostAddresses(): HostAddress[] {
  return Object.entries(networkInterfaces())
    .filter(([link]) => !ofContainers.test(link))
    .flatMap(([link, found = []]) =>
      found
        .filter((one) => !one.internal && !one.address.startsWith('fe80:'))
        .map(({ address }) => ({ link, address })),
    )
    .sort(
      (a, b) =>
        Number(a.address.includes(':')) - Number(b.address.includes(':')) || (a.link < b.link ? -1 : 1),
    );
}
