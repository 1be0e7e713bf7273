import { partitionPoint } from '../../../base/partition-point.ts';
import type { NodeObject, ServiceObject } from '../../../model/objects.ts';
import type { TaskObject, TaskPort } from '../../../model/task-object.ts';
import { noUse, type NodeUse, plus, useOf } from '../../state/node-use.ts';
import { isCurrent, isLeaving, sortTasks } from '../facts.ts';
import { failuresOn } from '../failures.ts';
import type { PortBook } from '../port-book.ts';
import { refusalOf } from './filters.ts';
import { NodeLoad } from './node-load.ts';
import { byLoad } from './pick.ts';
import { useOfSlot } from './slot-use.ts';
import type { Candidate, Demand } from './types.ts';

/** A node, and what its tasks use, including those that have been placed on it in this pass. */
export type UsedNode = { readonly node: NodeObject; use: NodeUse };

type RankingOptions = {
  readonly nodes: readonly UsedNode[];
  readonly serviceId: string;
  /** All tasks of the service, and the ports that they publish. */
  readonly own: readonly TaskObject[];
  readonly ports: readonly TaskPort[];
  /** See `replacedTasks`. */
  readonly replaced: ReadonlySet<TaskObject>;
  /** The tasks of `kinOf`. */
  readonly kin?: readonly TaskObject[];
  readonly portBook: PortBook;
  readonly isPassingPort: (task: TaskObject) => boolean;
  readonly timeMs: number;
};

/** The tasks whose slot has another task that is meant to stay. In: all tasks of the service. */
export function replacedTasks(service: ServiceObject, own: readonly TaskObject[]): Set<TaskObject> {
  const bySlot = Map.groupBy(
    own.filter((task) => !isLeaving(task)),
    (task) => task.slot,
  );
  const replaced = [...bySlot.values()].flatMap((tasks) => {
    if (tasks.length === 1) return [];
    const current = sortTasks(tasks.filter((task) => isCurrent(task, service)));
    const staying = current.find((task) => task.nodeId === null) ?? current.at(-1);
    return tasks.filter((task) => task !== staying);
  });
  return new Set(replaced);
}

/** The nodes from the view of one service, the best first, so that placing a task doesn't look at all of them. */
export class Ranking {
  readonly #options: RankingOptions;
  readonly #loads = new Map<string, NodeLoad>();
  /** Without those that have been refused: a node only gets fuller. */
  readonly #ranked: NodeLoad[];
  /** The service's tasks that use the resources of a node. */
  readonly #bySlot: Map<number, TaskObject[]>;

  constructor(options: RankingOptions) {
    const { nodes, own, replaced, portBook, timeMs } = options;
    this.#options = options;
    const using = own.filter((task) => task.nodeId !== null && useOf(task) !== noUse);
    const byNode = Map.groupBy(using, (task) => task.nodeId);
    const failed = own.filter(
      (task) => task.failuresMs !== undefined || task.avoidedNodes !== undefined,
    );
    this.#bySlot = Map.groupBy(using, (task) => task.slot);
    for (const { node, use } of nodes) {
      const failures = failuresOn(failed, node.id, timeMs);
      const kin = options.kin?.filter((task) => task.nodeId === node.id && !isLeaving(task)).length ?? 0;
      this.#loads.set(
        node.id,
        new NodeLoad({
          node,
          use,
          ports: portBook,
          isPassingPort: options.isPassingPort,
          own: byNode.get(node.id) ?? [],
          replaced,
          failures,
          kin,
        }),
      );
    }
    this.#ranked = [...this.#loads.values()].sort(byLoad);
  }

  /** All nodes, for a task in this slot. */
  all(slot: number): Candidate[] {
    return [...this.#loads.values()].map((load) => this.#candidate(load, slot));
  }

  /**
   * As few nodes as possible, among which `pickNode` finds the same one as among all. In: demands that only differ in
   * their ties and their old volumes.
   */
  shortlist(demand: Demand, slot: number): Candidate[] {
    const [tie] = demand.ties;
    if (demand.oldVolumes.length > 0 || (tie === undefined && demand.spreadOver.length > 0))
      return this.all(slot);
    // A node with a task in this slot is emptier than its rank says.
    const ids = new Set(tie?.nodeIds ?? (this.#bySlot.get(slot) ?? []).map((task) => task.nodeId ?? ''));
    const named = [...ids].flatMap((id) => this.#loads.get(id) ?? []);
    const best = tie === undefined ? this.#best(demand, named) : [];
    return [...named, ...best].map((load) => this.#candidate(load, slot));
  }

  /** Counts a task that has got a node, also in the `use` of that node. */
  add(task: TaskObject): void {
    const load = this.#loads.get(task.nodeId ?? '');
    const used = this.#options.nodes.find((one) => one.node.id === task.nodeId);
    if (load === undefined || used === undefined) return;
    const place = this.#ranked.indexOf(load);
    const predecessors = this.#predecessors(load, task.slot);
    const growth = plus(useOfSlot([...predecessors, task]), useOfSlot(predecessors), -1);
    used.use = plus(used.use, growth, 1);
    load.add(growth);
    this.#bySlot.set(task.slot, [...(this.#bySlot.get(task.slot) ?? []), task]);
    if (place < 0) return;
    this.#ranked.splice(place, 1);
    this.#ranked.splice(
      partitionPoint(this.#ranked, (one) => byLoad(one, load) < 0),
      0,
      load,
    );
  }

  /** The first other node that passes the filters, if there is one. */
  #best(demand: Demand, except: readonly NodeLoad[]): NodeLoad[] {
    const { serviceId, ports } = this.#options;
    for (let place = 0, load = this.#ranked[0]; load !== undefined; load = this.#ranked[place]) {
      if (except.includes(load)) place += 1;
      else if (refusalOf(demand, load.candidate([], serviceId, ports)) === null) return [load];
      else this.#ranked.splice(place, 1);
    }
    return [];
  }

  #candidate(load: NodeLoad, slot: number): Candidate {
    return load.candidate(this.#predecessors(load, slot), this.#options.serviceId, this.#options.ports);
  }

  #predecessors({ node }: NodeLoad, slot: number): TaskObject[] {
    return (this.#bySlot.get(slot) ?? []).filter((task) => task.nodeId === node.id);
  }
}
