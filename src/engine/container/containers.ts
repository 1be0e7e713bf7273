import { AppError, isAppError } from '../../base/app-error.ts';
import type { ContainerEvent, ContainerInfo } from '../../model/container.ts';
import type { ContainerSpec } from '../../model/container-spec.ts';
import { cgroupProcesses } from '../../os/cgroup.ts';
import { readCounters } from '../../os/isolation/cgroup-counters.ts';
import { expectCgroupMove } from '../../os/cgroup-move.ts';
import { cgroupUsage, heldMemory, networkUsage } from '../../os/cgroup-usage.ts';
import { appendTextSync, makeDirSync, rewriteInPlace, replaceFileSync } from '../../os/sync-files.ts';
import { hasUnread, isListening, isServing, listeningPorts } from '../../os/server-sockets.ts';
import type { Containers } from '../engine.ts';
import { ownRecords } from '../logs/log-format.ts';
import { readLogs } from '../logs/log-reader.ts';
import { adopt } from './adopt.ts';
import { attachToContainer } from './attach.ts';
import { openContainerFiles, packContainer, userOfContainer } from './container-files.ts';
import { ContainerRuns } from './container-runs.ts';
import { checkContainerName, createContainer, restoreSecrets } from './create.ts';
import type { EngineContext } from './engine-context.ts';
import { ExecEndings } from './exec-endings.ts';
import { Freezes } from './freezes.ts';
import { openStoppedRoot } from './stopped-root.ts';
import { keyedLock } from './keyed-lock.ts';
import { leasesOf } from './leases.ts';
import { rootfsOf, imageMountsOf, infoOf, isRunning, mountsVolume } from './managed-container.ts';
import type { ManagedContainer } from './managed-container.ts';
import { canLaunchEarly, prepareEarly } from './prepare-early.ts';
import { normalizePath } from './process.ts';
import { removeContainer } from './remove.ts';
import { setResources } from './set-resources.ts';
import { encodeSpec } from './stored-spec.ts';
import { keepPruning, readPreviousLogs } from '../logs/previous-logs.ts';

/**
 * The containers of one node. Operations on the same container run one at a time, except for reading, `exec`
 * and `kill`.
 * NOTE: the operations are properties, not methods, so that a copy of the object has them.
 */
export class NodeContainers implements Containers {
  readonly #context: EngineContext;
  readonly #entries: Map<string, ManagedContainer>;
  readonly #locked = keyedLock();
  readonly #listeners = new Set<(event: ContainerEvent) => void>();
  readonly #names = new Set<string>();
  readonly #runs: ContainerRuns;
  readonly #endings: ExecEndings;
  readonly #freezes: Freezes;
  readonly #stopPruning: () => void;
  readonly renewLeases: Containers['renewLeases'];

  private constructor(context: EngineContext, entries: Map<string, ManagedContainer>) {
    this.#context = context;
    this.#entries = entries;
    this.#endings = new ExecEndings(context);
    this.#freezes = new Freezes({ endings: this.#endings, context, entries, locked: this.#locked });
    this.renewLeases = leasesOf(context, entries);
    this.#stopPruning = keepPruning(context.layout.previousLogs, context, () =>
      this.list().map(({ id }) => context.layout.log(id)),
    );
    this.#runs = new ContainerRuns({
      context,
      entries,
      locked: this.#locked,
      freezes: this.#freezes,
      emit: (event) => this.#emit(event),
    });
  }

  /**
   * Adopts the containers that exist. In: `entries`, an empty map, which always has the current containers.
   */
  static async open(
    context: EngineContext,
    entries: Map<string, ManagedContainer>,
  ): Promise<NodeContainers> {
    for (const [id, container] of await adopt(context)) entries.set(id, container);
    const containers = new NodeContainers(context, entries);
    for (const container of entries.values()) containers.#names.add(container.spec.name);
    containers.#freezes.thawAbandoned();
    containers.#runs.open();
    return containers;
  }

  /** Stops watching the containers and leaves them running. */
  readonly close = async (): Promise<void> => {
    this.#listeners.clear();
    this.#stopPruning();
    await this.#runs.close();
    await this.#endings.close();
    for (const one of this.#context.runtimes.all()) one.program.close();
  };

  readonly create: Containers['create'] = (id, spec) =>
    this.#locked(id, async () => {
      const existing = this.#entries.get(id);
      if (existing === undefined) return await this.#createNew(id, spec);
      restoreSecrets(this.#context, existing, spec);
      return infoOf(existing);
    });

  async #createNew(id: string, spec: ContainerSpec): Promise<ContainerInfo> {
    this.#takeName(spec.name);
    try {
      const container = await createContainer(this.#context, id, spec, {
        begin: async (made) => {
          this.#entries.set(id, made);
          if (!canLaunchEarly(made)) await prepareEarly(this.#context, made);
          else await this.#runs.launch(made, (state) => (made.state = state)).catch(leaveToStart);
        },
        forget: () => this.#entries.delete(id),
        isOwned: (name) =>
          [...this.#entries.values()].some((one) => one.state.anonymousVolumes.includes(name)),
      });
      this.#emit({ kind: 'created', containerId: id, timeMs: container.state.createdMs });
      return infoOf(container);
    } catch (error) {
      this.#entries.delete(id);
      this.#names.delete(spec.name);
      throw error;
    }
  }

  readonly launch: Containers['launch'] = (id) =>
    this.#locked(id, () => this.#runs.ensureLaunched(this.#need(id)));

  readonly start: Containers['start'] = (id) => this.#locked(id, () => this.#runs.start(this.#need(id)));

  readonly expectStart = (): void => void expectCgroupMove(this.#context.cgroups);

  readonly stop: Containers['stop'] = (id, options) =>
    this.#locked(id, () => this.#runs.stop(this.#need(id), options));

  readonly setPaused: Containers['setPaused'] = (id, isPaused) =>
    this.#locked(id, () => Promise.resolve(this.#runs.setPaused(this.#need(id), isPaused)));

  readonly whileFrozen: Containers['whileFrozen'] = (ids, msMax, work) =>
    this.#freezes.during(ids, msMax, work);

  readonly kill: Containers['kill'] = async (id, signal) => this.#runs.kill(this.#need(id), signal);

  readonly remove: Containers['remove'] = (id, { force, volumes, keepsLogAs }) =>
    this.#locked(id, async () => {
      const container = this.#entries.get(id);
      if (container === undefined) return;
      if (isRunning(container) && !force)
        throw new AppError({
          code: 'ENGINE_CONTAINER_RUNNING',
          message: `container ${container.spec.name} is running`,
          fact: { kind: 'container-running', name: container.spec.name },
          hint: 'stop it first, or force the removal',
        });
      this.#runs.unwatch(container);
      await removeContainer(this.#context, container, {
        volumes,
        keepsLogAs,
        end: () => this.#runs.end(container),
        forget: () => {
          this.#entries.delete(id);
          this.#names.delete(container.spec.name);
        },
        onGone: () =>
          this.#emit({ kind: 'removed', containerId: id, timeMs: this.#context.clock.nowMs() }),
        userOf: (name) => [...this.#entries.values()].find((one) => mountsVolume(one, name)),
        secretsLeft: () =>
          [...this.#entries.values()].some((one) => one.spec.files.some((file) => file.isSecret)),
      });
    });

  readonly previousLogs: Containers['previousLogs'] = (projectName, range) =>
    readPreviousLogs(this.#context.layout.previousLogs, projectName, range);

  readonly list: Containers['list'] = () =>
    [...this.#entries.values()]
      .filter((one) => one.state.phase === 'ready')
      .map(infoOf)
      .sort((a, b) => a.createdMs - b.createdMs || (a.id < b.id ? -1 : 1));

  readonly get: Containers['get'] = (id) => {
    const container = this.#entries.get(id);
    return container === undefined || container.state.phase !== 'ready' ? null : infoOf(container);
  };

  readonly spec: Containers['spec'] = (id) => this.#entries.get(id)?.spec ?? null;

  readonly mounts: Containers['mounts'] = (id) => {
    const container = this.#entries.get(id);
    return container === undefined ? [] : [...container.spec.mounts, ...imageMountsOf(container)];
  };

  readonly onEvent: Containers['onEvent'] = (listener) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  readonly exec: Containers['exec'] = async (id, options) =>
    await this.#freezes.exec(this.#need(id), options);

  readonly files: Containers['files'] = (id) =>
    openContainerFiles(this.#need(id), () =>
      this.#locked(id, () => openStoppedRoot(this.#context, this.#need(id))),
    );

  readonly pack: Containers['pack'] = (id) => packContainer(this.#context, this.#need(id));

  readonly withRoot: Containers['withRoot'] = (id, work) =>
    this.#locked(id, async () => work(await this.#context.rootfs.mount(id, rootfsOf(this.#need(id)))));

  readonly user: Containers['user'] = (id) =>
    this.#locked(id, () => userOfContainer(this.#context, this.#need(id)));

  readonly attach: Containers['attach'] = (id) =>
    attachToContainer(this.#context, this.#need(id), (done) => this.#runs.onEnd(id, done));

  readonly logs: Containers['logs'] = (id, options) => {
    const { spec } = this.#need(id);
    return readLogs(
      {
        path: this.#context.layout.log(id),
        hasLog: spec.logging.driver !== 'none',
        hasEnded: () => !isRunning(this.#need(id)),
        onEnd: (done) => this.#runs.onEnd(id, done),
      },
      options,
    );
  };

  readonly addToLog: Containers['addToLog'] = (id, lines) => {
    const { layout, clock } = this.#context;
    if (lines.length === 0 || this.#need(id).spec.logging.driver === 'none') return;
    makeDirSync(layout.logs(id));
    appendTextSync(layout.log(id), ownRecords(new Date(clock.nowMs()).toISOString(), lines));
  };

  readonly rename: Containers['rename'] = (id, name) =>
    this.#locked(id, async () => {
      const container = this.#need(id);
      if (container.spec.name === name) return;
      checkContainerName(name);
      this.#takeName(name);
      const oldName = container.spec.name;
      this.#names.delete(oldName);
      container.spec = { ...container.spec, name };
      const path = this.#context.layout.spec(id);
      replaceFileSync(path, encodeSpec(container.spec));
      this.#context.disk.add([path]);
      this.#emit({ kind: 'renamed', containerId: id, timeMs: this.#context.clock.nowMs(), oldName });
    });

  readonly processes: Containers['processes'] = (id) => {
    const { cgroups, layout } = this.#context;
    return isRunning(this.#need(id)) ? cgroupProcesses(cgroups, layout.cgroup(id)) : [];
  };

  readonly usage: Containers['usage'] = (id) => {
    const pid = this.get(id)?.pid ?? null;
    if (pid === null) return null;
    const { cgroups, layout } = this.#context;
    return { ...cgroupUsage(cgroups, layout.cgroup(id)), network: networkUsage(pid) };
  };

  readonly counters: Containers['counters'] = (id) => {
    const pid = this.get(id)?.pid ?? null;
    const { cgroups, layout, clock } = this.#context;
    return pid === null
      ? null
      : { timeMs: clock.nowMs(), ...readCounters(cgroups, layout.cgroup(id), pid) };
  };

  readonly memory: Containers['memory'] = () =>
    heldMemory(this.#context.cgroups, this.#context.layout.cgroupParent);

  readonly isListening: Containers['isListening'] = (id, port) => {
    const pid = this.get(id)?.pid ?? null;
    return pid !== null && isListening(pid, port);
  };

  readonly listeningPorts: Containers['listeningPorts'] = (id) => {
    const pid = this.get(id)?.pid ?? null;
    return pid === null ? { open: [], local: [] } : listeningPorts(pid);
  };

  readonly isServing: Containers['isServing'] = (id) => {
    const pid = this.get(id)?.pid ?? null;
    return pid !== null && isServing(pid);
  };

  readonly hasUnread: Containers['hasUnread'] = (id) => {
    const pid = this.get(id)?.pid ?? null;
    return pid !== null && hasUnread(pid);
  };

  readonly setResources: Containers['setResources'] = (id, limits) =>
    this.#locked(id, () => setResources(this.#context, this.#need(id), limits));

  readonly paths: Containers['paths'] = (id) => {
    const { layout } = this.#context;
    const injected = this.#need(id).spec.files.map(({ target, isSecret }, index) => {
      const path = isSecret ? layout.secret(id, index) : layout.file(id, index);
      return [normalizePath(target), path] as const;
    });
    return { log: layout.log(id), injected: Object.fromEntries(injected) };
  };

  readonly rewriteFile: Containers['rewriteFile'] = async (id, target, content) => {
    const container = this.#need(id);
    const { spec } = container;
    const path = normalizePath(target);
    const index = spec.files.findIndex((file) => normalizePath(file.target) === path);
    const file = spec.files[index];
    if (file === undefined)
      throw new AppError({
        code: 'ENGINE_CONTAINER_SPEC',
        message: `container ${spec.name} has no injected file ${target}`,
      });
    // A secret that a reboot has removed gets its content from `restoreSecrets`.
    if (container.missingSecrets.includes(file.target)) return;
    const { layout } = this.#context;
    rewriteInPlace(file.isSecret ? layout.secret(id, index) : layout.file(id, index), content);
    const files = spec.files.map((one, at) => (at === index ? { ...one, content } : one));
    container.spec = { ...spec, files };
  };

  /** Errors: ENGINE_CONTAINER_UNKNOWN. */
  #need(id: string): ManagedContainer {
    const container = this.#entries.get(id);
    if (container === undefined)
      throw new AppError({
        code: 'ENGINE_CONTAINER_UNKNOWN',
        message: `there is no container ${id.slice(0, 12)}`,
      });
    return container;
  }

  /** Errors: ENGINE_CONTAINER_NAME. */
  #takeName(name: string): void {
    if (this.#names.has(name))
      throw new AppError({
        code: 'ENGINE_CONTAINER_NAME',
        message: `the name ${name} is used by another container on this node`,
        hint: 'remove that container, or choose another container_name',
      });
    this.#names.add(name);
  }

  #emit(event: ContainerEvent): void {
    for (const listener of this.#listeners) {
      try {
        listener(event);
      } catch (error) {
        this.#context.log.error('engine.listener', { error: String(error), event: event.kind });
      }
    }
  }
}

/** A container may only be there for its files, or get its program by `cp`: the start reports what is missing. */
function leaveToStart(error: unknown): void {
  const isOfFiles = ['ENGINE_COMMAND_NOT_FOUND', 'ENGINE_USER_UNKNOWN', 'ENGINE_GROUP_UNKNOWN'];
  if (!isAppError(error) || !isOfFiles.includes(error.code)) throw error;
}
