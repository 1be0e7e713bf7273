import { AppError } from '../base/app-error.ts';
import { parseIp } from '../base/cidr.ts';
import type { IngressSettings } from '../model/ingress/ingress.ts';
import { readTextIfThere } from '../os/files.ts';
import { findProgram } from '../os/machine.ts';
import { closePort, findPortHolder, openPort, portErrno } from '../os/port-socket.ts';
import { shortfallOf, versionArguments } from '../os/programs/versions.ts';
import type { HostPort, HostPorts } from '../os/rootless/host-ports.ts';
import { run } from '../os/spawn.ts';
import type { Proxy } from './proxy.ts';

/** The path of HAProxy. Errors: INGRESS_NO_PROGRAM. */
export async function findHaproxy(): Promise<string> {
  const path = findProgram(['haproxy']);
  const shortfall =
    path === null
      ? { message: 'it is not installed', hint: 'sudo flotilla doctor --fix' }
      : shortfallOf('haproxy', (await run([path, ...versionArguments('haproxy')])).stdout);
  if (path !== null && shortfall === null) return path;
  throw new AppError({
    code: 'INGRESS_NO_PROGRAM',
    message: `routes need HAProxy, but ${shortfall?.message}`,
    hint: shortfall?.hint,
  });
}

export async function listenAddresses({ address }: IngressSettings): Promise<string[]> {
  if (address !== null) return [address];
  const hasIpv6 = ((await readTextIfThere('/proc/net/if_inet6')) ?? '') !== '';
  return hasIpv6 ? ['0.0.0.0', '::'] : ['0.0.0.0'];
}

/** Why a proxy that is not running yet could not listen on this port; null if it could. */
export async function portError(
  { settings, hostPorts }: Pick<Proxy, 'settings' | 'hostPorts'>,
  port: number,
): Promise<AppError | null> {
  if (hostPorts) return hostPortError(hostPorts, await hostPortsFor(settings, [port]));
  for (const address of await listenAddresses(settings)) {
    const ip = parseIp(address);
    if (ip === null) continue;
    const opened = openPort({ ip, port, protocol: 'tcp', backlog: 1 });
    if ('fd' in opened) closePort(opened.fd);
    else if (opened.errno === portErrno.notLocal)
      return new AppError({
        code: 'NET_HOST_IP_MISSING',
        message: `the proxy can't listen on ${address}, which is not an address of this host`,
        hint: 'correct ingress.address in /etc/flotilla/config.json',
      });
    else if (opened.errno === portErrno.inUse)
      return new AppError({
        code: 'INGRESS_PORT_IN_USE',
        message:
          `routes need port ${port}, ` +
          `which is used by ${findPortHolder({ ip, port, protocol: 'tcp' }) ?? 'another program'}`,
        hint: 'stop that program, or set ingress.httpPort and ingress.httpsPort in /etc/flotilla/config.json',
      });
  }
  return null;
}

export async function hostPortsFor(
  settings: IngressSettings,
  ports: readonly number[],
): Promise<HostPort[]> {
  const addresses = await listenAddresses(settings);
  return ports.flatMap((hostPort) => addresses.map((hostIp) => ({ hostIp, hostPort, protocol: 'tcp' })));
}

async function hostPortError(
  hostPorts: HostPorts,
  ports: readonly HostPort[],
): Promise<AppError | null> {
  for (const port of ports) {
    const error = await hostPorts.check('routes', port);
    if (error === null) continue;
    return new AppError({
      code: error.code === 'NET_PORT_IN_USE' ? 'INGRESS_PORT_IN_USE' : error.code,
      message: `routes need port ${port.hostPort}: ${error.message}`,
      hint: `change the setting "ingress" in ~/.config/flotilla/config.json; or ${error.hint ?? 'try again'}`,
    });
  }
  return null;
}

/** The package's own user; otherwise nobody. */
export async function workerUser(): Promise<{ readonly uid: number; readonly gid: number }> {
  const users = (await readTextIfThere('/etc/passwd')) ?? '';
  const [, uid = '65534', gid = '65534'] = /^haproxy:[^:]*:([1-9]\d*):([1-9]\d*):/m.exec(users) ?? [];
  return { uid: Number(uid), gid: Number(gid) };
}
