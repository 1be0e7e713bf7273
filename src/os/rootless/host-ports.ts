import { AppError } from '../../base/app-error.ts';
import { isRecord, parseTrustedJson } from '../../base/record.ts';
import { readTextSync, replaceVolatileSync } from '../sync-files.ts';
import { canonical, targetOf } from './inner-address.ts';
import type { KitApi, KitPort } from './kit-api.ts';

export type HostPort = {
  readonly hostIp: string;
  readonly hostPort: number;
  readonly protocol: 'tcp' | 'udp';
};

export type RefusedPort = { readonly port: HostPort; readonly error: AppError };

/** `daemon`: its own listeners, which end with it. The ports of the others stay open without a daemon. */
export type PortOwner = 'containers' | 'routes' | `daemon ${string}`;

/**
 * The ports of the host that lead into the namespace of a daemon without root, each to the same port at
 * `innerAddressOf` its address. RootlessKit listens on them. Errors: OS_ROOTLESSKIT.
 */
export type HostPorts = {
  /** Makes these the only ports of the owner. Out: those that could not be opened. */
  readonly set: (owner: PortOwner, ports: readonly HostPort[]) => Promise<readonly RefusedPort[]>;
  /** Why `set` would refuse the port; null if it would not. */
  readonly check: (owner: PortOwner, port: HostPort) => Promise<AppError | null>;
};

/** `ownersFile`: RootlessKit does not know what a port is for, but the next daemon has to. */
export function openHostPorts(api: KitApi, ownersFile: string): HostPorts {
  const open = new Map<string, { readonly id: number; readonly owner: string }>();
  let isAdopted = false;
  let last: Promise<unknown> = Promise.resolve();
  const adopt = async (): Promise<void> => {
    const owners = parseTrustedJson(readTextSync(ownersFile) ?? '');
    for (const port of await api.list()) {
      const owner = isRecord(owners) ? owners[keyOf(port)] : undefined;
      if (owner === 'containers' || owner === 'routes') open.set(keyOf(port), { id: port.id, owner });
      else await api.remove(port.id);
    }
    isAdopted = true;
  };
  const inTurn = <T>(work: () => Promise<T>): Promise<T> => {
    const done = last.then(async () => (isAdopted ? work() : adopt().then(work)));
    last = done.catch(() => undefined);
    return done;
  };
  /** Out: the new ID; null if there is nothing to open. */
  const add = async (owner: PortOwner, port: HostPort): Promise<number | AppError | null> => {
    const kitPort = kitPortOf(port);
    const holder = open.get(keyOf(kitPort))?.owner;
    if (holder !== undefined) return holder === owner ? null : inUse(port, ' by Flotilla');
    const answer = await api.add(kitPort, targetOf(port.hostIp));
    return typeof answer === 'number' ? answer : errorOf(port, answer);
  };
  const set = async (owner: PortOwner, ports: readonly HostPort[]): Promise<RefusedPort[]> => {
    const wanted = new Map(ports.map((port) => [keyOf(kitPortOf(port)), port]));
    const gone = [...open].filter(([key, one]) => one.owner === owner && !wanted.has(key));
    for (const [key, { id }] of gone) {
      await api.remove(id);
      open.delete(key);
    }
    const refused: RefusedPort[] = [];
    const sizeBefore = open.size;
    for (const [key, port] of wanted) {
      const id = await add(owner, port);
      if (id instanceof AppError) refused.push({ port, error: id });
      else if (id !== null) open.set(key, { id, owner });
    }
    if (open.size > sizeBefore) {
      const owners = [...open].map(([key, one]) => [key, one.owner]);
      replaceVolatileSync(ownersFile, JSON.stringify(Object.fromEntries(owners)));
    }
    return refused;
  };
  return {
    set: (owner, ports) => inTurn(() => set(owner, ports)),
    check: (owner, port) =>
      inTurn(async () => {
        const id = await add(owner, port);
        if (typeof id !== 'number') return id;
        await api.remove(id);
        return null;
      }),
  };
}

function kitPortOf({ hostIp, hostPort, protocol }: HostPort): KitPort {
  const proto = `${protocol}${hostIp.includes(':') ? 6 : 4}`;
  return { proto, parentIP: canonical(hostIp), parentPort: hostPort };
}

function keyOf({ proto, parentIP, parentPort }: KitPort): string {
  return `${proto} ${parentIP} ${parentPort}`;
}

/** null: this host has no IPv6, so there is nothing to open. */
function errorOf(port: HostPort, why: string): AppError | null {
  const { hostIp, hostPort, protocol } = port;
  if (why.includes('address already in use')) return inUse(port, '');
  if (why.includes('permission denied'))
    return new AppError({
      code: 'NET_PORT_PRIVILEGED',
      message: `port ${hostPort}/${protocol} can't be opened without root`,
      hint:
        'use a port from 1024 up, or allow lower ones for all users: ' +
        `echo net.ipv4.ip_unprivileged_port_start=${hostPort} | sudo tee /etc/sysctl.d/60-low-ports.conf ` +
        '&& sudo sysctl --system',
    });
  if (!/cannot assign requested address|address family not supported/.test(why))
    return new AppError({
      code: 'OS_ROOTLESSKIT',
      message: `RootlessKit can't open port ${hostPort}/${protocol} on ${hostIp}: ${why}`,
    });
  if (['::', '::1'].includes(canonical(hostIp))) return null;
  return new AppError({
    code: 'NET_HOST_IP_MISSING',
    message: `port ${hostPort}/${protocol} can't be opened: ${hostIp} is not an address of this host`,
    hint: 'use an address listed by `ip address`, or omit it',
  });
}

function inUse({ hostIp, hostPort, protocol }: HostPort, by: string): AppError {
  const search = `ss -lpn${protocol === 'tcp' ? 't' : 'u'} 'sport = :${hostPort}'`;
  return new AppError({
    code: 'NET_PORT_IN_USE',
    message: `port ${hostPort}/${protocol} on ${hostIp} is in use${by}`,
    fact: { kind: 'port-in-use', address: hostIp, port: `${hostPort}/${protocol}`, user: by },
    hint: `stop the program that uses it (${search}), or use another port`,
  });
}
