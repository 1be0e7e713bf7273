import type { NodeObject } from '../../../model/objects.ts';
import type { TaskObject, TaskPort } from '../../../model/task-object.ts';
import { noUse, type NodeUse, useOf } from '../../state/node-use.ts';
import type { View } from '../../state/view.ts';
import type { PortBook } from '../port-book.ts';
import type { Candidate } from './types.ts';

type NodeLoadOptions = {
  readonly view: View;
  readonly node: NodeObject;
  readonly ports: PortBook;
  readonly own: readonly TaskObject[];
  readonly placed: readonly TaskObject[];
  /** Recent failures of the service on the node. */
  readonly failures: number;
};

/** The load of a node from the view of one service, kept up to date while the service's tasks are placed. */
export class NodeLoad {
  readonly #node: NodeObject;
  readonly #ports: PortBook;
  readonly #failures: number;
  #use: NodeUse;
  #used: { readonly ports: readonly TaskPort[]; readonly holders: Candidate['usedPorts'] } | null = null;
  /** The service's own tasks: the one in the slot will be replaced, so it does not count. */
  readonly #ownBySlot: Map<number, TaskObject[]>;
  #ownCount: number;

  /**
   * `own`: tasks of the service; `placed`: other services' tasks that were placed on the node since `view`.
   */
  constructor(options: NodeLoadOptions) {
    const { view, node } = options;
    this.#node = node;
    this.#ports = options.ports;
    this.#failures = options.failures;
    this.#use = options.placed.reduce(
      (sum, task) => plus(sum, useOf(task), 1),
      view.nodeUse.get(node.id) ?? noUse,
    );
    const own = options.own.filter((task) => task.nodeId === node.id && useOf(task) !== noUse);
    this.#ownBySlot = Map.groupBy(own, (task) => task.slot);
    this.#ownCount = own.length;
  }

  add(task: TaskObject): void {
    this.#use = plus(this.#use, useOf(task), 1);
    this.#ownBySlot.set(task.slot, [...(this.#ownBySlot.get(task.slot) ?? []), task]);
    this.#ownCount += 1;
  }

  /** Chooses the node for a task in this slot that publishes these ports. */
  candidate(slot: number, serviceId: string, ports: readonly TaskPort[]): Candidate {
    const predecessors = this.#ownBySlot.get(slot) ?? [];
    const free = predecessors.reduce((sum, task) => plus(sum, useOf(task), -1), this.#use);
    return {
      node: this.#node,
      free: {
        nanoCpus: this.#node.cpuCount * 1e9 - free.nanoCpus,
        memoryBytes: this.#node.memoryBytes - free.memoryBytes,
      },
      usedPorts: this.#usedOf(serviceId, ports),
      tasks: free.tasks,
      tasksOfService: this.#ownCount - predecessors.length,
      failures: this.#failures,
    };
  }

  /** The same for all tasks of the service, because placing them allocates no port. */
  #usedOf(serviceId: string, ports: readonly TaskPort[]): Candidate['usedPorts'] {
    if (this.#used?.ports === ports) return this.#used.holders;
    // All tasks of a service share its published port.
    const filter = {
      exceptServiceId: serviceId,
      isMeant: (one: TaskObject) => one.desired !== 'removed',
    };
    const holders = new Map<string, string>();
    for (const port of ports) {
      const holder = this.#ports.holder(this.#node.id, port, filter);
      if (holder !== undefined) holders.set(portText(port), holder.containerName);
    }
    this.#used = { ports, holders };
    return holders;
  }
}

function plus(a: NodeUse, b: NodeUse, factor: 1 | -1): NodeUse {
  return {
    tasks: a.tasks + factor * b.tasks,
    nanoCpus: a.nanoCpus + factor * b.nanoCpus,
    memoryBytes: a.memoryBytes + factor * b.memoryBytes,
  };
}

export function portText(port: Pick<TaskPort, 'hostIp' | 'hostPort' | 'protocol'>): string {
  const isEvery = port.hostIp === '0.0.0.0' || port.hostIp === '';
  return `${isEvery ? '' : `${port.hostIp}:`}${port.hostPort}/${port.protocol}`;
}
