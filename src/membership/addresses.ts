import { createSocket } from 'node:dgram';
import { isIP } from 'node:net';
import { AppError } from '../base/app-error.ts';
import { wrongInput } from '../base/error-fact.ts';
import { defaultPorts } from '../base/ports.ts';
import { type HostAddress, hostAddresses } from '../os/host-addresses.ts';
import { type NodeAddress, parseNodeAddress } from '../wire/node-tls.ts';

/** The same as Swarm's. */
export const clusterPort: number = defaultPorts.cluster;

export type ClusterAddresses = { readonly listen: NodeAddress; readonly advertise: NodeAddress };

/**
 * Where this node listens for others, and the address that they use. `advertise` and `listen` are an address
 * or an interface, each with or without a port. If `advertise` is missing, it is `usual`, or the machine's
 * only address.
 * Errors: DAEMON_ADDRESS_UNCLEAR.
 */
export function clusterAddresses(
  given: { readonly advertise: string | undefined; readonly listen: string | undefined },
  known: readonly HostAddress[],
  usual: string | null,
): ClusterAddresses {
  const everywhere = known.some((one) => isIP(one.address) === 6) ? '::' : '0.0.0.0';
  const listen = resolved(given.listen ?? everywhere, clusterPort, known);
  if (given.advertise !== undefined)
    return { listen, advertise: resolved(given.advertise, listen.port, known) };
  if (!isWildcard(listen)) return { listen, advertise: listen };
  if (usual !== null) return { listen, advertise: { host: usual, port: listen.port } };
  const [only, ...others] = hostAddresses(known);
  if (only !== undefined && others.length === 0)
    return { listen, advertise: { host: only.address, port: listen.port } };
  throw new AppError({
    code: 'DAEMON_ADDRESS_UNCLEAR',
    message:
      only === undefined
        ? 'this machine has no address that others can reach'
        : 'this machine has several addresses: ' +
          [only, ...others].map((one) => `${one.address} (${one.link})`).join(', '),
    hint: 'choose the one that the other nodes can reach: --advertise-addr ADDRESS',
    fact: wrongInput('--advertise-addr'),
  });
}

/** Whether it stands for all addresses of the machine. */
export function isWildcard({ host }: NodeAddress): boolean {
  return host === '0.0.0.0' || host === '::';
}

/**
 * The IP addresses of both ends of a connection to another machine; nothing is sent to it. Errors:
 * WIRE_NO_MANAGER.
 */
export async function addressesTowards(
  to: NodeAddress,
): Promise<{ readonly own: string; readonly other: string }> {
  if (isIP(to.host) !== 0) return endsOf(to, isIP(to.host) === 6 ? 'udp6' : 'udp4');
  return endsOf(to, 'udp4').catch(() => endsOf(to, 'udp6'));
}

async function endsOf(
  { host, port }: NodeAddress,
  type: 'udp4' | 'udp6',
): ReturnType<typeof addressesTowards> {
  const socket = createSocket(type);
  try {
    await new Promise<void>((resolve, reject) => {
      socket.once('error', reject);
      socket.connect(port, host, (error?: Error) => (error === undefined ? resolve() : reject(error)));
    });
    return { own: socket.address().address, other: socket.remoteAddress().address };
  } catch (cause) {
    throw new AppError({
      code: 'WIRE_NO_MANAGER',
      message: `this machine has no route to ${host} (${String(cause)})`,
      hint: 'check the address of the manager and the network',
      cause,
    });
  } finally {
    socket.close();
  }
}

/** Errors: WIRE_NO_MANAGER for an invalid address. */
export function managerAddress(text: string): NodeAddress {
  const address = parseNodeAddress(text, clusterPort);
  if (address !== null) return address;
  throw new AppError({
    code: 'WIRE_NO_MANAGER',
    message: `"${text}" is not the address of a manager`,
    hint: 'use ADDRESS or ADDRESS:PORT, such as 10.0.0.1:2377',
  });
}

/** In: an address or an interface, and the port if it has none. Errors: DAEMON_ADDRESS_UNCLEAR. */
export function resolved(text: string, port: number, known: readonly HostAddress[]): NodeAddress {
  const parsed = parseNodeAddress(text, port);
  const ofLink = hostAddresses(known.filter((one) => one.link === parsed?.host));
  const host = ofLink.length === 0 ? parsed?.host : ofLink[0]?.address;
  if (parsed !== null && host !== undefined && ofLink.length < 2 && isIP(host) !== 0)
    return { host, port: parsed.port };
  throw new AppError({
    code: 'DAEMON_ADDRESS_UNCLEAR',
    message:
      ofLink.length > 1
        ? `${text} has several addresses: ${ofLink.map((one) => one.address).join(', ')}`
        : `"${text}" is neither an IP address nor an interface of this machine`,
    hint: 'use ADDRESS or ADDRESS:PORT, such as 10.0.0.1:2377',
  });
}
