import { join } from 'node:path';
import type { ImportStep, ImportStepResult } from '../../api/docker-import.ts';
import { isAppError } from '../../base/app-error.ts';
import {
  isRecord,
  type JsonRecord,
  listIn,
  numberIn,
  recordIn,
  textIn,
  textsIn,
} from '../../base/record.ts';
import {
  barrierNetwork,
  type DockerSide,
  type DockerVolume,
  holderLabel,
  importFailure,
  manualWay,
} from '../../model/backups/docker-import.ts';
import { pathExists } from '../../os/files.ts';
import { syncTree } from '../../os/programs/rsync.ts';
import { rootless } from '../../os/rootless/user-namespace.ts';
import { dockerEngine } from '../../wire/docker-engine/client.ts';
import { ownerOfSocket } from '../../wire/docker-engine/socket.ts';
import type { Context } from '../context.ts';

type Service = DockerSide['services'][number];
type Docker = DockerSide & {
  /** A list is in `items`. null: Docker has no such object. */
  readonly call: (method: string, target: string, body?: object) => Promise<JsonRecord | null>;
  /** Returns false if the time is up. */
  readonly until: (isDone: () => Promise<boolean>, msMax: number) => Promise<boolean>;
};

/** A stop takes as long as the container's grace period. */
const changeMsMax = 15 * 60_000;
const healthyMsMax = 60_000;
const lookEveryMs = 100;
const emptyImage = 'moved-to-flotilla';
/** A global service can't be scaled. */
const nowhere = 'node.id==moved-to-flotilla';

/** Each verb can be repeated. What it has changed is on disk when it returns. */
export async function changeDocker(
  { clock }: Pick<Context, 'clock'>,
  { verb, docker: side }: Extract<ImportStep, { kind: 'docker' }>,
  signal: AbortSignal,
): Promise<ImportStepResult> {
  if (verb === 'remove' && ownerOfSocket(side.socketPath) !== 'docker') return { isDockerGone: true };
  const engine = dockerEngine(side.socketPath, clock);
  const call: Docker['call'] = (method, target, body) =>
    engine.call(method, target, { body, signal, ...(method !== 'GET' && { msMax: changeMsMax }) }).then(
      (answer) => (isRecord(answer) ? answer : { items: answer }),
      // NOTE: a start also gets this answer if a network of the container is gone.
      (error: unknown) =>
        isAppError(error, 'DOCKER_NOT_FOUND') && !/\/start$|\/create/.test(target)
          ? null
          : Promise.reject(error),
    );
  const until: Docker['until'] = async (isDone, msMax) => {
    for (const endMs = clock.monotonicMs() + msMax; clock.monotonicMs() < endMs;) {
      if (await isDone()) return true;
      await clock.sleep(lookEveryMs, signal);
    }
    return false;
  };
  const root = textIn((await call('GET', '/info')) ?? {}, 'DockerRootDir');
  if (verb === 'check') return check({ ...side, call, until }, root);
  await { stop, confirm, start, remove }[verb]({ ...side, call, until });
  if (verb !== 'confirm') await syncTree(root, signal);
  return {};
}

export async function filesInDocker(
  { clock }: Context,
  { socketPath, volume }: { readonly socketPath: string; readonly volume: DockerVolume },
  signal: AbortSignal,
): Promise<string> {
  const found = await dockerEngine(socketPath, clock).call('GET', `/volumes/${volume.name}`, { signal });
  const path = isRecord(found) ? textIn(found, 'Mountpoint') : '';
  if (path.endsWith(`/${volume.name}/_data`) && (await pathExists(path))) return path;
  throw importFailure(`the files of Docker's volume ${volume.name} are not on this machine`, manualWay);
}

async function check({ call, containers, services }: Docker, root: string): Promise<ImportStepResult> {
  if (rootless() !== null)
    throw importFailure('without root, Flotilla shifts the owners of files', manualWay);
  const timesMs: number[] = [];
  for (const [name, target] of [
    ...containers.map(({ id, name }) => [name, `/containers/${id}/json`] as const),
    ...services.map(({ id, name }) => [name, `/services/${id}`] as const),
  ]) {
    const found = await call('GET', target);
    if (found === null)
      throw importFailure(
        `Docker's ${name} has been removed or replaced since the import began`,
        manualWay,
      );
    timesMs.push(Date.parse(textIn(found, 'Created') || textIn(found, 'CreatedAt')) || 0);
  }
  if (!(await pathExists(join(root, 'containers', containers[0]?.id ?? ''))))
    throw importFailure(
      `this Docker does not keep its containers in ${root} of this machine`,
      manualWay,
    );
  return timesMs.length === 0 ? {} : { createdMs: Math.min(...timesMs) };
}

/** NOTE: `restart: always` would revive a stopped container at the next boot. */
async function stop(docker: Docker): Promise<void> {
  const { call, until, containers, services } = docker;
  for (const { id } of containers)
    await call('POST', `/containers/${id}/update`, { RestartPolicy: { Name: 'no' } });
  for (const service of services) {
    const { id, imageId: Image, anonymous } = service;
    if (anonymous.length > 0 && (await call('GET', `/containers/${holderOf(service)}/json`)) === null) {
      const HostConfig = {
        NetworkMode: 'none',
        Binds: anonymous.map(({ name }) => `${name}:/${name}:nocopy`),
      };
      await call('POST', `/containers/create?name=${holderOf(service)}`, {
        Image,
        Entrypoint: ['true'],
        Labels: { [holderLabel]: id },
        HostConfig,
      });
    }
    await updateService(docker, service, { isStopped: true });
  }
  for (const wave of wavesOf(docker).toReversed())
    await Promise.all(wave.map(({ id }) => call('POST', `/containers/${id}/stop`)));
  const isEmpty = async (path: string, filters: object): Promise<boolean> =>
    (
      listIn(
        (await call('GET', `${path}?filters=${encodeURIComponent(JSON.stringify(filters))}`)) ?? {},
        'items',
      ) ?? []
    ).length === 0;
  for (const { id, name } of services) {
    const hasEnded = async (): Promise<boolean> =>
      (await isEmpty('/tasks', { service: [id], 'desired-state': ['running', 'ready'] })) &&
      isEmpty('/containers/json', { label: [`com.docker.swarm.service.id=${id}`] });
    if (!(await until(hasEnded, changeMsMax)))
      throw importFailure(`Docker does not stop ${name}`, `docker service ps ${name}`);
  }
}

/**
 * Keeps the stopped containers from starting, and checks that none runs: a unit that runs `docker compose up` may have
 * answered the stop with a start, also of a new container.
 */
async function confirm(docker: Docker): Promise<void> {
  const { call, containers } = docker;
  for (const { id } of containers)
    // NOTE: Docker drops the connection for a container without networks, such as one that shares another's.
    if ((await networksOf(docker, id)).length > 0)
      await call('POST', `/networks/${barrierNetwork}/connect`, { Container: id }).catch(ignoreRefusal);
  for (const { name } of containers) {
    const found = await call('GET', `/containers/${encodeURIComponent(name)}/json`);
    if (found?.['Name'] === `/${name}` && recordIn(found, 'State')?.['Running'] === true)
      throw importFailure(
        `something has started ${name} in Docker again`,
        'disable the script or unit that does this, and run the command again',
      );
  }
}

/** A container that can't start does not hold the others back. */
async function start(docker: Docker): Promise<void> {
  const { call, until, services } = docker;
  const errors: unknown[] = [];
  const isReady = async (id: string): Promise<boolean> => {
    const state = recordIn((await call('GET', `/containers/${id}/json`)) ?? {}, 'State') ?? {};
    return state['Running'] !== true || recordIn(state, 'Health')?.['Status'] !== 'starting';
  };
  for (const { id } of docker.containers)
    if ((await networksOf(docker, id)).includes(barrierNetwork))
      await call('POST', `/networks/${barrierNetwork}/disconnect`, { Container: id, Force: true });
  for (const service of services) await updateService(docker, service, { isStopped: false });
  for (const wave of wavesOf(docker)) {
    for (const { id, restart: Name, retries: MaximumRetryCount, isRunning } of wave) {
      const isThere =
        (await call('POST', `/containers/${id}/update`, {
          RestartPolicy: { Name, MaximumRetryCount },
        })) !== null;
      if (isThere && isRunning)
        await call('POST', `/containers/${id}/start`).catch((error: unknown) => errors.push(error));
    }
    for (const { id } of wave) await until(() => isReady(id), healthyMsMax);
  }
  if (errors.length > 0) throw errors[0];
  for (const service of services) await call('DELETE', `/containers/${holderOf(service)}`);
}

/** Volumes and images stay. So does a network that something else has begun to use. */
async function remove(docker: Docker): Promise<void> {
  const { call, containers, services, networkIds } = docker;
  for (const { id, name } of containers)
    if (recordIn((await call('GET', `/containers/${id}/json`)) ?? {}, 'State')?.['Running'] === true)
      throw importFailure(`${name} runs in Docker again`, `docker stop ${name}`);
  for (const id of [...containers.map((one) => one.id), ...services.map(holderOf)])
    await call('DELETE', `/containers/${id}`);
  for (const { id } of services) await call('DELETE', `/services/${id}`);
  for (const id of networkIds) await call('DELETE', `/networks/${id}`).catch(ignoreRefusal);
  await keepNames(docker).catch(ignoreRefusal);
}

/** Gives each name to a container without files, so that an old script can't create or start the application again. */
async function keepNames({ call, containers }: Docker): Promise<void> {
  if (containers.length === 0) return;
  if ((await call('GET', `/images/${emptyImage}/json`)) === null)
    await call('POST', `/images/create?fromSrc=-&repo=${emptyImage}`);
  for (const { id, name } of containers)
    await call('POST', `/containers/create?name=${encodeURIComponent(name)}`, {
      Image: emptyImage,
      Entrypoint: ['moved-to-flotilla'],
      Labels: { [holderLabel]: id },
      HostConfig: { NetworkMode: 'none' },
    }).catch(ignoreRefusal);
}

async function networksOf({ call }: Docker, id: string): Promise<string[]> {
  const settings = recordIn((await call('GET', `/containers/${id}/json`)) ?? {}, 'NetworkSettings');
  return Object.keys(recordIn(settings ?? {}, 'Networks') ?? {});
}

function ignoreRefusal(error: unknown): void {
  if (!isAppError(error, 'DOCKER_CALL_FAILED') && !isAppError(error, 'DOCKER_NOT_FOUND')) throw error;
}

async function updateService(
  { call }: Docker,
  { id, mode, replicas, anonymous }: Service,
  { isStopped }: { readonly isStopped: boolean },
): Promise<void> {
  // Any update would run a job again.
  const service = mode === 'job' ? null : await call('GET', `/services/${id}`);
  if (service === null) return;
  const part = (...keys: string[]): JsonRecord =>
    keys.reduce((from, key) => recordIn(from, key) ?? {}, service);
  const [placement, container] = [
    part('Spec', 'TaskTemplate', 'Placement'),
    part('Spec', 'TaskTemplate', 'ContainerSpec'),
  ];
  const Constraints = [
    ...textsIn(placement, 'Constraints').filter((one) => one !== nowhere),
    ...(isStopped && mode === 'global' ? [nowhere] : []),
  ];
  // A new task would get empty anonymous volumes, so it gets the former ones by their names.
  const kept = isStopped || replicas > 1 ? [] : anonymous;
  const mounts = (listIn(container, 'Mounts') ?? []).filter(isRecord);
  const Mounts = [
    ...mounts.filter((one) => !kept.some(({ target }) => target === one['Target'])),
    ...kept.map(({ name, target }) => ({
      ...mounts.find((one) => one['Target'] === target),
      Type: 'volume',
      Source: name,
      Target: target,
    })),
  ];
  await call('POST', `/services/${id}/update?version=${numberIn(part('Version'), 'Index')}`, {
    ...part('Spec'),
    TaskTemplate: {
      ...part('Spec', 'TaskTemplate'),
      Placement: { ...placement, Constraints },
      ContainerSpec: { ...container, Mounts },
    },
    ...(mode === 'replicated' && { Mode: { Replicated: { Replicas: isStopped ? 0 : replicas } } }),
  });
}

function wavesOf({ containers }: DockerSide): DockerSide['containers'][] {
  return [
    ...Map.groupBy(
      containers.toSorted((a, b) => a.rank - b.rank),
      (one) => one.rank,
    ).values(),
  ];
}

function holderOf({ id }: Service): string {
  return `flotilla-import-${id}`;
}
