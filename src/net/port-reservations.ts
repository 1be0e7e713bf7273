import { AppError } from '../base/app-error.ts';
import { formatIp } from '../base/cidr.ts';
import { derived } from '../base/derived.ts';
import { slicesOf, type Steps } from '../base/pacer.ts';
import { closePort, descriptorsMax, findPortHolder, openPort, portErrno } from '../os/port-socket.ts';
import { copyDescriptor, ownProcessId } from '../os/process-handle.ts';
import { knownPortName, portName } from './checked-state.ts';
import type { CheckedPort } from './checked-state.ts';
import type { ForwardedPort, PortSocket } from './port-forwarder.ts';

/**
 * Keeps a socket open on each published port while the daemon is running, so that no other program can take
 * the port, and conflicts are found immediately. These sockets never receive packets, because nftables
 * redirects them first, except for some over IPv6. The DNS server receives those (port-forwarder.ts), on
 * copies of the sockets, which stay open when the daemon exits. If the ports would take more than half of the
 * daemon's descriptors, those of IPv4 are only tested: the kernel forwards them without a socket.
 */
export type PortReservations = {
  /**
   * Releases all ports but these. Out: whether the DNS server has copies of their sockets, so that they are only
   * free when it knows.
   */
  readonly release: (except: readonly CheckedPort[]) => Steps<boolean>;
  /** Reserves these ports. Out: those that failed, each with its error; all others are reserved. */
  readonly hold: (
    ports: readonly CheckedPort[],
  ) => Steps<readonly { readonly port: CheckedPort; readonly error: AppError }[]>;
  /**
   * Tries ports again that `hold` could not reserve, and checks whether others are free.
   * Errors: NET_PORT_IN_USE, NET_NO_DESCRIPTOR, NET_HOST_IP_MISSING.
   */
  readonly check: (ports: readonly Pick<CheckedPort, 'hostIp' | 'hostPort' | 'protocol'>[]) => Steps;
  /** Reserves the ports of an earlier daemon by copies of its sockets, which the DNS server has. */
  readonly adopt: (sockets: readonly PortSocket[]) => void;
  /** The reserved ports on which the DNS server has to accept connections. */
  readonly forwarded: () => readonly ForwardedPort[];
  readonly close: () => void;
};

/** Ports never use the last descriptors: other containers and commands need some. */
function descriptorsForPorts(): number {
  const most = descriptorsMax();
  return most - Math.max(64, Math.min(most / 16, 4096));
}

/** Finding the program that uses a port takes long, so it is only named for this many ports at once. */
const holdersNamedMax = 4;

export function createPortReservations(): PortReservations {
  /** The descriptors of the sockets; null: the port was free, but no socket is kept. */
  const held = new Map<string, number | null>();
  /** Ports that `hold` could not reserve. */
  let missing: ReadonlySet<string> = new Set();
  let forwarded: readonly CheckedPort[] = [];
  const owner = ownProcessId();
  return {
    *release(except) {
      const kept = new Set(except.map(knownPortName));
      const shared = new Set(forwarded.map(knownPortName));
      let isShared = false;
      for (const slice of slicesOf([...held].filter(([name]) => !kept.has(name)))) {
        for (const [name, fd] of slice) {
          held.delete(name);
          if (fd !== null) closePort(fd);
          isShared ||= shared.has(name);
        }
        yield;
      }
      return isShared;
    },
    *hold(ports) {
      const refused: { port: CheckedPort; error: AppError }[] = [];
      for (const slice of slicesOf(ports.filter((one) => !held.has(knownPortName(one))))) {
        const fdMax = descriptorsForPorts();
        for (const port of slice.filter((one) => !held.has(knownPortName(one)))) {
          const fd = take(port, { fdMax, isHolderNamed: refused.length < holdersNamedMax });
          if (fd instanceof AppError) refused.push({ port, error: fd });
          else if (fd !== null) {
            const isKept = isForwarded(port) || ports.length < fdMax / 2;
            if (!isKept) closePort(fd);
            held.set(knownPortName(port), isKept ? fd : null);
          }
        }
        yield;
      }
      missing = new Set(refused.map((one) => knownPortName(one.port)));
      forwarded = ports.filter(isForwarded);
      return refused;
    },
    *check(ports) {
      for (const slice of slicesOf(ports)) {
        const fdMax = descriptorsForPorts();
        for (const port of slice) {
          const name = portName(port);
          if (held.has(name)) continue;
          const fd = take(port, { fdMax, isHolderNamed: true });
          if (fd instanceof AppError) throw fd;
          if (fd === null) continue;
          // NOTE: if it were closed, a hundred ports could be free one by one, but not together.
          if (missing.has(name)) held.set(name, fd);
          else closePort(fd);
        }
        yield;
      }
    },
    adopt: (sockets) => {
      for (const { name, owner: from, fd } of sockets) {
        const copy = copyDescriptor(from, fd);
        if (copy !== null) held.set(name, copy);
      }
    },
    forwarded: () =>
      forwarded.flatMap((port) => {
        const name = knownPortName(port);
        const fd = held.get(name) ?? null;
        if (fd === null) return [];
        const targets = ipv4TargetsOf(port);
        const { protocol, whenEmpty } = port;
        return [{ name, fd, owner, protocol, targets, whenEmpty }];
      }),
    close: () => {
      for (const fd of held.values()) if (fd !== null) closePort(fd);
      held.clear();
    },
  };
}

const ipv4TargetsOf = derived(({ targets }: CheckedPort) =>
  targets.filter((one) => one.ip.family === 4).map((one) => ({ ip: formatIp(one.ip), port: one.port })),
);

/** The kernel only forwards IPv6 to IPv6, and never from ::1. */
function isForwarded(port: CheckedPort): boolean {
  return port.hostIp.family === 6;
}

/** null: this host has no IPv6, so there is nothing to reserve. */
function take(
  port: Pick<CheckedPort, 'hostIp' | 'hostPort' | 'protocol'>,
  { fdMax, isHolderNamed }: { readonly fdMax: number; readonly isHolderNamed: boolean },
): number | null | AppError {
  const opened = openPort({
    ip: port.hostIp,
    port: port.hostPort,
    protocol: port.protocol,
    backlog: 512,
  });
  if ('fd' in opened && opened.fd < fdMax) return opened.fd;
  if ('fd' in opened) {
    closePort(opened.fd);
    return noDescriptor(port, 'daemon');
  }
  if (opened.errno === portErrno.inUse) return inUse(port, isHolderNamed);
  if (opened.errno === portErrno.processFull) return noDescriptor(port, 'daemon');
  if (opened.errno === portErrno.machineFull) return noDescriptor(port, 'machine');
  const isNoIpv6 =
    port.hostIp.family === 6 && (opened.errno === portErrno.noFamily || port.hostIp.value <= 1n);
  if (isNoIpv6) return null;
  return new AppError({
    code: 'NET_HOST_IP_MISSING',
    message:
      `${portName(port)} can't be published: ${formatIp(port.hostIp)} is not an address of this ` +
      `host (error ${opened.errno})`,
    hint: 'use an address listed by `ip address`, or omit it',
  });
}

function noDescriptor(
  port: Pick<CheckedPort, 'hostIp' | 'hostPort' | 'protocol'>,
  whose: 'daemon' | 'machine',
): AppError {
  const raise =
    whose === 'daemon'
      ? 'raise LimitNOFILE of the service (ulimit -n for a daemon that a command starts)'
      : "raise the machine's limit (sysctl fs.file-max)";
  return new AppError({
    code: 'NET_NO_DESCRIPTOR',
    message: `${portName(port)} can't be published: the ${whose} has reached its limit on open files`,
    hint: `publish fewer ports, or ${raise}`,
  });
}

function inUse(
  port: Pick<CheckedPort, 'hostIp' | 'hostPort' | 'protocol'>,
  isHolderNamed: boolean,
): AppError {
  const { hostIp, hostPort, protocol } = port;
  const holder = isHolderNamed ? findPortHolder({ ip: hostIp, port: hostPort, protocol }) : null;
  const user = holder === null ? '' : ` by ${holder}`;
  const search = `ss -lpn${protocol === 'tcp' ? 't' : 'u'} 'sport = :${hostPort}'`;
  return new AppError({
    code: 'NET_PORT_IN_USE',
    message: `port ${hostPort}/${protocol} on ${formatIp(hostIp)} is in use${user}`,
    fact: { kind: 'port-in-use', address: formatIp(hostIp), port: `${hostPort}/${protocol}`, user },
    hint: /^docker(-proxy|d) /.test(holder ?? '')
      ? 'a container of Docker publishes it; to move its application here with its data: flotilla import-docker'
      : `stop the program that uses it (${search}), or publish another port`,
  });
}
