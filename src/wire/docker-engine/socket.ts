import { dirname } from 'node:path';
import { dockerSocketsOf } from '../../base/daemon-dirs.ts';
import { isDockersSocket } from '../../model/services/docker-socket.ts';
import { pathExistsSync, resolvedPath, statFileSync } from '../../os/sync-files.ts';

/**
 * The socket of this machine's Docker; null if it has none. In: DOCKER_HOST, which counts if it names a local socket
 * other than Flotilla's.
 */
export function findDockerSocket(dockerHost: string = ''): string | null {
  const named = /^unix:\/\/(\/.*)$/.exec(dockerHost)?.[1];
  const path =
    named === undefined || ownerOfSocket(named) === 'flotilla' ? '/var/run/docker.sock' : named;
  return ownerOfSocket(path) === 'docker' ? path : null;
}

/** null: there is no socket that this user can see. */
export function ownerOfSocket(source: string): 'docker' | 'flotilla' | null {
  const path = pathExistsSync(source) ? resolvedPath(source) : null;
  // An earlier mount may have left a directory in place of the socket.
  if (path === null || statFileSync(path)?.isDirectory !== false) return null;
  return pathExistsSync(dockerSocketsOf(dirname(path)).read) ? 'flotilla' : 'docker';
}

/** How long a command waits for a Docker that the user has not asked about. */
export const dockerGlanceMsMax = 1_500;

/** Like `findDockerSocket`, but null if a call would make systemd start a stopped Docker, and with it its containers. */
export function findRunningDocker(dockerHost?: string): string | null {
  const path = findDockerSocket(dockerHost);
  if (path === null || !isDockersSocket(path) || !pathExistsSync('/run/systemd/system')) return path;
  const isActivated = ['/etc', '/lib', '/usr/lib'].some((dir) =>
    pathExistsSync(`${dir}/systemd/system/docker.socket`),
  );
  return isActivated && !pathExistsSync('/run/docker.pid') ? null : path;
}
