import { AppError } from '../base/app-error.ts';
import { parseIp } from '../base/cidr.ts';
import type { IngressSettings } from '../model/ingress.ts';
import { readTextIfThere } from '../os/files.ts';
import { findProgram } from '../os/machine.ts';
import { closePort, findPortHolder, openPort, portErrno } from '../os/port-socket.ts';
import { run } from '../os/spawn.ts';

/** The path of HAProxy. Errors: INGRESS_NO_PROGRAM. */
export async function findHaproxy(): Promise<string> {
  const path = findProgram(['haproxy']);
  const version = path === null ? '' : (await run([path, '-v'])).stdout;
  const [, major = '0', minor = '0'] = /version (\d+)\.(\d+)/.exec(version) ?? [];
  if (path !== null && Number(major) * 100 + Number(minor) >= 206) return path;
  throw new AppError({
    code: 'INGRESS_NO_PROGRAM',
    message: `routes need HAProxy 2.6 or later, ${path === null ? 'which is not installed' : `not ${major}.${minor}`}`,
    hint:
      path === null
        ? 'sudo flotilla doctor --fix'
        : 'install a newer HAProxy as /usr/local/sbin/haproxy',
  });
}

export async function listenAddresses({ address }: IngressSettings): Promise<string[]> {
  if (address !== null) return [address];
  const hasIpv6 = ((await readTextIfThere('/proc/net/if_inet6')) ?? '') !== '';
  return hasIpv6 ? ['0.0.0.0', '::'] : ['0.0.0.0'];
}

/** Why a proxy that is not running yet could not listen on this port; null if it could. */
export async function portError(settings: IngressSettings, port: number): Promise<AppError | null> {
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
        message: `routes need port ${port}, which is used by ${findPortHolder({ ip, port, protocol: 'tcp' }) ?? 'another program'}`,
        hint: 'stop that program, or set ingress.httpPort and ingress.httpsPort in /etc/flotilla/config.json',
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
