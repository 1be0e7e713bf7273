import { isWithin } from '../../../base/absolute-path.ts';
import { isAppError } from '../../../base/app-error.ts';
import type { Details } from '../../../docker/import/describe.ts';
import type { Container, Inventory } from '../../../docker/import/inventory.ts';
import { Settings } from '../../../docker/settings.ts';
import { importFailure } from '../../../model/backups/docker-import.ts';
import type { DockerEngine } from '../../../wire/docker-engine/client.ts';
import { findDockerSocket } from '../../../wire/docker-engine/socket.ts';
import type { CliContext } from '../../context.ts';

/** Docker compares or packs a whole file system before it answers. */
export const slowMsMax: number = 10 * 60_000;

export async function socketOf({ env, daemon }: CliContext): Promise<string> {
  const host = env['DOCKER_HOST'] ?? '';
  const hint =
    'run the command on the Linux machine that has Docker, or follow "Move by hand" in docs/migrating.md';
  if (host !== '' && !host.startsWith('unix:///'))
    throw importFailure('DOCKER_HOST does not name a socket of this machine', hint);
  if ((await daemon()).remoteHost !== undefined)
    throw importFailure(
      "Flotilla's daemon is on another machine, which can't read this Docker's files",
      hint,
    );
  const path = findDockerSocket(host);
  if (path !== null) return path;
  throw importFailure(
    `there is no Docker at ${host || '/var/run/docker.sock'}`,
    'start Docker, or name its socket: DOCKER_HOST=unix:///PATH',
  );
}

async function list(
  docker: DockerEngine,
  target: string,
  msMax: number = 30_000,
): Promise<readonly Settings[]> {
  return new Settings({ items: await docker.call('GET', target, { msMax }) }).objects('items');
}

export async function readInventory(docker: DockerEngine): Promise<Inventory> {
  const info = new Settings(await docker.call('GET', '/info'));
  const ofSwarm = async (target: string): Promise<readonly Settings[]> =>
    info.object('Swarm').flag('ControlAvailable') === true ? list(docker, target) : [];
  const containers: Settings[] = [];
  for (const one of (await list(docker, '/containers/json?all=1')).toReversed())
    try {
      containers.push(new Settings(await docker.call('GET', `/containers/${one.text('Id')}/json`)));
    } catch (error) {
      if (!isAppError(error, 'DOCKER_NOT_FOUND')) throw error;
    }
  return {
    info,
    containers,
    volumes: new Settings(await docker.call('GET', '/volumes')).objects('Volumes'),
    networks: await list(docker, '/networks'),
    services: await ofSwarm('/services'),
    secrets: await ofSwarm('/secrets'),
    configs: await ofSwarm('/configs'),
    nodes: await ofSwarm('/nodes'),
  };
}

export async function readDetails(
  docker: DockerEngine,
  inventory: Inventory,
  containers: readonly Container[],
): Promise<Details> {
  const [images, changes] = [new Map<string, Settings>(), new Map<string, string[]>()];
  for (const { id, imageId, mounts } of containers) {
    if (!images.has(imageId))
      images.set(imageId, new Settings(await docker.call('GET', `/images/${imageId}/json`)));
    const paths = (await list(docker, `/containers/${id}/changes`, slowMsMax)).map(
      (one) => one.text('Path') ?? '',
    );
    const parents = new Set(paths.map((one) => one.slice(0, one.lastIndexOf('/'))));
    const isOwn = (path: string): boolean =>
      !parents.has(path) &&
      !path.endsWith('/docker-init') &&
      !mounts.some(({ target }) => isWithin(target, path));
    changes.set(id, paths.filter(isOwn).sort());
  }
  return { ...inventory, images, changes };
}
