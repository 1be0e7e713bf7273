import type { NodeObject } from '../../../model/objects.ts';
import type { TaskObject, TaskPort } from '../../../model/task-object.ts';
import { type NodeUse, plus } from '../../state/node-use.ts';
import type { PortBook } from '../port-book.ts';
import { useOfSlot } from './slot-use.ts';
import type { Candidate } from './types.ts';

type NodeLoadOptions = {
  readonly node: NodeObject;
  readonly ports: PortBook;
  /** Whether a task is about to give up a port, so that another one may be placed beside it. */
  readonly isPassingPort: (task: TaskObject) => boolean;
  /** The service's tasks on the node that use its resources. */
  readonly own: readonly TaskObject[];
  /** Tasks of the service that are being replaced. */
  readonly replaced: ReadonlySet<TaskObject>;
  /** With the tasks that were placed on it in this pass. */
  readonly use: NodeUse;
  /** Recent failures of the service on the node. */
  readonly failures: number;
  readonly kin: number;
};

/** The load of a node from the view of one service, kept up to date while the service's tasks are placed. */
export class NodeLoad {
  readonly node: NodeObject;
  readonly failures: number;
  readonly kin: number;
  readonly outgoing: number;
  readonly #replaced: ReadonlySet<TaskObject>;
  readonly #ports: PortBook;
  readonly #isPassingPort: NodeLoadOptions['isPassingPort'];
  #use: NodeUse;
  #used: { readonly ports: readonly TaskPort[]; readonly holders: Candidate['usedPorts'] } | null = null;
  #ownCount: number;

  constructor(options: NodeLoadOptions) {
    this.node = options.node;
    this.failures = options.failures;
    this.kin = options.kin;
    this.#replaced = options.replaced;
    this.outgoing = this.#outgoingAmong(options.own);
    this.#ports = options.ports;
    this.#isPassingPort = options.isPassingPort;
    this.#use = options.use;
    this.#ownCount = options.own.length;
  }

  get tasks(): number {
    return this.#use.tasks;
  }

  get free(): Candidate['free'] {
    return this.#freeBeside(this.#use);
  }

  get tasksOfService(): number {
    return this.#ownCount;
  }

  /** Counts another task of the service. `growth`: how much the use of its slot grows. */
  add(growth: NodeUse): void {
    this.#use = plus(this.#use, growth, 1);
    this.#ownCount += 1;
  }

  /** For a task that publishes these ports. `predecessors`: the tasks here that it replaces, so they don't count. */
  candidate(
    predecessors: readonly TaskObject[],
    serviceId: string,
    ports: readonly TaskPort[],
  ): Candidate {
    const free = plus(this.#use, useOfSlot(predecessors), -1);
    return {
      node: this.node,
      free: this.#freeBeside(free),
      usedPorts: this.#usedOf(serviceId, ports),
      tasks: free.tasks,
      tasksOfService: this.#ownCount - predecessors.length,
      outgoing: this.outgoing - this.#outgoingAmong(predecessors),
      failures: this.failures,
      kin: this.kin,
    };
  }

  #freeBeside({ nanoCpus, memoryBytes }: NodeUse): Candidate['free'] {
    return {
      nanoCpus: this.node.cpuCount * 1e9 - nanoCpus,
      memoryBytes: this.node.memoryBytes - memoryBytes,
    };
  }

  #outgoingAmong(tasks: readonly TaskObject[]): number {
    return tasks.filter((task) => this.#replaced.has(task)).length;
  }

  /** The same for all tasks of the service, because placing them allocates no port. */
  #usedOf(serviceId: string, ports: readonly TaskPort[]): Candidate['usedPorts'] {
    if (this.#used?.ports === ports) return this.#used.holders;
    // All tasks of a service share its published port.
    const filter = {
      exceptServiceId: serviceId,
      isMeant: (one: TaskObject) => one.desired !== 'removed' && !this.#isPassingPort(one),
    };
    const holders = new Map<string, string>();
    for (const port of ports) {
      const holder = this.#ports.holder(this.node.id, port, filter);
      if (holder !== undefined) holders.set(portText(port), holder.containerName);
    }
    this.#used = { ports, holders };
    return holders;
  }
}

export function portText(port: Pick<TaskPort, 'hostIp' | 'hostPort' | 'protocol'>): string {
  const isEvery = port.hostIp === '0.0.0.0' || port.hostIp === '';
  return `${isEvery ? '' : `${port.hostIp}:`}${port.hostPort}/${port.protocol}`;
}
