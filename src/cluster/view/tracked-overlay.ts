import type { ClusterNode, RemoteTask } from '../../model/assignment.ts';
import { isRouted } from '../../model/routes.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import { get, tasksOfNode, tasksOfService, tasksOnNetwork, type View } from '../state/view.ts';
import { isSameDefinition, type OverlayObjects, overlayObjects } from './assignment.ts';
import { clusterNodes, isSameRemoteTask, remoteTaskOf } from './remote-tasks.ts';
import { replace } from './replace.ts';

/**
 * The part of `TrackedAssignment` about other nodes and the containers there. Call `note` for each event, then
 * `changes`. On a laptop it is always empty.
 */
export class TrackedOverlay {
  readonly #nodeId: string;
  /** The networks of the node's own containers. */
  readonly #networkIds: { readonly has: (id: string) => boolean; readonly keys: () => Iterable<string> };
  readonly #nodes = new Map<string, ClusterNode>();
  readonly #remoteTasks = new Map<string, RemoteTask>();
  /** IDs of tasks that may have changed. */
  #touched = new Set<string>();
  #hasNewNodes = false;

  constructor(
    nodeId: string,
    networkIds: { readonly has: (id: string) => boolean; readonly keys: () => Iterable<string> },
  ) {
    this.#nodeId = nodeId;
    this.#networkIds = networkIds;
  }

  begin({ nodes, remoteTasks }: OverlayObjects): void {
    for (const one of nodes) this.#nodes.set(one.id, one);
    for (const one of remoteTasks) this.#remoteTasks.set(one.id, one);
  }

  note(view: View, event: StoreEvent): void {
    const { object } = event;
    const previous = event.kind === 'put' ? event.previous : null;
    if (object.kind === 'task') {
      if (this.#concerns(view, object)) this.#touched.add(object.id);
    } else if (object.kind === 'service') {
      if (previous?.kind !== 'service' || !isSameDefinition(previous, object))
        for (const task of tasksOfService(view, object.id))
          if (this.#concerns(view, task)) this.#touched.add(task.id);
    } else if (object.kind === 'node') {
      this.#hasNewNodes = true;
      if (previous?.kind === 'node' && previous.status !== object.status)
        this.#touchKnown(tasksOfNode(view, object.id));
    } else if (object.kind === 'network' && previous?.kind === 'network') {
      const isNew = previous.blocks === undefined && object.blocks !== undefined;
      if (isNew) this.touchNetwork(view, object.id);
    }
  }

  /** Call this when the node begins or ceases to use a network. */
  touchNetwork(view: View, networkId: string): void {
    if (this.#nodes.size > 0)
      for (const one of tasksOnNetwork(view, networkId)) this.#touched.add(one.id);
  }

  /** Returns what is new, and adds the IDs of what is no longer needed to `gone`. */
  changes(view: View, gone: string[]): OverlayObjects {
    const wasPart = this.#nodes.has(this.#nodeId);
    const nodes = this.#hasNewNodes ? this.#changedNodes(view, gone) : [];
    const isPart = this.#nodes.has(this.#nodeId);
    if (isPart !== wasPart) {
      const all = overlayObjects(view, this.#nodeId, new Set(this.#networkIds.keys())).remoteTasks;
      for (const id of [...this.#remoteTasks.keys(), ...all.map((one) => one.id)]) this.#touched.add(id);
    }
    const ids = [...this.#touched].sort();
    this.#touched = new Set();
    this.#hasNewNodes = false;
    return { nodes, remoteTasks: ids.flatMap((id) => this.#changedTask(view, id, { gone, isPart })) };
  }

  #changedTask(
    view: View,
    id: string,
    { gone, isPart }: { readonly gone: string[]; readonly isPart: boolean },
  ): RemoteTask[] {
    const task = isPart ? get(view, 'task', id) : undefined;
    const forNode = { nodeId: this.#nodeId, networkIds: this.#networkIds };
    const now = task === undefined ? null : remoteTaskOf(view, task, forNode);
    const before = this.#remoteTasks.get(id);
    if (now !== null && before !== undefined && isSameRemoteTask(now, before)) return [];
    return replace(this.#remoteTasks, id, now ?? undefined, gone);
  }

  #changedNodes(view: View, gone: string[]): ClusterNode[] {
    const all = clusterNodes(view);
    const isPart = all.some((one) => one.id === this.#nodeId);
    const now = new Map(isPart ? all.map((one) => [one.id, one]) : []);
    return [...new Set([...this.#nodes.keys(), ...now.keys()])].sort().flatMap((id) => {
      const [node, before] = [now.get(id), this.#nodes.get(id)];
      if (node !== undefined && JSON.stringify(node) === JSON.stringify(before)) return [];
      return replace(this.#nodes, id, node, gone);
    });
  }

  /** Whether the node has to know about a container on another node, or did so before. */
  #concerns(view: View, { id, nodeId, serviceId, attachments, ports }: TaskObject): boolean {
    return (
      nodeId !== null &&
      nodeId !== this.#nodeId &&
      this.#nodes.size > 0 &&
      (this.#remoteTasks.has(id) ||
        attachments.some((one) => this.#networkIds.has(one.networkId)) ||
        ports.some((one) => one.isOnEveryNode) ||
        isRouted(get(view, 'service', serviceId)))
    );
  }

  #touchKnown(tasks: readonly TaskObject[]): void {
    for (const { id } of tasks) if (this.#remoteTasks.has(id)) this.#touched.add(id);
  }
}
