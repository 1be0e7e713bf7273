import { ownFiles } from '../../../model/data/own-files.ts';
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
    ...(await withImages(docker, containers)),
    volumes: new Settings(await docker.call('GET', '/volumes')).objects('Volumes'),
    networks: await list(docker, '/networks'),
    services: await ofSwarm('/services'),
    secrets: await ofSwarm('/secrets'),
    configs: await ofSwarm('/configs'),
    nodes: await ofSwarm('/nodes'),
  };
}

/**
 * Docker's containerd store gives an image a new ID at each build, and forgets the former one although containers run
 * from it. Such a container gets the ID of an image with the same manifest.
 */
async function withImages(
  docker: DockerEngine,
  inspected: readonly Settings[],
): Promise<Pick<Inventory, 'containers' | 'images'>> {
  const images = new Map<string, Settings>();
  const isThere = async (id: string): Promise<boolean> => {
    try {
      if (!images.has(id)) images.set(id, new Settings(await docker.call('GET', `/images/${id}/json`)));
    } catch (error) {
      if (!isAppError(error, 'DOCKER_NOT_FOUND')) throw error;
    }
    return images.has(id);
  };
  const containers: Settings[] = [];
  let listed: readonly Settings[] | undefined;
  for (const one of inspected) {
    const digest = one.object('ImageManifestDescriptor').text('digest');
    let id: string | undefined;
    if (!(await isThere(one.text('Image') ?? '')) && digest !== undefined) {
      listed ??= await list(docker, '/images/json?manifests=1', slowMsMax);
      id = listed
        .find((image) =>
          image
            .objects('Manifests')
            .some((each) => each.text('ID') === digest && each.flag('Available') === true),
        )
        ?.text('Id');
    }
    containers.push(
      id !== undefined && (await isThere(id)) ? new Settings({ ...one.given, Image: id }) : one,
    );
  }
  return { containers, images };
}

export async function readDetails(
  docker: DockerEngine,
  inventory: Inventory,
  containers: readonly Container[],
): Promise<Details> {
  const changes = new Map<string, string[]>();
  for (const { id, mounts } of containers) {
    const paths = (await list(docker, `/containers/${id}/changes`, slowMsMax)).map(
      (one) => one.text('Path') ?? '',
    );
    const targets = mounts.map((one) => one.target);
    changes.set(
      id,
      ownFiles(paths, targets).filter((one) => !one.endsWith('/docker-init')),
    );
  }
  return { ...inventory, changes };
}
