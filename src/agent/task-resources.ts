import { isUp } from '../model/container.ts';
import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { createPacer } from '../base/pacer.ts';
import { createNetworkLowering } from '../cluster/lower/network.ts';
import { tasksOnMacvlan } from '../cluster/lower/macvlan.ts';
import { newerKeysOf } from '../cluster/lower/newer-keys.ts';
import { reloadSignal } from '../cluster/lower/reload-signal.ts';
import type { TaskFacts } from '../cluster/lower/task-facts.ts';
import { isAwaited, isSuccessor } from '../cluster/lower/rotation.ts';
import type { Engine } from '../engine/engine.ts';
import type { AssignedTask, NodeObjects } from '../model/assignment.ts';
import type { ContainerSpec } from '../model/container-spec.ts';
import type { TaskImage, TaskObject } from '../model/task-object.ts';
import { publishedIps } from '../model/published-ips.ts';
import type { Net } from '../net/net.ts';
import type { HostNames } from '../os/node-facts.ts';
import { withBorrowedMounts } from './borrowed-mounts.ts';
import { createVolumes } from './create-volumes.ts';
import { clientsOf, drainMs, whenDrained } from './drain.ts';
import { fetchImages, withImageIds } from './fetch-images.ts';
import { noObjects } from './held.ts';
import { containerSpecOf, isNameFile, namespaceOwner } from './lowering.ts';
import { MacvlanLinks } from './macvlan-links.ts';
import { ProjectFiles, type RequestContents } from './project-files.ts';
import { isPartialError, NodeNetwork } from './network.ts';
import { refreshLimitsAndFiles, rewriteFiles } from './refresh-container.ts';
import { SharedImages } from './shared-images.ts';
import type { Traffic } from './traffic.ts';
import { routedPortsOf, WarmUps } from './warm-ups.ts';

/** After this time, a container starts anyway; other nodes may then reach it a moment later. */
const announceMsMax = 1_000;

export type ResourceOptions = {
  readonly engine: Engine;
  readonly net: Net;
  readonly traffic: Pick<Traffic, 'whenWithdrawn'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly nodeId: string;
  readonly hostname: string;
  readonly hostNames: () => HostNames;
  /** For the files of projects. */
  readonly filesDir: string;
  readonly requestContents?: RequestContents | undefined;
  /** Asks the cluster to copy an image to this node, by ID; null without a cluster. */
  readonly requestImage: ((imageId: string, signal: AbortSignal) => Promise<void>) | null;
  /** Resolves when it is this task's turn to create its container. */
  readonly yieldTurn: () => Promise<void>;
  readonly defer: (callback: () => void) => void;
  /** The restart policy does not start this task's container again. */
  readonly hasGivenUp: (taskId: string) => boolean;
  /** The restart policy will start it again after a delay. */
  readonly isRestartPending: (taskId: string) => boolean;
  /** Resolves when the networks of all other nodes have applied the present assignment, or after `msMax`. */
  readonly whenAppliedElsewhere: (msMax: number) => Promise<void>;
  /** Resolves when no leftover container has the name or the anonymous volumes that a new one needs. */
  readonly makeRoomFor: (name: string) => Promise<void>;
  /** `factsOf` may have changed. */
  readonly onChange: () => void;
  /** The container gets connections from now on. */
  readonly onListening: (containerId: string) => void;
};

/**
 * What the containers of this node need besides their processes: images, volumes, network namespaces
 * with their links, names and ports. They are created before a start and removed afterwards; each
 * operation can be repeated.
 */
export class TaskResources {
  readonly #options: ResourceOptions;
  readonly #network: NodeNetwork;
  /** Containers that have a network namespace. */
  readonly #namespaces = new Set<string>();
  /** Tasks whose container is being stopped: they get no new connections. */
  readonly #withdrawn = new Set<string>();
  readonly #warmUps: WarmUps;
  readonly #macvlan: MacvlanLinks;
  readonly #files: ProjectFiles;
  readonly #imageSources: Parameters<typeof fetchImages>[0];
  #objects: NodeObjects = noObjects;
  #containerIds: ReadonlyMap<string, string> = new Map();

  constructor(options: ResourceOptions) {
    this.#options = options;
    const { containers } = options.engine;
    this.#files = new ProjectFiles({
      dir: options.filesDir,
      containers,
      log: options.log,
      requestContents: options.requestContents,
    });
    const shared = new SharedImages(options.engine.images, options.requestImage);
    this.#imageSources = { engine: options.engine, shared };
    this.#macvlan = new MacvlanLinks(options.net);
    this.#warmUps = new WarmUps({
      clock: options.clock,
      containers: options.engine.containers,
      onEnd: (containerId) => {
        this.networkChanged();
        options.onListening(containerId);
      },
    });
    const lowerNetwork = createNetworkLowering(options.nodeId);
    this.#network = new NodeNetwork({
      net: options.net,
      defer: options.defer,
      pace: createPacer(options.clock),
      desired: (without) =>
        lowerNetwork({
          assignment: this.#objectsWithout(without),
          facts: (taskId) => this.factsOf(taskId),
          isConnected: ({ task }) => this.#namespaces.has(task.containerId) && !without.has(task.id),
        }),
      members: () =>
        this.#objects.tasks
          .filter(({ task }) => this.#namespaces.has(task.containerId))
          .map(({ task }) => ({ taskId: task.id, isInUse: this.#isServing(task.id) })),
    });
  }

  /** Sets the objects that are assigned to the node. */
  follow(objects: NodeObjects): void {
    const before = this.#containerIds;
    this.#objects = objects;
    this.#containerIds = new Map(objects.tasks.map(({ task }) => [task.id, task.containerId]));
    for (const [taskId, containerId] of this.#containerIds) {
      const isNew = !before.has(taskId) && !this.#options.hasGivenUp(taskId);
      if (isNew && this.#options.engine.containers.get(containerId) !== null)
        this.#namespaces.add(containerId);
    }
    for (const one of tasksOnMacvlan(objects))
      this.#refreshNames(one).catch((error: unknown) => this.#notApplied(error));
    this.networkChanged();
  }

  /** Finds existing namespaces. Call it before the first `follow`. */
  async adopt(): Promise<void> {
    for (const id of await this.#options.net.listNamespaces()) this.#namespaces.add(id);
  }

  /**
   * Only pulls the image, or gets it from another node. Returns its settings for containers; null if the service's
   * definition is gone.
   */
  async fetch(assigned: AssignedTask, signal: AbortSignal): Promise<TaskImage | null> {
    return (await fetchImages(this.#imageSources, assigned, signal)).own;
  }

  /**
   * Everything except the start: image, volumes, network namespace, container. Errors: AGENT_OUTDATED and those of the
   * engine.
   */
  async prepare(assigned: AssignedTask, signal: AbortSignal): Promise<TaskImage | null> {
    const pace = createPacer(this.#options.clock);
    await pace(() => refuseNewer(assigned));
    const [images] = await Promise.all([
      fetchImages(this.#imageSources, assigned, signal),
      createVolumes(this.#options.engine.volumes, assigned, this.#objects),
      this.#files.provide(assigned),
    ]);
    await this.#options.makeRoomFor(assigned.task.containerName);
    await this.#options.yieldTurn();
    // Waits for its turn, too: creating ten namespaces before the first container would delay that
    // container by ten milliseconds.
    const networkPath = await this.#ensureNamespace(assigned);
    const { containers } = this.#options.engine;
    await pace(() => {
      const own = withImageIds(this.#specOf(assigned, networkPath), images);
      const spec = withBorrowedMounts(own, assigned, { assignment: this.#objects, containers });
      return containers.create(assigned.task.containerId, spec);
    });
    return images.own;
  }

  /**
   * Updates a running container in place: its limits, the content of its secrets and configs, and its names
   * after `network connect`. Returns false if it has to be restarted instead.
   */
  async adjust(assigned: AssignedTask): Promise<boolean> {
    const { task, spec } = assigned;
    if (spec === null) return true;
    const { isLimited, hasNewFiles } = await refreshLimitsAndFiles(this.#options.engine, assigned);
    if (task.attachments.some((one) => one.interfaceName !== undefined))
      await this.#refreshNames(assigned);
    await this.#macvlan.connect(assigned, this.#objects);
    const signal = reloadSignal(spec);
    if (hasNewFiles && isLimited && signal !== null)
      await this.#options.engine.containers.kill(task.containerId, signal);
    return isLimited;
  }

  async #refreshNames(assigned: AssignedTask): Promise<void> {
    const { containerId } = assigned.task;
    const { engine } = this.#options;
    if (engine.containers.spec(containerId) === null || assigned.spec === null) return;
    await rewriteFiles(engine, containerId, this.#specOf(assigned, null).files.filter(isNameFile));
  }

  /**
   * Before a start: a reboot may have removed the namespace, and the links, names and ports must exist
   * before the process. Limits, secrets and configs may have changed while the container was down.
   */
  async connect(assigned: AssignedTask): Promise<void> {
    // Tasks that are being prepared go first: one run then applies the network for all of them.
    await this.#options.yieldTurn();
    await this.#files.fillForOlderLeader(assigned);
    const container = this.#options.engine.containers.get(assigned.task.containerId);
    if (container !== null && !isUp(container))
      await refreshLimitsAndFiles(this.#options.engine, assigned);
    await this.#refreshNames(assigned);
    const owner = namespaceOwner(assigned, this.#objects);
    if (owner === null) return;
    await this.#ensureNamespace(assigned);
    const { task } = assigned;
    const routed = routedPortsOf(assigned);
    if (isSuccessor(task) || (routed.length > 0 && this.#hasServingSibling(task)))
      this.#warmUps.begin(task.containerId, task.ports, routed);
    this.#network.retry(owner.task.id);
    // Other nodes need a route to its address before it can connect to containers there. If it has run
    // before, they have one.
    const hasRun = (container?.startedMs ?? 0) > 0;
    const announced = hasRun ? null : this.#options.whenAppliedElsewhere(announceMsMax);
    try {
      await this.#network.ready();
      const fault = this.#network.faultOf(owner.task.id);
      if (fault !== null) throw fault;
    } catch (error) {
      if (!isPartialError(error)) throw error;
      // A port or a link that fails only affects its own task.
      const linkError = this.#options.net.linkErrorOf(owner.task.containerId);
      if (linkError !== null) throw linkError;
      await this.#options.net.checkPortsFree(
        assigned.task.ports.flatMap((port) =>
          publishedIps(port).map((hostIp) => ({
            hostIp,
            port: port.hostPort,
            protocol: port.protocol,
          })),
        ),
      );
    }
    await this.#macvlan.connect(assigned, this.#objects);
    await announced;
  }

  /**
   * Removes a task from names and ports, on all nodes, before its container is stopped: a process that exits
   * while connections are still arriving loses them. If the network can't be changed, the container is stopped
   * anyway. After `closing`, it stays withdrawn for the next agent.
   */
  async withdraw(
    assigned: AssignedTask,
    stop: () => Promise<unknown>,
    closing: AbortSignal,
  ): Promise<void> {
    const { task } = assigned;
    this.#withdrawn.add(task.id);
    this.#options.onChange();
    try {
      await this.#options.traffic.whenWithdrawn(assigned, (msMax) =>
        Promise.all([this.#inForceOrLate(msMax), this.#options.whenAppliedElsewhere(msMax)]),
      );
      const hasOtherNodes = (this.#objects.nodes?.length ?? 0) > 1;
      const leastMs =
        task.isDraining === true
          ? drainMs[clientsOf(assigned, hasOtherNodes)]
          : this.#isAwaited(task)
            ? drainMs.waiting
            : null;
      if (leastMs !== null) {
        const { clock, engine } = this.#options;
        const server = {
          isServing: () => engine.containers.isServing(task.containerId),
          hasUnread: () => engine.containers.hasUnread(task.containerId),
        };
        await whenDrained({ clock, leastMs, server });
      }
      await stop();
      await this.#macvlan.disconnect(assigned, this.#objects);
    } finally {
      if (!closing.aborted) this.#withdrawn.delete(task.id);
      this.networkChanged();
    }
  }

  /** Whether new connections to its service wait for another container, or for the restart of this one. */
  #isAwaited({ serviceId }: TaskObject): boolean {
    const { tasks, remoteTasks = [] } = this.#objects;
    // NOTE: thousands of containers may stop at once, so this only looks at those of the service.
    return isAwaited(
      tasks
        .filter((one) => one.task.serviceId === serviceId)
        .map((assigned) => ({ assigned, facts: this.factsOf(assigned.task.id) })),
      remoteTasks.flatMap((some) => some.filter((one) => one.serviceId === serviceId)),
    );
  }

  async #inForceOrLate(msMax: number): Promise<void> {
    const timeout = Promise.withResolvers<void>();
    const cancel = this.#options.clock.after(msMax, timeout.resolve, true);
    const applied = this.#network.sync().catch((error: unknown) => this.#notApplied(error));
    await Promise.race([applied, timeout.promise]);
    cancel();
  }

  /** Resolves when names, ports and routes match the assignment, except for some ports or links. */
  async whenApplied(): Promise<void> {
    // Changes of one turn of the event loop are applied together.
    await new Promise<void>((resolve) => this.#options.defer(resolve));
    await this.#network.ready().catch((error: unknown) => {
      if (!isPartialError(error)) throw error;
    });
  }

  /** It is running, but does not listen yet, and other nodes should not send it connections. */
  isWarmingUp(containerId: string): boolean {
    return this.#warmUps.has(containerId) && (this.#objects.nodes?.length ?? 0) > 1;
  }

  /** It listens on the ports of its routes. */
  noteListening(containerId: string): void {
    this.#warmUps.end(containerId);
    this.networkChanged();
  }

  /** Like `release`, unless another container uses the namespace. If it fails, the namespace goes with the task. */
  async disconnect(assigned: AssignedTask): Promise<void> {
    const { id, containerId } = assigned.task;
    const usesIt = (other: AssignedTask): boolean =>
      other.task.id !== id && namespaceOwner(other, this.#objects)?.task.id === id;
    if (!this.#namespaces.has(containerId) || this.#objects.tasks.some(usesIt)) return;
    await this.release(assigned).catch((error: unknown) => this.#namespaceStays(containerId, error));
  }

  /** Removes the namespace and its links. */
  async release(assigned: AssignedTask): Promise<void> {
    const { containerId } = assigned.task;
    this.#warmUps.end(containerId);
    if (!this.#namespaces.delete(containerId)) return;
    try {
      // The network state changes before the namespace is removed: a run in between would fail because
      // the namespace is missing.
      await this.sync();
      // Another container has joined it meanwhile.
      if (this.#namespaces.has(containerId)) return;
      await this.#macvlan.disconnect(assigned, this.#objects);
      await this.#options.net.removeNamespace(containerId);
    } catch (error) {
      // It still has to be removed, so keep it for the next attempt.
      this.#namespaces.add(containerId);
      throw error;
    }
  }

  /** Nothing of the task is left. */
  forget(taskId: string): void {
    this.#network.retry(taskId);
    this.#files
      .removeUnused(this.#objects.tasks.filter((one) => one.task.id !== taskId))
      .catch((error: unknown) => this.#options.log.warn('agent.files-stay', { error: String(error) }));
  }

  /** Updates names and ports after a container started or stopped; nobody waits for it. */
  networkChanged(): void {
    this.#options.onChange();
    this.#network.changed((error) => this.#notApplied(error));
  }

  /** Applies the network. Errors are logged here, and reported to the tasks that need it when they start. */
  async sync(): Promise<void> {
    await this.#network.sync().catch((error: unknown) => this.#notApplied(error));
  }

  /**
   * Removes namespaces that a crash left without a container. In: the containers that will still be created.
   */
  removeStrayNamespaces(known: ReadonlySet<string>): void {
    const { engine, log } = this.#options;
    for (const id of [...this.#namespaces].filter(
      (one) => !known.has(one) && engine.containers.get(one) === null,
    )) {
      log.info('agent.remove-stray-namespace', { container: id });
      this.removeNamespace(id).catch((error: unknown) => this.#namespaceStays(id, error));
    }
  }

  /** For a container without a known task. */
  async removeNamespace(containerId: string): Promise<void> {
    this.#namespaces.delete(containerId);
    await this.#options.net.removeNamespace(containerId);
  }

  /** Finishes what is under way, and then leaves the network alone. */
  async close(): Promise<void> {
    await this.#network.close();
  }

  #specOf(assigned: AssignedTask, networkPath: string | null): ContainerSpec {
    const { hostname, hostNames } = this.#options;
    const spec = containerSpecOf(assigned, {
      assignment: this.#objects,
      networkPath,
      hostname,
      ...hostNames(),
      filesPath: (digest) => this.#files.pathOf(digest),
    });
    if (spec !== null) return spec;
    throw new AppError({
      code: 'AGENT_NO_DEFINITION',
      message: `${assigned.task.containerName}: its definition is no longer stored`,
      hint: 'run `up` again',
    });
  }

  /** Creates the container's network namespace if needed; null: it uses the host's. */
  async #ensureNamespace(assigned: AssignedTask): Promise<string | null> {
    const owner = namespaceOwner(assigned, this.#objects);
    if (owner === null) return null;
    const { path, isNew } = await this.#options.net.createNamespace(owner.task.containerId);
    if (isNew || !this.#namespaces.has(owner.task.containerId)) {
      this.#namespaces.add(owner.task.containerId);
      this.networkChanged();
    }
    return path;
  }

  factsOf(taskId: string): TaskFacts {
    const health = this.#containerOf(taskId)?.health ?? 'none';
    return {
      isRunning: this.#isServing(taskId) && !this.#warmUps.has(this.#containerIds.get(taskId) ?? ''),
      isHealthy: health === 'healthy' || health === 'none',
      hasEnded: this.#options.hasGivenUp(taskId),
      isWaiting: this.#options.isRestartPending(taskId),
    };
  }

  /** Whether another container of its service can take the connections meanwhile. */
  #hasServingSibling({ id, serviceId }: TaskObject): boolean {
    const routes = this.#objects.routed?.find((one) => one.serviceId === serviceId)?.routes ?? [];
    return routes.some(({ servers }) =>
      servers.some((one) => one.taskId !== id && one.state === 'serving'),
    );
  }

  #isServing(taskId: string): boolean {
    const container = this.#containerOf(taskId);
    return container !== null && isUp(container) && !this.#withdrawn.has(taskId);
  }

  #containerOf(taskId: string): ReturnType<Engine['containers']['get']> {
    const containerId = this.#containerIds.get(taskId);
    return containerId === undefined ? null : this.#options.engine.containers.get(containerId);
  }

  /** Without the networks that only these tasks use. */
  #objectsWithout(taskIds: ReadonlySet<string>): NodeObjects {
    if (taskIds.size === 0) return this.#objects;
    const attached = new Set(
      this.#objects.tasks
        .filter(({ task }) => this.#namespaces.has(task.containerId) && !taskIds.has(task.id))
        .flatMap((one) => one.task.attachments.map((attachment) => attachment.networkId)),
    );
    return {
      ...this.#objects,
      networks: this.#objects.networks.filter((one) => attached.has(one.id)),
    };
  }

  #namespaceStays(container: string, error: unknown): void {
    this.#options.log.warn('agent.namespace-stays', { container, error: String(error) });
  }

  #notApplied(error: unknown): void {
    this.#options.log.error('agent.network-not-applied', { error: String(error) });
  }
}

/** During an upgrade, the managers may already support more than this node. */
function refuseNewer({ task, spec }: AssignedTask): void {
  const keys = spec === null ? [] : newerKeysOf(spec);
  if (keys.length === 0) return;
  throw new AppError({
    code: 'AGENT_OUTDATED',
    message: `${task.containerName} needs a newer version of Flotilla on its node, for ${keys.join(', ')}`,
    hint: 'upgrade the node: see docs/upgrading.md',
  });
}
