import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { BlockList, connect } from 'node:net';
import { type Clock, timeout } from '../base/clock.ts';

// The leader's connections to hosts that a deployer has named.

const connectMsMax = 3_000;

const barred = new BlockList();
for (const subnet of [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '100.100.100.200/32',
  '224.0.0.0/3',
  '::/127',
  'fe80::/10',
  'fd00:ec2::/32',
  'ff00::/8',
]) {
  const [address = '', length] = subnet.split('/');
  barred.addSubnet(address, Number(length), address.includes(':') ? 'ipv6' : 'ipv4');
}

/** Whether the leader may connect to an address. Its own services and those of a cloud's metadata are barred. */
export function isOutsideAddress({ address, family }: LookupAddress): boolean {
  return !barred.check(address, family === 6 ? 'ipv6' : 'ipv4');
}

export function isUnknownName(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOTFOUND';
}

/** Whether an outside server accepts no connection. A local address or an unknown name belongs to no such server. */
export async function isServerDown(
  { host, port }: { readonly host: string; readonly port: number },
  clock: Clock,
): Promise<boolean> {
  try {
    const addresses = (await lookup(host, { all: true })).filter(isOutsideAddress);
    if (addresses.length === 0) return false;
    using signal = timeout(clock, connectMsMax);
    const sockets = addresses.map(({ address }) =>
      connect({ host: address, port }).on('error', () => undefined),
    );
    await Promise.any(sockets.map((one) => once(one, 'connect', { signal }))).finally(() => {
      for (const one of sockets) one.destroy();
    });
    return false;
  } catch (error) {
    return !isUnknownName(error);
  }
}
