import { allOf, get } from '../../src/cluster/state/view.ts';
import type { Service } from './application.ts';
import type { Cluster } from './cluster.ts';
import type { Container, Directory, Machine, Witness } from './machine.ts';
import type { Entry } from './memory-files.ts';
import { epochMs } from './process.ts';
import type { World } from './world.ts';

/** A node is Ready this long after it runs again. */
export const readyMs = 5_000;

/** The last entry that a slot of a service wrote into a mount. */
export type Write = {
  readonly by: Container;
  readonly into: Omit<Directory, 'entries'>;
  readonly entry: Entry;
};

type Finish = { readonly by: Container; readonly atMs: number; isKnown: boolean };

/** What a backup can know. */
export type Knowledge = {
  readonly writes: ReadonlyMap<string, Write>;
  readonly finishes: readonly Finish[];
};

/** Judges by what happens on the machines and by what the operator asked for. It only reads states from the store. */
export class Oracle implements Witness {
  /** These have a volume of their own on each machine. */
  readonly globalServices = new Set<string>();
  readonly #world: World;
  readonly #writes = new Map<string, Write>();
  /** By the name and the epoch of a volume: the containers that have started on it. */
  readonly #writers = new Map<string, readonly Container[]>();
  readonly #finishes = new Map<string, Finish>();
  readonly #images = new Map<string, Container>();
  /** What the operator has given up. Containers on nodes that don't know yet may still write there. */
  #givenUp: readonly ((write: Write) => boolean)[] = [];
  /** By service: an older version may open the data of versions up to this one. */
  readonly #rollbacks = new Map<string, number>();

  #mayRerun = false;

  constructor(world: World) {
    this.#world = world;
  }

  started(container: Container, directories: readonly Directory[]): void {
    this.#checkImage(container);
    this.#checkJob(container);
    for (const { entries, ...into } of directories) {
      const { nowMs } = this.#world;
      const write = {
        by: container,
        into,
        entry: { name: `${container.id}-${nowMs}`, modifiedMs: epochMs + nowMs },
      };
      if (into.kind === 'volume' && !this.globalServices.has(container.service))
        this.#checkWriters(container, into.source);
      if (this.#isGivenUp(write)) continue;
      const key = `${container.service} ${container.slot} ${into.target} ${into.source}`;
      const last = this.#writes.get(key);
      if (last !== undefined && !this.#isGivenUp(last)) this.#checkData(container, last, entries);
      entries.add(write.entry);
      this.#writes.set(key, write);
    }
  }

  finished(container: Container): void {
    this.#finishes.set(jobKey(container), { by: container, atMs: this.#world.nowMs, isKnown: false });
  }

  /** Out: takes it back, for a command that was refused. */
  giveUp(isMeant: (write: Write) => boolean): () => void {
    this.#givenUp = [...this.#givenUp, isMeant];
    return () => void (this.#givenUp = this.#givenUp.filter((one) => one !== isMeant));
  }

  /** Gives up what has been written so far. */
  forget(isMeant: (write: Write) => boolean): void {
    for (const [key, write] of this.#writes) if (isMeant(write)) this.#writes.delete(key);
  }

  /** The last writes, without those that the operator has given up. */
  wantedWrites(): Write[] {
    return [...this.#writes.values()].filter((one) => !this.#isGivenUp(one));
  }

  allowRollback({ name, version }: Pick<Service, 'name' | 'version'>): void {
    this.#rollbacks.set(name, Math.max(version, this.#rollbacks.get(name) ?? 0));
  }

  allowRerun({ name }: Service): void {
    for (const [key, { by }] of this.#finishes) if (by.service === name) this.#finishes.delete(key);
  }

  /** Jobs may run any number of times. Out: takes it back. */
  allowReruns(): () => void {
    this.#mayRerun = true;
    return () => {
      this.#mayRerun = false;
      this.#finishes.clear();
    };
  }

  knowledge(): Knowledge {
    return {
      writes: new Map(this.#writes),
      finishes: [...this.#finishes.values()].filter((one) => one.isKnown),
    };
  }

  /** A restore asks for the state of the backup, except for what the surviving containers have. */
  restored(known: Knowledge, surviving: readonly Container[]): void {
    for (const [key, { by }] of this.#writes) {
      if (surviving.some((one) => one.id === by.id)) continue;
      const then = known.writes.get(key)?.by;
      if (then?.machine !== by.machine || then.epoch !== by.epoch) this.#writes.delete(key);
      else if (then.id !== by.id) this.allowRollback({ name: by.service, version: by.version });
    }
    for (const [key, finish] of this.#finishes)
      if (!known.finishes.includes(finish)) this.#finishes.delete(key);
  }

  /** Call this regularly. */
  watch(cluster: Cluster): void {
    for (const machine of cluster.machines) {
      const status = cluster.nodeOf(machine)?.status;
      if (cluster.inTouchMs(machine) > readyMs && status !== undefined && status !== 'ready')
        this.#world.fail(
          'ready',
          `${machine.name} is ${status}, although it and the leader have run for 5 s`,
        );
    }
    // A job whose node is lost before it can tell anybody has to run again.
    for (const finish of this.#finishes.values())
      finish.isKnown ||=
        this.#world.nowMs - finish.atMs > 500 && cluster.inTouchMs(finish.by.machine) > readyMs;
  }

  /** After exit code 0: these services run as the file says. Nodes that are out of touch may have more containers. */
  checkRunning(
    cluster: Cluster,
    services: readonly Pick<Service, 'name' | 'version' | 'replicas'>[],
    epoch: number,
  ): void {
    const machines = [...cluster.machines];
    // The leader needs this long to notice a power cut, and a success that it has stored meanwhile stands.
    if (machines.some((one) => this.#world.nowMs - one.cutMs < 3_500)) return;
    const isInTouch = (machine: Machine): boolean => cluster.inTouchMs(machine) > readyMs + 2_000;
    const view = cluster.store.log.view();
    // The restart policy ends a container that stays unhealthy. Like one that crashes, it was started.
    const restarting = allOf(view, 'task')
      .filter((one) => one.status.state === 'restarting')
      .map((one) => one.containerId);
    const pausing = machines
      .flatMap((one) => one.endedUnhealthy)
      .filter((one) => restarting.includes(one.id));
    for (const { name, version, replicas } of services) {
      const running = machines
        .flatMap((one) => one.runningContainers)
        .filter((one) => one.service === name);
      const isWanted = (one: Container): boolean => one.version === version && one.epoch === epoch;
      const certain = running.filter((one) => isInTouch(one.machine));
      // A drain starts the replacement of a container first.
      const staying = certain.filter((one) => replicas === 0 || !cluster.isDrained(one.machine));
      const started = [...running, ...pausing.filter((one) => one.service === name)];
      // A replica whose data is on a lost node follows later, if another one runs.
      const waiting = allOf(view, 'task').filter(
        (one) =>
          one.serviceName === name &&
          one.desired !== 'removed' &&
          get(view, 'node', one.nodeId ?? '')?.status === 'down',
      );
      const least = Math.max(
        Math.min(1, replicas),
        replicas - new Set(waiting.map((one) => one.slot)).size,
      );
      this.#world.count('checks of exit 0');
      if (
        started.filter(isWanted).length >= least &&
        staying.length <= replicas &&
        certain.every(isWanted)
      )
        continue;
      const found = running.map((one) => `version ${one.version} on ${one.machine.name}`).join(', ');
      this.#world.fail(
        'exit 0',
        `${name} should run ${replicas} × version ${version}, but runs: ${found || 'nothing'}`,
      );
    }
  }

  #checkWriters(container: Container, volume: string): void {
    const key = `${volume} ${container.epoch}`;
    const running = (this.#writers.get(key) ?? []).filter(({ id, machine }) =>
      machine.runningContainers.some((one) => one.id === id),
    );
    this.#writers.set(key, [...running, container]);
    this.#world.count('checks of writers');
    const other = running.find((one) => one.machine !== container.machine);
    if (other !== undefined)
      this.#world.fail(
        'two writers',
        `${container.machine.name} starts a writer of volume ${volume} while ${other.machine.name} runs one`,
      );
  }

  #checkData(container: Container, { by, into, entry }: Write, entries: ReadonlySet<Entry>): void {
    const what = `${into.kind} ${into.source || into.target}`;
    const { service, slot, machine, version } = container;
    this.#world.count('checks of data');
    if (!entries.has(entry))
      this.#world.fail(
        'data',
        `${service}.${slot} starts on ${machine.name} without what it wrote into ${what} on ${by.machine.name}`,
      );
    else if (version < by.version && by.version > (this.#rollbacks.get(service) ?? 0))
      this.#world.fail(
        'downgrade',
        `${service}.${slot} starts version ${version} on ${what}, which version ${by.version} has opened`,
      );
  }

  #checkJob(container: Container): void {
    const finish = this.#finishes.get(jobKey(container));
    for (const [key, { by }] of this.#finishes)
      if (by.service === container.service) this.#finishes.delete(key);
    if (this.#mayRerun || finish?.isKnown !== true || finish.by.version !== container.version) return;
    const { service, machine } = container;
    this.#world.fail(
      'job',
      `${service} has finished on ${finish.by.machine.name}, and runs again on ${machine.name}`,
    );
  }

  #checkImage(container: Container): void {
    const first = this.#images.get(container.specHash) ?? container;
    this.#images.set(container.specHash, first);
    if (first.version === container.version) return;
    this.#world.fail(
      'digest',
      `one revision of ${first.service} has image ${first.version} on ${first.machine.name}, ` +
        `and image ${container.version} on ${container.machine.name}`,
    );
  }

  #isGivenUp(write: Write): boolean {
    return this.#givenUp.some((isMeant) => isMeant(write));
  }
}

function jobKey({ service, epoch }: Container): string {
  return `${service} ${epoch}`;
}
