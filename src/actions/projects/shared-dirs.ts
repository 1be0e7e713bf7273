import { isWithin } from '../../base/absolute-path.ts';
import { cleanPath } from '../../base/clean-path.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { pathOf } from '../../model/data/mount-kinds.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { Service } from '../../model/project.ts';
import { resolvedPath } from '../../os/sync-files.ts';

/** A compose file that names one of these means the Linux machine, as those of monitoring agents do. */
const linuxDirs = [
  '/boot',
  '/dev',
  '/lib',
  '/proc',
  '/run',
  '/sys',
  '/usr/lib',
  '/usr/share',
  '/var/lib',
  '/var/log',
  '/var/run',
];

/**
 * In a virtual machine that shares some directories of its user's computer, a mount of any other path of that computer
 * would be empty. The files that travel with the deployment need no shared directory.
 */
export function unsharedMounts(
  sharedDirs: readonly string[],
  { files = {} }: Pick<Deployment, 'files'>,
  [name, { volumes = [] }]: readonly [name: string, service: Service],
): Diagnostic[] {
  return volumes.flatMap((mount, index): Diagnostic[] => {
    const path = Object.hasOwn(files, mount.source ?? '') ? null : pathOf(mount);
    const fault = path === null ? null : faultOf(sharedDirs, path);
    const place = { line: 0, column: 0, path: `services.${name}.volumes[${index}]` };
    return fault === null ? [] : [{ ...place, severity: 'error', code: 'DAEMON_NOT_SHARED', ...fault }];
  });
}

function faultOf(
  sharedDirs: readonly string[],
  source: string,
): { readonly message: string; readonly hint: string } | null {
  const existing = resolvedPath(source);
  const path = existing ?? cleanPath(source);
  if (sharedDirs.some((dir) => isWithin(dir, path)))
    return path.endsWith('.sock')
      ? {
          message: `${source} is a socket outside of the virtual machine, which containers can't connect to`,
          hint:
            "for Docker's API, mount /var/run/docker.sock; " +
            'for Testcontainers: export TESTCONTAINERS_DOCKER_SOCKET_OVERRIDE=/var/run/docker.sock',
        }
      : null;
  const isOfLinux = linuxDirs.some((dir) => isWithin(dir, path));
  if (isOfLinux || path === '/' || (existing !== null && isWithin('/etc', path))) return null;
  const shared = sharedDirs.join(', ') || 'none';
  return {
    message: `${source} is not shared with the virtual machine, so the container would not see its files`,
    hint: `use a named volume or a shared directory (${shared}), or share another one (docs/macos.md)`,
  };
}
