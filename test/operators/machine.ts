import type { Engine } from '../../src/engine/engine.ts';
import { type ContainerInfo, isUp } from '../../src/model/container.ts';
import { type FakeEngine, fakeEngine } from '../fakes/fake-engine.ts';
import { createFakeNet, type FakeNet } from '../fakes/fake-net.ts';
import { machinesByName, torn } from './directories.ts';
import { fakeExec } from './fake-exec.ts';
import { type Entry, removeTree } from './memory-files.ts';
import { epochMs, type Outage, Process } from './process.ts';
import type { Registry } from './registry.ts';
import { fakeTransfers } from './transfers.ts';
import { pick, type World } from './world.ts';

/** A container, as its machine and its image know it. `epoch`: see `Application`. */
export type Container = {
  readonly id: string;
  readonly machine: Machine;
  readonly service: string;
  readonly slot: string;
  readonly epoch: number;
  readonly version: number;
  readonly specHash: string;
};

/** A writable mount, and the entries that containers have written into it. */
export type Directory = {
  readonly kind: 'volume' | 'anonymous' | 'bind';
  /** What the file says: a volume's name, or a path; empty for an anonymous volume. */
  readonly source: string;
  readonly target: string;
  readonly entries: Set<Entry>;
};

export type Witness = {
  readonly started: (container: Container, directories: readonly Directory[]) => void;
  readonly finished: (container: Container) => void;
};

/** Hardware, kernel and disk: what outlives a daemon. */
export class Machine {
  readonly name: string;
  readonly nodeId: string;
  readonly address: string;
  readonly engine: FakeEngine;
  readonly net: FakeNet;
  /** The directories of bind mounts, by path. */
  readonly binds: Map<string, Set<Entry>> = new Map();
  /** Still copies, standby copies and files on their way into a volume, by path. */
  readonly copies: Map<string, Set<Entry>> = new Map();
  /** The daemon's process. */
  process: Process;
  readonly outage: Outage = { inUntilMs: 0, outUntilMs: 0 };
  /** Replaces the commands of fake-exec.ts. */
  exec?: Engine['containers']['exec'];
  /** Decides what a container does, instead of its image. One that `sickens` never becomes healthy. */
  behaviourOf?: (containerId: string) => string;
  bootCount = 1;
  /** Its kernel answers the pings of other nodes, from the first daemon of a boot on. */
  hasTunnels = false;
  /** When its containers have last lost their power. */
  cutMs: number = -Infinity;
  readonly #world: World;
  readonly #witness: Witness;
  readonly #signalled = new Set<string>();
  /** By container: when it is killed, unless the daemon renews its lease. */
  readonly #leases = new Map<string, number>();
  /** A volume that is removed and created again is another object, and empty. */
  readonly #volumes = new Map<object, Set<Entry>>();

  constructor(
    number: number,
    world: World,
    parts: { readonly registry: Registry; readonly witness: Witness },
  ) {
    this.name = `n${number}`;
    this.nodeId = `node${number}`.padEnd(25, '0');
    this.address = `192.0.2.${number}`;
    this.#world = world;
    this.#witness = parts.witness;
    this.process = new Process(world);
    this.engine = fakeEngine({
      clock: { nowMs: () => epochMs + Math.floor(world.nowMs) },
      registry: parts.registry,
      dataRoot: `/${this.name}/engine`,
    });
    machinesByName.set(this.name, this);
    this.net = createFakeNet({ overlay: { publicKey: Buffer.alloc(32, number).toString('base64') } });
  }

  get isRunning(): boolean {
    return this.process.state === 'running';
  }

  /** When its network works again in both directions, or has last begun to. */
  get onlineMs(): number {
    return Math.max(this.outage.inUntilMs, this.outage.outUntilMs);
  }

  get isOnline(): boolean {
    return this.onlineMs <= this.#world.nowMs;
  }

  canConnect(other: Machine): boolean {
    return other === this || (this.isOnline && other.isOnline);
  }

  get runningContainers(): readonly Container[] {
    return this.engine.containers
      .list()
      .filter(isUp)
      .map((one) => this.#containerOf(one));
  }

  /** Those that were unhealthy when they ended. */
  get endedUnhealthy(): readonly Container[] {
    return this.engine.containers
      .list()
      .filter((one) => !isUp(one) && one.health === 'unhealthy')
      .map((one) => this.#containerOf(one));
  }

  /** The engine for the current process: its calls take time, and never return once the process is dead. */
  slowEngine(ownTransfers: object = {}): Engine {
    const { engine, process } = this;
    const { containers, images } = engine;
    const slow =
      <A extends unknown[], R>(call: (...given: A) => Promise<R>, times: readonly number[]) =>
      async (...given: A): Promise<R> => {
        await process.clock.sleep(pick(this.#world.random, times));
        return call(...given);
      };
    const transfers = { ...fakeTransfers(this), ...ownTransfers };
    return {
      ...engine,
      writtenBytes: (ids) => engine.writtenBytes(ids),
      fileChanges: (id) => engine.fileChanges(id),
      // The simulated images have no files.
      withImageFiles: async () => undefined,
      volumes: { ...engine.volumes, transfers: async () => transfers },
      images: { ...images, pull: slow(images.pull, [50, 400]) },
      containers: {
        ...containers,
        create: slow(containers.create, [10, 60]),
        start: slow((id: string) => this.#start(id), [5, 30]),
        stop: (id, options) => {
          this.#signalled.add(id);
          return slow(containers.stop, [5, 50, 1_000])(id, options);
        },
        remove: slow(containers.remove, [5, 30]),
        exec: this.exec ?? fakeExec(this, this.#world),
        renewLeases: (byId) => this.#renewLeases(byId),
        onEvent: (listener) => containers.onEvent((event) => process.handle(() => listener(event))),
      },
    };
  }

  /** A step with files, which takes time, and never ends once the daemon's process is dead. */
  work(step: string, signal?: AbortSignal): Promise<void> {
    this.#world.detail(`${this.name} ${step}`);
    return this.process.clock.sleep(pick(this.#world.random, [5, 50, 200]), signal);
  }

  cutPower(): void {
    this.process.kill({ hasPower: false });
    this.bootCount += 1;
    this.hasTunnels = false;
    this.#leases.clear();
    this.cutMs = this.#world.nowMs;
    for (const { id } of this.runningContainers) this.engine.exit(id, 255);
    void this.net.purge();
    void removeTree(`/${this.name}/run`);
  }

  #renewLeases(byId: ReadonlyMap<string, { ms: number; keepsEarlierEnd: boolean }>): void {
    const { scheduler, nowMs } = this.#world;
    const watch = (id: string): void => {
      const dueMs = this.#leases.get(id);
      if (dueMs === undefined) return;
      if (dueMs > this.#world.nowMs)
        return void scheduler.at(this.#world.nowMs + 2_000, () => watch(id));
      this.#leases.delete(id);
      if (this.engine.containers.get(id) !== null) this.engine.exit(id, 137);
    };
    for (const id of this.#leases.keys()) if (!byId.has(id)) this.#leases.delete(id);
    for (const [id, { ms, keepsEarlierEnd }] of byId) {
      if (!['running', 'paused', 'stopping'].includes(this.engine.containers.get(id)?.state)) continue;
      const formerMs = this.#leases.get(id) ?? Infinity;
      this.#leases.set(id, Math.min(nowMs + ms, keepsEarlierEnd ? formerMs : Infinity));
      if (formerMs === Infinity) scheduler.at(nowMs + 2_000, () => watch(id));
    }
  }

  async #start(id: string): Promise<ContainerInfo> {
    const before = this.engine.containers.get(id);
    if (before !== null && isUp(before)) return before;
    this.#signalled.delete(id);
    const directories = await this.directoriesOf(id);
    if (directories.some((one) => one.entries.has(torn)))
      this.#world.fail('restore', `${before?.name} starts on files whose download has not ended`);
    const info = await this.engine.containers.start(id);
    const container = this.#containerOf(info);
    this.#world.detail(
      `${this.name} starts ${info.name} ${id.slice(0, 6)}, version ${container.version}`,
    );
    this.#witness.started(container, directories);
    this.#behave(info, container);
    return info;
  }

  #behave({ id, pid, labels, health }: ContainerInfo, container: Container): void {
    const { engine } = this;
    const later = (ms: number, run: () => void): void =>
      void this.#world.scheduler.after(ms, () => engine.containers.get(id)?.pid === pid && run());
    const behaviour = this.behaviourOf?.(id) ?? labels['behaviour'];
    if (behaviour === 'crashes') return later(150, () => engine.exit(id, 1));
    if (behaviour === 'crashes-late') return later(2_500, () => engine.exit(id, 1));
    if (behaviour === 'finishes')
      return later(300, () => {
        // Exit code 0 after SIGTERM doesn't mean that the work is done.
        if (!this.#signalled.has(id)) this.#witness.finished(container);
        engine.exit(id, 0);
      });
    if (health === 'none') return;
    if (behaviour === 'sickens') return later(1_000, () => engine.setHealth(id, 'unhealthy'));
    if (behaviour === 'migrates') later(1_000, () => engine.setHealth(id, 'unhealthy'));
    later(behaviour === 'migrates' ? 4_000 : 200, () => engine.setHealth(id, 'healthy'));
  }

  async directoriesOf(id: string): Promise<Directory[]> {
    const found: Directory[] = [];
    for (const mount of this.engine.containers.mounts(id)) {
      if (mount.kind === 'bind' && !mount.readOnly) {
        const entries = this.binds.get(mount.source) ?? new Set();
        this.binds.set(mount.source, entries);
        // A relative path means the same data, from whichever directory it is deployed.
        const source = mount.source.replace(/^\/srv\/\w+/, '.');
        found.push({ kind: 'bind', source, target: mount.target, entries });
      } else if (mount.kind === 'volume' && !mount.readOnly) {
        const entries = await this.entriesOf(mount.volumeName);
        const source = mount.volumeName.startsWith('anonymous-') ? '' : mount.volumeName;
        found.push({
          kind: source === '' ? 'anonymous' : 'volume',
          source,
          target: mount.target,
          entries,
        });
      }
    }
    return found;
  }

  async entriesOf(name: string): Promise<Set<Entry>> {
    const volume = (await this.engine.volumes.get(name)) ?? {};
    const entries = this.#volumes.get(volume) ?? new Set();
    this.#volumes.set(volume, entries);
    return entries;
  }

  async setEntries(name: string, entries: Set<Entry>): Promise<void> {
    this.#volumes.set((await this.engine.volumes.get(name)) ?? {}, entries);
  }

  /** What is in the volumes that exist now. */
  async volumeEntries(): Promise<Entry[]> {
    const volumes = await this.engine.volumes.list();
    const entries = await Promise.all(volumes.map(({ name }) => this.entriesOf(name)));
    return entries.flatMap((one) => [...one]);
  }

  /** Whether a container has written this entry here, or a move has brought it. */
  has({ by, entry }: { readonly by: Container; readonly entry: Entry }): boolean {
    return by.machine === this || [...this.#volumes.values()].some((entries) => entries.has(entry));
  }

  #containerOf({ id, labels }: ContainerInfo): Container {
    return {
      id,
      machine: this,
      service: labels['com.docker.compose.service'] ?? '',
      slot: labels['com.docker.compose.container-number'] ?? '',
      epoch: Number(labels['epoch']),
      version: Number(labels['version']),
      specHash: labels['com.docker.compose.config-hash'] ?? '',
    };
  }
}
