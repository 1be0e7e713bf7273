import type { AssignmentHash } from '../../model/assignment-hash.ts';
import type { ClusterNode, RemoteTask } from '../../model/assignment.ts';
import type { OverlayObjects } from './assignment.ts';
import type {
  Audience,
  Batch,
  Difference,
  Directory,
  DirectoryChanges,
  Group,
  ListedTask,
} from './directory.ts';
import { seenFrom } from './remote-tasks.ts';
import { sharedKeys } from './shared-keys.ts';

/** The networks of a node's own containers; null if networks don't span the node, so it knows no others. */
type Networks = ReadonlySet<string> | null;

/** One assignment while it is being made. */
type Update = {
  readonly revision: number;
  readonly before: Networks;
  readonly now: Networks;
  readonly remoteTasks: RemoteTask[];
  readonly gone: string[];
};

/**
 * The part of `TrackedAssignment` about other nodes and the containers there. It keeps nothing for each of them,
 * which would take nodes × containers: the node has all of the directory that it is an audience of, and got each item
 * when that last changed, or when the node's networks did. So it has to follow every update of the directory.
 */
export class TrackedOverlay {
  readonly #nodeId: string;
  readonly #directory: Directory;
  readonly #hash: AssignmentHash;
  #networks: Networks = null;
  /** When it got everything. */
  #sinceRevision = 0;

  constructor(nodeId: string, directory: Directory, hash: AssignmentHash) {
    this.#nodeId = nodeId;
    this.#directory = directory;
    this.#hash = hash;
  }

  /**
   * Returns what is new, adds the IDs of what is no longer needed to `gone`, and records both in the hash.
   * `networkIds`: the same object as long as they stay the same.
   */
  changes(
    changed: DirectoryChanges,
    { revision, networkIds }: { readonly revision: number; readonly networkIds: ReadonlySet<string> },
    gone: string[],
  ): OverlayObjects {
    const before = this.#networks;
    const now = this.#directory.nodes.has(this.#nodeId) ? networkIds : null;
    if (before === null && now === null) return { nodes: [], remoteTasks: [] };
    if (before === null) this.#sinceRevision = revision;
    const update: Update = { revision, before, now, remoteTasks: [], gone };
    const nodes = this.#changedNodes(changed, update);
    const { batches, taskIds } = changed;
    const used = before === now ? networkIds : networkIds.union(before ?? networkIds);
    for (const batch of new Set([
      ...batches.ofEveryone,
      ...batches.on(sharedKeys(used, batches.ofNetwork)),
    ]))
      this.#changeTasks(batch, update);
    for (const group of this.#changedGroups(update)) {
      const tasks: Difference<ListedTask>[] = [];
      for (const one of group.tasks.values())
        if (one.revision < revision || !taskIds.has(one.value.id)) tasks.push({ before: one, now: one });
      this.#changeTasks({ before: group, now: group, tasks }, update);
      if (before !== null && isKnown(group, now)) group.sentAt.set(this.#nodeId, revision);
      else group.sentAt.delete(this.#nodeId);
    }
    this.#networks = now;
    return { nodes, remoteTasks: update.remoteTasks };
  }

  #changedNodes({ nodes }: DirectoryChanges, { revision, before, now, gone }: Update): ClusterNode[] {
    const differences = [...nodes];
    if (before === null || now === null) {
      const changed = new Set(nodes.map((one) => one.now));
      for (const one of this.#directory.nodes.values())
        if (!changed.has(one)) differences.push({ before: one, now: one });
    }
    const sent: ClusterNode[] = [];
    for (const one of differences) {
      const known = before === null ? undefined : one.before;
      if (known !== undefined)
        this.#hash.toggle(known.hashed, Math.max(known.revision, this.#sinceRevision));
      if (now !== null && one.now !== undefined) {
        this.#hash.toggle(one.now.hashed, revision);
        sent.push(one.now.value);
      } else if (known !== undefined) gone.push(known.value.id);
    }
    return sent;
  }

  /** Those whose containers the node sees differently, because its own networks have changed. */
  #changedGroups({ before, now }: Update): Iterable<Group> {
    const { groups } = this.#directory;
    if (before === now) return [];
    return before === null || now === null
      ? new Set([...groups.ofEveryone, ...groups.on(before ?? now ?? [])])
      : new Set(groups.on(before.symmetricDifference(now)));
  }

  /** NOTE: the loop runs for nodes × containers. */
  #changeTasks(
    batch: Omit<Batch, keyof Audience>,
    { revision, remoteTasks, gone, ...networks }: Update,
  ): void {
    const [nodeId, hash] = [this.#nodeId, this.#hash];
    const knew = batch.before !== undefined && isKnown(batch.before, networks.before);
    const knows = batch.now !== undefined && isKnown(batch.now, networks.now);
    const sentRevision = Math.max(batch.before?.sentAt.get(nodeId) ?? 0, this.#sinceRevision);
    const onlyOn =
      batch.now?.networkIds.every((id) => networks.now?.has(id)) === true ? null : networks.now;
    for (const { before, now } of batch.tasks) {
      const wasKnown = knew && before !== undefined && before.value.nodeId !== nodeId;
      if (wasKnown) hash.toggle(before.hashed, Math.max(before.revision, sentRevision));
      if (knows && now !== undefined && now.value.nodeId !== nodeId) {
        hash.toggle(now.hashed, revision);
        remoteTasks.push(onlyOn === null ? now.value : seenFrom(now.value, onlyOn));
      } else if (wasKnown) gone.push(before.value.id);
    }
  }
}

function isKnown({ isEveryone, networkIds }: Audience, networks: Networks): boolean {
  return networks !== null && (isEveryone || networkIds.some((id) => networks.has(id)));
}
