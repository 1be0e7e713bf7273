import { changedChunks } from '../base/chunked-list.ts';
import { compareText } from '../base/compare-text.ts';
import { changedList } from '../base/kept-lists.ts';
import { partitionPoint } from '../base/partition-point.ts';
import { AssignmentHash } from '../model/assignment-hash.ts';
import type {
  AssignedTask,
  Assignment,
  ClusterNode,
  NodeObjects,
  RemoteTask,
  SentObjects,
  SentTask,
} from '../model/assignment.ts';

type Named = { readonly id: string };
type Lists = Omit<Required<SentObjects>, 'tasks' | 'remoteTasks' | 'certificates'> &
  Required<Pick<NodeObjects, 'remoteTasks'>>;

const nothing: Lists = {
  networks: [],
  volumes: [],
  services: [],
  nodes: [],
  remoteTasks: [],
  routed: [],
  secrets: [],
  configs: [],
};

/**
 * Combines the parts of an assignment: the complete one at the beginning of a session, then the changes. Unchanged
 * objects stay the same.
 */
export class Inbox {
  #hash = new AssignmentHash();
  #isWhole = false;
  readonly #tasks = new Map<string, SentTask>();
  /** With their secrets and configs. */
  #assigned = new WeakMap<SentTask, AssignedTask>();
  /** Sorted by ID. */
  #lists = nothing;

  /** The complete current assignment; null if this part doesn't fit the previous one. */
  take(assignment: Assignment): NodeObjects | null {
    const { gone, hash, authority, isWhole } = assignment;
    if (isWhole) this.#clear();
    else if (!this.#isWhole) return null;
    for (const one of assignment.tasks) this.#tasks.set(one.task.id, one);
    for (const id of gone) this.#tasks.delete(id);
    const before = this.#lists;
    this.#lists = changedLists(before, assignment);
    if (this.#lists.secrets !== before.secrets || this.#lists.configs !== before.configs)
      this.#assigned = new WeakMap();
    this.#isWhole = this.#hash.after(assignment, gone, authority.revision) === hash;
    return this.#isWhole ? this.#objects() : null;
  }

  #clear(): void {
    this.#hash = new AssignmentHash();
    this.#tasks.clear();
    this.#lists = nothing;
  }

  #objects(): NodeObjects {
    const { secrets: _, configs: __, routed, ...lists } = this.#lists;
    const tasks = [...this.#tasks.values()].sort((a, b) => (a.task.id < b.task.id ? -1 : 1));
    return {
      tasks: tasks.map((one) => this.#assignedOf(one)),
      ...lists,
      ...(routed.length === 0 ? {} : { routed }),
    };
  }

  #assignedOf(sent: SentTask): AssignedTask {
    const known = this.#assigned.get(sent);
    if (known !== undefined) return known;
    const { secretIds, configIds, ...one } = sent;
    const { secrets, configs } = this.#lists;
    const assigned = { ...one, secrets: pick(secrets, secretIds), configs: pick(configs, configIds) };
    this.#assigned.set(sent, assigned);
    return assigned;
  }
}

function changedLists(before: Lists, { gone, ...sent }: Assignment): Lists {
  const { nodes = [], remoteTasks = [], routed = [] } = sent;
  const changesOf = <T extends Named>(put: readonly T[]): ReadonlyMap<string, T | null> =>
    new Map<string, T | null>([
      ...put.map((one) => [one.id, one] as const),
      ...gone.map((id) => [id, null] as const),
    ]);
  const changed = <T extends Named>(list: readonly T[], put: readonly T[]): readonly T[] =>
    changedList(list, changesOf(put));
  return {
    networks: changed(before.networks, sent.networks),
    volumes: changed(before.volumes, sent.volumes),
    services: changed(before.services, sent.services),
    nodes: changed<ClusterNode>(before.nodes, nodes),
    remoteTasks: changedChunks(before.remoteTasks, changesOf<RemoteTask>(remoteTasks)),
    routed: changed(before.routed, routed),
    secrets: changed(before.secrets, sent.secrets),
    configs: changed(before.configs, sent.configs),
  };
}

/** In: a list that is sorted by ID. */
function pick<T extends Named>(list: readonly T[], ids: readonly string[]): T[] {
  return ids.flatMap((id) => {
    const found = list[partitionPoint(list, (one) => compareText(one.id, id) < 0)];
    return found?.id === id ? found : [];
  });
}
