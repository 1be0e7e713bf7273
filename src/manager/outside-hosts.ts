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

/** Whether a server accepts a connection at one of its outside addresses. Nothing is sent. */
export async function acceptsConnections(
  { host, port }: { readonly host: string; readonly port: number },
  clock: Clock,
): Promise<boolean> {
  const addresses = (await lookup(host, { all: true }).catch(() => [])).filter(isOutsideAddress);
  using signal = timeout(clock, connectMsMax);
  const sockets = addresses.map(({ address }) =>
    connect({ host: address, port }).on('error', () => undefined),
  );
  const isAccepted = await Promise.any(sockets.map((one) => once(one, 'connect', { signal }))).then(
    () => true,
    () => false,
  );
  for (const one of sockets) one.destroy();
  return isAccepted;
}
