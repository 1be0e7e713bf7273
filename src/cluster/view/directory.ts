import { slicesOf, type Steps } from '../../base/pacer.ts';
import { type HashedId, hashedId } from '../../model/assignment-hash.ts';
import type { ClusterNode, RemoteTask } from '../../model/assignment.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import { get, tasksOfNode, tasksOfService, tasksOnNetwork, type View } from '../state/view.ts';
import { isSameDefinition } from './assignment.ts';
import { clusterNodeOf, describeTask } from './remote-tasks.ts';

/** `revision`: when it last changed. */
export type Listed<T> = { readonly value: T; readonly hashed: HashedId; readonly revision: number };
export type ListedTask = Listed<RemoteTask> & { readonly group: Group };
export type Difference<T> = { readonly before: T | undefined; readonly now: T | undefined };

/** The nodes that know a container: those that use one of its networks, or all if it has an entrance. */
export type Audience = { readonly networkIds: readonly string[]; readonly isEveryone: boolean };

/** The containers with the same audience. */
export type Group = Audience & {
  readonly key: string;
  /** Unlike its key, it is never used again. */
  readonly number: number;
  readonly tasks: Map<string, ListedTask>;
  /** Node → when it last got all of them, because it began or ceased to use one of these networks. */
  readonly sentAt: Map<string, number>;
};

/** The differences of containers that were in one group, and are in one now; its audience is that of both. */
export type Batch = Audience & Difference<Group> & { readonly tasks: Difference<ListedTask>[] };

export type DirectoryChanges = {
  readonly nodes: readonly Difference<Listed<ClusterNode>>[];
  readonly taskIds: ReadonlySet<string>;
  readonly batches: ByAudience<Batch>;
};

export class ByAudience<T extends Audience> {
  readonly ofNetwork: Map<string, Set<T>> = new Map();
  readonly ofEveryone: Set<T> = new Set();

  add(one: T): void {
    if (one.isEveryone) this.ofEveryone.add(one);
    for (const id of one.networkIds)
      this.ofNetwork.set(id, (this.ofNetwork.get(id) ?? new Set<T>()).add(one));
  }

  delete(one: T): void {
    this.ofEveryone.delete(one);
    for (const id of one.networkIds) {
      const rest = this.ofNetwork.get(id);
      rest?.delete(one);
      if (rest?.size === 0) this.ofNetwork.delete(id);
    }
  }

  /** What has one of these networks. */
  on(networkIds: Iterable<string>): T[] {
    return [...networkIds].flatMap((id) => [...(this.ofNetwork.get(id) ?? [])]);
  }
}

/**
 * What nodes are told about each other and their containers, kept once for all of them: a container may be known to a
 * thousand nodes. Call `note` for each event, then `update`. On a laptop it is always empty.
 */
export class Directory {
  readonly nodes: Map<string, Listed<ClusterNode>> = new Map();
  readonly groups: ByAudience<Group> = new ByAudience();
  readonly #groupsByKey = new Map<string, Group>();
  readonly #tasks = new Map<string, ListedTask>();
  #groupCount = 0;
  /** IDs of what may have changed. */
  #touched: { readonly nodes: Set<string>; readonly tasks: Set<string> };

  constructor({ tables }: View) {
    this.#touched = { nodes: new Set(tables.node.keys()), tasks: new Set(tables.task.keys()) };
  }

  note(view: View, event: StoreEvent): void {
    const { object } = event;
    const previous = event.kind === 'put' ? event.previous : null;
    if (object.kind === 'task') this.#touch([object]);
    else if (object.kind === 'service') {
      if (previous?.kind !== 'service' || !isSameDefinition(previous, object))
        this.#touch(tasksOfService(view, object.id));
    } else if (object.kind === 'node') {
      this.#touched.nodes.add(object.id);
      if (previous?.kind !== 'node' || previous.status !== object.status)
        this.#touch(tasksOfNode(view, object.id));
    } else if (object.kind === 'network') {
      const wasSpanning = previous?.kind === 'network' && previous.blocks !== undefined;
      if (!wasSpanning && object.blocks !== undefined) this.#touch(tasksOnNetwork(view, object.id));
    }
  }

  /** Events that are noted meanwhile belong to the next update. */
  *update(view: View): Steps<DirectoryChanges> {
    const touched = this.#touched;
    this.#touched = { nodes: new Set(), tasks: new Set() };
    const nodes = [...touched.nodes].flatMap((id) => this.#updateNode(view, id) ?? []);
    const [taskIds, batches, batchesByKey] = [
      new Set<string>(),
      new ByAudience<Batch>(),
      new Map<string, Batch>(),
    ];
    for (const ids of slicesOf([...touched.tasks])) {
      for (const id of ids) {
        const difference = this.#updateTask(view, id);
        if (difference === null) continue;
        taskIds.add(id);
        const groups = { before: difference.before?.group, now: difference.now?.group };
        const key = `${groups.before?.number} ${groups.now?.number}`;
        const batch = batchesByKey.get(key) ?? emptyBatch(groups);
        batchesByKey.set(key, batch);
        batch.tasks.push(difference);
      }
      yield;
    }
    for (const batch of batchesByKey.values()) batches.add(batch);
    return { nodes, taskIds, batches };
  }

  #touch(tasks: readonly { readonly id: string }[]): void {
    for (const { id } of tasks) this.#touched.tasks.add(id);
  }

  #updateNode(view: View, id: string): Difference<Listed<ClusterNode>> | null {
    const [node, before] = [get(view, 'node', id), this.nodes.get(id)];
    const value = node === undefined ? null : clusterNodeOf(node);
    if (isListed(before, value)) return null;
    const now = value === null ? undefined : { value, hashed: hashedId(id), revision: view.revision };
    if (now === undefined) this.nodes.delete(id);
    else this.nodes.set(id, now);
    return { before, now };
  }

  #updateTask(view: View, id: string): Difference<ListedTask> | null {
    const [task, before] = [get(view, 'task', id), this.#tasks.get(id)];
    const value = task === undefined ? null : describeTask(view, task);
    if (isListed(before, value)) return null;
    const now =
      value === null
        ? undefined
        : {
            value,
            hashed: before?.hashed ?? hashedId(id),
            revision: view.revision,
            group: this.#groupOf(value),
          };
    if (now === undefined) this.#tasks.delete(id);
    else for (const tasks of [this.#tasks, now.group.tasks]) tasks.set(id, now);
    if (before !== undefined && before.group !== now?.group) this.#leave(before.group, id);
    return { before, now };
  }

  #groupOf({ attachments, entrance }: RemoteTask): Group {
    const [networkIds, isEveryone] = [attachments.map((one) => one.networkId), entrance !== null];
    const key = `${isEveryone} ${networkIds.join(' ')}`;
    const known = this.#groupsByKey.get(key);
    if (known !== undefined) return known;
    const group: Group = {
      key,
      number: (this.#groupCount += 1),
      networkIds,
      isEveryone,
      tasks: new Map(),
      sentAt: new Map(),
    };
    this.#groupsByKey.set(key, group);
    this.groups.add(group);
    return group;
  }

  #leave(group: Group, taskId: string): void {
    group.tasks.delete(taskId);
    if (group.tasks.size > 0) return;
    this.#groupsByKey.delete(group.key);
    this.groups.delete(group);
  }
}

function isListed<T>(listed: Listed<T> | undefined, value: T | null): boolean {
  if (listed === undefined || value === null) return listed === undefined && value === null;
  return JSON.stringify(listed.value) === JSON.stringify(value);
}

function emptyBatch({ before, now }: Difference<Group>): Batch {
  const networkIds = [...(before?.networkIds ?? []), ...(now?.networkIds ?? [])];
  return {
    before,
    now,
    networkIds,
    isEveryone: before?.isEveryone === true || now?.isEveryone === true,
    tasks: [],
  };
}
