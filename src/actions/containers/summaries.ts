import { isAppError } from '../../base/app-error.ts';
import type { Engine } from '../../engine/engine.ts';
import type { Queries } from '../../manager/queries.ts';
import { commandLineOf } from '../../model/command-line.ts';
import { type ContainerInfo, isUp } from '../../model/container.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Service } from '../../model/project.ts';
import { publishedIps } from '../../model/published-ips.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { ContainerSummary } from '../../api/containers.ts';
import { ambiguousContainer, notFound } from '../not-found.ts';
import { labelsOf } from './container-labels.ts';
import type { ServiceVersion } from '../../model/objects.ts';
import { taskLabel } from '../../cluster/lower/labels.ts';
import { taskIdIn, tasksNamed } from '../../model/services/references.ts';
import { versionOf } from '../../cluster/decide/versions.ts';

type SummarizeOptions = {
  readonly engine: Engine;
  readonly queries: Queries;
  readonly nodeId: string;
  readonly projectName: string | null;
  readonly isAll: boolean;
};

/**
 * The containers of this node as `ps` lists them: the engine's information and the services that they
 * belong to.
 */
export function summarize(options: SummarizeOptions): ContainerSummary[] {
  const { engine, queries } = options;
  const tasks =
    options.projectName === null ? queries.tasks(null) : queries.tasksWithGuests(options.projectName);
  const isListed = (state: ContainerSummary['state']): boolean =>
    options.isAll || isUp({ state }) || state === 'restarting';
  const ofTasks = tasks.flatMap((task) => {
    const container = engine.containers.get(task.containerId);
    const isElsewhere = task.nodeId !== null && task.nodeId !== options.nodeId;
    // As Docker does, `ps` lists the containers of this node, and `compose ps` those of the application.
    if (container === null && isElsewhere)
      return options.projectName === null ? [] : [remoteSummaryOf(queries, task)];
    if (container === null && task.status.state !== 'rejected') return [];
    return isListed(stateOf(container, task)) ? [summaryOf(options, container, task)] : [];
  });
  const known = new Set(tasks.map((task) => task.containerId));
  const others =
    options.projectName !== null
      ? []
      : engine.containers
          .list()
          .filter((one) => !known.has(one.id))
          .map((one) => summaryOf(options, one, null));
  return [...ofTasks, ...others].filter((one) => isListed(one.state));
}

/** Adds the sizes of the containers on this node. */
export async function withSizes(
  engine: Pick<Engine, 'images' | 'containers' | 'writtenBytes'>,
  summaries: readonly ContainerSummary[],
): Promise<ContainerSummary[]> {
  const here = summaries.filter(({ id }) => engine.containers.get(id) !== null);
  const written = await engine.writtenBytes(here.map(({ id }) => id));
  const images = new Map((await engine.images.list()).map((one) => [one.id, one.sizeBytes]));
  return summaries.map((one) => {
    const writtenBytes = written.get(one.id);
    if (writtenBytes === undefined) return one;
    return { ...one, size: { writtenBytes, imageBytes: images.get(one.imageId) ?? 0 } };
  });
}

/** With the names of `docker inspect --size`. */
export async function sizesOf(
  engine: Pick<Engine, 'images' | 'writtenBytes'>,
  { id, imageId }: ContainerInfo,
): Promise<{ readonly SizeRw: number; readonly SizeRootFs: number }> {
  const writtenBytes = (await engine.writtenBytes([id])).get(id) ?? 0;
  const image = (await engine.images.list()).find((one) => one.id === imageId);
  return { SizeRw: writtenBytes, SizeRootFs: writtenBytes + (image?.sizeBytes ?? 0) };
}

/** Finds a container by full ID, unique prefix, or name. Errors: DAEMON_CONTAINER_NOT_FOUND. */
export function findContainer(engine: Engine, given: string): ContainerInfo {
  const reference = withoutSlash(given);
  const exact = engine.containers.get(reference);
  if (exact !== null) return exact;
  const all = engine.containers.list();
  const taskId = taskIdIn(reference);
  const named =
    all.find((one) => one.name === reference) ?? all.find((one) => one.labels[taskLabel] === taskId);
  const [byPrefix, second] = all.filter((one) => reference.length > 0 && one.id.startsWith(reference));
  const found = named ?? (second === undefined ? byPrefix : undefined);
  if (found === undefined) {
    throw second === undefined ? notFound('container', reference) : ambiguousContainer(reference);
  }
  return found;
}

/** What commands need to know of a container, whichever node it is on. */
export type KnownContainer = Pick<ContainerInfo, 'id' | 'name' | 'state' | 'exitCode'> & {
  /** null for a container on this node. */
  readonly nodeId: string | null;
};

/** Finds a container on any node, first on this one. Errors: DAEMON_CONTAINER_NOT_FOUND. */
export function findAnywhere(
  { engine, queries }: { readonly engine: Engine; readonly queries: Queries },
  reference: string,
): KnownContainer {
  const task = isHere(engine, reference) ? null : taskNamed(queries, reference);
  if (task === null || task.nodeId === null)
    return { ...findContainer(engine, reference), nodeId: null };
  const { id, name, state, exitCode } = remoteSummaryOf(queries, task);
  return {
    id,
    name,
    state: state === 'running' ? 'running' : state === 'created' ? 'created' : 'exited',
    exitCode,
    nodeId: task.nodeId,
  };
}

export function isHere(engine: Engine, reference: string): boolean {
  try {
    findContainer(engine, reference);
    return true;
  } catch (error) {
    if (isAppError(error, 'DAEMON_CONTAINER_NOT_FOUND')) return false;
    throw error;
  }
}

/** Finds a task by the name, the ID, or a unique ID prefix of its container. */
export function taskNamed(
  queries: Queries,
  given: string,
  isCandidate: (task: TaskObject) => boolean = () => true,
): TaskObject | null {
  const named = tasksNamed(queries.tasks(null).filter(isCandidate), withoutSlash(given));
  // A service's container on a lost node has the name of the one that has replaced it.
  const isReplacement = (task: TaskObject): boolean =>
    !isNodeDown(queries, task) && queries.get('service', task.serviceId)?.run === undefined;
  return (named.length > 1 ? named.find(isReplacement) : undefined) ?? named[0] ?? null;
}

/** `inspect` shows a name as `/NAME`, and tools pass it on like that. */
function withoutSlash(reference: string): string {
  return reference.replace(/^\/(?=.)/, '');
}

const noCommand = { entrypoint: [], cmd: [] };
const notSet = { entrypoint: null, command: null };

/** A container on another node, by that node's last report. */
function remoteSummaryOf(queries: Queries, task: TaskObject): ContainerSummary {
  const { status } = task;
  const spec = specOf(queries, task);
  // It was replaced elsewhere, and is removed as soon as its node is back.
  const isDown = isNodeDown(queries, task);
  const state = isDown && task.desired === 'removed' ? 'removing' : lastKnownState(status);
  const isRunning = state === 'running';
  return {
    id: task.containerId,
    name: task.containerName,
    image: spec?.image ?? '',
    imageId: status.image?.id ?? '',
    command: commandLineOf(spec ?? notSet, { ...noCommand, ...status.image }),
    projectName: task.projectName,
    serviceName: task.serviceName,
    slot: task.slot,
    createdMs: task.createdMs,
    startedMs: status.startedMs,
    finishedMs: status.finishedMs,
    state,
    exitCode: status.exitCode,
    health: shownHealth({ state, health: status.health }),
    ports: isRunning
      ? portsOf(publishedPortsOf(task), [...(status.image?.exposedPorts ?? []), ...(spec?.expose ?? [])])
      : [],
    networks: task.attachments.map(
      (one) => queries.get('network', one.networkId)?.name ?? one.networkId,
    ),
    mounts: [],
    labels: {},
    error:
      isDown && (isRunning || state === 'removing')
        ? { code: 'CLUSTER_NODE_DOWN', message: 'its node is down', hint: null }
        : status.error,
    ...(status.image?.origin === undefined ? {} : { imageOrigin: status.image.origin }),
  };
}

function lastKnownState({ state, startedMs }: TaskObject['status']): ContainerSummary['state'] {
  if (state === 'restarting') return state;
  if (state === 'running' || state === 'stopping') return 'running';
  return startedMs === null ? 'created' : 'exited';
}

/** The task's own version of its service, which may be an old one; undefined if the service was removed. */
export function specOf(queries: Queries, task: TaskObject): Service | undefined {
  return versionOfTask(queries, task)?.spec;
}

export function versionOfTask(queries: Queries, task: TaskObject): ServiceVersion | undefined {
  const service = queries.get('service', task.serviceId);
  return service === null ? undefined : (versionOf(service, task) ?? service);
}

/** Also if it has not connected since a restore: the status of its tasks is that in the backup. */
export function isNodeDown(queries: Queries, { nodeId }: TaskObject): boolean {
  return nodeId !== null && (queries.get('node', nodeId)?.status ?? 'ready') !== 'ready';
}

function summaryOf(
  options: { readonly engine: Engine; readonly queries: Queries },
  container: ContainerInfo | null,
  task: TaskObject | null,
): ContainerSummary {
  const mounts = container === null ? [] : options.engine.containers.mounts(container.id);
  const service = task === null ? undefined : specOf(options.queries, task);
  return {
    id: container?.id ?? task?.containerId ?? '',
    name: container?.name ?? task?.containerName ?? '',
    image: container?.image ?? service?.image ?? '',
    imageId: container?.imageId ?? '',
    command: container?.command ?? commandLineOf(service ?? notSet, noCommand),
    ...(task === null || isStandalone(task.projectName)
      ? { projectName: null, serviceName: null, slot: null }
      : { projectName: task.projectName, serviceName: task.serviceName, slot: task.slot }),
    createdMs: container?.createdMs ?? task?.createdMs ?? 0,
    startedMs: container?.startedMs ?? null,
    finishedMs: container?.finishedMs ?? null,
    state: stateOf(container, task),
    exitCode: container?.exitCode ?? null,
    health: container === null ? 'none' : shownHealth(container),
    // The ports of a stopped container are free for others.
    ports:
      container === null || container.state === 'exited' || container.state === 'created'
        ? []
        : portsOf(publishedPortsOf(task), [...container.exposedPorts, ...(service?.expose ?? [])]),
    networks: (task?.attachments ?? []).map(
      (one) => options.queries.get('network', one.networkId)?.name ?? one.networkId,
    ),
    mounts: mounts.map((mount) =>
      mount.kind === 'volume' ? mount.volumeName : mount.kind === 'bind' ? mount.source : mount.target,
    ),
    labels: container === null ? {} : labelsOf(options.queries, container, task),
    error: task?.status.error ?? null,
  };
}

/** A port that is published on all addresses is listed for each address family, as in Docker. */
export function publishedPortsOf(task: Pick<TaskObject, 'ports'> | null): ContainerSummary['ports'] {
  return (task?.ports ?? []).flatMap((port) =>
    publishedIps(port).map((hostIp) => ({ ...port, hostIp })),
  );
}

/** The published ports, and as in Docker also those that are only exposed (`80/tcp`, `80-82`). */
export function portsOf(
  published: ContainerSummary['ports'],
  exposed: readonly string[],
): ContainerSummary['ports'] {
  const known = new Set(published.map((one) => `${one.containerPort}/${one.protocol}`));
  const others = [];
  for (const text of exposed) {
    const [range = '', protocol = 'tcp'] = text.split('/');
    const [first = 0, last = first] = range.split('-').map(Number);
    for (let port = first; port <= Math.min(last, 65_535); port += 1) {
      if (known.has(`${port}/${protocol}`)) continue;
      known.add(`${port}/${protocol}`);
      others.push({ hostIp: null, hostPort: null, containerPort: port, protocol });
    }
  }
  return [...published, ...others];
}

/** From an exit until the start that its restart policy makes. See also `exitReported`. */
export function isRestarting({ state }: ContainerInfo, task: TaskObject | null): boolean {
  if (state !== 'exited' || task === null) return false;
  return (
    task.status.state === 'restarting' || (task.status.state === 'starting' && task.status.restarts > 0)
  );
}

/** A container that has exited is unhealthy, as in Docker, so that no script takes it for a working one. */
export function shownHealth({
  state,
  health,
}: Pick<ContainerSummary, 'state' | 'health'>): ContainerSummary['health'] {
  return health !== 'none' && (state === 'exited' || state === 'restarting') ? 'unhealthy' : health;
}

function stateOf(container: ContainerInfo | null, task: TaskObject | null): ContainerSummary['state'] {
  // Docker's state for a container that was never started. `dead` would mean that its removal failed.
  if (container === null) return 'created';
  if (isRestarting(container, task)) return 'restarting';
  if (task?.desired === 'removed' && !isUp(container)) return 'removing';
  return container.state;
}
