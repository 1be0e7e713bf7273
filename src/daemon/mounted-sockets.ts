import { basename } from 'node:path';
import { cleanPath } from '../base/clean-path.ts';
import { dockerSocketsOf } from '../base/daemon-dirs.ts';
import type { Log } from '../base/log.ts';
import type { Engine } from '../engine/engine.ts';
import { isDockersSocket, usualSockets } from '../model/services/docker-socket.ts';
import { type LastingSockets, mountsDeleted } from '../os/sockets/lasting-sockets.ts';
import { resolvedPath } from '../os/sync-files.ts';
import { ownerOfSocket } from '../wire/docker-engine/socket.ts';
import type { DaemonConfig } from './config.ts';

type Config = Pick<DaemonConfig, 'runDir' | 'dockerSocket'>;

/** Commands wait meanwhile. */
const restartGraceMsMax = 10_000;

/** What a container gets for the source of a bind mount. */
export function hostPathOf(config: Config, source: string): string {
  const { full, read } = dockerSocketsOf(config.runDir);
  if (isDockersSocket(source)) return isSocketOfDocker(config, source) ? source : full;
  const path = cleanPath(source);
  return path === usualSockets.full ? full : path === usualSockets.read ? read : source;
}

/** Whether another engine has its socket there, and containers keep getting that one. */
export function isSocketOfDocker({ dockerSocket }: Config, source: string): boolean {
  return dockerSocket !== 'flotilla' && ownerOfSocket(source) === 'docker';
}

/**
 * Keeps the sockets open beyond this process while containers mount them, and restarts the containers that have lost
 * theirs. In: an engine whose agent has not started yet.
 */
export async function keepMountedSockets(
  { containers }: Pick<Engine, 'containers'>,
  {
    sockets,
    config,
    log,
  }: { readonly sockets: LastingSockets; readonly config: Config; readonly log: Log },
): Promise<void> {
  const own = Object.values(dockerSocketsOf(config.runDir)).map((path) => resolvedPath(path) ?? path);
  const mountsOne = (id: string): boolean =>
    (containers.spec(id)?.mounts ?? []).some(
      (mount) =>
        mount.kind === 'bind' && own.includes(resolvedPath(hostPathOf(config, mount.source)) ?? ''),
    );
  const running = containers.list().filter((one) => one.pid !== null && mountsOne(one.id));
  const users = new Set(running.map((one) => one.id));
  const follow = (): void => {
    if (users.size === 0) return sockets.release();
    try {
      if (!sockets.hold()) log.warn('docker.socket-not-held');
    } catch (error) {
      log.warn('docker.socket-not-held', { error: String(error) });
    }
  };
  follow();
  containers.onEvent(({ kind, containerId: id }) => {
    if (kind === 'starting' && mountsOne(id)) users.add(id);
    else if ((kind !== 'exited' && kind !== 'removed') || !users.delete(id)) return;
    follow();
  });
  const names = own.map((path) => basename(path));
  const cutOff = running.filter((one) => one.state === 'running' && mountsDeleted(one.pid ?? 0, names));
  await Promise.all(
    cutOff.map(async ({ id, name }) => {
      log.warn('docker.socket-lost', { container: name, message: 'restarting it with the new socket' });
      try {
        await containers.stop(id, {
          graceMs: Math.min(containers.spec(id)?.stopGraceMs ?? 0, restartGraceMsMax),
        });
        await containers.start(id);
      } catch (error) {
        log.error('docker.restart-failed', { container: name, error: String(error) });
      }
    }),
  );
}
